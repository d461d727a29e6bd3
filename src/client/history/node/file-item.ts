/** Reads files for a backup. */
import { closeSync, fstatSync, openSync, read } from 'node:fs';
import { promisify } from 'node:util';
import { free } from '../memory.ts';
import type { Item } from '../types.ts';

const PIECE_BYTES = 1 << 20;
const readAsync = promisify(read);

/** Each piece is valid until the next one is requested. Only the reads are worth the wait for a thread. */
export async function* readPieces(path: string): AsyncGenerator<Uint8Array> {
  const fd = openSync(path, 'r');
  try {
    const { size } = fstatSync(fd);
    const buffer = Buffer.allocUnsafeSlow(Math.min(size || PIECE_BYTES, PIECE_BYTES));
    for (let at = 0; size === 0 || at < size; ) {
      const { bytesRead } = await readAsync(fd, buffer, 0, buffer.length, null);
      if (bytesRead === 0) break;
      at += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
    free(buffer);
  } finally {
    closeSync(fd);
  }
}

/**
 * Makes an item of a file. Nothing may write to the file during the backup.
 * @param name the item's name
 * @param path the file
 * @param options the item's other properties
 * @returns an item for `History.backup`
 * @throws nothing: the backup opens the file if it needs to
 * @example
 * await history.backup([fileItem('messages.db', 'copy.db', { inPlace: true })]);
 */
export function fileItem(name: string, path: string, options: Omit<Item, 'name' | 'data'> = {}): Item {
  return { name, data: () => readPieces(path), ...options };
}
