/** Stores backups in a folder, on a disk, a network share or a USB stick (target.ts). */
import { mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Clock, fail, type Random, systemClock, systemRandom } from '#protocol/base';
import { addPathIfDiskFull, readChunks, readUncached, writeChunks } from '../files/disk.ts';
import { isAbandoned, tempName } from '../files/temporary.ts';
import { tap } from '../format/streams.ts';
import type { ObjectInfo, Target } from './target.ts';

const PARTIAL = '.partial';
/** Flush after this many bytes, so that the progress shown is never far ahead of a slow disk. */
const FLUSH_BYTES = 1 << 26;

/**
 * Returns a target that stores backups in a local folder.
 * @param folder an absolute path; created if missing
 * @param top where unfinished files go, on the same disk: the outermost folder, so that the next backup finds
 *   them
 */
export function folderTarget(
  folder: string,
  random: Random = systemRandom,
  clock: Clock = systemClock,
  top = folder,
): Target {
  return {
    folder: top,

    async write(name, bytes, stored = () => undefined) {
      await makeFolder(top);
      await removeAbandoned(top, name, clock);
      // Each backup writes to its own temporary file, so that two at a time do not mix.
      const partial = join(top, `${name}.${tempName(random)}${PARTIAL}`);
      try {
        const file = await open(partial, 'wx', 0o600);
        try {
          await writeChunks(
            file,
            tap(bytes, (_, total) => stored(total)),
            { flushBytes: FLUSH_BYTES },
          );
          await file.sync();
        } finally {
          await file.close();
        }
        await makeFolder(folder);
        await rename(partial, join(folder, name));
      } catch (error) {
        await rm(partial, { force: true });
        addPathIfDiskFull(error, top);
        throw error;
      }
      await syncFolder(folder);
      if (top !== folder) await syncFolder(top);
    },

    async *read(name, from, uncached) {
      await using file = await open(join(folder, name)).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return fail('path', `${join(folder, name)} is missing`);
        throw error;
      });
      yield* (uncached ? readUncached : readChunks)(file, from);
    },

    stat: (name) => statObject(folder, name),

    subfolder: (child) => folderTarget(join(folder, child), random, clock, top),

    async listFolders() {
      const found = await readdir(folder, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'ENOENT') return [];
        throw error;
      });
      return found.filter((entry) => entry.isDirectory()).map(({ name }) => name);
    },

    async remove(child, first) {
      await rm(join(folder, child, first), { force: true });
      await rm(join(folder, child), { recursive: true, force: true });
    },
  };
}

/** Avoids Node's recursive mkdir, which loops forever if an existing folder answers ENOENT, as /proc does. */
async function makeFolder(path: string): Promise<void> {
  if (await exists(path)) return;
  const parent = dirname(path);
  if (!(await exists(parent))) await makeFolder(parent);
  await mkdir(path, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error;
  });
}

const exists = (path: string): Promise<boolean> =>
  stat(path).then(
    () => true,
    () => false,
  );

async function statObject(folder: string, name: string): Promise<ObjectInfo | undefined> {
  const found = await stat(join(folder, name)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
    throw error;
  });
  return found && { bytes: found.size, atMs: found.mtimeMs };
}

async function removeAbandoned(folder: string, name: string, clock: Clock): Promise<void> {
  for (const found of await readdir(folder)) {
    if (!(found.startsWith(`${name}.`) && found.endsWith(PARTIAL))) continue;
    const path = join(folder, found);
    const written = await stat(path).catch(() => undefined);
    const writer = found.slice(name.length + 1, -PARTIAL.length);
    if (written !== undefined && isAbandoned(writer, written.mtimeMs, clock()))
      await rm(path, { force: true });
  }
}

/**
 * Syncs a folder after a rename. Otherwise a power cut may lose the rename, and on some file systems the old
 * backup too.
 */
async function syncFolder(folder: string): Promise<void> {
  await using handle = await open(folder);
  await handle.sync();
}
