/**
 * Implements `DeviceFiles` with expo-file-system, which cannot sync, cannot tell a link from its target, and has no
 * POSIX errors.
 */
import { STAGING } from '../../history/files/restore-files.ts';
import type { DeviceFiles } from '../mobile/files.ts';

interface FileHandle {
  offset: number | null;
  /** Synchronous in version 57. Later versions have `readBytesSync` and `writeBytesSync` for that. */
  readBytes(length: number): unknown;
  writeBytes(bytes: Uint8Array): unknown;
  readBytesSync?(length: number): Uint8Array;
  writeBytesSync?(bytes: Uint8Array): void;
  close(): void;
}

interface Entry {
  /** False also for an entry of the other kind, and for one that cannot be seen. */
  readonly exists: boolean;
  create(): void;
  /** Deletes the entry. A folder is deleted with all its contents. */
  delete(): void;
}

interface File extends Entry {
  readonly size: number | null;
  readonly lastModified: number | null;
  readonly creationTime: number | null;
  open(mode?: string): FileHandle;
  moveSync(destination: Entry, options: { overwrite: boolean }): void;
}

/** The parts of expo-file-system 57 to 59 that the SDK uses. */
export interface ExpoFileSystem {
  readonly File: new (uri: string) => File;
  readonly Directory: new (uri: string) => Entry & { list(): readonly { readonly name: string }[] };
  readonly Paths: { readonly availableDiskSpace: number; readonly totalDiskSpace: number };
}

/** On Android, Expo creates nothing in the app's private folder but below `files` and `cache`. */
const OUTSIDE_OF_EXPOS_FOLDERS =
  /^(\/data|\/mnt\/expand\/[^/]+)\/(data|user(_de)?\/\d+)\/[^/]+\/(?!files\/|cache\/)/;

const uriOf = (path: string): string => `file://${path.split('/').map(encodeURIComponent).join('/')}`;

/**
 * Maps error messages to POSIX codes. Android's messages include the POSIX name. Apple's have only a description,
 * in the app's language.
 */
const CAUSES: readonly (readonly [code: string, words: RegExp])[] = [
  ['ENOSPC', /\bENOSPC\b|No space left on device|enough space|out of space/],
  ['EDQUOT', /\bEDQUOT\b/],
  ['EROFS', /\bEROFS\b|Read-only file system/],
  ['EACCES', /\bEACCES\b|Permission denied|have permission/],
  ['EPERM', /\bEPERM\b|Operation not permitted/],
  ['ENAMETOOLONG', /\bENAMETOOLONG\b|File name too long/],
];

function refuse(code: string, message: string, cause?: unknown): never {
  throw Object.assign(new Error(`${code}: ${message}`), { code, cause });
}

/** Runs a call of Expo, and gives its error a code. */
function withErrno<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    const [code = 'EIO'] = CAUSES.find(([, words]) => words.test(String(error))) ?? [];
    return refuse(code, String(error), error);
  }
}

export function filesOf({ File, Directory, Paths }: ExpoFileSystem): DeviceFiles {
  const folderAt = (path: string) => new Directory(uriOf(path));

  function existingFile(path: string): File {
    const file = new File(uriOf(path));
    return file.exists ? file : refuse('ENOENT', `there is no file ${path}`);
  }

  function withHandle<T>(path: string, mode: 'r' | 'rw', offset: number, use: (handle: FileHandle) => T): T {
    const file = existingFile(path);
    return withErrno(() => {
      const handle = file.open(mode);
      try {
        handle.offset = offset;
        return use(handle);
      } finally {
        handle.close();
      }
    });
  }

  function list(path: string): string[] {
    if (!folderAt(path).exists) refuse('ENOENT', `there is no folder ${path}`);
    const namesNow = (): string[] =>
      withErrno(() =>
        folderAt(path)
          .list()
          .map(({ name }) => name),
      );
    const names = namesNow();
    if (names.length > 0) return names;
    // On Android, an unreadable folder looks empty. So create a probe entry, which only a readable folder lists.
    const probe = folderAt(`${path}/${STAGING}`);
    withErrno(() => probe.create());
    const withProbe = namesNow();
    withErrno(() => probe.delete());
    if (!withProbe.includes(STAGING)) refuse('EACCES', `${path} cannot be read`);
    return withProbe.filter((name) => name !== STAGING);
  }

  return {
    mayCreate: (path) => !OUTSIDE_OF_EXPOS_FOLDERS.test(path),
    list,
    // Expo measures only the device's own storage.
    space: () => ({ freeBytes: Paths.availableDiskSpace, totalBytes: Paths.totalDiskSpace }),
    stat(path) {
      if (folderAt(path).exists) return { kind: 'folder', bytes: 0, changedMs: 0, stamp: '' };
      const { size, lastModified, creationTime } = existingFile(path);
      if (size === null || lastModified === null) return refuse('EACCES', `${path} cannot be read`);
      return {
        kind: 'file',
        bytes: size,
        changedMs: lastModified,
        modifiedMs: lastModified,
        stamp: `${size} ${lastModified} ${creationTime}`,
      };
    },
    makeFolder: (path) => withErrno(() => folderAt(path).create()),
    read: (path, offset, length) =>
      withHandle(
        path,
        'r',
        offset,
        (handle) => (handle.readBytesSync ?? handle.readBytes).call(handle, length) as Uint8Array,
      ),
    write(path, offset, bytes) {
      const file = new File(uriOf(path));
      if (offset === 0 && !file.exists) withErrno(() => file.create());
      withHandle(path, 'rw', offset, (handle) =>
        (handle.writeBytesSync ?? handle.writeBytes).call(handle, bytes),
      );
    },
    rename(from, to) {
      const file = existingFile(from);
      withErrno(() => file.moveSync(new File(uriOf(to)), { overwrite: true }));
    },
    remove(path) {
      const isFolder = folderAt(path).exists;
      if (isFolder && list(path).length > 0) refuse('ENOTEMPTY', `${path} is not empty`);
      const entry = isFolder ? folderAt(path) : existingFile(path);
      withErrno(() => entry.delete());
    },
    sync: async () => undefined,
  };
}
