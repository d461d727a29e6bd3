/** Provides temporary files for snapshots, which must not be left on the disk. */
import { randomUUID } from 'node:crypto';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Lets `use` create unlinked files, and closes them afterwards. They also vanish with this process, even after
 * SIGKILL. `createFile` returns a path that works only in this process.
 */
export async function withUnnamedFiles<T>(use: (createFile: () => string) => Promise<T>): Promise<T> {
  using files = new DisposableStack();
  return await use(() => {
    const name = join(tmpdir(), `holdfast-snapshot-${randomUUID()}`);
    const fd = files.adopt(openSync(name, 'wx', 0o600), closeSync);
    rmSync(name);
    return `/dev/fd/${fd}`;
  });
}

/**
 * Runs `use` with the path of a temporary file that it can rename. Cleans up afterwards, even if a signal ends the
 * process.
 * @param prefix the path prefix of the private folder that holds the file
 */
export async function withTemporaryFile<T>(use: (file: string) => Promise<T>, prefix: string): Promise<T> {
  const remove = (): void => {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
    for (const signal of SIGNALS) process.off(signal, stop);
  };
  const stop = (signal: NodeJS.Signals): void => {
    remove();
    process.kill(process.pid, signal);
  };
  const folder = mkdtempSync(prefix);
  for (const signal of SIGNALS) process.on(signal, stop);
  using cleanup = new DisposableStack();
  cleanup.defer(remove);
  return await use(join(folder, 'snapshot'));
}
