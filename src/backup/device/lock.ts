/** The commands of a device wait for each other before they change its files. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { tryLock } from '#platform/lock';
import { fail } from '#protocol/base';

const RETRY_MS = 25;
/** Renewing a login takes less time. */
const PATIENCE_MS = 120_000;

/**
 * Runs `run` while holding the lock of the device's folder.
 * @throws `overloaded` if another command keeps the lock, as one that was suspended does
 */
export async function withLock<T>(folder: string, run: () => Promise<T>): Promise<T> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  for (let waitedMs = 0; waitedMs < PATIENCE_MS; waitedMs += RETRY_MS) {
    using lock = tryLock(join(folder, 'device.lock'));
    if (lock !== undefined) return await run();
    await pause(RETRY_MS);
  }
  return fail('overloaded', `another command is using ${folder}: let it go on, or end it`);
}
