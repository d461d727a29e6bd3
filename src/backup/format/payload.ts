/**
 * The payload of an age file (age-encryption.org/v1, "Payload"): ChaCha20-Poly1305 in the STREAM
 * construction. It uses node:crypto, because the JavaScript cipher of age-encryption is several times slower,
 * and because a resumed restore and a salvage begin in the middle.
 *
 *   payload      = 16 nonce | chunk ...
 *   payload key  = HKDF-SHA-256(ikm = file key, salt = nonce, info = "payload")
 *   chunk        = up to 65536 bytes encrypted | 16 tag
 *   chunk nonce  = u88 counter from 0 | u8 1 for the last chunk, else 0
 *
 * The counter and the last-chunk flag detect chunks that were moved, repeated, omitted, added or cut off.
 */
import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import { assert, fail, type Random } from '#protocol/base';
import { PAYLOAD_NONCE_BYTES } from './digest.ts';
import { blocks } from './streams.ts';

const CIPHER = 'chacha20-poly1305';
export const CHUNK_BYTES = 65_536;
export const TAG_BYTES = 16;
export const ENCRYPTED_CHUNK_BYTES = CHUNK_BYTES + TAG_BYTES;

/**
 * Encrypts a stream as the payload of an age file.
 * @param fileKey 16 bytes; use it for one file only
 */
export async function* encryptPayload(
  fileKey: Uint8Array,
  plaintext: AsyncIterable<Uint8Array>,
  random: Random,
): AsyncGenerator<Uint8Array> {
  const nonce = random(PAYLOAD_NONCE_BYTES);
  const key = payloadKey(fileKey, nonce);
  yield nonce;
  let counter = 0;
  for await (const { bytes, last } of blocks(plaintext, CHUNK_BYTES, new Uint8Array(CHUNK_BYTES))) {
    const cipher = createCipheriv(CIPHER, key, chunkNonce(counter++, last), { authTagLength: TAG_BYTES });
    yield freeable(cipher.update(bytes));
    cipher.final();
    yield cipher.getAuthTag();
  }
}

/**
 * Yields only authentic chunks. The payload is complete only if the stream ends without an error.
 * @param firstChunk the number of the first chunk in `ciphertext`
 * @throws `malformed`
 */
export async function* decryptPayload(
  fileKey: Uint8Array,
  nonce: Uint8Array,
  ciphertext: AsyncIterable<Uint8Array>,
  firstChunk = 0,
): AsyncGenerator<Uint8Array> {
  const key = payloadKey(fileKey, nonce);
  const buffer = new Uint8Array(ENCRYPTED_CHUNK_BYTES);
  let counter = firstChunk;
  for await (const { bytes, last } of blocks(ciphertext, buffer.length, buffer)) {
    const { plaintext, isAuthentic } = decryptChunk(key, bytes, counter++, last);
    yield isAuthentic ? freeable(plaintext) : fail('malformed', 'the age file is damaged or truncated');
  }
}

const fromCipher = new WeakSet<Uint8Array>();

function freeable(chunk: Uint8Array): Uint8Array {
  if (chunk.length === CHUNK_BYTES) fromCipher.add(chunk);
  return chunk;
}

/**
 * Frees each whole chunk of the cipher when the next one is requested. The cipher returns new memory for each.
 * Left to the garbage collector, that causes full collections, which take a fifth of the CPU time of a large file.
 */
export async function* freedAfterUse(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    yield chunk;
    if (fromCipher.delete(chunk) && chunk.buffer instanceof ArrayBuffer) chunk.buffer.transfer(0);
  }
}

export interface DecryptedChunk {
  /** Unless it is authentic, it may only serve to find and name what a salvage has lost. */
  readonly plaintext: Uint8Array;
  readonly isAuthentic: boolean;
}

export function decryptChunk(
  key: Uint8Array,
  chunk: Uint8Array,
  counter: number,
  last: boolean,
): DecryptedChunk {
  // "The final chunk MUST NOT be empty unless the whole payload is empty."
  if (chunk.length < TAG_BYTES || (chunk.length === TAG_BYTES && counter > 0))
    return { plaintext: new Uint8Array(0), isAuthentic: false };
  const decipher = createDecipheriv(CIPHER, key, chunkNonce(counter, last), { authTagLength: TAG_BYTES });
  decipher.setAuthTag(chunk.subarray(-TAG_BYTES));
  const plaintext = decipher.update(chunk.subarray(0, -TAG_BYTES));
  try {
    decipher.final();
    return { plaintext, isAuthentic: true };
  } catch {
    return { plaintext, isAuthentic: false };
  }
}

export function payloadKey(fileKey: Uint8Array, nonce: Uint8Array): Uint8Array {
  assert(
    fileKey.length === 16 && nonce.length === PAYLOAD_NONCE_BYTES,
    'an age file key and a payload nonce have 16 bytes',
  );
  return new Uint8Array(hkdfSync('sha256', fileKey, nonce, 'payload', 32));
}

/** Writes the counter into 48 of its 88 bits. 2^48 chunks are 16 million TiB. */
function chunkNonce(counter: number, last: boolean): Uint8Array {
  const nonce = Buffer.alloc(12);
  nonce.writeUIntBE(counter, 5, 6);
  nonce[11] = last ? 1 : 0;
  return nonce;
}
