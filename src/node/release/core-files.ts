/**
 * The measurement of a node's core, the process that has the PIN. It stays the same from one release to the
 * next unless the core's code, one of its packages, an addon or the runtime changes.
 *
 *   core.sha256      = what `sha256sum` prints for each file that the core can load, sorted by path
 *   core measurement = SHA-256( the bytes of core.sha256 )
 *
 * The list is an ordinary file of the release, because installed launchers refuse a manifest with an unknown
 * member. So the signature covers it. Only rebuilding the release shows that it is complete.
 */
import { fail } from '#protocol/base';
import { measure, type ReleaseFile } from './manifest.ts';

export const CORE_FILE = 'core.sha256';

type Hashed = Pick<ReleaseFile, 'path' | 'sha256'>;

const lineOf = ({ path, sha256 }: Hashed): string => `${sha256}  ${path}\n`;

export function formatCoreFiles(files: readonly Hashed[]): string {
  return files
    .toSorted((a, b) => (a.path < b.path ? -1 : 1))
    .map(lineOf)
    .join('');
}

/**
 * @param list the bytes of core.sha256
 * @param files those of the manifest
 * @throws `release-refused` if the list is not about these files. (Attack: a release changes the core, and
 *   keeps the list of the release before.)
 */
export function measureCore(list: Buffer, files: readonly Hashed[]): string {
  const known = new Set(files.map(lineOf));
  const stale = list
    .toString('utf8')
    .split(/(?<=\n)/)
    .find((line) => !known.has(line));
  if (stale !== undefined)
    fail('release-refused', `${CORE_FILE} has a line that does not match the manifest`, {
      line: stale.trimEnd().slice(0, 512),
    });
  return measure(list);
}
