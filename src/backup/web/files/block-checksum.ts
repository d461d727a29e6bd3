/**
 * The checksum that a read-back compares: a chain of SHA-256 over blocks. WebCrypto cannot hash a stream, but it
 * hashes a block many times as fast as JavaScript does.
 */
import type { Sha256 } from '../../format/digest.ts';

const HASH_BYTES = 32;
const BLOCK_BYTES = 1 << 20;

/** Wait for each call before the next one. */
export class BlockChecksum implements Sha256 {
  /** The hash of all earlier blocks, and then the current block. */
  readonly #input = new Uint8Array(HASH_BYTES + BLOCK_BYTES);
  #filled = HASH_BYTES;

  async update(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      if (this.#filled === this.#input.length) {
        this.#input.set(await this.digest());
        this.#filled = HASH_BYTES;
      }
      const part = bytes.subarray(at, at + this.#input.length - this.#filled);
      this.#input.set(part, this.#filled);
      this.#filled += part.length;
      at += part.length;
    }
  }

  async digest(): Promise<Uint8Array> {
    return new Uint8Array(await crypto.subtle.digest('SHA-256', this.#input.subarray(0, this.#filled)));
  }
}
