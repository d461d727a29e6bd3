/** The release for a machine that runs the command `holdfast`, but no node. */
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files } from '../layout.ts';
import type { Release } from './release.ts';

/** An appliance's release is an image, and one before 0.8 cannot do the job. The installer then asks for an archive. */
export function programFiles({ runtime }: Deployment, release: Release): { files: Files; sha256: string } {
  const isUsable = runtime !== 'appliance' && !/^0\.[1-7]\./.test(release.version);
  return {
    files: {
      'install-program.sh': deployFile('install-program.sh'),
      ...(isUsable && { 'release.tar': { copyOf: release.file } }),
    },
    sha256: isUsable ? release.sha256 : '',
  };
}
