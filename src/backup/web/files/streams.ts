/** Converts between web streams and async iterables. Not every browser does that itself. */

import { concatBytes } from '#protocol/base';
import type { ReadableFile } from '../../storage/download.ts';

export async function* chunksOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    // A caller that stops early ends the work behind the stream.
    await reader.cancel().catch(() => undefined);
  }
}

export function streamOf(chunks: AsyncIterable<Uint8Array>): ReadableStream<Uint8Array> {
  const all = chunks[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const next = await all.next();
      if (next.done) controller.close();
      else controller.enqueue(next.value);
    },
    async cancel() {
      await all.return?.();
    },
  });
}

/**
 * Each write goes to another process of the browser and waits for it. So larger ones are several times as
 * fast, and most of all where the computer is busy.
 */
const WRITE_BYTES = 4 << 20;

export async function* coalesce(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const pending: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    pending.push(chunk);
    bytes += chunk.length;
    if (bytes < WRITE_BYTES) continue;
    yield concatBytes(...pending.splice(0));
    bytes = 0;
  }
  yield concatBytes(...pending);
}

export const readable = (blob: Blob): ReadableFile => ({
  bytes: blob.size,
  atMs: blob instanceof File ? blob.lastModified : Date.now(),
  read: (from, to) => chunksOf(blob.slice(from, to).stream()),
});
