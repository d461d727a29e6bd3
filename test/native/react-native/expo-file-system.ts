/**
 * A double of expo-file-system 57.0.7 and 59.0.3, written from FileSystemPath, FileSystemFile, FileSystemDirectory and
 * FileSystemFileHandle, in Kotlin and Swift. Where the two differ, it is the less helpful one. Untried on a phone.
 */
import type { Libraries } from '../../../src/client/platforms/react-native/index.ts';
import type { files } from '../../client/embedded/native.ts';

/** Stands for the system's calls. */
export type Disk = Omit<typeof files, 'setModified'>;

function orElse<T>(work: () => T, instead: T): T {
  try {
    return work();
  } catch {
    return instead;
  }
}

export function expoFileSystem(disk: Disk, version: 57 | 59): Libraries['files'] {
  const statOf = (path: string) => orElse(() => JSON.parse(disk.stat(path, true)), {});
  const namesIn = (path: string): string[] => orElse(() => JSON.parse(disk.list(path)), []);
  const removeAll = (path: string): void => {
    for (const name of namesIn(path)) removeAll(`${path}/${name}`);
    disk.remove(path);
  };

  class Entry {
    readonly path: string;
    constructor(uri: string) {
      this.path = decodeURIComponent(/^file:\/\/([^?#]*)/.exec(uri)![1]!);
    }
    delete() {
      removeAll(this.path);
    }
  }

  class Directory extends Entry {
    get exists() {
      return statOf(this.path).kind === 'folder';
    }
    create() {
      disk.makeFolder(this.path);
    }
    list() {
      return namesIn(this.path).map((name) => ({ name }));
    }
  }

  class File extends Entry {
    readonly creationTime = null;
    get exists() {
      return statOf(this.path).kind === 'file';
    }
    get size() {
      return statOf(this.path).bytes ?? null;
    }
    get lastModified() {
      return this.exists ? Math.floor(statOf(this.path).changedMs) : null;
    }
    create() {
      if (this.exists) throw new Error('Unable to create file or directory: it already exists');
      disk.write(this.path, 0, new Uint8Array());
    }
    moveSync(destination: File, { overwrite }: { overwrite: boolean }) {
      if (overwrite && destination.exists) destination.delete();
      if (destination.exists) throw new Error('an item with the same name already exists');
      disk.rename(this.path, destination.path);
    }
    open(mode?: string) {
      if (!this.exists) throw new Error("The file doesn't exist");
      const read = (length: number): Uint8Array => disk.read(this.path, handle.offset, length);
      const write = (bytes: Uint8Array): void => {
        if (mode === 'r') throw new Error('File opened read-only');
        disk.write(this.path, handle.offset, bytes);
      };
      const calls =
        version === 57
          ? { readBytes: read, writeBytes: write }
          : {
              readBytesSync: read,
              writeBytesSync: write,
              readBytes: (length: number) => Promise.resolve(length).then(read),
              writeBytes: (bytes: Uint8Array) => Promise.resolve(bytes).then(write),
            };
      const handle = { offset: 0, close() {}, ...calls };
      return handle;
    }
  }

  const space = () => JSON.parse(disk.space('/'));
  const Paths = {
    get availableDiskSpace() {
      return space().freeBytes;
    },
    get totalDiskSpace() {
      return space().totalBytes;
    },
  };
  return { File, Directory, Paths };
}
