/** Simulates in software how an HSM token unseals and uses a share (seal.ts). Only the test fleet uses it. */
import { aeskwp } from '@noble/ciphers/aes.js';
import { concatBytes } from '../base/bytes.ts';
import { Secret } from '../base/secret.ts';
import { checkIn, elementIn } from '../oprf/element.ts';
import { decodePoint, multiply, xCoordinate } from '../oprf/point.ts';
import { decodeScalar } from '../oprf/scalar.ts';
import { PKCS8_SCALAR_AT, wrappingKey } from './seal.ts';
import type { SealedShare } from './sealed-share.ts';

const derive = (scalar: Secret<Uint8Array>, point: Uint8Array): Uint8Array =>
  xCoordinate(multiply(decodePoint(point), decodeScalar(scalar.reveal())));

/** @returns undefined if the share was sealed to another key, or in another context */
export function unsealShare(
  { sealing, ephemeralKey, wrapped }: SealedShare,
  sealingScalar: Secret<Uint8Array>,
  context: Uint8Array,
): Secret<Uint8Array> | undefined {
  try {
    const plain = aeskwp(wrappingKey(sealing, derive(sealingScalar, ephemeralKey), context)).decrypt(wrapped);
    return new Secret(plain.slice(PKCS8_SCALAR_AT, PKCS8_SCALAR_AT + 32));
  } catch {
    return undefined;
  }
}

/** @returns x(k * B) and x(k * B') of an element with its check (oprf/checked.ts) */
export function answerWithShare(share: Secret<Uint8Array>, element: Uint8Array): Uint8Array {
  return concatBytes(derive(share, elementIn(element)), derive(share, checkIn(element)));
}
