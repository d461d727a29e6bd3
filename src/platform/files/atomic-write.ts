/**
 * Writes files so that they are complete after a power cut: write to a temporary file, sync, rename, and sync
 * the folder. Readers see the old file or the new one. Only one process may write to a folder, and only one
 * write of a name may run at a time.
 */
import {
  closeSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  mkdirSync,
  openSync,
  renameSync,
  type Stats,
  writeFileSync,
} from 'node:fs';
import { dirname, resolve } from 'node:path';
import { openForReading } from './descriptor.ts';

export interface WriteOptions {
  /** Makes the file world-readable. By default only its owner may read it. */
  readonly isPublic?: boolean;
  /** The owner and the mode that the file gets, in place of `isPublic`. */
  readonly access?: Pick<Stats, 'uid' | 'gid' | 'mode'>;
  /** Called before every change of the disk. Tests stop the process there. */
  readonly step?: (what: 'write' | 'rename') => void;
}

/** Writes a file and returns when it is on disk. Blocks meanwhile. */
export function writeAtomically(
  file: string,
  content: Uint8Array | string,
  { isPublic = false, access, step }: WriteOptions = {},
): void {
  makeFolder(resolve(dirname(file)), isPublic ? 0o755 : 0o700);
  const temporary = `${file}.new`;
  step?.('write');
  const handle = openSync(temporary, 'w', isPublic ? 0o644 : 0o600);
  try {
    if (access !== undefined) {
      fchownSync(handle, access.uid, access.gid);
      fchmodSync(handle, access.mode);
    }
    writeFileSync(handle, content);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
  step?.('rename');
  renameSync(temporary, file);
  sync(dirname(file));
}

/**
 * Creates a folder, and syncs the folders above it, because they hold the new entries.
 * @param folder an absolute path
 */
function makeFolder(folder: string, mode: number): void {
  const first = mkdirSync(folder, { recursive: true, mode });
  if (first === undefined) return;
  for (let made = folder; made.length >= first.length; made = dirname(made)) sync(dirname(made));
}

/** Syncs a file or a folder to disk. Blocks meanwhile. */
export function sync(path: string): void {
  using opened = openForReading(path);
  fsyncSync(opened.fd);
}
