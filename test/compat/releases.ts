/**
 * Every release, oldest first, from the table in the manual. The list only grows: programs written for these
 * releases keep working, and what they stored still opens.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Release {
  /** Such as 0.2. It names the release's fixtures, program and list of names. */
  readonly version: string;
  /** `scripts/checkout-release COMMIT` prints a checkout of it. */
  readonly commit: string;
  /** The version of its request bodies and stored formats. */
  readonly format: number;
}

const page = readFileSync(join(import.meta.dirname, '../../docs/reference/compatibility.md'), 'utf8');

export const RELEASES: readonly Release[] = [
  ...page.matchAll(/^\| ([\d.]+) \| ([0-9a-f]{7,}) \| (\d+) \|/gm),
].map(([, version, commit, format]) => ({ version: version!, commit: commit!, format: Number(format) }));

export function commitOf(version: string): string {
  const release = RELEASES.find((one) => one.version === version);
  if (release === undefined) throw new Error(`docs/reference/compatibility.md lists no release ${version}`);
  return release.commit;
}

/** The release `version` and all later ones. */
export function releasesSince(version: string): readonly Release[] {
  const commit = commitOf(version);
  return RELEASES.slice(RELEASES.findIndex((one) => one.commit === commit));
}

export const isSince = (version: string, first: string): boolean =>
  releasesSince(first).some((one) => one.version === version);

export const IS_LONG = process.env['HOLDFAST_LONG'] === '1';

/** For tests that run a fleet for each release: the newest one, or all with HOLDFAST_LONG. */
export const newestUnlessLong = (releases: readonly Release[]): readonly Release[] =>
  IS_LONG ? releases : releases.slice(-1);
