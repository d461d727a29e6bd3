/** Provides the files that install the CLI on a machine that runs no node, such as the publisher. */
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files } from '../layout.ts';
import type { Release } from './release.ts';

/**
 * Returns the installer and the release archive. Appliances have no archive, because their release is an image. The
 * installer then asks for one.
 */
export function programFiles({ runtime }: Deployment, release: Release): { files: Files; sha256: string } {
  return {
    files: {
      'install-program.sh': deployFile('install-program.sh'),
      'install-revision.sh': deployFile('install-revision.sh'),
      ...(runtime !== 'appliance' && { 'release.tar': { copyOf: release.file } }),
    },
    sha256: release.sha256,
  };
}
