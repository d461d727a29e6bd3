/**
 * Defines the file operations that a platform must provide for backups and restores. Errors have the name of
 * the POSIX error as their `code`.
 */
import { fail, HoldfastError } from '#protocol/base';

export interface FileInfo {
  readonly kind: 'file' | 'folder' | 'other';
  readonly bytes: number;
  /** The time of the last change, in milliseconds since 1970. */
  readonly changedMs: number;
  /**
   * A string that changes with the content. It has the size, the times and the inode, as far as the platform
   * reports them.
   */
  readonly stamp: string;
  /** The date that the person sees, which a program can set. */
  readonly modifiedMs?: number | undefined;
  readonly inode?: number | undefined;
}

export interface DiskSpace {
  /** The bytes that the app may still write. */
  readonly freeBytes: number;
  /** The size of the disk, or 0 if that is unknown. */
  readonly totalBytes: number;
}

export type ReadDatabase = (path: string, offset: number, buffer: Uint8Array) => Uint8Array;

export interface FileSystem {
  /**
   * Reads what is at a path and below it, on a platform that can do so only asynchronously. Its `stat`, `find` and
   * `list` see the SDK's own changes at once, and those of others only after this.
   */
  refresh?(path: string): Promise<void>;
  /** Describes a file or a folder. It follows links. */
  stat(path: string): FileInfo;
  /**
   * Describes an entry without following links.
   * @returns undefined if there is no such entry
   */
  find(path: string): FileInfo | undefined;
  list(folder: string): readonly string[];
  /** Measures the disk that has this folder. */
  space(folder: string): DiskSpace;
  /** Creates a folder that only the user can read. */
  makeFolder(path: string): void;
  /**
   * Creates a folder with its missing parents.
   * @returns the folders that have got a new entry
   */
  makeFolders(path: string): readonly string[];
  /** Reads a file in pieces. Each piece is valid until the next one is requested. */
  read(path: string): AsyncIterable<Uint8Array>;
  /**
   * Writes to a file from an offset on. It follows no link, creates the file only if the offset is 0, and may
   * free the pieces.
   */
  write(path: string, offset: number, pieces: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * Appends bytes to a file, or creates it. It never overwrites data, even if another process has just replaced the
   * file.
   */
  append(path: string, bytes: Uint8Array): Promise<void>;
  /**
   * Copies the file of an open database to a new path. If it returns no promise, no other code of the app has
   * run meanwhile.
   */
  copy(from: string, to: string): void | Promise<void>;
  /**
   * Reads a part of an open database's file, without releasing SQLite's locks. Only platforms that can do this
   * synchronously provide it.
   * @returns fewer bytes only at the end of the file
   */
  readonly readDatabase?: ReadDatabase;
  /** Closes what `readDatabase` and `copy` keep open. That releases SQLite's locks on the file. */
  releaseDatabase?(path: string): void;
  /** Runs a statement on another thread, with the platform's own SQLite. So nothing else may have the database open. */
  queryCopy?(path: string, sql: string): Promise<readonly object[]>;
  /**
   * Lists the inodes of the files that the app's own code has open. The list is empty on a system that refuses to rename
   * an open file.
   * @returns undefined if the platform cannot tell
   */
  openInodes(): ReadonlySet<number> | undefined;
  /** Tells whether any program has the file open, on a system that lists no descriptors. It blocks others for a moment. */
  isOpen?(path: string): boolean;
  /** Sets a file's date, if the platform can. */
  setModified?(path: string, timeMs: number): void;
  rename(from: string, to: string): void | Promise<void>;
  /** Removes a file or an empty folder. A missing one is no error. */
  remove(path: string): void;
  /** Removes a file like `remove`, but does not block the app while the system frees a large file's space. */
  removeLarge(path: string): Promise<void>;
  syncFile(path: string): Promise<void>;
  /**
   * Writes all cached data of this folder's disk at once, so that syncing many of its files is quick. It
   * guarantees nothing.
   */
  flushDisk?(folder: string): Promise<void>;
  syncFolder(path: string): Promise<void>;
  sha256(data: string | Uint8Array): Uint8Array;
  /**
   * Lets other tasks run. Call it between many synchronous calls, so that the app stays responsive and an
   * abort is seen.
   */
  yieldToEventLoop(): Promise<void>;
}

export const codeOf = (error: unknown): unknown => (error as { code?: unknown } | undefined)?.code;

/**
 * Rethrows a file system error as `device-storage`. That includes a full device, because `disk-full` would
 * make an app prune its backups.
 */
export function explainFileError(error: unknown): never {
  const errno = codeOf(error);
  if (error instanceof HoldfastError || typeof errno !== 'string' || !/^E[A-Z]+$/.test(errno)) throw error;
  return fail(
    'device-storage',
    `the storage of this device fails: ${(error as Error).message}`,
    { errno },
    error,
  );
}
