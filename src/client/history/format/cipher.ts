/** Encrypts the parts of a stored object, and says to which size it is padded. */
import type { Secret } from '#protocol/base';
import { u32 } from '#protocol/fields';
import { NONCE_BYTES, type Primitives, unlessRefused } from '../primitives.ts';
import type { Epoch } from './epoch.ts';

export const roundUp = (bytes: number, step: number): number => Math.ceil(bytes / step) * step;

const log2 = (value: number): number => 31 - Math.clz32(value);

/** Padmé, with a least step, because it hides little of small sizes. */
export function paddedSize(bytes: number, stepMin: number): number {
  const exponent = log2(bytes);
  return roundUp(bytes, Math.max(stepMin, 2 ** (exponent - log2(exponent) - 1)));
}

/** No name is used twice, and no two parts have the same offset. So no key meets a nonce twice. */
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

  /** @returns undefined if it was changed */
  open(offset: number, sealed: Uint8Array): Promise<Uint8Array | undefined> {
    return unlessRefused(() => this.#primitives.decrypt(this.#key.reveal(), nonceAt(offset), sealed));
  }
}
