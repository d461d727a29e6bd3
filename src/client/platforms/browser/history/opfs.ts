/** The asynchronous calls of the origin private file system (OPFS), by paths, and with the errors of POSIX. */
import { concatBytes, LruCache } from '#protocol/base';
import { codeOf } from '../../../history/files/file-system.ts';
import { parentOf } from '../../../history/files/restore-files.ts';
import { NoRoom } from '../../../history/files/room.ts';
import { baseNameOf } from '../../../history/format/manifest.ts';

/** Only a dedicated worker has this handle. */
export interface SyncHandle {
  write(bytes: Uint8Array, options: { readonly at: number }): number;
  truncate(bytes: number): void;
  flush(): void;
  close(): void;
}

/** Adds what TypeScript's types for pages lack. */
interface FileHandle extends FileSystemFileHandle {
  move(folder: FileSystemDirectoryHandle, name: string): Promise<void>;
  createSyncAccessHandle?(): Promise<SyncHandle>;
}

interface Writer {
  write(bytes: Uint8Array, at: number): unknown;
  close(): unknown;
}

const PIECE_BYTES = 1 << 20;
const FOLDERS_MAX = 256;

const ERRNO_BY_NAME: Readonly<Record<string, string>> = {
  NotFoundError: 'ENOENT',
  TypeMismatchError: 'ENOTDIR',
  NoModificationAllowedError: 'EBUSY',
  InvalidModificationError: 'ENOTEMPTY',
};

export const errorOf = (code: string, path: string, cause?: Error): Error =>
  Object.assign(new Error(`${code}: ${path}${cause ? ` (${cause.message})` : ''}`, { cause }), { code });

/** Rethrows the browser's error as that of a file system. */
export function rethrow(error: unknown, path: string): never {
  if (!(error instanceof DOMException)) throw error;
  // The browser does not say how much is lacking.
  if (error.name === 'QuotaExceededError') throw new NoRoom(parentOf(path), PIECE_BYTES);
  throw errorOf(ERRNO_BY_NAME[error.name] ?? 'EIO', path, error);
}

/** Awaits a call that takes a name. The browser throws a `TypeError` for a name that it cannot hold. */
function byName<T>(path: string, call: Promise<T>): Promise<T> {
  return call.catch((error) =>
    error instanceof TypeError ? Promise.reject(errorOf('EINVAL', path, error)) : rethrow(error, path),
  );
}

/**
 * The handles of folders that were found. A handle stands for a path, so it stays valid when its folder is removed or
 * made anew. Each lookup would be a message to another process.
 */
const folders = new LruCache<string, FileSystemDirectoryHandle>(FOLDERS_MAX);

/** A browser that has cleared the site's data need not honour earlier handles. */
export const forgetFolders = (): void => folders.clear();

/** Asks the browser for a folder, which must exist unless it may be created. */
export async function folderAt(path: string, create = false): Promise<FileSystemDirectoryHandle> {
  const folder = await (path === ''
    ? byName(path, navigator.storage.getDirectory())
    : inParent(path, create, (parent, name) => parent.getDirectoryHandle(name, { create })));
  folders.keep(path, folder);
  return folder;
}

/** Makes a call on the folder that has this entry. @param create whether to create that folder if it is missing */
async function inParent<T>(
  path: string,
  create: boolean,
  call: (parent: FileSystemDirectoryHandle, name: string) => Promise<T>,
): Promise<T> {
  const known = folders.find(parentOf(path));
  try {
    if (known !== undefined) return await byName(path, call(known, baseNameOf(path)));
  } catch (error) {
    if (!create || codeOf(error) !== 'ENOENT') throw error;
  }
  return byName(path, call(await folderAt(parentOf(path), create), baseNameOf(path)));
}

const handleAt = (path: string, create = false): Promise<FileHandle> =>
  inParent(path, create, (parent, name) => parent.getFileHandle(name, { create }) as Promise<FileHandle>);

/** Returns a file as it is now. Reading it fails once it has changed. */
export const fileAt = async (path: string): Promise<File> => byName(path, (await handleAt(path)).getFile());

export async function* piecesOf(blob: Blob): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < blob.size; at += PIECE_BYTES)
    yield new Uint8Array(await blob.slice(at, at + PIECE_BYTES).arrayBuffer());
}

export async function* readFile(path: string): AsyncGenerator<Uint8Array> {
  try {
    yield* piecesOf(await fileAt(path));
  } catch (error) {
    rethrow(error, path);
  }
}

/** Creates a file for synchronous writes. @throws `EPERM` outside a dedicated worker */
export async function createSync(path: string): Promise<SyncHandle> {
  const opening = (await handleAt(path, true)).createSyncAccessHandle?.();
  return byName(path, opening ?? Promise.reject(errorOf('EPERM', path)));
}

export function writeSync(handle: SyncHandle, path: string, bytes: Uint8Array, at: number): void {
  try {
    const count = handle.write(bytes, { at });
    if (count !== bytes.length) throw new NoRoom(parentOf(path), bytes.length);
  } catch (error) {
    rethrow(error, path);
  }
}

/** Copies a view of a larger buffer, because WebKit's stream would write all of that buffer. */
const withOwnBuffer = (bytes: Uint8Array): BufferSource =>
  (bytes.length === bytes.buffer.byteLength ? bytes : bytes.slice()) as BufferSource;

/** A worker writes in place, and syncs. A page writes to a hidden copy, which replaces the file when it is closed. */
async function openWriter(path: string, offset: number): Promise<Writer> {
  const file = await handleAt(path, offset === 0);
  const handle = await file.createSyncAccessHandle?.();
  if (handle === undefined) {
    const stream = await file.createWritable({ keepExistingData: offset > 0 });
    return {
      write: (bytes, position) => stream.write({ type: 'write', position, data: withOwnBuffer(bytes) }),
      // After a failed write, the stream is closed already.
      close: () =>
        stream.close().catch((error) => (error instanceof TypeError ? undefined : rethrow(error, path))),
    };
  }
  return {
    write: (bytes, at) => writeSync(handle, path, bytes, at),
    close() {
      try {
        handle.flush();
      } finally {
        handle.close();
      }
    },
  };
}

/** Joins small pieces, because each write of a page is a message to another process. */
async function* gathered(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const waiting: Uint8Array[] = [];
  let bytes = 0;
  const take = (): Uint8Array =>
    waiting.length === 1 ? (waiting.pop() as Uint8Array) : concatBytes(...waiting.splice(0));
  for await (const piece of pieces) {
    waiting.push(piece);
    bytes += piece.length;
    if (bytes < PIECE_BYTES) continue;
    yield take();
    bytes = 0;
  }
  if (bytes > 0) yield take();
}

/** Writes from an offset on. What it has written before an error stays. */
export async function writeFile(
  path: string,
  offset: number,
  pieces: AsyncIterable<Uint8Array>,
): Promise<void> {
  try {
    const writer = await openWriter(path, offset);
    try {
      let at = offset;
      for await (const piece of gathered(pieces)) {
        await writer.write(piece, at);
        at += piece.length;
      }
    } finally {
      await writer.close();
    }
  } catch (error) {
    rethrow(error, path);
  }
}

/** Removes a file or an empty folder. A missing one is no error. */
export async function removeEntry(path: string): Promise<void> {
  try {
    await inParent(path, false, (parent, name) => parent.removeEntry(name));
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error;
  }
}

export async function moveFile(from: string, to: string): Promise<void> {
  const file = await handleAt(from);
  await inParent(to, true, (parent, name) => file.move(parent, name));
}
