/**
 * Stores a string in two files, to survive any single disk fault. The first is replaced by a rename, so a power cut
 * cannot leave it half written. The mirror is overwritten in place, so it does not depend on that directory write.
 */
import { closeSync, constants, fsyncSync, ftruncateSync, openSync, readSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { sync, writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';

/** A mirror is padded to whole blocks, so that its size rarely changes. */
const BLOCK_BYTES = 4096;

export const copiesOf = (file: string): [string, string] => [file, `${file}.mirror`];

/**
 * Writes both copies, and reads each back from the disk. The mirror is overwritten only after the first copy has
 * proved good.
 * @param texts in ASCII
 */
export function writeMirrored(file: string, [text, mirrored]: readonly [string, string]): void {
  const [first, mirror] = copiesOf(file);
  writeAtomically(first, text);
  requireOnDisk(first, text);
  const padded = mirrored.padEnd(Math.ceil(mirrored.length / BLOCK_BYTES) * BLOCK_BYTES);
  try {
    overwrite(mirror, padded);
  } catch {
    // The mirror's blocks may be permanently bad, so write a new file, which gets other blocks.
    writeAtomically(mirror, padded);
  }
  requireOnDisk(mirror, mirrored);
}

function overwrite(file: string, text: string): void {
  const handle = openSync(file, constants.O_WRONLY | constants.O_CREAT, 0o600);
  try {
    writeFileSync(handle, text);
    ftruncateSync(handle, text.length);
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
  sync(dirname(file));
}

function requireOnDisk(file: string, text: string): void {
  if (readCopy(file) !== text) fail('system', `the disk did not keep what was written to ${file}`);
}

/** O_DIRECT needs an aligned buffer, and in Node only the memory of WebAssembly is one. */
let aligned: Buffer | undefined;

/** Reads a copy from the disk itself, bypassing the kernel's cache. */
export function readCopy(file: string): string {
  aligned ??= Buffer.from(new WebAssembly.Memory({ initial: 1, maximum: 1 }).buffer);
  const handle = openUncached(file);
  try {
    let text = '';
    for (let bytes = aligned.length; bytes === aligned.length; text += aligned.toString('latin1', 0, bytes))
      bytes = readSync(handle, aligned);
    return text.trimEnd();
  } finally {
    closeSync(handle);
  }
}

function openUncached(file: string): number {
  try {
    return openSync(file, constants.O_RDONLY | constants.O_DIRECT);
  } catch (error) {
    // An in-memory file system rejects O_DIRECT, and has no disk to read from anyway.
    if ((error as NodeJS.ErrnoException).code === 'EINVAL') return openSync(file, 'r');
    throw error;
  }
}
