/**
 * Restores a backup into a new folder, or as one tar file. The backup
 * may be an attacker's, because age does not say who encrypted a file. So a path that leaves the folder is
 * refused, and an archive that is damaged or differs from its record leaves nothing behind.
 */

import { HoldfastError } from '#protocol/base';
import type { OpenedBackup } from '../../device/backups/select-version.ts';
import { readStart } from '../../format/age-header.ts';
import { verifyArchive, verifyHeader } from '../../format/digest.ts';
import { ARCHIVE_FILE, isCompressed } from '../../format/header.ts';
import { decrypterWith } from '../../format/key.ts';
import { tap } from '../../format/streams.ts';
import { splitPath } from '../../format/tar/entry.ts';
import { readTar } from '../../format/tar/read.ts';
import { now } from '../clock.ts';
import { UserError } from '../components/task.tsx';
import { texts } from '../texts.ts';
import { BackgroundSha256 } from './background-sha256.ts';
import { type Download, downloadTar, openStage } from './downloads.ts';
import { newFolder, writeFile } from './folders.ts';
import { UnreadableFile } from './read-files.ts';
import { chunksOf, streamOf } from './streams.ts';

const TAR_FILE = 'files.tar';

export type Restored =
  | { readonly download: Download }
  /** A browser makes no symbolic or hard links, so they are only counted. */
  | { readonly place: string; readonly files: number; readonly links: number };

export const archiveBytes = async ({ version }: OpenedBackup): Promise<number> =>
  (await version.at.stat(ARCHIVE_FILE))?.bytes ?? 0;

/**
 * Restores a backup in the browser.
 * @param parent where to make the new folder. Without it, the files become a download.
 * @param onRead called with the length of each chunk that is read from the backup
 */
export async function restoreBackup(
  { version, key, record }: OpenedBackup,
  parent: FileSystemDirectoryHandle | undefined,
  onRead: (bytes: number) => void,
  signal: AbortSignal,
): Promise<Restored> {
  const hash = new BackgroundSha256();
  try {
    verifyHeader((await readStart(version.at.read(ARCHIVE_FILE))).header, record);
    const archive = tap(verifyArchive(version.at.read(ARCHIVE_FILE), record, hash), (chunk) => {
      signal.throwIfAborted();
      onRead(chunk.length);
    });
    const tar = tap(chunksOf(await decrypterWith(key).decrypt(streamOf(archive))), (chunk, total) => {
      // Browsers cannot decompress zstd yet.
      if (total === chunk.length && isCompressed(chunk)) throw new UserError(texts.restore.compressed);
    });
    if (parent === undefined) {
      const stage = await openStage();
      return { download: downloadTar(TAR_FILE, [await stage(tar, signal)]) };
    }
    const { name, folder } = await newFolder(parent, texts.restore.folder(now()));
    const counts = await unpack(tar, folder, signal).catch(async (error: unknown) => {
      await parent.removeEntry(name, { recursive: true });
      throw error;
    });
    return { place: `${parent.name}/${name}`, ...counts };
  } catch (error) {
    throw explain(error);
  } finally {
    await hash.close();
  }
}

/** Blames the backup only if nothing else has failed. */
function explain(error: unknown): unknown {
  // A DOMException means that the person cancelled, or that the disk failed.
  if (error instanceof DOMException || error instanceof UserError || error instanceof UnreadableFile)
    return error;
  const isInterrupted = error instanceof HoldfastError && ['unreachable', 'timeout'].includes(error.code);
  return new UserError(isInterrupted ? texts.store.interrupted : texts.restore.damaged, { cause: error });
}

async function unpack(tar: AsyncIterable<Uint8Array>, root: FileSystemDirectoryHandle, signal: AbortSignal) {
  let files = 0;
  let links = 0;
  for await (const { entry, content } of readTar(tar)) {
    const names = splitPath(entry.path);
    if (entry.kind === 'directory') await makeFolders(root, names);
    else if (entry.kind !== 'file') links += 1;
    else {
      const parent = await makeFolders(root, names.slice(0, -1));
      const { name } = await withSafeName(names.at(-1) ?? '', (safe) =>
        parent.getFileHandle(safe, { create: true }),
      );
      await writeFile(parent, name, content, signal);
      files += 1;
    }
  }
  return { files, links };
}

async function makeFolders(
  root: FileSystemDirectoryHandle,
  names: readonly string[],
): Promise<FileSystemDirectoryHandle> {
  let folder = root;
  for (const name of names) {
    const parent = folder;
    folder = await withSafeName(name, (safe) => parent.getDirectoryHandle(safe, { create: true }));
  }
  return folder;
}

const percentEncode = (character: string): string =>
  `%${(character.charCodeAt(0) & 0xff).toString(16).padStart(2, '0').toUpperCase()}`;

/**
 * Chromium refuses names that Windows would refuse, on every system: "10:30.txt" becomes "10%3A30.txt", and
 * "old.lnk" "_old.lnk_". Bytes that are not UTF-8 are escaped too, or different names would become one.
 */
async function withSafeName<T>(name: string, create: (name: string) => Promise<T>): Promise<T> {
  const text = name.replace(/[\udc80-\udcff]/gu, percentEncode);
  const escaped = text.replace(/[\p{Cc}\\:*?"<>|]/gu, percentEncode);
  for (const candidate of [text, escaped]) {
    try {
      return await create(candidate);
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
    }
  }
  return create(`_${escaped}_`);
}
