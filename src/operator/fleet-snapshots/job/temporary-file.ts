/** Provides a temporary file for a copy of a snapshot, which must not stay behind. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Runs `use` with the path of a temporary file, and then removes it. A signal that ends the process removes it too.
 * @param prefix that of the private folder around the file
 */
export async function withTemporaryFile<T>(
  use: (file: string) => Promise<T>,
  prefix = join(tmpdir(), 'holdfast-snapshot-'),
): Promise<T> {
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
  try {
    return await use(join(folder, 'snapshot'));
  } finally {
    remove();
  }
}
