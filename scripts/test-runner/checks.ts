/** The static checks: types, lint, import directions and dead code. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface CheckResult {
  readonly name: string;
  readonly hasPassed: boolean;
  readonly output: string;
}

const CHECKS: Readonly<Record<string, readonly [string, ...string[]]>> = {
  'types (tsc)': ['tsc', '-p', '.'],
  'built-ins of the SDK and the pages (tsc)': ['tsc', '-p', 'tsconfig.portable.json'],
  'lint and format (biome)': ['biome', 'check', '--error-on-warnings'],
  'import directions (dependency-cruiser)': ['depcruise', '--config', '.dependency-cruiser.mjs', 'src'],
  'dead code (knip)': ['knip', '--no-progress'],
};

/** Runs one at a time and prints nothing, because the tests run beside them. */
export async function runChecks(signal: AbortSignal): Promise<CheckResult[]> {
  const results: CheckResult[] = [];
  for (const [name, [command, ...args]] of Object.entries(CHECKS)) {
    const result = await new Promise<CheckResult>((resolve) => {
      execFile(command, args, { signal }, (error, stdout, stderr) =>
        resolve({ name, hasPassed: error === null, output: stdout + stderr || (error?.message ?? '') }),
      );
    });
    results.push(result);
  }
  return results;
}

const SAVED = 'checks.json';

export function saveChecks(folder: string, results: readonly CheckResult[]): void {
  writeFileSync(join(folder, SAVED), JSON.stringify(results));
}

/** Checks without a saved result have not passed. */
export function readChecks(folder: string): CheckResult[] {
  try {
    return JSON.parse(readFileSync(join(folder, SAVED), 'utf8')) as CheckResult[];
  } catch {
    return Object.keys(CHECKS).map((name) => checkFrom(name, ['not run to its end']));
  }
}

/** For a check that needs no program. */
export function checkFrom(name: string, errors: readonly string[]): CheckResult {
  return { name, hasPassed: errors.length === 0, output: errors.join('\n') };
}
