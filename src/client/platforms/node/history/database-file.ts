/** Reads and copies the file of an open SQLite database, synchronously and without releasing its locks. */
import { closeSync, fstatSync, openSync, readdirSync, readSync, statSync, writeFileSync } from 'node:fs';
import { unlessFailing } from '../../../history/files/restore-files.ts';

const PIECE_BYTES = 1 << 20;
/** The bytes that SQLite locks, and never uses for data. On Windows, no other handle can read them meanwhile. */
const LOCK_BYTES = { start: 2 ** 30, end: 2 ** 30 + 512 };

/**
 * The open descriptors of databases, by path. A process that closes any descriptor of a file loses all its POSIX
 * locks on it. Another process could then delete the write-ahead log under the app. So a descriptor stays open
 * until its path points to another file, a restore replaces the file, or the person signs out.
 */
const descriptors = new Map<string, number>();

function descriptorOf(path: string): number {
  const kept = descriptors.get(path);
  if (kept !== undefined && fstatSync(kept).ino === statSync(path).ino) return kept;
  const opened = openSync(path, 'r');
  if (kept !== undefined) closeSync(kept);
  descriptors.set(path, opened);
  return opened;
}

export function releaseDatabaseFile(path: string): void {
  const kept = descriptors.get(path);
  descriptors.delete(path);
  if (kept !== undefined) closeSync(kept);
}

/** Implements `FileSystem.openInodes`. It leaves out the descriptors that this module keeps. */
export function openInodes(): ReadonlySet<number> | undefined {
  if (process.platform === 'win32') return new Set();
  const kept = new Set(descriptors.values());
  const ofApp = unlessFailing(() => readdirSync('/dev/fd'))
    ?.map(Number)
    .filter((descriptor) => !kept.has(descriptor));
  // Some are closed by now, such as that of the listing.
  const opened = ofApp?.flatMap((descriptor) => unlessFailing(() => fstatSync(descriptor)) ?? []);
  return opened && new Set(opened.filter((stats) => stats.isFile()).map(({ ino }) => ino));
}

/** Reads like `readSync`, but stops before the lock bytes, and gives zeros in their place. @returns the bytes read */
function readAroundLocks(source: number, buffer: Uint8Array, position: number): number {
  if (position >= LOCK_BYTES.end) return readSync(source, buffer, 0, buffer.length, position);
  if (position < LOCK_BYTES.start)
    return readSync(source, buffer, 0, Math.min(buffer.length, LOCK_BYTES.start - position), position);
  const end = Math.min(LOCK_BYTES.end, fstatSync(source).size);
  return buffer.subarray(0, Math.max(0, end - position)).fill(0).length;
}

export function readDatabaseFile(path: string, offset: number, buffer: Uint8Array): Uint8Array {
  const source = descriptorOf(path);
  try {
    let filled = 0;
    for (let length = 1; length > 0 && filled < buffer.length; filled += length)
      length = readAroundLocks(source, buffer.subarray(filled), offset + filled);
    return buffer.subarray(0, filled);
  } finally {
    // Close the file on Windows, which has no such locks and cannot replace an open file.
    if (process.platform === 'win32') releaseDatabaseFile(path);
  }
}

export function copyDatabaseFile(from: string, to: string): void {
  const target = openSync(to, 'wx', 0o600);
  try {
    const buffer = Buffer.allocUnsafeSlow(PIECE_BYTES);
    for (let at = 0, isLast = false; !isLast; at += PIECE_BYTES) {
      const piece = readDatabaseFile(from, at, buffer);
      writeFileSync(target, piece);
      isLast = piece.length < PIECE_BYTES;
    }
  } finally {
    closeSync(target);
  }
}
