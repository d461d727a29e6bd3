/**
 * RFC 9497 in OPRF mode (0x00) with suite P256-SHA256: the two steps of the client and the one of the server.
 *
 *   client: B = r * H(passcode)      B is uniformly random and tells nothing about the passcode
 *   nodes:  Z = k * B                each with its share of k, inside its token; sharing.ts combines the answers
 *   client: H(passcode, Z / r)       32 bytes, which need both the passcode and Z
 *
 * The verifiable mode (VOPRF) cannot be used: its proof (section 2.2.1) needs arithmetic on k, which PKCS#11 does
 * not offer. checked.ts finds wrong answers instead.
 */
import '../base/text-encoder.ts';
import { p256_hasher } from '@noble/curves/nist.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import { decodePoint, encodePoint, multiply } from './point.ts';
import { decodeScalar, invertSecret, randomSecretScalar } from './scalar.ts';

/** RFC 9497, section 4.3: Nh of P256-SHA256. */
export const OUTPUT_BYTES = 32;

/** RFC 9497, section 1.2: PrivateInput is at most 2^16 - 1 bytes long. */
const INPUT_BYTES_MAX = 0xffff;

/** Section 3.1: contextString = "OPRFV1-" || I2OSP(mode, 1) || "-" || identifier, with mode 0x00. */
const HASH_TO_GROUP = 'HashToGroup-OPRFV1-\x00-P256-SHA256';
const FINALIZE = utf8('Finalize');

export interface Blinded {
  /**
   * r, 32 bytes. Keep it until the answer arrives, because Z is useless without it. Keep it secret: with r, B
   * reveals H(passcode).
   */
  readonly blind: Secret<Uint8Array>;
  /** B, 33 bytes. The nodes get it. */
  readonly element: Uint8Array;
}

/**
 * RFC 9497, section 3.3.1, Blind. Two calls with the same input return unrelated elements.
 * @throws `too-large` if the input has more than 65535 bytes
 */
export function blind(input: Secret<Uint8Array>, random: Random): Blinded {
  const blinding = randomSecretScalar(random);
  return { blind: blinding, element: reblind(input, blinding) };
}

/**
 * Computes the element that `blind` returned for this input and this blind. It tells whether an interrupted
 * guess was made with the same passcode. RFC 9497, section 4.3: hash_to_curve of P256_XMD:SHA-256_SSWU_RO_
 * with DST "HashToGroup-" || contextString.
 */
export function reblind(input: Secret<Uint8Array>, blinding: Secret<Uint8Array>): Uint8Array {
  const point = p256_hasher.hashToCurve(boundedInput(input), { DST: HASH_TO_GROUP });
  return encodePoint(multiply(point, decodeScalar(blinding.reveal())));
}

/**
 * RFC 9497, section 3.3.1, Finalize: the OPRF output, 32 bytes. It hashes the input and Z / r, each with its
 * length.
 * @param evaluated Z = k * B, 33 bytes
 * @throws `malformed` unless `blinding` is a scalar and `evaluated` a point
 */
export function finalize(
  input: Secret<Uint8Array>,
  blinding: Secret<Uint8Array>,
  evaluated: Uint8Array,
): Secret<Uint8Array> {
  const unblinded = encodePoint(
    multiply(decodePoint(evaluated), invertSecret(decodeScalar(blinding.reveal()))),
  );
  const parts = [boundedInput(input), unblinded].flatMap((part) => [lengthOf(part), part]);
  return new Secret(sha256(concatBytes(...parts, FINALIZE)));
}

/**
 * RFC 9497, section 3.3.1, BlindEvaluate: Z = k * B, 33 bytes. In a fleet this happens inside the tokens. A
 * client calls it once, when it registers and still holds the whole key. Simulations call it with shares.
 * @throws `malformed` unless `key` is a scalar and `element` a point
 */
export function evaluate(key: Secret<Uint8Array>, element: Uint8Array): Uint8Array {
  return encodePoint(multiply(decodePoint(element), decodeScalar(key.reveal())));
}

/** I2OSP(length, 2). */
function lengthOf(bytes: Uint8Array): Uint8Array {
  return Uint8Array.of(bytes.length >> 8, bytes.length & 0xff);
}

function boundedInput(input: Secret<Uint8Array>): Uint8Array {
  const bytes = input.reveal();
  return bytes.length <= INPUT_BYTES_MAX
    ? bytes
    : fail('too-large', 'an OPRF input has at most 65535 bytes', { got: bytes.length });
}
