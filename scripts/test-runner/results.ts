/** Keeps the result of each test file in a file of its own, so that an interruption loses no finished one. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './root.ts';

export const RESULTS = join(ROOT, '.cache/test-results');

export interface FileResult {
  readonly passed: number;
  /** A file that fails outside of its tests, such as in an import or a hook, counts at least one. */
  readonly failed: number;
  readonly skipped: number;
  /** The skipped tests that this run should have had, each with its reason if it gives one. */
  readonly missed: readonly string[];
}

const pathOf = (folder: string, file: string): string => join(folder, `${encodeURIComponent(file)}.json`);

export function saveResult(folder: string, file: string, result: FileResult): void {
  writeFileSync(pathOf(folder, file), JSON.stringify(result));
}

/** @returns undefined if there is none, or if it was interrupted: the file has to run again */
export function readResult(folder: string, file: string): FileResult | undefined {
  try {
    return JSON.parse(readFileSync(pathOf(folder, file), 'utf8')) as FileResult;
  } catch {
    return undefined;
  }
}

/** @returns undefined if the file has passed, with all the tests that it should run */
export function whyNotPassed(result: FileResult | undefined): string | undefined {
  if (result === undefined) return 'not run to its end';
  if (result.failed > 0) return 'failed';
  if (result.missed.length > 0) return `skipped ${result.missed.length}, first: ${result.missed[0]}`;
  return result.passed === 0 ? 'ran no test' : undefined;
}
