// Prints the last line of scripts/test. Exits with 0 only if tests ran and everything passed.
// Arguments: the file of vitest's JSON reporter, vitest's exit status, the number of failed checks.
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';

const [file, status, checks] = process.argv.slice(2);
const text = readFileSync(file, 'utf8');
const run =
  text === ''
    ? { numPassedTests: 0, numFailedTests: 0, numPendingTests: 0, numTodoTests: 0, testResults: [] }
    : JSON.parse(text);

const unloaded = run.testResults.filter(
  (one) => one.status === 'failed' && !one.assertionResults.some((test) => test.status === 'failed'),
);
const failedTests = run.numFailedTests + unloaded.length;
// vitest also fails without a failed test: for an unhandled rejection, a crashed worker, or if it finds no
// test.
const unattributed = failedTests === 0 && (status !== '0' || run.numPassedTests === 0) ? 1 : 0;
const failed = failedTests + unattributed + Number(checks);

const late = run.testResults.filter(
  ({ assertionResults: [first] }) => first?.title === 'not begun before the deadline',
);
if (late.length > 0) {
  console.log(
    `NOT RUN, because the deadline had passed: ${late.length} of ${run.testResults.length} files. To run them:`,
  );
  console.log(`scripts/test ${late.map(({ name }) => relative('.', name)).join(' ')}`);
}

console.log(
  `${run.numPassedTests} passed, ${failed} failed, ${run.numPendingTests + run.numTodoTests} skipped`,
);
process.exit(failed === 0 ? 0 : 1);
