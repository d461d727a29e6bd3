/** Writes a release's archive into a folder, without replacing any other release there. */
import {
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  realpathSync,
  renameSync,
} from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { packRelease } from '../../src/node/release/archive.ts';
import { formatManifest, type Manifest, measure } from '../../src/node/release/manifest.ts';
import { digestOf } from '../../src/node/release/tree.ts';
import { withLockFile } from '../../src/platform/files/lock.ts';

/**
 * A patch can have the version of the release that a fleet runs. It then gets its measurement into its name.
 * @param root the folder with the manifest's files
 * @returns the archive's file
 */
export async function saveArchive(root: string, manifest: Manifest, out: string): Promise<string> {
  mkdirSync(out, { recursive: true });
  using temporary = mkdtempDisposableSync(join(out, '.unfinished-'));
  const built = join(temporary.path, 'release.tar');
  await pipeline(packRelease(root, manifest), createWriteStream(built, { flush: true }));

  const { version, platform } = manifest;
  const measurement = measure(Buffer.from(formatManifest(manifest)));
  const usual = join(out, `holdfast-${version}-${platform}.tar`);
  return await withLockFile(join(out, '.release.lock'), async () => {
    const isTaken = existsSync(usual) && digestOf(realpathSync(usual)).sha256 !== digestOf(built).sha256;
    const file = isTaken
      ? join(out, `holdfast-${version}-${platform}-${measurement.slice(0, 12)}.tar`)
      : usual;
    // A rename never writes into a file, to which the machines' folders may have hard links.
    renameSync(built, file);
    return file;
  });
}
