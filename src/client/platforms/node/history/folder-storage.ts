/** Provides a history storage in a local folder. */
import { randomUUID } from 'node:crypto';
import { constants, open, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type Code, fail } from '#protocol/base';
import { mapConcurrently } from '../../../history/concurrency.ts';
import {
  type ByteRange,
  type HistoryStorage,
  isObjectName,
  type StoredObject,
} from '../../../history/storage/storage.ts';
import { replaceFile, unlessAbsent } from '../files.ts';

const TEMPORARY = '.holdfast-upload-';
/**
 * The age at which a temporary file is removed. If a wrong clock causes the file of a running put to be removed,
 * the put fails, and nothing is lost.
 */
const ABANDONED_MS = 3_600_000;
const CODES: Readonly<Record<string, Code>> = {
  ENOSPC: 'disk-full',
  EDQUOT: 'disk-full',
  // Transient errors of a network file system or a busy machine.
  ETIMEDOUT: 'unreachable',
  ESTALE: 'unreachable',
  EAGAIN: 'unreachable',
  EBUSY: 'unreachable',
  EIO: 'storage-unfaithful',
  // A folder or a named pipe is in the place of an object.
  EISDIR: 'storage-unfaithful',
  ESPIPE: 'storage-unfaithful',
};

/**
 * Keeps a history in a folder. Devices may share it only if each sees the others' files at once, which is not the
 * case in a folder that a cloud drive synchronises.
 * @param folder created if it is missing
 * @returns a storage for `openHistory`
 * @throws nothing; its calls throw `path`, `disk-full` or `unreachable`
 * @example
 * const history = openHistory({ vault, key, storage: folderStorage('/mnt/usb/history') });
 */
export function folderStorage(folder: string): HistoryStorage {
  const pathOf = (name: string): string =>
    isObjectName(name)
      ? join(folder, name)
      : fail('malformed', `no object has the name ${JSON.stringify(name)}`);
  const explain = (error: NodeJS.ErrnoException): never =>
    fail(CODES[error.code ?? ''] ?? 'path', `${folder}: ${error.message}`, {}, error);
  let swept: Promise<void> | undefined;
  return {
    copies: true,
    async put(name, bytes) {
      swept ??= removeAbandoned(folder).catch(() => undefined);
      await swept;
      const temporary = join(folder, `${TEMPORARY}${randomUUID()}`);
      await replaceFile(pathOf(name), bytes, temporary).catch(async (error) => {
        await rm(temporary).catch(() => undefined);
        explain(error);
      });
    },
    get: async (name, range) => readRange(pathOf(name), range).catch(unlessAbsent).catch(explain),
    list: (prefix) => list(folder, prefix).catch(explain),
    delete: async (name) => rm(pathOf(name), { force: true }).catch(explain),
  };
}

async function readRange(path: string, { offset, length }: ByteRange): Promise<Uint8Array> {
  // Open without blocking, because opening a named pipe would wait for ever.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const buffer = Buffer.allocUnsafeSlow(length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await file.read(buffer, filled, length - filled, offset + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return buffer.subarray(0, filled);
  } finally {
    await file.close();
  }
}

async function list(folder: string, prefix: string): Promise<StoredObject[]> {
  const files = (await readdir(join(folder, prefix)).catch(unlessAbsent)) ?? [];
  const found = await mapConcurrently(files, async (file) => {
    const name = `${prefix}${file}`;
    const stats = await stat(join(folder, name)).catch(unlessAbsent);
    return stats?.isFile() ? [{ name, bytes: stats.size, modifiedMs: stats.mtimeMs }] : [];
  });
  return found.flat();
}

/** Removes the old temporary files that killed processes left. */
async function removeAbandoned(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const path = join(folder, name);
    if (name.startsWith(TEMPORARY) && Date.now() - (await stat(path)).mtimeMs > ABANDONED_MS) await rm(path);
  }
}
