/** Provides the files with which an installer puts a release on its machine. */
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files } from '../layout.ts';
import { RELEASE_FILE } from '../machines/checksums.ts';
import type { Release } from './release.ts';

export const CHECK_SCRIPT = 'install-check.sh';
export const RELEASE_SCRIPT = 'install-release.sh';

/** Returns the scripts that every installer reads. */
export const sharedScripts = (): Files => ({
  'install-revision.sh': deployFile('install-revision.sh'),
  [CHECK_SCRIPT]: deployFile(CHECK_SCRIPT),
});

export interface ReleaseFiles {
  readonly files: Files;
  /** For install.env. If it is empty, the installer takes any archive. */
  readonly measurement: string;
}

/**
 * Returns the release's archive, and the script that unpacks it. Appliances have no archive, because their release
 * is an image. The installer then asks for one.
 */
export function releaseFiles({ runtime }: Deployment, release: Release): ReleaseFiles {
  const script = { [RELEASE_SCRIPT]: deployFile(RELEASE_SCRIPT) };
  if (runtime === 'appliance') return { files: script, measurement: '' };
  return { files: { ...script, [RELEASE_FILE]: { copyOf: release.file } }, measurement: release.measurement };
}

/** As `releaseFiles`, with all that the installers of the publisher and of the log share. */
export function programFiles(deployment: Deployment, release: Release): ReleaseFiles {
  const { files, measurement } = releaseFiles(deployment, release);
  return {
    files: { 'install-program.sh': deployFile('install-program.sh'), ...sharedScripts(), ...files },
    measurement,
  };
}
