/** What a person leaves out of their backups on purpose. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { onDisk } from './names.ts';

export interface Skipping {
  /**
   * Patterns as in a shell, with `**` for any number of folders. One without a slash matches a name at any depth. Any
   * other matches a path relative to the folder.
   */
  readonly exclude?: readonly string[];
  /** Leaves out what is mounted in the folder. */
  readonly oneFileSystem?: boolean;
  /** Stores what programs have marked as caches, too. */
  readonly withCaches?: boolean;
}

const CACHE_TAG = 'CACHEDIR.TAG';
const CACHE_SIGNATURE = 'Signature: 8a477f597d28d172789f06886806bc55';

/** Returns a function that says whether a path is left out. @param exclude patterns as in `Skipping` */
export function excluding(exclude: readonly string[] = []): (names: readonly string[]) => boolean {
  const fits = exclude.map((given) => {
    const pattern = expressionOf(given.replace(/^\.?\/|\/$/g, ''));
    const whole = given.slice(0, -1).includes('/');
    return (names: readonly string[]) => pattern.test(whole ? names.join('/') : (names.at(-1) ?? ''));
  });
  return (names) => fits.some((one) => one(names));
}

/** Unlike `matchesGlob` of node:path, `*` matches names that begin with a dot too. */
function expressionOf(pattern: string): RegExp {
  const parts = pattern.split(/(\*\*\/|\*\*|\*|\?)/).map((part) => WILD[part] ?? part.replace(/[\\^$.|+()[\]{}]/g, '\\$&'));
  return new RegExp(`^${parts.join('')}$`, 's');
}

const WILD: Readonly<Record<string, string>> = { '**/': '(?:.*/)?', '**': '.*', '*': '[^/]*', '?': '[^/]' };

/** Whether a folder is a cache that can be made again (bford.info/cachedir). */
export function isCache({ withCaches }: Skipping, folder: string, inside: readonly Buffer[]): boolean {
  if (withCaches || !inside.some((name) => name.equals(Buffer.from(CACHE_TAG)))) return false;
  try {
    return readFileSync(onDisk(join(folder, CACHE_TAG)), 'latin1').startsWith(CACHE_SIGNATURE);
  } catch {
    return false;
  }
}
