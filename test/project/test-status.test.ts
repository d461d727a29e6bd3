/** `scripts/test --status` counts the static checks too. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkFrom, readChecks, saveChecks } from '../../scripts/test-runner/checks.ts';
import { ROOT } from '../../scripts/test-runner/root.ts';

test('a check has passed only if its saved result says so', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-status-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  expect(new Set(readChecks(folder).map(({ hasPassed }) => hasPassed))).toEqual(new Set([false]));
  const results = [checkFrom('types', ['an error']), checkFrom('lint', [])];
  saveChecks(folder, results);
  expect(readChecks(folder)).toEqual(results);
});

test("the test runner's --status lists the static checks", () => {
  const { stdout } = spawnSync(process.execPath, ['scripts/test-runner/main.ts', '--status'], { cwd: ROOT });
  expect(String(stdout)).toContain('check: types (tsc): ');
});
