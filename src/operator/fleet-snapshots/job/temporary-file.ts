/** Provides a temporary file for a copy of a snapshot, which must not stay behind. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Runs `use` with the path of a temporary file, and then removes it.
 * @param prefix that of the private folder around the file
 */
export async function withTemporaryFile<T>(
  use: (file: string) => Promise<T>,
  prefix = join(tmpdir(), 'holdfast-snapshot-'),
): Promise<T> {
  const folder = await mkdtemp(prefix);
  try {
    return await use(join(folder, 'snapshot'));
  } finally {
    await rm(folder, { recursive: true });
  }
}
