/**
 * Encrypts and decrypts age files (age-encryption.org/v1) as streams. The age-encryption package makes the
 * header, and payload.ts handles the payload.
 *
 * The package does not return the file key, but it accepts custom recipients. One that passes the key on to
 * the real recipient sees it. So this encrypts an empty file, and keeps only its header and file key.
 * The payload here has its own nonce, and therefore its own payload key.
 */
import { Encrypter, type Recipient } from 'age-encryption';
import { assert, type Random, systemRandom } from '#protocol/base';
import { readHeader, readStart, unwrapFileKey } from './age-header.ts';
import { PAYLOAD_NONCE_BYTES } from './digest.ts';
import type { BackupKey } from './key.ts';
import { CHUNK_BYTES, decryptPayload, ENCRYPTED_CHUNK_BYTES, encryptPayload, TAG_BYTES } from './payload.ts';
import type { BackupRecord } from './record.ts';
import { prepend } from './streams.ts';

/** Length of an empty payload: the nonce and the tag of one empty chunk. */
const EMPTY_PAYLOAD_BYTES = PAYLOAD_NONCE_BYTES + TAG_BYTES;

/** The package exports no class of a recipient, so this takes the object from an encrypter's private list. */
function parseRecipient(recipient: string): Recipient {
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  return encrypter['recipients'][0];
}

/** Encrypts a stream. @param recipient "age1..." */
export async function* encrypt(
  recipient: string,
  plaintext: AsyncIterable<Uint8Array>,
  random: Random = systemRandom,
): AsyncGenerator<Uint8Array> {
  let fileKey: Uint8Array | undefined;
  const encrypter = new Encrypter();
  encrypter.addRecipient({
    wrapFileKey(key) {
      fileKey = key;
      return parseRecipient(recipient).wrapFileKey(key);
    },
  });
  const empty = await encrypter.encrypt(new Uint8Array(0));
  assert(fileKey !== undefined, 'age-encryption wraps the file key for every recipient');
  yield empty.subarray(0, -EMPTY_PAYLOAD_BYTES);
  yield* encryptPayload(fileKey, plaintext, random);
}

/**
 * Decrypts a stream.
 * @param record if given, the file must have the header that it names
 * @throws `malformed` unless `file` is a complete age file for this key; perhaps only at the end of the
 *   stream
 */
export async function* decrypt(
  key: BackupKey,
  file: AsyncIterable<Uint8Array>,
  record?: BackupRecord,
): AsyncGenerator<Uint8Array> {
  const chunks = file[Symbol.asyncIterator]();
  try {
    const { header, nonce, rest } = await readHeader(chunks);
    yield* decryptPayload(await unwrapFileKey(key, header, record), nonce, prepend(rest, chunks));
  } finally {
    await chunks.return?.();
  }
}

/**
 * Decrypts the rest of a file. Making valid chunks requires the file key, so whoever made the header made the
 * rest.
 * @param read returns the encrypted file starting at a byte offset
 * @param offset the first byte of the plaintext to return
 * @throws as `decrypt`
 */
export async function* decryptFrom(
  key: BackupKey,
  read: (from: number) => AsyncIterable<Uint8Array>,
  offset: number,
  record: BackupRecord | undefined,
): AsyncGenerator<Uint8Array> {
  const { header, nonce } = await readStart(read(0));
  const fileKey = await unwrapFileKey(key, header, record);
  const firstChunk = Math.floor(offset / CHUNK_BYTES);
  const rest = read(header.length + nonce.length + firstChunk * ENCRYPTED_CHUNK_BYTES);
  let skip = offset % CHUNK_BYTES;
  for await (const chunk of decryptPayload(fileKey, nonce, rest, firstChunk)) {
    yield chunk.subarray(skip);
    skip = 0;
  }
}
