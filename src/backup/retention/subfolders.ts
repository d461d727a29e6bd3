/**
 * Counts the files in each subfolder of a backup, to notice a disk that was mounted inside the folder and is
 * unavailable now. What is left of such a disk is an empty folder, or none.
 */

export interface Subfolder {
  /** Relative to the folder of the backup. */
  readonly path: string;
  /** The files in it at any depth, and their content. */
  readonly files: number;
  readonly bytes: number;
  /** Whether it is on another file system than its parent. */
  readonly mount: boolean;
}

type Counts = { path: string; files: number; bytes: number; mount: boolean; device: bigint };

/**
 * Programs empty small folders all the time, so only one with this share of the files or bytes is watched.
 */
const SHARE_MIN = 0.05;

export class Subfolders {
  readonly #all = new Map<string, Counts>();
  /** The folder that was entered last, and those above it, by depth. */
  readonly #open: Counts[] = [];

  /** Call this and `addFile` in the order of a walk. */
  enter(names: readonly string[], device: bigint): void {
    this.#open.length = names.length;
    const parent = this.#open.at(-1);
    const counts = {
      path: names.join('/'),
      files: 0,
      bytes: 0,
      mount: parent !== undefined && parent.device !== device,
      device,
    };
    this.#open.push(counts);
    this.#all.set(counts.path, counts);
  }

  addFile(names: readonly string[], bytes: number): void {
    for (const counts of this.#open.slice(0, names.length)) {
      if (counts === undefined) continue;
      counts.files += 1;
      counts.bytes += bytes;
    }
  }

  /** Returns the subfolders that a record names: mount points, and those that hold much of the backup. */
  watched(): Subfolder[] {
    const [root, ...rest] = this.#all.values();
    const isLarge = ({ files, bytes }: Counts) =>
      root !== undefined && (files > SHARE_MIN * root.files || bytes > SHARE_MIN * root.bytes);
    return rest
      .filter((subfolder) => subfolder.files > 0 && (subfolder.mount || isLarge(subfolder)))
      .map(({ device: _, ...one }) => one);
  }

  /**
   * Returns those of an earlier version that look unmounted now. A plain folder that was deleted is gone on
   * purpose.
   */
  missing(earlier: readonly Subfolder[]): readonly Subfolder[] {
    const found = earlier.filter(({ path, files, mount }) => {
      const now = this.#all.get(path);
      return now?.files === 0 || (mount && !now?.mount && 2 * (now?.files ?? 0) < files);
    });
    return found.filter(({ path }) => !found.some((above) => path.startsWith(`${above.path}/`)));
  }
}
