/** Chooses some paths of a backup to restore. */
import { plainLine } from '#platform/output';
import { fail } from '#protocol/base';
import { JOURNALS } from '../create/sqlite.ts';
import type { Entry } from '../format/tar/entry.ts';

export interface PathFilter {
  /**
   * Checks whether an entry is to be restored.
   * @param names the components of the path, relative to the backup's folder
   */
  matches(entry: Entry, names: readonly string[]): boolean;
  /**
   * Call it when all entries were seen.
   * @returns the paths that the backup does not hold
   * @throws `path` if it holds none of them
   */
  end(): readonly string[];
}

export const ALL_PATHS: PathFilter = { matches: () => true, end: () => [] };

/**
 * Names are compared as a listing prints them, because some cannot be typed otherwise. And a Mac may store a
 * name in another Unicode form than people type.
 */
const comparable = (name: string): string => plainLine(name.normalize());
const split = (path: string): readonly string[] =>
  comparable(path)
    .split('/')
    .filter((name) => name !== '' && name !== '.');
const startsWith = (path: readonly string[], start: readonly string[]) =>
  start.every((name, i) => path[i] === name);

/** Whether a path lies in one of the chosen paths, or above one. @param paths as for `createPathFilter` */
export function overlaps(paths: readonly string[], path: string): boolean {
  return (
    paths.length === 0 ||
    paths.some(
      (candidate) => startsWith(split(path), split(candidate)) || startsWith(split(candidate), split(path)),
    )
  );
}

/**
 * Takes the given paths with everything in them, their parent folders, and the journals of a database among
 * them.
 * @param paths relative to the folder that was backed up; none means everything
 */
export function createPathFilter(paths: readonly string[]): PathFilter {
  if (paths.length === 0) return ALL_PATHS;
  const wanted = paths.map(split);
  const missing = new Set(wanted);
  const journals = new Set(
    wanted.flatMap((selected) => JOURNALS.map((suffix) => selected.join('/') + suffix)),
  );
  return {
    matches({ kind }, text) {
      const names = text.map(comparable);
      const found = wanted.filter((selected) => startsWith(names, selected));
      for (const matched of found) missing.delete(matched);
      if (found.length > 0) return true;
      return kind === 'directory'
        ? wanted.some((selected) => startsWith(selected, names))
        : kind === 'file' && journals.has(names.join('/'));
    },
    end() {
      const absent = [...missing].map((selected) => selected.join('/'));
      if (absent.length === wanted.length)
        fail('path', `the backup holds no ${absent.join(', no ')}: list what it holds with --list`);
      return absent;
    },
  };
}
