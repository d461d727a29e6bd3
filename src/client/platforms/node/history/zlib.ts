/**
 * Implements raw DEFLATE on Node's thread pool. Setting zlib up for a call takes about as long as inflating a small
 * chunk, so streams are used again, and many chunks are inflated in one call.
 */
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { constants, createDeflateRaw, type DeflateRaw, inflateRaw, inflateRawSync } from 'node:zlib';

/**
 * The maximum number of concurrent streams. This keeps the threads busy, and more streams would evict each other's
 * tables from the CPU cache.
 */
const STREAMS_MAX = 8;
/** A full flush ends each write at a byte boundary, and keeps later writes from referring to it. */
const STREAM_OPTIONS = { level: 1, flush: constants.Z_FULL_FLUSH, chunkSize: 128 << 10 };
/** An empty last block (RFC 1951, section 3.2.3), which makes a flushed write a complete DEFLATE stream. */
const LAST_BLOCK = Buffer.of(0x03, 0x00);
/** The last bytes of each `deflate` result. Without their last blocks, such results can be joined into a stream. */
const JOINABLE_END = Buffer.of(0x00, 0x00, 0xff, 0xff, ...LAST_BLOCK);
/** The header of an uncompressed block of eight bytes (section 3.2.4). */
const SEPARATOR_HEADER = Buffer.of(0x00, 0x08, 0x00, 0xf7, 0xff);
const SEPARATOR_BYTES = 8;
/**
 * The uncompressed size of the chunks that are inflated together. A batch below `min` is inflated on the main
 * thread.
 */
const BATCH_BYTES = { min: 64 << 10, max: 512 << 10 };

const idleStreams: DeflateRaw[] = [];
const waitingForStream: (() => void)[] = [];
let busyCount = 0;

function deflateWith(stream: DeflateRaw, data: Uint8Array): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const pieces: Buffer[] = [];
    const collect = (piece: Buffer): number => pieces.push(piece);
    stream.on('data', collect).on('error', reject);
    stream.write(data, (error) => {
      // Leave the error to the stream's `error` event, which follows and rejects the promise.
      if (error) return;
      stream.off('data', collect).off('error', reject);
      resolve(Buffer.concat([...pieces, LAST_BLOCK]));
    });
  });
}

export async function deflate(data: Uint8Array): Promise<Uint8Array> {
  if (busyCount < STREAMS_MAX) busyCount += 1;
  else await new Promise<void>((resolve) => waitingForStream.push(resolve));
  try {
    const stream = idleStreams.pop() ?? createDeflateRaw(STREAM_OPTIONS);
    const result = await deflateWith(stream, data);
    idleStreams.push(stream);
    return result;
  } finally {
    const next = waitingForStream.shift();
    if (next === undefined) busyCount -= 1;
    next?.();
  }
}

interface Compressed {
  readonly data: Uint8Array;
  readonly bytesMax: number;
}

/**
 * Inflates joinable chunks in one call. A random separator follows each, so that a chunk of the wrong size
 * cannot change the result of the next one.
 * @returns an empty list unless each chunk inflates to exactly its `bytesMax`
 */
async function inflateJoined(chunks: readonly Compressed[]): Promise<Uint8Array[]> {
  const bytes = chunks.reduce((sum, { bytesMax }) => sum + bytesMax + SEPARATOR_BYTES, 0);
  if (bytes < BATCH_BYTES.min) return [];
  const separator = randomBytes(SEPARATOR_BYTES);
  const block = Buffer.concat([SEPARATOR_HEADER, separator]);
  const pieces = chunks.flatMap(({ data }) => [data.subarray(0, -LAST_BLOCK.length), block]);
  // Make the output buffer larger than the result, so that zlib needs only one call on the thread pool.
  const options = { maxOutputLength: bytes, chunkSize: Math.min(bytes + 1, 4 * BATCH_BYTES.max) };
  const output = await promisify(inflateRaw)(Buffer.concat([...pieces, LAST_BLOCK]), options);
  const results: Uint8Array[] = [];
  let end = 0;
  for (const { bytesMax } of chunks) {
    results.push(output.subarray(end, end + bytesMax));
    end += bytesMax + SEPARATOR_BYTES;
    if (!separator.equals(output.subarray(end - SEPARATOR_BYTES, end))) return [];
  }
  return results;
}

/** The batch being collected. It runs on the next tick, when the caller has passed all chunks that it has. */
let batch:
  | { readonly chunks: Compressed[]; bytes: number; readonly results: Promise<Uint8Array[]> }
  | undefined;

/** @returns undefined if this chunk, or another of its batch, must be inflated by itself */
async function inflateInBatch(chunk: Compressed): Promise<Uint8Array | undefined> {
  if (batch === undefined || batch.bytes >= BATCH_BYTES.max) {
    const chunks: Compressed[] = [];
    const results = new Promise((resolve) => process.nextTick(resolve)).then(() => {
      if (batch?.chunks === chunks) batch = undefined;
      return inflateJoined(chunks).catch(() => []);
    });
    batch = { chunks, bytes: 0, results };
  }
  batch.bytes += chunk.bytesMax;
  const index = batch.chunks.push(chunk) - 1;
  return (await batch.results)[index];
}

export async function inflate(data: Uint8Array, bytesMax: number): Promise<Uint8Array> {
  const isJoinable = JOINABLE_END.equals(data.subarray(-JOINABLE_END.length));
  const result = isJoinable ? await inflateInBatch({ data, bytesMax }) : undefined;
  return result ?? inflateRawSync(data, { maxOutputLength: bytesMax });
}
