/** Points and scalars of P-256, and the proof that comes with a blinded guess. */

export { isProven, type ProvenElement } from '../oprf/checked.ts';
export { type Ecdh, multiplyByEcdh } from '../oprf/ecdh.ts';
export { checkIn, elementIn } from '../oprf/element.ts';
export {
  decodePoint,
  decodeUncompressed,
  encodePoint,
  encodeUncompressed,
  setMultiply,
} from '../oprf/point.ts';
export { encodeScalar, randomSecretScalar } from '../oprf/scalar.ts';
