/**
 * Looks at a folder before it is backed up: what each exclude pattern means there, which ones have no effect,
 * and how large the archive will be.
 */
import type { BigIntStats } from 'node:fs';
import { homedir } from 'node:os';
import { plainLine } from '#platform/output';
import { withoutInvisible } from '#protocol/base';
import { type ExcludeOptions, matcherOf } from '../files/exclude.ts';
import { isWithin, SILENT, walk } from '../files/walk.ts';
import { BLOCK_BYTES } from '../format/tar/entry.ts';

export interface ScanResult {
  /** The patterns for the backup, relative to the folder. */
  readonly exclude: readonly string[];
  /** The patterns, as they were given, that leave nothing out or bring no file back. */
  readonly unused: readonly string[];
  /** About how many bytes the archive has without compression, if that was asked for. */
  readonly bytes: number;
}

export interface ScanOptions {
  /** The absolute path of the folder without links, then its other absolute paths. */
  readonly roots: readonly [string, ...string[]];
  /** The absolute path of a folder that the backup skips. */
  readonly except: string | undefined;
  readonly withSize: boolean;
}

const isNegated = (pattern: string): boolean => pattern.startsWith('!');

/** Escapes a pattern so that only `*` and `?` are special, as in earlier releases. */
const literally = (pattern: string): string => pattern.replace(/^!|[\\[]/g, '\\$&');

/** Makes a pattern relative to the folder, if it begins with the folder's absolute path. */
function relativeTo(roots: readonly string[], pattern: string): string {
  const not = isNegated(pattern) ? '!' : '';
  const path = pattern
    .slice(not.length)
    .replace(/^(~|\$HOME|\$\{HOME\})(?=\/)/, () => homedir())
    .normalize();
  const root = roots
    .map((root) => root.normalize().replace(/\/$/, ''))
    .find((folder) => path.startsWith(`${folder}/`));
  return root === undefined ? pattern : not + path.slice(root.length);
}

/** Yields what a walk keeps, with its status, and what it excludes, without. */
async function* pathsIn(
  root: string,
  excludeOptions: ExcludeOptions,
): AsyncGenerator<{ path: string; stat?: BigIntStats }> {
  const excluded: { path: string }[] = [];
  const observer = { ...SILENT, excluded: (path: string) => void excluded.push({ path }) };
  for await (const { names, stat } of walk(root, observer, excludeOptions)) {
    yield* excluded.splice(0);
    if (names.length > 0) yield { path: names.join('/'), stat };
  }
  yield* excluded;
}

/** Matches what a pattern names, whether it leaves that out or brings it back. */
const subjectOf = (pattern: string) => matcherOf([pattern.replace(/^!/, '')]);

/**
 * Returns what a pattern may mean. The first that names something counts, or else the last. So a literal name
 * keeps its meaning, and `Photos [2019]` does not begin to leave out `Photos 2`. But `!*.txt` must bring
 * files back even if one is called `!a.txt`.
 */
function interpretationsOf(roots: readonly string[], given: string): readonly string[] {
  const meant = relativeTo(roots, withoutInvisible(given));
  if (isNegated(meant)) return [`!${literally(meant.slice(1))}`, meant, literally(given), meant];
  return [...new Set([literally(given), literally(meant), meant])];
}

/** Turns names as a listing prints them, such as `caf\xe9`, into the names of those files. */
async function unescapeNames(root: string, patterns: readonly string[]): Promise<readonly string[]> {
  if (!patterns.some((pattern) => /\\[nx]/.test(pattern))) return patterns;
  const printed = new Map<string, string>();
  for await (const { names } of walk(root, SILENT, { withCaches: true })) {
    const name = names.at(-1) ?? '';
    if (plainLine(name) !== name) printed.set(plainLine(name), name);
  }
  return patterns.map((pattern) => pattern.replace(/(?!^!)[^/]+/g, (name) => printed.get(name) ?? name));
}

async function resolvePatterns(
  roots: ScanOptions['roots'],
  excludeOptions: ExcludeOptions,
): Promise<readonly string[]> {
  const patterns = await unescapeNames(roots[0], excludeOptions.exclude ?? []);
  const readings = patterns.map((given) => interpretationsOf(roots, given));
  const open = new Map(
    readings.flatMap((candidates) => candidates.slice(0, -1)).map((reading) => [reading, subjectOf(reading)]),
  );
  const found = new Set<string>();
  for await (const { path } of open.size === 0
    ? []
    : pathsIn(roots[0], { ...excludeOptions, exclude: readings.flat() })) {
    for (const [reading, matches] of open) if (!found.has(reading) && matches(path)) found.add(reading);
    if (found.size === open.size) break;
  }
  return readings.map(
    (candidates) => candidates.find((reading) => found.has(reading)) ?? candidates.at(-1) ?? '',
  );
}

/** A header, and an extended header with its content. */
const ENTRY_BYTES = 3 * BLOCK_BYTES;

/** Holes of sparse files are not stored. */
const storedBytes = (stat: BigIntStats): number =>
  ENTRY_BYTES + (stat.isFile() ? Math.min(Number(stat.size), Number(stat.blocks) * BLOCK_BYTES) : 0);

/** Ends as soon as it knows all that was asked for. */
export async function scanFolder(
  { roots, except, withSize }: ScanOptions,
  excludeOptions: ExcludeOptions = {},
): Promise<ScanResult> {
  const exclude = await resolvePatterns(roots, excludeOptions);
  const unused = new Set(
    exclude.map((pattern, i) => ({
      given: excludeOptions.exclude?.[i] ?? pattern,
      not: isNegated(pattern),
      matches: subjectOf(pattern),
    })),
  );
  let bytes = 0;
  for await (const { path, stat } of withSize || unused.size > 0
    ? pathsIn(roots[0], { ...excludeOptions, exclude })
    : []) {
    const isIncludedFile = stat !== undefined && !stat.isDirectory();
    for (const pattern of unused)
      if ((pattern.not ? isIncludedFile : stat === undefined) && pattern.matches(path))
        unused.delete(pattern);
    if (stat && !isWithin(`${roots[0]}/${path}`, except)) bytes += storedBytes(stat);
    if (!withSize && unused.size === 0) break;
  }
  return { exclude, unused: [...unused].map(({ given }) => given), bytes };
}
