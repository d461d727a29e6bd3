/** Prints how a run of scripts/test ended. */
import type { CheckResult } from './checks.ts';
import { type FileResult, whyNotPassed } from './results.ts';

export interface Outcome {
  /** For each file that was asked for. */
  readonly results: ReadonlyMap<string, FileResult | undefined>;
  readonly checks: readonly CheckResult[];
  /** False also for what no file accounts for, such as a crashed worker or a failed set-up. */
  readonly hasSucceeded: boolean;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);

/** @returns the number of failures */
export function printSummary(
  { results, checks, hasSucceeded }: Outcome,
  isStrict: boolean,
  revision?: string,
): number {
  for (const { name, hasPassed, output } of checks)
    console.log(hasPassed ? `check: ${name}: ok` : `check: ${name}: FAILED\n${output}`);

  const total = (field: Exclude<keyof FileResult, 'missed'>): number =>
    sum([...results.values()].map((result) => result?.[field] ?? 0));

  let failedTests = total('failed');
  if (isStrict) {
    const notPassed = [...results].filter(([, result]) => whyNotPassed(result) !== undefined);
    for (const [file, result] of notPassed) console.log(`NOT PASSED ${file}: ${whyNotPassed(result)}`);
    const where = revision === undefined ? '' : ` on ${revision}`;
    console.log(`${results.size - notPassed.length} of ${results.size} files have passed${where}.`);
    failedTests = sum(notPassed.map(([, result]) => result?.failed || 1));
  }
  if (!hasSucceeded || total('passed') === 0) failedTests ||= 1;

  const failed = failedTests + checks.filter(({ hasPassed }) => !hasPassed).length;
  console.log(`${total('passed')} passed, ${failed} failed, ${total('skipped')} skipped`);
  return failed;
}
