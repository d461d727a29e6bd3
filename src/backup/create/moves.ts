/**
 * Finds what a backup missed because it was moved while the backup ran. A walk takes time, so a file can
 * leave a folder before its turn and arrive in one whose turn is over. So every folder is listed again at the
 * end. Only two differences are no gap: a file that was created meanwhile, and a file that was deleted from a
 * folder that is still there.
 */
import { type BigIntStats, lstatSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { systemClock } from '#protocol/base';
import { fsPath } from '../files/disk.ts';
import { mountPoints } from '../files/mounts.ts';
import { type FileProblem, GONE, isWithin, namesIn, SILENT, walk } from '../files/walk.ts';

interface Listing {
  readonly inode: string;
  readonly ctimeNs: bigint;
  /** The folder's names, as `namesIn` returns them. One string takes less memory than an array. */
  readonly names: string;
}

const inodeOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;

export class MoveDetector {
  readonly #root: string;
  readonly #startedMs = systemClock();
  readonly #mounts = mountPoints();
  readonly #listings = new Map<string, Listing>();
  /** The names that were gone when their turn came, by folder. */
  readonly #gone = new Map<string, Set<string>>();

  constructor(root: string) {
    this.#root = root;
  }

  listed(path: string, stat: BigIntStats, names: readonly string[]): void {
    this.#listings.set(path, { inode: inodeOf(stat), ctimeNs: stat.ctimeNs, names: names.join('\0') });
  }

  gone(path: string): void {
    const folder = dirname(path);
    this.#gone.set(folder, (this.#gone.get(folder) ?? new Set<string>()).add(relative(folder, path)));
  }

  /** Call it after the walk. Yields the gaps, and for each deleted file its path. */
  async *findGaps(): AsyncGenerator<FileProblem | string> {
    for (const [folder, listing] of this.#listings) yield* this.#compare(folder, listing);
    const now = mountPoints();
    for (const point of [...now, ...this.#mounts])
      if (now.has(point) !== this.#mounts.has(point) && isWithin(point, this.#root))
        yield {
          path: relative(this.#root, point) || '.',
          why: `a disk was ${now.has(point) ? 'mounted' : 'unmounted'} there during the backup`,
        };
  }

  async *#compare(folder: string, listing: Listing): AsyncGenerator<FileProblem | string> {
    const absolute = join(this.#root, folder);
    const stat = statOf(absolute);
    // FAT and some network file systems change inode numbers by themselves.
    const isReplaced = stat && inodeOf(stat) !== listing.inode && stat.ctimeNs !== listing.ctimeNs;
    if (isReplaced) yield { path: folder, why: 'another folder took its place during the backup' };
    const now = stat && !isReplaced ? await namesIn(absolute).catch(() => undefined) : undefined;
    const before = new Set(listing.names.split('\0'));
    const after = new Set(now);
    const gone = this.#gone.get(folder);
    for (const name of gone ?? []) {
      const isDeleted = now && before.has(name) && !after.has(name) && !after.has(`${name}/`);
      yield isDeleted ? join(folder, name) : { path: join(folder, name), why: GONE };
    }
    for (const listed of after) {
      if (before.has(listed)) continue;
      const name = listed.replace(/\/$/, '');
      const path = join(folder, name);
      if (!gone?.has(name) && (await this.#holdsOldFile(join(this.#root, path))))
        yield { path, why: 'it was moved there during the backup' };
    }
  }

  /** A file system that keeps no time of creation reports 0, so there every file counts as old. */
  async #holdsOldFile(absolute: string): Promise<boolean> {
    try {
      for await (const { stat } of walk(absolute, SILENT))
        if (stat.birthtimeMs <= this.#startedMs) return true;
    } catch {
      // It is a new file, or is gone again.
    }
    return false;
  }
}

function statOf(path: string): BigIntStats | undefined {
  try {
    return lstatSync(fsPath(path), { bigint: true });
  } catch {
    return undefined;
  }
}
