/**
 * Turns a folder into a tar stream. It stores files, folders, links, hard links among its files, permissions
 * and times. It follows no link. It counts sockets, pipes and devices, which it does not store, and reports
 * what cannot be read.
 */

import type { BigIntStats } from 'node:fs';
import { readlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type EntryWithAttributes, withAttributes } from '../files/attributes.ts';
import { fsPath } from '../files/disk.ts';
import { createExcluder, type ExcludeOptions } from '../files/exclude.ts';
import { GONE, isWithin, listAll, reportUnreadable, statOf } from '../files/walk.ts';
import { createCompressor } from '../format/compress.ts';
import { decodeName } from '../format/tar/names.ts';
import { type EntryToWrite, writeTar } from '../format/tar/write.ts';
import { MoveDetector } from './moves.ts';
import { entryOf, type PackObserver, packFile } from './pack-file.ts';
import { isInSnapshot, removeSnapshots, removeSnapshotsBeside } from './sqlite.ts';

/** What an archive holds. */
export interface ContentTotals {
  readonly files: number;
  /** The content of all files together. */
  readonly contentBytes: number;
}

export interface PackOptions extends ExcludeOptions {
  readonly compress?: boolean;
  /**
   * Where snapshots of databases on the same file system lie while they are taken (sqlite.ts). By default the
   * system's temporary folder.
   */
  readonly scratch?: string;
}

/**
 * Turns the folder `root` into a tar stream.
 * @param except absolute path of a folder to skip, because the backup is written there
 */
export function pack(
  root: string,
  except: string | undefined,
  observer: PackObserver,
  packing: PackOptions = {},
): AsyncGenerator<Uint8Array> {
  return writeTar(
    packAll(root, except, observer, packing),
    packing.compress ? createCompressor() : undefined,
  );
}

async function* packAll(
  root: string,
  except: string | undefined,
  report: PackObserver,
  packing: PackOptions,
): AsyncGenerator<EntryToWrite> {
  const moves = new MoveDetector(root);
  const observer: PackObserver = {
    ...report,
    leftOut: (problem) => (problem.why === GONE ? moves.gone(problem.path) : report.leftOut(problem)),
  };
  const databases = { scratch: packing.scratch ?? tmpdir(), covered: new Set<string>() };
  await removeSnapshots(databases.scratch);
  /** Files with several names: the first name stored, and how many are still to come. */
  const linked = new Map<string, { path: string; left: bigint }>();
  const foldersWithSnapshots = new Set<string>();
  const all = listAll(
    root,
    { leftOut: observer.leftOut, skipped: observer.notKept, listed: moves.listed.bind(moves) },
    packing,
  );
  for await (const found of withAttributes(all, observer.notKept)) {
    const { absolute, names, attributes } = found;
    const path = names.join('/');
    // Skip the folder that the backup is written to.
    if (isWithin(absolute, except)) continue;
    if (isInSnapshot(path)) {
      if (found.stat?.isDirectory()) foldersWithSnapshots.add(dirname(absolute));
      continue;
    }
    // Store a listed folder as a folder even if it has changed since, because the entries that follow need it.
    const stat = found.stat ?? statOf(found, observer.leftOut);
    if (stat === undefined) continue;
    if (stat.isDirectory() && found.stat === undefined) {
      // The file has become a folder that nobody listed.
      moves.gone(path);
    } else if (stat.isDirectory()) {
      observer.folder(names, stat.dev);
      yield entryOf('directory', names.length === 0 ? './' : `./${path}/`, stat, { attributes });
    } else if (stat.isSymbolicLink()) {
      yield* packLink(found, stat, observer);
    } else if (stat.isFile()) {
      if (databases.covered.delete(path)) continue;
      const key = `${stat.dev}:${stat.ino}`;
      const first = linked.get(key);
      if (first === undefined) {
        const stored = yield* packFile(found, databases, observer);
        if (stored && stat.nlink > 1n) linked.set(key, { path: `./${path}`, left: stat.nlink - 1n });
      } else {
        yield entryOf('link', `./${path}`, stat, { linkPath: first.path });
        first.left -= 1n;
        if (first.left === 0n) linked.delete(key);
      }
    } else {
      observer.notKept(stat.isSocket() ? 'sockets' : stat.isFIFO() ? 'pipes' : 'devices');
    }
  }
  const isExcluded = createExcluder(root, packing.exclude);
  for await (const gap of moves.findGaps()) {
    const path = typeof gap === 'string' ? gap : gap.path;
    if (databases.covered.has(path) || isInSnapshot(path) || isWithin(join(root, path), except)) continue;
    if (path !== '.' && isExcluded(path)) continue;
    if (typeof gap === 'string') report.notKept('deleted');
    else report.leftOut(gap);
  }
  for (const folder of foldersWithSnapshots) await removeSnapshotsBeside(folder);
}

/** Keeps a link as it is, wherever it leads. */
async function* packLink(
  { names, absolute, attributes }: EntryWithAttributes,
  stat: BigIntStats,
  observer: PackObserver,
): AsyncGenerator<EntryToWrite> {
  const path = names.join('/');
  let target: string | undefined;
  try {
    target = decodeName(await readlink(fsPath(absolute), { encoding: 'buffer' }));
  } catch (error) {
    reportUnreadable(error, path, observer.leftOut);
  }
  if (target !== undefined) yield entryOf('symlink', `./${path}`, stat, { linkPath: target, attributes });
}
