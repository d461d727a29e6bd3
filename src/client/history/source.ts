/** Splits an item's data into chunks of a fixed size. */
import { fail, isBytes } from '#protocol/base';
import { abortable } from '../vault/transport/abort.ts';
import { inBackground } from './concurrency.ts';
import type { ByteSource } from './types.ts';

const refuse = (): never =>
  fail('malformed', 'the data of an item must be a Uint8Array, or a stream of them');

async function* piecesOf(source: ByteSource): AsyncGenerator<Uint8Array> {
  if (isBytes(source)) return yield source;
  if (typeof source !== 'object' || source === null) refuse();
  // Refuse a Blob or an ArrayBuffer, which is the likely mistake.
  if ('arrayBuffer' in source || 'byteLength' in source) refuse();
  if (!('getReader' in source)) return yield* source;
  // Use a reader, because Safari cannot iterate over a stream.
  const reader = source.getReader();
  try {
    for (let step = await reader.read(); !step.done; step = await reader.read()) yield step.value;
  } finally {
    await reader.cancel();
  }
}

export async function* streamOf(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

/** Splits bytes into views of this size. The last may be shorter. */
export function piecesOfSize(bytes: Uint8Array, size: number): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += size) pieces.push(bytes.subarray(at, at + size));
  return pieces;
}

/**
 * Splits a source into chunks. Each chunk is a copy, so the app cannot change it between hashing and
 * encrypting.
 * @param buffer has the size of a chunk, and holds each one until the next is requested
 */
export async function* splitInto(
  buffer: Uint8Array,
  source: ByteSource,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const pieces = piecesOf(source);
  const next = () => abortable(() => pieces.next(), signal);
  let filled = 0;
  try {
    for (let step = await next(); !step.done; step = await next()) {
      const piece = isBytes(step.value) ? step.value : refuse();
      for (let at = 0; at < piece.length;) {
        const part = piece.subarray(at, at + buffer.length - filled);
        buffer.set(part, filled);
        at += part.length;
        filled = (filled + part.length) % buffer.length;
        if (filled === 0) yield buffer;
      }
    }
    if (filled > 0) yield buffer.subarray(0, filled);
  } finally {
    // Do not await this: a source that hangs must not delay an abort.
    void inBackground(pieces.return(undefined));
  }
}
