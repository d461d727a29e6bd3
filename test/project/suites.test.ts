/** What CI has to run, and what the suites may cost. */
import { expect, test } from 'vitest';
import { filesOf, readTable } from '../../scripts/test-runner/suites.ts';
import { readPage } from '../docs/pages.ts';

const IN_CI = filesOf(['quick', 'full']);

test('each attack has a test in CI', () => {
  const attacks = readPage('docs/spec/attacks.md').split(/^### /m).slice(1);
  expect(attacks).not.toEqual([]);
  expect(attacks.filter((attack) => !IN_CI.some((file) => attack.includes(file)))).toEqual([]);
});

test.for([
  ['CI', 5_650, IN_CI],
  ['all suites', 27_000, filesOf(['quick', 'full', 'nightly', 'vm'])],
] as const)('the files of %s take at most %i CPU seconds', ([, budget, files]) => {
  const rows = readTable().filter(({ file }) => files.includes(file));
  expect(rows.reduce((sum, { cpuSeconds = 0 }) => sum + cpuSeconds, 0)).toBeLessThanOrEqual(budget);
});
