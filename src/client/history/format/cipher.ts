/** Encrypts the parts of a stored object, and computes its padded size. */
import type { Secret } from '#protocol/base';
import { u32 } from '#protocol/fields';
import { NONCE_BYTES, type Primitives, unlessRefused } from '../primitives.ts';
import type { Epoch } from './epoch.ts';

export const roundUp = (bytes: number, step: number): number => Math.ceil(bytes / step) * step;

const log2 = (value: number): number => 31 - Math.clz32(value);

/**
 * Returns the padded size by the Padmé scheme. It adds a minimum step, because Padmé hides little of small
 * sizes.
 */
export function paddedSize(bytes: number, stepMin: number): number {
  const exponent = log2(bytes);
  return roundUp(bytes, Math.max(stepMin, 2 ** (exponent - log2(exponent) - 1)));
}

/**
 * Derives a nonce from the offset. Each object has its own key and no two of its parts share an offset, so no
 * nonce repeats under a key.
 */
function nonceAt(offset: number): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  nonce.set(u32.write(offset), NONCE_BYTES - 4);
  return nonce;
}

export class ObjectCipher {
  readonly #primitives: Primitives;
  readonly #key: Secret<Uint8Array>;

  constructor(primitives: Primitives, epoch: Epoch, name: string) {
    this.#primitives = primitives;
    this.#key = epoch.objectKey(name);
  }

  async seal(offset: number, plain: Uint8Array): Promise<Uint8Array> {
    return this.#primitives.encrypt(this.#key.reveal(), nonceAt(offset), plain);
  }

  /**
   * Decrypts the part at this offset.
   * @returns undefined if the part was changed
   */
  open(offset: number, sealed: Uint8Array): Promise<Uint8Array | undefined> {
    return unlessRefused(() => this.#primitives.decrypt(this.#key.reveal(), nonceAt(offset), sealed));
  }
}
