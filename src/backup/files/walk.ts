/**
 * Walks a folder in a fixed order: folders before their contents, and names by their bytes. It follows no
 * links. It reports and skips what cannot be stored or restored, so that one odd file does not stop the whole
 * backup.
 */
import { type BigIntStats, lstatSync, statfsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeName } from '../format/tar/names.ts';
import { fsPath } from './disk.ts';
import { createExcluder, type ExcludeOptions, isCache } from './exclude.ts';

export interface ListedEntry {
  /** The names from the root to this file; empty for the root. */
  readonly names: readonly string[];
  readonly absolute: string;
  /** The status of a folder, or of the root. */
  readonly stat?: BigIntStats | undefined;
}

export interface WalkEntry extends ListedEntry {
  readonly stat: BigIntStats;
}

/** Something that is missing in the backup, or differs from the folder. */
export interface FileProblem {
  /** The path, relative to the folder. */
  readonly path: string;
  readonly why: string;
}

/**
 * What was left out on purpose: files and folders by a pattern, the content of caches and of mounted file
 * systems.
 */
export type SkipReason = 'excluded' | 'caches' | 'mounts';

/** Receives what a walk leaves out or skips. */
export interface WalkObserver {
  leftOut(problem: FileProblem): void;
  skipped(kind: SkipReason): void;
  /** Names what a pattern left out. */
  excluded?(path: string): void;
  /** Reports a folder that the walk enters. The root is ".". @param names as `namesIn` returns them */
  listed?(path: string, stat: BigIntStats, names: readonly string[]): void;
}

export const SILENT: WalkObserver = { leftOut: () => undefined, skipped: () => undefined };

/** Walks as `listAll` does, and reads the status of every entry. */
export async function* walk(
  root: string,
  observer: WalkObserver,
  excludeOptions: ExcludeOptions = {},
): AsyncGenerator<WalkEntry> {
  for await (const entry of listAll(root, observer, excludeOptions)) {
    const stat = entry.stat ?? statOf(entry, observer.leftOut);
    if (stat !== undefined) yield { ...entry, stat };
  }
}

/** @returns undefined after it has reported why the status cannot be read */
export function statOf(
  { names, absolute }: ListedEntry,
  leftOut: WalkObserver['leftOut'],
): BigIntStats | undefined {
  try {
    return lstatSync(fsPath(absolute), { bigint: true });
  } catch (error) {
    return reportUnreadable(error, names.join('/'), leftOut);
  }
}

/**
 * Yields all entries, and reads the status of only the folders. It holds only the names of the current folders in memory.
 * @throws errors of the system if the root itself cannot be read
 */
export async function* listAll(
  root: string,
  { leftOut, skipped, excluded, listed }: WalkObserver,
  excludeOptions: ExcludeOptions = {},
): AsyncGenerator<ListedEntry> {
  const stat = lstatSync(root, { bigint: true });
  yield { names: [], absolute: root, stat };
  const top = await namesIn(root);
  listed?.('.', stat, top);
  const levels = [top.values()];
  const names: string[] = [];
  const prefix = join(root, '/');
  const isExcluded = createExcluder(root, excludeOptions.exclude);
  for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
    const { done, value: listedName } = level.next();
    if (done) {
      levels.pop();
      names.pop();
      continue;
    }
    const name = listedName.replace(/\/$/, '');
    const path = [...names, name].join('/');
    if (isExcluded(path)) {
      skipped('excluded');
      excluded?.(path);
      continue;
    }
    const absolute = prefix + path;
    if (name === listedName) {
      yield { names: [...names, name], absolute };
      continue;
    }
    try {
      const found = lstatSync(fsPath(absolute), { bigint: true });
      // List the folder before yielding it. If that fails, it is stored as an empty folder, and reported.
      const within = found.isDirectory()
        ? await namesIn(absolute).catch((error) => reportUnreadable(error, path, leftOut))
        : undefined;
      yield { names: [...names, name], absolute, stat: found.isDirectory() ? found : undefined };
      if (within === undefined) continue;
      if (found.dev !== stat.dev && (excludeOptions.oneFileSystem || isVirtual(absolute))) skipped('mounts');
      else if (isCache(excludeOptions, absolute, within)) skipped('caches');
      else {
        listed?.(path, found, within);
        names.push(name);
        levels.push(within.values());
      }
    } catch (error) {
      reportUnreadable(error, path, leftOut);
    }
  }
}

/** Whether an absolute path is the folder, or lies in it. */
export function isWithin(path: string, folder: string | undefined): boolean {
  return folder !== undefined && (path === folder || path.startsWith(folder === '/' ? folder : `${folder}/`));
}

/** By `f_type` of statfs(2): proc, sysfs, devpts, cgroup2, debugfs, tracefs, securityfs, bpf, pstore. */
const VIRTUAL = new Set([
  0x9fa0, 0x62656572, 0x1cd1, 0x63677270, 0x64626720, 0x74726163, 0x73636673, 0xcafe4a11, 0x6165676c,
]);

/** Whether the kernel generates the folder's files. Some never end, such as /proc/kcore. */
function isVirtual(folder: string): boolean {
  return VIRTUAL.has(statfsSync(fsPath(folder)).type);
}

/** The names of folders end with a slash. */
export async function namesIn(folder: string): Promise<string[]> {
  return (await readdir(fsPath(folder), { encoding: 'buffer', withFileTypes: true }))
    .sort((a, b) => Buffer.compare(a.name, b.name))
    .map((entry) => decodeName(entry.name) + (entry.isDirectory() ? '/' : ''));
}

/**
 * Skips and reports a file for which the system returned an error. Throws any other error, because it
 * concerns the whole backup.
 */
export function reportUnreadable(
  error: unknown,
  path: string,
  leftOut: (problem: FileProblem) => void,
): undefined {
  const code =
    error instanceof Error && 'syscall' in error && 'code' in error ? String(error.code) : undefined;
  if (code === undefined) throw error;
  leftOut({ path, why: REASONS[code] ?? `it could not be read (${code})` });
}

export const GONE = 'it was moved or removed during the backup';

const REASONS: Record<string, string> = {
  ENOENT: GONE,
  EACCES: 'it may not be read',
  EPERM: 'it may not be read',
  ENAMETOOLONG: 'its path is longer than the system allows',
};
