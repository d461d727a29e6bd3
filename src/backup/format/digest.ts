/** Identifies an age file, so that a record can vouch for it (record.ts). Browsers run this file too. */
import { sha256 } from '@noble/hashes/sha2.js';
import { assert, concatBytes, fail, toBase64url, toHex } from '#protocol/base';
import type { BackupRecord } from './record.ts';

export const PAYLOAD_NONCE_BYTES = 16;

/** A hash on another thread returns promises, and must be closed (hash-thread.ts). */
export interface Sha256 {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array | Promise<Uint8Array>;
  close?(): Promise<void>;
}

/** Recognises the bytes of an archive. */
export interface Checksum {
  readonly create: () => Pick<Sha256, 'update' | 'digest'>;
  readonly hex: string;
}

/** Node's own SHA-256 is about ten times as fast. WebCrypto cannot hash a stream. */
export const createSha256 = (): Sha256 =>
  globalThis.process?.getBuiltinModule('node:crypto').createHash('sha256') ?? sha256.create();

/** All that precedes the chunks of an age file. */
export interface AgeStart {
  readonly header: Uint8Array;
  readonly nonce: Uint8Array;
}

/**
 * The header ends with the line "--- MAC" (age-encryption.org/v1, "Header").
 * @returns undefined if `bytes` ends before the first chunk
 */
export function parseAgeStart(bytes: Uint8Array): AgeStart | undefined {
  const text = new TextDecoder('latin1').decode(bytes);
  const macLine = text.indexOf('\n--- ');
  const end = macLine < 0 ? 0 : text.indexOf('\n', macLine + 1) + 1;
  if (end === 0 || bytes.length < end + PAYLOAD_NONCE_BYTES) return undefined;
  return { header: bytes.subarray(0, end), nonce: bytes.subarray(end, end + PAYLOAD_NONCE_BYTES) };
}

/** Computes what a record says of an archive, while the archive is written. */
export class ArchiveDigest {
  bytes = 0;
  readonly #hash: Sha256;
  #head: Uint8Array = new Uint8Array(0);
  #start: AgeStart | undefined;

  constructor(hash: Sha256 = createSha256()) {
    this.#hash = hash;
  }

  /** Passes the archive through, counting and hashing its bytes. */
  async *through(archive: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of archive) {
      this.bytes += chunk.length;
      await this.#hash.update(chunk);
      if (this.#start === undefined) {
        this.#head = concatBytes(this.#head, chunk);
        this.#start = parseAgeStart(this.#head);
      }
      yield chunk;
    }
  }

  async finish(): Promise<Required<BackupRecord['archive']>> {
    assert(this.#start !== undefined, 'an age file has a header');
    const { header, nonce } = this.#start;
    return {
      bytes: this.bytes,
      sha256: toHex(await this.#hash.digest()),
      header: toHex(sha256(header)),
      start: toBase64url(concatBytes(header, nonce)),
    };
  }
}

const REPLACED = 'this archive differs from what your device wrote: somebody replaced it';

/**
 * Refuses another archive than the record's before anything is decrypted. Only the maker of a header knows
 * its file key. (Attack: the recipient is public, so whoever can write to the storage can make an archive
 * that decrypts.) Records of earlier releases do not name the header.
 * @throws `malformed`
 */
export function verifyHeader(header: Uint8Array, record: BackupRecord | undefined): void {
  const expected = record?.archive.header;
  if (expected !== undefined && toHex(sha256(header)) !== expected) fail('malformed', REPLACED);
}

/** Passes a whole archive on. @throws `malformed` at its end if it is not the one that the record names */
export async function* verifyArchive(
  archive: AsyncIterable<Uint8Array>,
  record: BackupRecord | undefined,
  hash: Sha256 = createSha256(),
): AsyncGenerator<Uint8Array> {
  if (record === undefined) return yield* archive;
  try {
    for await (const chunk of archive) {
      await hash.update(chunk);
      yield chunk;
    }
    if (toHex(await hash.digest()) !== record.archive.sha256) fail('malformed', REPLACED);
  } finally {
    await hash.close?.();
  }
}
