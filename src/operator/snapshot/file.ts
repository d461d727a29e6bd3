/** Reads the file of a snapshot. */
import { open } from 'node:fs/promises';
import { fastVerify } from '#platform/openssl';
import { readSnapshot, type SnapshotFile, type SnapshotPage } from '#protocol/snapshot';

/** Reads and checks the whole file. @throws as `readSnapshot` */
export async function scanSnapshot(
  path: string,
  onPage?: (page: SnapshotPage) => Promise<unknown>,
): Promise<Omit<SnapshotFile, 'pages'>> {
  const file = await open(path);
  try {
    const { pages, ...snapshot } = await readSnapshot(file.readLines(), fastVerify());
    for await (const page of pages) await onPage?.(page);
    return snapshot;
  } finally {
    await file.close();
  }
}
