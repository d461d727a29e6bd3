/** Implements `FileSystem` with the few file operations that every phone has. None of them leaves a file open. */
import { concatBytes, fail, HoldfastError, utf8 } from '#protocol/base';
import { codeOf, type DiskSpace, type FileInfo, type FileSystem } from '../../history/files/file-system.ts';
import { parentOf, unlessFailing } from '../../history/files/restore-files.ts';
import { yieldingAfter } from '../../history/files/turns.ts';
import { free } from '../../history/memory.ts';
import { abortable, sleep } from '../../vault/transport/abort.ts';

/**
 * A phone's file operations. Errors have the POSIX error's name as their `code`, and `ENOENT` only if the entry is
 * known to be missing.
 */
export interface DeviceFiles {
  /** Tells whether a file can be created at this path, if the platform confines that to some of the app's folders. */
  mayCreate?(path: string): boolean;
  stat(path: string, followsLinks: boolean): FileInfo;
  list(folder: string): readonly string[];
  space(folder: string): DiskSpace;
  /** Creates a folder whose parent exists. */
  makeFolder(path: string): void;
  /** Reads a range, which is short only at the end of the file. It may be async, but throws synchronously. */
  read(path: string, offset: number, length: number): Uint8Array | Promise<Uint8Array>;
  /** Writes at an offset. It creates the file only if the offset is 0, and never truncates it. */
  write(path: string, offset: number, bytes: Uint8Array): void;
  setModified?(path: string, timeMs: number): void;
  /** Renames a file, replacing any that has the new name. */
  rename(from: string, to: string): void;
  /** Removes a file or an empty folder. */
  remove(path: string): void;
  /** Syncs a file or a folder to disk. */
  sync(path: string): Promise<void>;
}

/** The size of each read and write. Java's garbage collectors handle larger arrays badly. */
const PIECE_BYTES = 256 << 10;
/**
 * How long to work before yielding. Yielding more often would cost more than it gains, because a React Native timer
 * waits for the next frame.
 */
const TURN_MS = 50;

function pathOfUrl(url: string): string {
  try {
    return decodeURIComponent(url.slice('file://'.length));
  } catch {
    return fail('path', `expected a URL in which "%" is escaped: ${JSON.stringify(url)}`);
  }
}

/** Checks whether a path is absolute. It accepts drive letters, because a JVM also runs on Windows. */
const isAbsolute = (path: string): boolean => /^(\/+[^/]|[a-z]:[\\/])/i.test(path);

/**
 * Returns an absolute path. It also accepts a `file:` URL, as Expo uses them, and a relative path if there is a
 * base.
 * @returns the path without a trailing slash
 * @throws `path`
 */
export function absolutePath(given: string, base?: string): string {
  const path = given.startsWith('file:///') ? pathOfUrl(given) : given;
  if (!isAbsolute(path) && base !== undefined) return absolutePath(`${base}/${path}`);
  if (!isAbsolute(path)) fail('path', `expected an absolute path: ${JSON.stringify(given)}`);
  return path.replace(/\/+$/, '');
}

export function unlessMissing<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * Yields periodically. Otherwise work that never waits for I/O would keep the engine from seeing an abort or
 * another call.
 */
const yieldToEventLoop = yieldingAfter(TURN_MS, () => sleep(0, undefined));

export function makeFolders(device: DeviceFiles, path: string): string[] {
  if (path === '' || unlessMissing(() => device.stat(path, true)) !== undefined) return [];
  const changed = [...makeFolders(device, parentOf(path)), parentOf(path)];
  device.makeFolder(path);
  return changed;
}

/** Syncs a folder if the system can. Not every system does. */
export const syncFolder = (device: DeviceFiles, path: string): Promise<void> =>
  device.sync(path).catch((error) => (error instanceof HoldfastError ? Promise.reject(error) : undefined));

const DESCRIPTORS = '/dev/fd';

function openInodesOn(device: DeviceFiles): ReadonlySet<number> | undefined {
  // Without inodes, as with Expo, there is nothing to compare.
  if (unlessFailing(() => device.stat(DESCRIPTORS, true).inode) === undefined) return undefined;
  const opened = unlessFailing(() => device.list(DESCRIPTORS))?.flatMap(
    (name) => unlessFailing(() => device.stat(`${DESCRIPTORS}/${name}`, true)) ?? [],
  );
  return opened && new Set(opened.flatMap(({ kind, inode = [] }) => (kind === 'file' ? inode : [])));
}

/**
 * Adapts the device's files to the SDK's `FileSystem`.
 * @param signal the call's abort signal. An aborted call does not wait for its readers, so they must stop
 *   themselves.
 */
export function fileSystemOf(
  device: DeviceFiles,
  sha256: (data: Uint8Array) => Uint8Array,
  signal?: AbortSignal,
): FileSystem {
  return {
    stat: (path) => device.stat(path, true),
    find: (path) => unlessMissing(() => device.stat(path, false)),
    list: (folder) => device.list(folder),
    space: (folder) => device.space(folder),
    makeFolder: (path) => device.makeFolder(path),
    makeFolders: (path) => makeFolders(device, path),
    openInodes: () => openInodesOn(device),
    setModified: (path, timeMs) => device.setModified?.(path, timeMs),
    rename: (from, to) => device.rename(from, to),
    remove: (path) => unlessMissing(() => device.remove(path)),
    removeLarge: async (path) => unlessMissing(() => device.remove(path)),
    syncFile: (path) => device.sync(path),
    syncFolder: (path) => syncFolder(device, path),
    sha256: (data) => sha256(typeof data === 'string' ? utf8(data) : data),
    yieldToEventLoop,

    async *read(path) {
      await abortable(yieldToEventLoop, signal);
      const { kind, bytes } = device.stat(path, true);
      // Refuse other kinds of files, because reading a pipe would block the JavaScript engine.
      if (kind !== 'file') fail('path', `${path} is not a regular file`);
      for (let offset = 0; offset < bytes;) {
        const piece = await device.read(path, offset, Math.min(PIECE_BYTES, bytes - offset));
        // The file has shrunk, which its fingerprint will show.
        if (piece.length === 0) return;
        offset += piece.length;
        yield piece;
        free(piece);
        await abortable(yieldToEventLoop, signal);
      }
    },

    async append(path, bytes) {
      device.write(path, this.find(path)?.bytes ?? 0, bytes);
    },

    async copy(from, to) {
      let offset = 0;
      for await (const piece of this.read(from)) {
        device.write(to, offset, piece);
        offset += piece.length;
      }
    },

    async write(path, start, pieces) {
      const waiting: Uint8Array[] = [];
      let offset = start;
      let end = start;
      const flush = (): void => {
        const joined = waiting.length === 1 ? (waiting[0] as Uint8Array) : concatBytes(...waiting);
        device.write(path, offset, joined);
        for (const piece of [joined, ...waiting.splice(0)]) free(piece);
        offset = end;
      };
      for await (const piece of pieces) {
        waiting.push(piece);
        end += piece.length;
        if (end - offset >= PIECE_BYTES) flush();
        await yieldToEventLoop();
      }
      if (end > offset || end === 0) flush();
    },
  };
}
