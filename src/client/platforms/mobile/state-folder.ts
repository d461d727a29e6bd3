/** Keeps the state of a phone, and the cache of a history, as files. */
import { fromUtf8, utf8 } from '#protocol/base';
import { parentOf } from '../../history/files/restore-files.ts';
import type { HistoryStorage } from '../../history/storage/storage.ts';
import { inTurn } from '../../vault/call-queue.ts';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { type DeviceFiles, makeFolders, syncFolder, unlessMissing } from './files.ts';

function writeNew(files: DeviceFiles, path: string, bytes: Uint8Array): void {
  unlessMissing(() => files.remove(path));
  files.write(path, 0, bytes);
}

/** Stores strings as files, atomically: after a crash or a power cut, a file has the old value or the new one. */
export function textsIn(files: DeviceFiles, folder: string): TextStorage {
  async function makeFolder(): Promise<void> {
    for (const changed of makeFolders(files, folder)) await syncFolder(files, changed);
  }
  return {
    async getItem(name) {
      // Create the folder even for a read. Until Android is unlocked, its encrypted folders look missing, but
      // creating one fails, so a locked device throws instead of looking empty.
      await makeFolder();
      const path = `${folder}/${name}`;
      const info = unlessMissing(() => files.stat(path, true));
      return info && fromUtf8(await files.read(path, 0, info.bytes));
    },
    setItem(name, text) {
      const path = `${folder}/${name}`;
      return inTurn(`write ${path}`, async () => {
        await makeFolder();
        writeNew(files, `${path}.new`, utf8(text));
        await files.sync(`${path}.new`);
        files.rename(`${path}.new`, path);
        await syncFolder(files, folder);
      });
    },
  };
}

/**
 * Stores a history's cache as files. It never syncs, because a history verifies everything that it reads from its
 * cache.
 */
export function cacheIn(files: DeviceFiles, folder: string): HistoryStorage {
  return {
    copies: true,
    async put(name, bytes) {
      makeFolders(files, parentOf(`${folder}/${name}`));
      writeNew(files, `${folder}/cache.new`, bytes);
      files.rename(`${folder}/cache.new`, `${folder}/${name}`);
    },
    get: async (name, { offset, length }) =>
      unlessMissing(() => files.read(`${folder}/${name}`, offset, length)),
    list: async (prefix) =>
      (unlessMissing(() => files.list(`${folder}/${prefix}`)) ?? []).map((file) => ({
        name: prefix + file,
        bytes: files.stat(`${folder}/${prefix}${file}`, true).bytes,
      })),
    delete: async (name) => unlessMissing(() => files.remove(`${folder}/${name}`)),
  };
}
