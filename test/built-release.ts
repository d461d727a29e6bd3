/**
 * The release of the last commit. scripts/test builds it once for all files.
 * @needs build
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

/** @param folder where to build it, if this run has none yet @returns the archive */
export function builtRelease(folder: string): string {
  const script = join(import.meta.dirname, '../scripts/release/main.ts');
  process.env['HOLDFAST_BUILT_RELEASE'] ??= JSON.parse(
    String(execFileSync(process.execPath, [script, '--out', join(folder, 'release')])),
  ).file;
  return process.env['HOLDFAST_BUILT_RELEASE']!;
}
