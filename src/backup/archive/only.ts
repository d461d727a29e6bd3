/** Chooses some paths of a backup to restore. */
import { fail } from '../../protocol/base/errors.ts';
import type { Entry } from './tar.ts';

export interface Choice {
  /** @param names the components of the path, relative to the backup's folder */
  takes(entry: Entry, names: readonly string[]): boolean;
  /**
   * Call it when all entries were seen.
   * @returns the paths that the backup does not hold
   * @throws `path` if it holds none of them
   */
  end(): readonly string[];
}

export const EVERYTHING: Choice = { takes: () => true, end: () => [] };

const split = (path: string): readonly string[] => path.split('/').filter((name) => name !== '' && name !== '.');
const begins = (path: readonly string[], start: readonly string[]) => start.every((name, i) => path[i] === name);

/**
 * Takes the given paths with everything in them, and their parent folders. A file with several names is stored
 * once, under its first name. If that one is not wanted, the other names cannot be restored without it.
 * @param paths relative to the folder that was backed up; none means everything
 */
export function chosen(paths: readonly string[]): Choice {
  if (paths.length === 0) return EVERYTHING;
  const wanted = paths.map(split);
  const missing = new Set(wanted);
  const taken = new Set<string>();
  return {
    takes({ kind, linkPath = '' }, names) {
      const found = wanted.find((one) => begins(names, one));
      if (found === undefined) return kind === 'directory' && wanted.some((one) => begins(one, names));
      if (kind === 'link' && !taken.has(split(linkPath).join('/')))
        return fail('path', `${names.join('/')} is a hard link to ${linkPath}: give that path too`);
      missing.delete(found);
      if (kind === 'file') taken.add(names.join('/'));
      return true;
    },
    end() {
      const absent = [...missing].map((one) => one.join('/'));
      if (absent.length === wanted.length) fail('path', `the backup holds no ${absent.join(', no ')}: list what it holds with --list`);
      return absent;
    },
  };
}
