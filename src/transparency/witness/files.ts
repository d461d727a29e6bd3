/** Durable file operations in a witness's data folder. Each change is on disk when its call resolves. */
import { existsSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { sync, writeAtomically } from '#platform/system';

/** The files of one folder, by name. They are written world-readable. */
export class Files {
  readonly folder: string;
  readonly #step: (what: string) => void;

  /** @param step called before each change, with the operation and the file's name */
  constructor(folder: string, step: (what: string) => void = () => undefined) {
    this.folder = folder;
    this.#step = step;
  }

  /** Resolves when the file is on disk. */
  async write(name: string, content: Uint8Array | string): Promise<void> {
    writeAtomically(join(this.folder, name), content, {
      isPublic: true,
      step: (what) => this.#step(`${what} ${name}`),
    });
  }

  /** Removes a folder with its contents, if it exists. */
  async removeFolder(name: string): Promise<void> {
    const folder = join(this.folder, name);
    if (!existsSync(folder)) return;
    this.#step(`remove ${name}`);
    rmSync(folder, { recursive: true });
    sync(dirname(folder));
  }

  async read(name: string): Promise<Buffer | undefined> {
    try {
      return await readFile(join(this.folder, name));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }
}
