/**
 * Seals one share of an OPRF key for one node. A token can open it with its own mechanisms (PKCS#11 v2.40 and
 * later, RFC 5649), so the share is never in clear outside the token on the server side:
 *
 *   shared  = x(e * SealingKey)                      32 bytes     CKM_ECDH1_DERIVE
 *   kek     = f(shared, context)                     32 bytes
 *   wrapped = AES-KWP(kek, PKCS#8 of the share)      152 bytes    C_UnwrapKey
 *
 * The node's sealing suite names f. `aes-cbc` takes two calls. `x963` takes one, the first, and is the key
 * derivation function of ANSI X9.63 (SEC 1, section 3.6.1), which gives one block here:
 *
 *   aes-cbc   AES-256-CBC(shared, iv = 0, context)       CKD_NULL, then CKM_AES_CBC_ENCRYPT_DATA, no padding
 *   x963      SHA-256(shared || 00000001 || context)     CKD_SHA256_KDF, with the context as shared data
 *
 * The context is the hash of all that the share belongs to: fleet, node, slot, generation and registration.
 * It enters the key, so a share that somebody moves into another registration does not open there, even if
 * the node runs other code.
 *
 * The zero IV and the bare x coordinate are safe because e is fresh. `shared` serves this one derivation, and
 * `kek` this one wrapping.
 */

import { aeskwp, cbc } from '@noble/ciphers/aes.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { hexToBytes } from '@noble/hashes/utils.js';
import { concatBytes } from '../base/bytes.ts';
import { assert } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import type { SealingSuite } from '../fleet/fleet.ts';
import {
  encodePoint,
  encodeUncompressed,
  GENERATOR,
  multiply,
  type Point,
  xCoordinate,
} from '../oprf/point.ts';
import { decodeScalar, randomScalar } from '../oprf/scalar.ts';
import type { SealedShare } from './sealed-share.ts';

const CONTEXT_BYTES = 32;

const ZERO_IV = new Uint8Array(16);
const FIRST_BLOCK = Uint8Array.of(0, 0, 0, 1);

export interface Sealing {
  /** 32 bytes. */
  readonly share: Secret<Uint8Array>;
  /** The node's sealing key from the fleet entry. */
  readonly sealingKey: Point;
  /** The key derivation that the node's token supports, from the fleet entry. */
  readonly suite: SealingSuite;
  /** Returns the 32-byte context. It is a function because the context names the ephemeral key (33 bytes). */
  readonly context: (ephemeralKey: Uint8Array) => Uint8Array;
  readonly random: Random;
  /** Called with the key-encryption key, to copy it for a spare (depositor-copies.ts). */
  readonly onKey?: ((key: Secret<Uint8Array>) => void) | undefined;
}

/** @throws `malformed` unless the share is a scalar */
export function sealShare({ share, sealingKey, suite, context, random, onKey }: Sealing): SealedShare {
  const ephemeral = randomScalar(random);
  const ephemeralKey = encodePoint(multiply(GENERATOR, ephemeral));
  const contextBytes = context(ephemeralKey);
  assert(contextBytes.length === CONTEXT_BYTES, 'a sealing context has 32 bytes');
  const shared = xCoordinate(multiply(sealingKey, ephemeral));
  const kek = wrappingKey(suite, shared, contextBytes);
  onKey?.(new Secret(kek.slice()));
  const plain = encodePkcs8(share);
  try {
    return { sealing: suite, ephemeralKey, wrapped: aeskwp(kek).encrypt(plain) };
  } finally {
    for (const secret of [shared, kek, plain]) secret.fill(0);
  }
}

export function wrappingKey(suite: SealingSuite, shared: Uint8Array, context: Uint8Array): Uint8Array {
  switch (suite) {
    case 'aes-cbc':
      return cbc(shared, ZERO_IV, { disablePadding: true }).encrypt(context);
    case 'x963':
      return sha256(concatBytes(shared, FIRST_BLOCK, context));
  }
}

// Encodes a P-256 private key as PKCS#8 (RFC 5958) around an ECPrivateKey with its public key (RFC 5915), in
// DER. The result always has 138 bytes, because all fields have a fixed length. `C_UnwrapKey` takes this form
// for CKK_EC. Some tokens refuse it without the public key.
// 30 81 87                               OneAsymmetricKey
// 02 01 00                            version v1
// 30 13 06 07 id-ecPublicKey          privateKeyAlgorithm (RFC 5480)
// 06 08 secp256r1
// 04 6d 30 6b                         privateKey: ECPrivateKey
// 02 01 01                      version
// 04 20 <32 bytes>              the scalar
// a1 44 03 42 00 <65 bytes>     the public key, uncompressed

const BEFORE_SCALAR = hexToBytes('308187020100301306072a8648ce3d020106082a8648ce3d030107046d306b0201010420');
export const PKCS8_SCALAR_AT = BEFORE_SCALAR.length;
const BEFORE_PUBLIC_KEY = hexToBytes('a144034200');

/**
 * @returns 138 bytes with the key in clear: wrap them at once, and overwrite them
 * @throws `malformed` unless `scalar` has 32 bytes in 1..n-1
 */
export function encodePkcs8(scalar: Secret<Uint8Array>): Uint8Array {
  const publicKey = encodeUncompressed(multiply(GENERATOR, decodeScalar(scalar.reveal())));
  return concatBytes(BEFORE_SCALAR, scalar.reveal(), BEFORE_PUBLIC_KEY, publicKey);
}
