/** Unpacks what a release wrote (scripts/make-fixtures). */
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { IS_LONG, LAST_RELEASE, RELEASES, type Release, releasesSince } from './releases.ts';

/** The parts that have a fleet. */
export type FleetPart =
  | 'fleet'
  | 'apps'
  | 'snapshot'
  | 'restored-pinned'
  | 'restored-logged'
  | 'deployment'
  | 'announcements'
  | 'backup-accounts'
  | 'own-log';
type Part =
  | FleetPart
  | 'ceremonies'
  | 'adopted'
  | 'browser'
  | 'browser-account'
  | 'appliance'
  | 'histories'
  | 'histories-2'
  | 'marked-histories';

/** The releases that have only the parts with a new kind of data. All parts would add 12 MB to the repository. */
const PARTIAL: Readonly<Record<string, readonly Part[]>> = {
  '0.7': ['ceremonies', 'deployment', 'restored-pinned', 'marked-histories', 'announcements'],
  '0.8': [
    'ceremonies',
    'deployment',
    'snapshot',
    'announcements',
    'fleet',
    'backup-accounts',
    'browser-account',
    'own-log',
    'appliance',
  ],
  '0.9': [
    'ceremonies',
    'deployment',
    'snapshot',
    'announcements',
    'fleet',
    'backup-accounts',
    'browser-account',
    'own-log',
    'appliance',
    'marked-histories',
  ],
};

const isComplete = ({ version }: Release): boolean => !(version in PARTIAL);

/**
 * The releases from `first` on, for the scenarios that all releases share. One in `PARTIAL` has tests of its own for what is
 * new, so it joins only if it has the part, and only with HOLDFAST_LONG unless it is the last release.
 */
export const releasesWith = (part: Part, first: string): readonly Release[] =>
  releasesSince(first).filter(
    (release) =>
      isComplete(release) ||
      ((IS_LONG || release === LAST_RELEASE) && PARTIAL[release.version]?.includes(part)),
  );

/** The releases in `PARTIAL` that have this part, for the tests of what is new in it. */
export const releasesThatStored = (part: Part): readonly Release[] =>
  RELEASES.filter(({ version }) => PARTIAL[version]?.includes(part));

/** Whether to run the long scenarios with this release: the newest that has all parts, or any with HOLDFAST_LONG. */
export const isTestedInDepth = (version: string): boolean =>
  IS_LONG || RELEASES.findLast(isComplete)?.version === version;

/** @returns a temporary folder, which the caller removes */
export function unpack(version: string, part: Part): string {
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
