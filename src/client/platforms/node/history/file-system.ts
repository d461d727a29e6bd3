/**
 * Implements `FileSystem` for Node. Most calls are synchronous: only large writes, syncs and reads of
 * pipes are worth the wait for a worker thread.
 */
import { execFile } from 'node:child_process';
import {
  closeSync,
  constants,
  fstatSync,
  fsync,
  lstatSync,
  mkdirSync,
  openSync,
  read,
  readdirSync,
  readSync,
  rmdirSync,
  rmSync,
  type Stats,
  statfsSync,
  statSync,
  utimesSync,
  writeSync,
  writev,
} from 'node:fs';
import { appendFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { inBackground } from '../../../history/concurrency.ts';
import type { DiskSpace, FileInfo, FileSystem } from '../../../history/files/file-system.ts';
import { yieldingAfter } from '../../../history/files/turns.ts';
import { free } from '../../../history/memory.ts';
import { syncFolder } from '../files.ts';
import { isBusy, whenUnlocked, whenUnlockedSync } from '../short-locks.ts';
import { copyDatabaseFile, openInodes, readDatabaseFile, releaseDatabaseFile } from './database-file.ts';
import { sha256 } from './digests.ts';
import { queryInThread } from './query-in-thread.ts';
import { isOpenOnWindows, rename } from './rename.ts';

const PIECE_BYTES = 1 << 20;
const WRITE_BYTES = 512 << 10;
const TURN_MS = 2;
const yieldToEventLoop = yieldingAfter(TURN_MS, setImmediate);
const readAsync = promisify(read);
const writevAsync = promisify(writev);
const fsyncAsync = promisify(fsync);

/** Converts Node's stats. The stamp includes ctime, because a program can set mtime back but not ctime. */
function infoOf(stats: Stats): FileInfo {
  const { size, mtimeMs, ctimeMs, ino } = stats;
  const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'folder' : 'other';
  return {
    kind,
    bytes: size,
    changedMs: ctimeMs,
    stamp: `${size} ${mtimeMs} ${ctimeMs} ${ino}`,
    modifiedMs: mtimeMs,
    inode: ino,
  };
}

function find(path: string): FileInfo | undefined {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats && infoOf(stats);
}

function space(folder: string): DiskSpace {
  const { bavail, blocks, bsize } = statfsSync(folder);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

function remove(path: string): void {
  if (find(path)?.kind === 'folder') rmdirSync(path);
  else rmSync(path, { force: true });
}

function makeFolders(path: string): string[] {
  const firstMade = mkdirSync(path, { recursive: true, mode: 0o700 });
  const changed: string[] = [];
  for (let made = path; firstMade !== undefined && made.startsWith(firstMade); made = dirname(made))
    changed.push(dirname(made));
  return changed;
}

async function syncFile(path: string): Promise<void> {
  // Windows syncs only a file that is open for writing. A read-only file cannot be, and no restore has written it.
  const isWindows = process.platform === 'win32';
  if (isWindows && (statSync(path).mode & constants.S_IWUSR) === 0) return;
  const fd = await whenUnlocked(() => openSync(path, isWindows ? 'r+' : 'r'));
  await fsyncAsync(fd).finally(() => closeSync(fd));
}

/**
 * Calls `syncfs`, which only Linux has, and Node does not offer. Syncing each small file by itself takes about
 * five times as long. A failure costs only time, because the files are synced afterwards anyway.
 */
async function flushDisk(folder: string): Promise<void> {
  await new Promise((resolve) => execFile('/bin/sync', ['-f', folder], resolve)).catch(() => undefined);
}

/**
 * Reads synchronously, because a backup has nothing else to do meanwhile. It yields first, so that uploads
 * can advance.
 */
async function readFromFile(fd: number, buffer: Uint8Array, bytesMax: number): Promise<number> {
  await yieldToEventLoop();
  return readSync(fd, buffer, 0, Math.min(bytesMax, buffer.length), null);
}

async function readFromPipe(fd: number, buffer: Uint8Array): Promise<number> {
  return (await readAsync(fd, buffer, 0, buffer.length, null)).bytesRead;
}

/** The buffer of the last read, kept for reuse. Allocating one takes as long as reading a small file. */
const spareBuffers: Uint8Array[] = [];

async function* readPieces(path: string): AsyncGenerator<Uint8Array> {
  const fd = await whenUnlocked(() => openSync(path, 'r'), isBusy);
  const buffer = spareBuffers.pop() ?? Buffer.allocUnsafeSlow(PIECE_BYTES);
  try {
    const { size } = fstatSync(fd);
    for (let at = 0; size === 0 || at < size;) {
      const bytesRead = await (size > 0 ? readFromFile(fd, buffer, size - at) : readFromPipe(fd, buffer));
      if (bytesRead === 0) break;
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
    spareBuffers[0] = buffer;
  } finally {
    closeSync(fd);
  }
}

/** Writes pieces at a position, and frees them. @param doneBytes how much of them is written already */
function finishWrite(fd: number, pieces: Uint8Array[], position: number, doneBytes = 0): void {
  let at = 0;
  for (const piece of pieces) {
    const end = at + piece.length;
    for (let done = Math.max(at, doneBytes); done < end;)
      done += writeSync(fd, piece, done - at, end - done, position + done);
    at = end;
    free(piece);
  }
}

/** Writes pieces from an offset on. Each full batch is written on a worker thread, while the next is gathered. */
async function writeFrom(path: string, offset: number, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  const { O_WRONLY, O_CREAT, O_NOFOLLOW } = constants;
  const flags = O_WRONLY | O_NOFOLLOW | (offset === 0 ? O_CREAT : 0);
  const fd = await whenUnlocked(() => openSync(path, flags, 0o600));
  const write = async (batch: Uint8Array[], position: number): Promise<void> =>
    finishWrite(fd, batch, position, (await writevAsync(fd, batch, position)).bytesWritten);
  const waiting: Uint8Array[] = [];
  let writing: Promise<void> | undefined;
  let start = offset;
  let end = offset;
  try {
    for await (const piece of pieces) {
      waiting.push(piece);
      end += piece.length;
      if (end - start < WRITE_BYTES) continue;
      await writing;
      writing = inBackground(write(waiting.splice(0), start));
      start = end;
    }
    await writing;
    finishWrite(fd, waiting, start);
  } finally {
    await writing?.catch(() => undefined);
    closeSync(fd);
  }
  await yieldToEventLoop();
}

function append(path: string, bytes: Uint8Array): Promise<void> {
  const { O_WRONLY, O_CREAT, O_APPEND, O_NOFOLLOW } = constants;
  const flag = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW;
  return whenUnlocked(() => appendFile(path, bytes, { flag, mode: 0o600 }));
}

export const nodeFileSystem: FileSystem = {
  stat: (path) => infoOf(statSync(path)),
  find,
  list: (folder) => readdirSync(folder),
  space,
  makeFolder: (path) => mkdirSync(path, { mode: 0o700 }),
  makeFolders,
  read: readPieces,
  write: writeFrom,
  append,
  copy: copyDatabaseFile,
  readDatabase: readDatabaseFile,
  releaseDatabase: releaseDatabaseFile,
  // Open the copy for writing. Otherwise SQLite would leave a write-ahead log next to it.
  queryCopy: (path, sql) => queryInThread({ path, options: {}, sql }),
  openInodes,
  ...(process.platform === 'win32' && { isOpen: isOpenOnWindows }),
  setModified: (path, timeMs) => utimesSync(path, new Date(), new Date(timeMs)),
  rename,
  remove: (path) => whenUnlockedSync(() => remove(path)),
  removeLarge: (path) => whenUnlocked(() => rm(path, { force: true })),
  syncFile,
  ...(process.platform === 'linux' && { flushDisk }),
  syncFolder,
  sha256,
  yieldToEventLoop,
};
