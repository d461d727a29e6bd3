/** What backups and restores of files need of a platform. Errors have the name of the POSIX error as their `code`. */
import { fail, HoldfastError } from '#protocol/base';

export interface FileInfo {
  readonly kind: 'file' | 'folder' | 'other';
  readonly bytes: number;
  /** The time of the last change, in milliseconds since 1970. */
  readonly changedMs: number;
  /** Changes with the content: the size, the times and the inode, as far as the platform tells them. */
  readonly stamp: string;
}

export interface FileSystem {
  /** Follows links. */
  stat(path: string): FileInfo;
  /** Follows no link. @returns undefined if there is no such entry */
  find(path: string): FileInfo | undefined;
  list(folder: string): readonly string[];
  /** Only the user can read it. */
  makeFolder(path: string): void;
  /** With its parents, if they are missing. @returns the folders that have got a new entry */
  makeFolders(path: string): readonly string[];
  /** Each piece is valid until the next one is requested. */
  read(path: string): AsyncIterable<Uint8Array>;
  /** Follows no link, and makes the file only if the offset is 0. It may free the pieces. */
  write(path: string, offset: number, pieces: AsyncIterable<Uint8Array>): Promise<void>;
  /** Copies the file of an open database to a new path. Where it returns no promise, no other code of the app has run meanwhile. */
  copy(from: string, to: string): void | Promise<void>;
  rename(from: string, to: string): void;
  /** Takes a file or an empty folder. It is no error if there is none. */
  remove(path: string): void;
  syncFile(path: string): Promise<void>;
  syncFolder(path: string): Promise<void>;
  sha256(text: string): Uint8Array;
  /** Call it between many synchronous calls, so that the app stays responsive and an abort is seen. */
  yieldToEventLoop(): Promise<void>;
}

export const codeOf = (error: unknown): unknown => (error as { code?: unknown } | undefined)?.code;

/** For `catch`. `disk-full` would make an app prune its backups, so a full device is `device-storage` too. */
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
