/**
 * A lock that the commands of a device share. Each command announces itself with a folder of its own, and
 * goes ahead only if it sees no other. So the lock of a killed command can be removed without a race.
 */
import { mkdir, readdir, rmdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isAbandoned, tempName } from '../files/temporary.ts';

const PREFIX = 'lock+';
/** A lock of this age is stale. Renewing a login takes less time. */
const STALE_MS = 60_000;

export async function withLock<T>(folder: string, run: () => Promise<T>): Promise<T> {
  const own = PREFIX + tempName();
  for (;;) {
    await mkdir(join(folder, own), { recursive: true, mode: 0o700 });
    try {
      if (!(await isHeldByOther(folder, own))) return await run();
    } finally {
      await rmdir(join(folder, own)).catch(() => undefined);
    }
    await pause(10 + Math.random() * 90);
  }
}

async function isHeldByOther(folder: string, own: string): Promise<boolean> {
  for (const name of await readdir(folder)) {
    if (!name.startsWith(PREFIX) || name === own) continue;
    const { mtimeMs } = await stat(join(folder, name)).catch(() => ({ mtimeMs: Date.now() }));
    // The clock may have been ahead when the lock was taken.
    const isStale = Math.abs(Date.now() - mtimeMs) > STALE_MS;
    if (!isStale && !isAbandoned(name.slice(PREFIX.length), mtimeMs, Date.now())) return true;
    await rmdir(join(folder, name)).catch(() => undefined);
  }
  return false;
}
