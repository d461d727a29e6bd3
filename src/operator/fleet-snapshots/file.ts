/** Reads the file of a snapshot. */
import { open } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { fastVerify } from '#platform/openssl';
import { readSnapshot, type SnapshotFile, type SnapshotPage } from '#protocol/fleet-snapshots';

type OnPage = (page: SnapshotPage) => Promise<unknown>;
type Scanned = Omit<SnapshotFile, 'pages'>;

/** Reads and checks the whole file. @throws as `readSnapshot` */
export async function scanSnapshot(path: string, onPage?: OnPage): Promise<Scanned> {
  await using file = await open(path);
  return await scanLines(file.readLines(), onPage);
}

/** Checks a snapshot from a stream, like `scanSnapshot`, without needing room on a disk. */
export async function scanSnapshotBytes(bytes: AsyncIterable<Uint8Array>): Promise<Scanned> {
  const input = Readable.from(copiesOf(bytes), { objectMode: false });
  // Ignore error events: the iterator reports errors while it is read, and a later one must not end the process.
  const lines = createInterface({ input }).on('error', () => undefined);
  using cleanup = new DisposableStack();
  cleanup.defer(() => input.destroy());
  return await scanLines(lines);
}

/** Copies each chunk, because a store reuses its buffers, and a stream reads ahead. */
async function* copiesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) yield Buffer.from(chunk);
}

async function scanLines(lines: AsyncIterable<string>, onPage?: OnPage): Promise<Scanned> {
  const { pages, ...snapshot } = await readSnapshot(lines, fastVerify());
  for await (const page of pages) await onPage?.(page);
  return snapshot;
}

const BATCH_LENGTH = 1 << 20;

/** Yields a snapshot's lines in batches, for a drill in another process. */
export async function* batchesOf(path: string): AsyncGenerator<readonly string[]> {
  await using file = await open(path);
  const lines: string[] = [];
  let length = 0;
  for await (const line of file.readLines()) {
    if (length >= BATCH_LENGTH) {
      yield lines.splice(0);
      length = 0;
    }
    lines.push(line);
    length += line.length;
  }
  yield lines;
}
