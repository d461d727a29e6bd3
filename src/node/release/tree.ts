/**
 * Compares the files on disk with a manifest: none missing, none added, all bytes and modes as listed, no
 * links. The launcher and `holdfast release verify` call it, and scripts/release uses it to make a manifest.
 */
import { createHash } from 'node:crypto';
import { closeSync, constants, lstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { fail } from '#protocol/errors';
import { MANIFEST_FILE, type ReleaseFile } from './manifest.ts';
import { NOTE_FILE } from './note.ts';

/** The manifest and its signature are not listed in the manifest. */
const UNLISTED: ReadonlySet<string> = new Set([MANIFEST_FILE, NOTE_FILE]);

/**
 * Lists the paths of all files in a folder, in the order of a manifest. Empty folders are listed too, with a
 * slash at the end.
 * @throws `release-refused` for a link, a device or a pipe
 */
export function filesOf(root: string): string[] {
  const found: string[] = [];
  const walk = (below: string): void => {
    const entries = readdirSync(join(root, below), { withFileTypes: true });
    if (entries.length === 0) found.push(`${below}/`);
    for (const entry of entries) {
      const path = below === '' ? entry.name : `${below}/${entry.name}`;
      if (entry.isDirectory()) walk(path);
      else if (!entry.isFile())
        fail('release-refused', `${path}: neither a file nor a folder: a link could be redirected later`);
      else if (!UNLISTED.has(path)) found.push(path);
    }
  };
  walk('');
  return found.sort();
}

/** @throws `release-refused` naming the first file that differs from the manifest */
export function checkTree(root: string, files: readonly ReleaseFile[]): void {
  const found = filesOf(root);
  const there = new Set(found);
  const missing = files.find(({ path }) => !there.has(path));
  if (missing !== undefined) fail('release-refused', `${missing.path}: the file is missing`);
  const named = new Set(files.map(({ path }) => path));
  const added = found.find((path) => !named.has(path));
  if (added !== undefined) fail('release-refused', `${added}: the manifest does not name it`);
  for (const file of files) checkFile(join(root, file.path), file);
}

function checkFile(at: string, { path, mode, size, sha256 }: ReleaseFile): void {
  const { mode: found } = lstatSync(at);
  const wider = found & 0o7777 & ~Number.parseInt(mode, 8);
  if (wider !== 0)
    fail('release-refused', `${path}: its mode is wider than the manifest says`, {
      mode: (found & 0o7777).toString(8),
      expected: mode,
    });
  const read = digestOf(at);
  if (read.size !== size)
    fail('release-refused', `${path}: its size differs`, { size: read.size, expected: size });
  if (read.sha256 !== sha256)
    fail('release-refused', `${path}: its bytes differ`, { sha256: read.sha256, expected: sha256 });
}

const buffer = Buffer.alloc(1024 * 1024);

/** Hashes a file. It does not follow a link that replaced the file. */
export function digestOf(at: string): { readonly sha256: string; readonly size: number } {
  const fd = openSync(at, constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    const hash = createHash('sha256');
    let size = 0;
    for (let got = readSync(fd, buffer); got > 0; got = readSync(fd, buffer)) {
      hash.update(buffer.subarray(0, got));
      size += got;
    }
    return { sha256: hash.digest('hex'), size };
  } finally {
    closeSync(fd);
  }
}

/**
 * Returns the mode for a manifest. It depends only on whether the owner may execute the file, because git
 * keeps nothing else, and the umask varies.
 */
export function modeOf(at: string): ReleaseFile['mode'] {
  return (lstatSync(at).mode & 0o100) === 0 ? '0644' : '0755';
}
