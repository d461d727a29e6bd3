/**
 * A release as one file: a ustar archive (POSIX.1-1988) with manifest.json first, and then every file in the
 * manifest's order. The archive does not depend on where and when it was made: owner 0, no names, time 0, and
 * modes from the manifest. tar-stream packs it.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { extract, pack } from 'tar-stream';
import { fail, HoldfastError } from '#protocol/base';
import { CORE_FILE } from './core-files.ts';
import {
  formatManifest,
  MANIFEST_BYTES_MAX,
  MANIFEST_FILE,
  type Manifest,
  type ReleaseFacts,
  type ReleaseFile,
} from './manifest.ts';
import { digestOf, filesOf, modeOf } from './tree.ts';

/**
 * Makes the manifest of a folder's files. @throws `release-refused` for anything that is neither a file nor a
 * folder
 */
export function collect(root: string, facts: ReleaseFacts): Manifest {
  const files = filesOf(root)
    .filter((path) => !path.endsWith('/'))
    .map((path): ReleaseFile => ({ path, mode: modeOf(join(root, path)), ...digestOf(join(root, path)) }));
  return { ...facts, files };
}

const head = (name: string, mode: string, size: number) =>
  ({
    name,
    mode: Number.parseInt(mode, 8),
    size,
    type: 'file',
    uid: 0,
    gid: 0,
    uname: '',
    gname: '',
    mtime: new Date(0),
  }) as const;

/** @param root the folder with the manifest's files */
export function packRelease(root: string, manifest: Manifest): Readable {
  const archive = pack();
  const fill = async (): Promise<void> => {
    const encoded = Buffer.from(formatManifest(manifest));
    archive.entry(head(MANIFEST_FILE, '0644', encoded.length), encoded);
    for (const { path, mode, size } of manifest.files) {
      await pipeline(createReadStream(join(root, path)), archive.entry(head(path, mode, size)));
    }
    archive.finalize();
  };
  fill().catch((error: Error) => archive.destroy(error));
  return archive as unknown as Readable;
}

/** Copies a release's archive, with only its manifest and the files that have these paths. */
export function filterArchive(from: Readable, paths: ReadonlySet<string>): Readable {
  const [input, output] = [extract(), pack()];
  const copy = async (): Promise<void> => {
    from.on('error', (error) => input.destroy(error)).pipe(input as unknown as NodeJS.WritableStream);
    for await (const entry of input) {
      const { header } = entry;
      if (header.name === MANIFEST_FILE || paths.has(header.name))
        await pipeline(entry, output.entry(header));
      else entry.resume();
    }
    output.finalize();
  };
  copy().catch((error: Error) => output.destroy(error));
  return output as unknown as Readable;
}

export interface Entry {
  readonly path: string;
  readonly mode: number;
  readonly size: number;
  readonly sha256: string;
}

interface Archive {
  /** The bytes of the manifest, not checked yet. */
  readonly manifest: Buffer;
  readonly files: readonly Entry[];
  /** The bytes of core.sha256, not checked yet. Releases before the core was a process have none. */
  readonly coreFiles: Buffer | undefined;
}

/**
 * @throws `release-refused` if the archive is truncated, has anything but files, or does not begin with a
 * manifest
 */
export async function readArchive(from: Readable): Promise<Archive> {
  try {
    return await readEntries(from);
  } catch (error) {
    if (error instanceof HoldfastError || (error as NodeJS.ErrnoException).code !== undefined) throw error;
    return fail('release-refused', 'the archive ends too early, or the file is not an archive', {}, error);
  }
}

async function readEntries(from: Readable): Promise<Archive> {
  const files: Entry[] = [];
  let manifest: Buffer | undefined;
  let coreFiles: Buffer | undefined;
  const archive = extract();
  from.on('error', (error) => archive.destroy(error)).pipe(archive as unknown as NodeJS.WritableStream);
  for await (const entry of archive) {
    const { name, type, size = 0, mode = 0 } = entry.header;
    if (type !== 'file')
      fail(
        'release-refused',
        `${name.slice(0, 512)}: the archive holds a ${type}, and a release has files only`,
      );
    if (manifest === undefined) {
      if (name !== MANIFEST_FILE || size > MANIFEST_BYTES_MAX)
        fail('release-refused', `the archive does not begin with ${MANIFEST_FILE}`);
      manifest = await buffer(entry);
      continue;
    }
    const hash = createHash('sha256');
    if (name === CORE_FILE) {
      if (size > MANIFEST_BYTES_MAX) fail('release-refused', `${name} is too large to belong to a release`);
      coreFiles = await buffer(entry);
      hash.update(coreFiles);
    } else for await (const chunk of entry) hash.update(chunk as Buffer);
    files.push({ path: name, mode, size, sha256: hash.digest('hex') });
  }
  return {
    manifest:
      manifest ?? fail('release-refused', 'the archive ends too early, or the file is not an archive'),
    files,
    coreFiles,
  };
}

/** @throws `release-refused` naming the first file that differs from the manifest */
export function checkEntries(found: readonly Entry[], { files }: Manifest): void {
  for (const [i, { path, mode, size, sha256 }] of files.entries()) {
    const entry = found[i];
    if (entry === undefined) fail('release-refused', `${path}: the file is missing`);
    else if (entry.path !== path)
      fail('release-refused', `${entry.path.slice(0, 512)}: the manifest names ${path} in its place`);
    else if (entry.mode !== Number.parseInt(mode, 8))
      fail('release-refused', `${path}: its mode differs`, { mode: entry.mode.toString(8), expected: mode });
    else if (entry.size !== size || entry.sha256 !== sha256)
      fail('release-refused', `${path}: its bytes differ`, { sha256: entry.sha256, expected: sha256 });
  }
  const added = found[files.length];
  if (added !== undefined)
    fail('release-refused', `${added.path.slice(0, 512)}: the manifest does not name this file`);
}
