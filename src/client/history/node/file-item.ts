/** Reads files for a backup. */
import { hash } from 'node:crypto';
import { closeSync, fstatSync, openSync, read, type Stats, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { free } from '../memory.ts';
import type { Item } from '../types.ts';

const PIECE_BYTES = 1 << 20;
const TICK_MS = { fine: 20, coarse: 2000 };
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

/** A program can set the time of modification back, but not that of the last change. A pipe has no state. */
function fingerprintOf(stats: Stats): string {
  const { size, mtimeMs, ctimeMs, ino } = stats;
  return stats.isFile()
    ? hash('sha256', `${size} ${mtimeMs} ${ctimeMs} ${ino}`, 'base64url').slice(0, 11)
    : '';
}

/** A write in the same tick of the file system's clock as the last one would leave the fingerprint as it is. */
async function waitForNextTick(path: string): Promise<void> {
  const { ctimeMs } = statSync(path);
  const tickMs = ctimeMs % 1000 === 0 ? TICK_MS.coarse : TICK_MS.fine;
  const ageMs = Date.now() - ctimeMs;
  if (Math.abs(ageMs) < tickMs) await sleep(tickMs - ageMs);
}

/**
 * Makes an item of a file. A file that has changed is read again, whatever its `version` says. One that keeps
 * changing while it is read counts as unreadable.
 * @param name the item's name
 * @param path the file
 * @param options the item's other properties
 * @returns an item for `History.backup`
 * @throws nothing: the backup opens the file if it needs to
 * @example
 * await history.backup([fileItem('messages.db', 'copy.db', { inPlace: true })]);
 */
export function fileItem(name: string, path: string, options: Omit<Item, 'name' | 'data'> = {}): Item {
  async function* data(): AsyncGenerator<Uint8Array> {
    try {
      await waitForNextTick(path);
      yield* readPieces(path);
    } catch (error) {
      throw Object.assign(error as Error, { evidence: { item: name } });
    }
  }
  return { name, data, fingerprint: () => fingerprintOf(statSync(path)), ...options };
}
