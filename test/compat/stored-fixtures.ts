/** Unpacks what a release wrote (scripts/make-fixtures). */
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The parts that have a fleet. */
export type FleetPart = 'fleet' | 'apps' | 'snapshot' | 'restored-pinned' | 'restored-logged' | 'deployment';

/** @returns a temporary folder, which the caller removes */
export function unpack(
  version: string,
  part: FleetPart | 'ceremonies' | 'adopted' | 'browser' | 'appliance' | 'histories' | 'histories-2',
): string {
  const folder = mkdtempSync(join(tmpdir(), `holdfast-${part}-`));
  execFileSync('tar', [
    '-xzf',
    join(import.meta.dirname, 'fixtures', version, `${part}.tar.gz`),
    '--no-same-owner',
    '-C',
    folder,
  ]);
  return folder;
}
