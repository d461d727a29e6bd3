/** Every release, oldest first. The list only grows, because what any release stored must still open. */

export interface Release {
  /** Such as 0.2. It names the folder of the release's fixtures. */
  readonly version: string;
  /** `scripts/checkout-release COMMIT` prints a checkout of it. */
  readonly commit: string;
  /** The version of its request bodies and stored formats. */
  readonly format: number;
}

export const RELEASES: readonly Release[] = [
  { version: '0.1', commit: '4dcb52e', format: 1 },
  { version: '0.2', commit: 'd75d6d16', format: 2 },
  { version: '0.3', commit: '3bc58db3', format: 3 },
  { version: '0.4', commit: '54c81f8d', format: 4 },
  { version: '0.5', commit: 'c297bf8a', format: 5 },
  { version: '0.6', commit: '3e3f6e89', format: 6 },
  { version: '0.7', commit: '1013f3d8', format: 7 },
  { version: '0.8', commit: '708af0ba8', format: 8 },
  { version: '0.9', commit: '44c8f46d4', format: 9 },
];

/** The release whose manual, clients and nodes must work with today's code. */
export const LAST_RELEASE: Release = RELEASES.at(-1)!;

export function commitOf(version: string): string {
  const release = RELEASES.find((one) => one.version === version);
  if (release === undefined) throw new Error(`test/compat/releases.ts lists no release ${version}`);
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
