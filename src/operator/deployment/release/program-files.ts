/** Provides the files that install the CLI on a machine that runs no node, such as the publisher. */
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files } from '../layout.ts';
import type { Release } from './release.ts';

/**
 * Returns the installer, and the release archive if it is usable. It is not for appliances, whose release is an
 * image, or before release 0.8, which lacks the needed features. The installer then asks for an archive.
 */
export function programFiles({ runtime }: Deployment, release: Release): { files: Files; sha256: string } {
  const isUsable = runtime !== 'appliance' && !/^0\.[1-7]\./.test(release.version);
  return {
    files: {
      'install-program.sh': deployFile('install-program.sh'),
      'install-revision.sh': deployFile('install-revision.sh'),
      ...(isUsable && { 'release.tar': { copyOf: release.file } }),
    },
    sha256: isUsable ? release.sha256 : '',
  };
}
