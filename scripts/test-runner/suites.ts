/** Reads test/suites.tsv, which declares the suite of each test file and records its CPU time. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');
export const ALL_TESTS = 'test/**/*.test.ts';
const TABLE = 'test/suites.tsv';
const HEADER = 'file\tsuite\tcpuSeconds';

const SUITES = ['quick', 'full', 'nightly', 'vm'] as const;
export type Suite = (typeof SUITES)[number];

export interface Row {
  readonly file: string;
  readonly suite: string;
  /** Undefined if it has not been measured. */
  readonly cpuSeconds: number | undefined;
}

export function readTable(): Row[] {
  const [_header, ...lines] = readFileSync(join(ROOT, TABLE), 'utf8').split('\n');
  return lines
    .filter((line) => line.trim() !== '')
    .map((line) => {
      const [file = '', suite = '', seconds] = line.trim().split(/\s+/);
      return { file, suite, cpuSeconds: seconds === undefined ? undefined : Number(seconds) };
    });
}

export function filesOf(suites: readonly Suite[]): string[] {
  return readTable()
    .filter((row) => suites.some((suite) => suite === row.suite))
    .map(({ file }) => file);
}

export function allTestFiles(): string[] {
  return globSync(ALL_TESTS, { cwd: ROOT }).sort();
}

/** Finds what would drop a test file from its suite without anybody noticing. */
export function tableErrors(): string[] {
  const errors: string[] = [];
  const unlisted = new Set(allTestFiles());
  for (const { file, suite } of readTable()) {
    if (!unlisted.delete(file)) errors.push(`${file} does not exist, or is listed twice`);
    if (!SUITES.some((name) => name === suite))
      errors.push(`the suite of ${file} is "${suite}", and not one of ${SUITES.join(', ')}`);
  }
  for (const file of unlisted) errors.push(`${file} is in no suite: add a line for it`);
  return errors.map((error) => `${TABLE}: ${error}`);
}

/** @param measured returns undefined for a file that keeps its figure */
export function saveCpuTimes(measured: (file: string) => number | undefined): void {
  const lines = readTable().map(({ file, suite, cpuSeconds }) =>
    [file, suite, measured(file) ?? cpuSeconds].join('\t').trimEnd(),
  );
  writeFileSync(join(ROOT, TABLE), `${[HEADER, ...lines.sort()].join('\n')}\n`);
}
