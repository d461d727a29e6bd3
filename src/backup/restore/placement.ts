/**
 * Decides where the entries of a backup go on the disk (unpack.ts). A file system may refuse a name: it is
 * too long, has a character that this system does not allow, or differs from another only in case. Then the
 * entry goes into a folder for such entries, under a name that every system accepts. A refused folder moves
 * with all its contents.
 */
import { link, lstat, mkdir, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fail } from '#protocol/base';
import { fsPath } from '../files/disk.ts';

/** An entry that could not be restored exactly. */
export interface NotRestored {
  /** The path in the backup. */
  readonly path: string;
  readonly why: string;
  /** Where it is instead, relative to the restored folder. Undefined if it was not restored at all. */
  readonly at?: string;
}

const FALLBACK_FOLDER = 'restored under other names';
const SAFE_LENGTH_MAX = 100;
/** Characters that a file system may refuse in a name. Some accept only ASCII letters. */
const UNSAFE = [/[^\p{L}\p{N} ._-]/gu, /[^\w .-]/g];

const REASONS: Readonly<Record<string, string>> = {
  ENAMETOOLONG: 'its name or path is too long here',
  EEXIST: 'its name collides with another name on this file system',
  EINVAL: 'this file system does not allow its name',
  EILSEQ: 'this file system does not allow its name',
  // exFAT returns this for a name such as "a:b", although the folder exists.
  ENOENT: 'this file system does not allow its name',
  EPERM: 'this file system cannot hold it',
  ENOTSUP: 'this file system cannot hold it',
  EOPNOTSUPP: 'this file system cannot hold it',
  ENOSYS: 'this file system cannot hold it',
  EMLINK: 'this file system allows no more hard links to it',
  EFBIG: 'it is too large for this file system',
};

/**
 * Explains a file system error that concerns one entry.
 * @returns why the file system refuses this entry; undefined if the error concerns the whole restore
 */
export function whyRefused(error: unknown): string | undefined {
  return REASONS[(error as NodeJS.ErrnoException).code ?? ''];
}

export class Placement {
  readonly notRestored: NotRestored[] = [];
  readonly #root: string;
  /** Where each folder of the backup is, by its path in the backup. */
  readonly #folders = new Map<string, string>();
  /** The new paths of entries that had to go elsewhere. */
  readonly #moved = new Map<string, string>();
  #fallback: string | undefined;
  #count = 0;

  /** @param root must exist and be empty */
  constructor(root: string) {
    this.#root = root;
    this.#folders.set('', root);
  }

  /**
   * Returns where an entry goes.
   * @throws `malformed` if its folder is not in the backup. (Attack: the entry's parent is a link or a file.)
   */
  pathOf(names: readonly string[]): string {
    const folder = this.#folders.get(names.slice(0, -1).join('/'));
    if (folder === undefined)
      return fail('malformed', 'the parent of an entry in the backup is not a folder', {
        path: names.join('/'),
      });
    return names.length === 0 ? folder : join(folder, names.at(-1) as string);
  }

  /** Takes note of a folder that an earlier restore made. */
  registerFolder(names: readonly string[]): void {
    this.#folders.set(names.join('/'), join(this.#root, ...names));
  }

  /**
   * Makes an entry, or makes it elsewhere if the file system refuses it.
   * @param what text for the report if the entry cannot be created anywhere
   * @returns its path; undefined if it was not created
   */
  async put(
    names: readonly string[],
    make: (path: string) => Promise<void>,
    what = '',
  ): Promise<string | undefined> {
    const path = this.pathOf(names);
    try {
      await make(path);
      return path;
    } catch (error) {
      const why = whyRefused(error);
      if (why === undefined) throw error;
      return this.#createInFallback(names, why, make, what);
    }
  }

  async folder(names: readonly string[]): Promise<string> {
    if (names.length === 0) return this.#root;
    const created = await this.put(names, async (path) => void (await mkdir(fsPath(path), { mode: 0o700 })));
    if (created === undefined)
      return fail('system', 'the file system cannot create more folders', { path: names.join('/') });
    this.#folders.set(names.join('/'), created);
    return created;
  }

  /**
   * Gives a file of the backup another name. A file system without hard links gets a copy.
   * @returns its path; undefined if it was not created
   * @throws `malformed` if there is no such file
   */
  async link(to: readonly string[], names: readonly string[]): Promise<string | undefined> {
    const file = this.#moved.get(to.join('/')) ?? this.pathOf(to);
    const found = await lstat(fsPath(file)).catch(() => undefined);
    if (!found?.isFile())
      fail('malformed', 'a hard link in the backup does not point to a file', { path: names.join('/') });
    return this.put(names, (path) =>
      link(fsPath(file), fsPath(path)).catch((error: NodeJS.ErrnoException) => {
        if (error.code === 'EEXIST' || error.code === 'ENAMETOOLONG') throw error;
        return copy(file, path);
      }),
    );
  }

  async #createInFallback(
    names: readonly string[],
    why: string,
    make: (path: string) => Promise<void>,
    what: string,
  ): Promise<string | undefined> {
    const path = names.join('/');
    this.#fallback ??= await this.#makeFallback();
    this.#count += 1;
    for (const unsafe of UNSAFE) {
      const safe = (names.at(-1) ?? '').replace(unsafe, '_').slice(-SAFE_LENGTH_MAX);
      const name = `${this.#count} ${safe}`.replace(/[ .]+$/, '');
      const at = join(this.#root, this.#fallback, name);
      try {
        await make(at);
        this.notRestored.push({ path, why, at: `${this.#fallback}/${name}` });
        this.#moved.set(path, at);
        return at;
      } catch (error) {
        if (whyRefused(error) === undefined) throw error;
      }
    }
    this.notRestored.push({ path, why: `${why}${what}` });
    return undefined;
  }

  async #makeFallback(): Promise<string> {
    for (let i = 1; ; i += 1) {
      const name = i === 1 ? FALLBACK_FOLDER : `${FALLBACK_FOLDER} ${i}`;
      const created = await mkdir(join(this.#root, name)).then(
        () => true,
        (error: NodeJS.ErrnoException) => (error.code === 'EEXIST' ? false : Promise.reject(error)),
      );
      if (created) return name;
    }
  }
}

/** Unlike `copyFile`, does not fail where permissions cannot be set. */
async function copy(from: string, to: string): Promise<void> {
  await using file = await open(fsPath(from));
  await writeFile(fsPath(to), file.createReadStream({ autoClose: false }), { flag: 'wx', mode: 0o600 });
}
