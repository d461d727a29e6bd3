/**
 * Turns one file into a tar entry, for pack.ts. A file that changes while it is read is read again. If it is
 * large, it is stored with the size that it had when it was opened, as GNU tar does, and reported. Databases
 * are stored from snapshots (sqlite.ts).
 */
import { type BigIntStats, closeSync, constants, fstatSync, openSync, readSync } from 'node:fs';
import type { EntryWithAttributes, OmittedAttributes } from '../files/attributes.ts';
import { fsPath, readAsync, readChunks, SMALL_BYTES } from '../files/disk.ts';
import { type FileProblem, reportUnreadable, type SkipReason } from '../files/walk.ts';
import type { EntryKind } from '../format/tar/entry.ts';
import { isUtf8 } from '../format/tar/names.ts';
import { type Extent, zeros } from '../format/tar/sparse.ts';
import type { EntryToWrite } from '../format/tar/write.ts';
import { findExtents } from './holes.ts';
import { databaseFiles, isDatabase, isUnchanged, JOURNALS, snapshotOf, WAL_INDEX } from './sqlite.ts';

/** Files of at most this size are read whole before they are stored. */
const WHOLE_BYTES = 8 << 20;
const READS_MAX = 3;
const CHANGED = 'it changed while it was read';
const NO_SNAPSHOT =
  'this database changed while it was read, and may restore corrupt. Close its program, or make room for a snapshot (SQLITE_TMPDIR)';

/**
 * Kinds of things that a backup leaves out. Sockets, pipes and devices mean nothing without the program or
 * hardware behind them. `deleted` counts files that were deleted before their turn came.
 */
export type OmittedKind = 'sockets' | 'pipes' | 'devices' | 'deleted' | OmittedAttributes | SkipReason;

export interface PackObserver {
  /** Counts a folder that is in the backup. @param device identifies its file system */
  folder(names: readonly string[], device: bigint): void;
  /** Counts a file that is in the backup. */
  file(path: string, bytes: number): void;
  /** Reports something that should be in the backup, but is missing or incomplete. */
  leftOut(problem: FileProblem): void;
  /** Counts something that is left out on purpose. */
  notKept(kind: OmittedKind): void;
  /** Reports something that is in the backup, but changed while it was read. */
  changed(problem: FileProblem): void;
}

interface Databases {
  readonly scratch: string;
  /** The paths of journals that were stored with their database, or that its snapshot includes. */
  readonly covered: Set<string>;
}

/** An open file, and what its header in the archive says. */
interface OpenFile {
  readonly fd: number;
  readonly path: string;
  readonly attributes?: EntryWithAttributes['attributes'];
  /** For a database snapshot, the file whose owner, permissions and time it gets. */
  readonly original?: BigIntStats;
}

/**
 * Yields the tar entry of one file.
 * @param databases undefined for a file that is part of a database
 * @returns whether the file was stored
 */
export async function* packFile(
  { names, absolute, attributes }: EntryWithAttributes,
  databases: Databases | undefined,
  observer: PackObserver,
): AsyncGenerator<EntryToWrite, boolean> {
  const path = names.join('/');
  const fd = openFile(absolute, path, observer);
  if (fd === undefined) return false;
  using cleanup = new DisposableStack();
  cleanup.defer(() => closeSync(fd));
  const stat = fstatSync(fd, { bigint: true });
  if (!stat.isFile()) {
    observer.leftOut({ path, why: 'its file type changed during the backup' });
    return false;
  }
  const file = { fd, path, attributes };
  return yield* databases && isDatabase(absolute, fd, stat)
    ? packDatabase(file, absolute, databases, observer)
    : packContent(file, stat, observer);
}

function packContent(
  file: OpenFile,
  stat: BigIntStats,
  observer: PackObserver,
): AsyncGenerator<EntryToWrite, boolean> {
  return stat.size <= WHOLE_BYTES ? packWhole(file, stat, observer) : packLarge(file, stat, observer);
}

/**
 * Stores a database together with its journals: from a snapshot, or else in place, and reported if any of
 * them changed.
 */
async function* packDatabase(
  file: OpenFile,
  absolute: string,
  databases: Databases,
  observer: PackObserver,
): AsyncGenerator<EntryToWrite, boolean> {
  const { path } = file;
  for (const suffix of [...JOURNALS, WAL_INDEX]) databases.covered.add(path + suffix);
  const snapshot = await snapshotOf(absolute, databases.scratch);
  if (snapshot !== undefined) {
    using copies = new DisposableStack();
    for (const { fd } of snapshot) copies.adopt(fd, closeSync);
    for (const { suffix, fd, stat: original } of snapshot) {
      const part = { ...(suffix === '' && file), fd, path: path + suffix, original };
      if (!(yield* packContent(part, fstatSync(fd, { bigint: true }), observer))) return false;
    }
    return true;
  }
  const before = databaseFiles(absolute);
  const quietObserver = { ...observer, changed: () => undefined };
  if (!(yield* packContent(file, fstatSync(file.fd, { bigint: true }), quietObserver))) return false;
  for (const { suffix } of before.slice(1))
    yield* packFile({ names: [path + suffix], absolute: absolute + suffix }, undefined, quietObserver);
  if (!isUnchanged(absolute, before)) observer.changed({ path, why: NO_SNAPSHOT });
  return true;
}

/** Reads the file before its header is written, and again if it changed meanwhile. */
async function* packWhole(
  { fd, path, attributes, original }: OpenFile,
  first: BigIntStats,
  observer: PackObserver,
): AsyncGenerator<EntryToWrite, boolean> {
  for (let tries = 1; ; tries += 1) {
    const stat = tries === 1 ? first : fstatSync(fd, { bigint: true });
    const bytes = await readWhole(fd, Number(stat.size), path, observer);
    if (bytes === undefined) return false;
    const same = bytes.length === Number(stat.size) && isSame(stat, fstatSync(fd, { bigint: true }));
    if (!same && tries < READS_MAX) continue;
    if (!same) observer.changed({ path, why: CHANGED });
    yield entryOf('file', `./${path}`, original ?? stat, {
      size: bytes.length,
      content: bytes,
      attributes,
    });
    observer.file(path, bytes.length);
    return true;
  }
}

async function readWhole(
  fd: number,
  size: number,
  path: string,
  observer: PackObserver,
): Promise<Uint8Array | undefined> {
  const buffer = Buffer.allocUnsafe(size);
  try {
    for (let at = 0; at < size;) {
      const where = { offset: at, length: size - at, position: at };
      const bytesRead =
        size <= SMALL_BYTES
          ? readSync(fd, buffer, where)
          : (await readAsync(fd, { buffer, ...where })).bytesRead;
      if (bytesRead === 0) return buffer.subarray(0, at);
      at += bytesRead;
    }
    return buffer;
  } catch (error) {
    return reportUnreadable(error, path, observer.leftOut);
  }
}

/**
 * Some programs set the modification time back after they write, such as VeraCrypt. None can set the change
 * time.
 */
const isSame = (a: BigIntStats, b: BigIntStats): boolean =>
  a.size === b.size && a.mtimeNs === b.mtimeNs && a.ctimeNs === b.ctimeNs;

/** Streams a large file. Its header is written before all of it is read, so a change can only be reported. */
async function* packLarge(
  { fd, path, attributes, original }: OpenFile,
  stat: BigIntStats,
  observer: PackObserver,
): AsyncGenerator<EntryToWrite, boolean> {
  const size = Number(stat.size);
  const missing = { bytes: 0, refused: false };
  const extents = isUtf8(path) ? await findExtents(fd, stat) : undefined;
  async function* content(): AsyncGenerator<Uint8Array> {
    for (const extent of extents ?? [{ offset: 0, bytes: size }]) yield* readExtent(fd, extent, missing);
  }
  yield entryOf('file', `./${path}`, original ?? stat, {
    size,
    content: content(),
    attributes,
    ...(extents && { extents }),
  });
  observer.file(path, size);
  const why = `${missing.bytes} bytes of it could not be read: the backup has zeros for them`;
  if (missing.refused) observer.leftOut({ path, why });
  else if (missing.bytes > 0) observer.changed({ path, why });
  else if (!isSame(stat, fstatSync(fd, { bigint: true }))) observer.changed({ path, why: CHANGED });
  return true;
}

function openFile(absolute: string, path: string, observer: PackObserver): number | undefined {
  // It was a file when it was listed. If a link or a pipe has replaced it since, these flags prevent
  // following or waiting for it.
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  try {
    return openSync(fsPath(absolute), flags);
  } catch (error) {
    return reportUnreadable(error, path, observer.leftOut);
  }
}

/**
 * Yields exactly the bytes of an extent, because the header states its size.
 * @param missing counts what could not be read; `refused` if the system returned an error, and the file is
 *   not shorter
 */
async function* readExtent(
  fd: number,
  { offset, bytes }: Extent,
  missing: { bytes: number; refused: boolean },
): AsyncGenerator<Uint8Array> {
  const end = offset + bytes;
  let position = offset;
  try {
    for await (const chunk of readChunks({ fd }, offset, end)) {
      position += chunk.length;
      yield chunk;
    }
  } catch (error) {
    reportUnreadable(error, '', () => {
      missing.refused = true;
    });
  }
  missing.bytes += end - position;
  yield* zeros(end - position);
}

export function entryOf(
  kind: EntryKind,
  path: string,
  stat: BigIntStats,
  more: Partial<Pick<EntryToWrite, 'size' | 'content' | 'extents' | 'linkPath' | 'attributes'>> = {},
): EntryToWrite {
  const mode = Number(stat.mode) & 0o7777;
  return {
    kind,
    path,
    mode,
    mtimeNs: stat.mtimeNs,
    size: 0,
    uid: Number(stat.uid),
    gid: Number(stat.gid),
    ...more,
  };
}
