/** Makes a patch of a built release, without building again. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { saveArchive } from '../scripts/release/save.ts';
import { collect } from '../src/node/release/archive.ts';
import { MANIFEST_FILE, parseManifest } from '../src/node/release/manifest.ts';

/** @returns the archive of a release that differs in one file, beside the given one */
export async function patchedRelease(archive: string): Promise<string> {
  using temporary = mkdtempDisposableSync(join(dirname(archive), 'patch-'));
  const root = temporary.path;
  execFileSync('tar', ['-xf', archive, '-C', root]);
  appendFileSync(join(root, 'LICENSE'), '\n');
  const facts = parseManifest(readFileSync(join(root, MANIFEST_FILE)));
  return await saveArchive(root, collect(root, facts), dirname(archive));
}
