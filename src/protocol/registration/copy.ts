/**
 * A copy of a share's key-encryption key (seal.ts) for the member's spare token. With it and the sealed share,
 * the spare opens the share:
 *
 *   h       = SHA-384( u8 length | "holdfast/v1/copy" | 32 node id | 33 to | 33 from | 32 registration digest )
 *             mod (n - 1) + 1
 *   key     = x( h * f * To ) = x( h * t * From )        CKM_ECDH1_DERIVE, CKD_NULL
 *   wrapped = AES-KWP(key, key-encryption key)           40 bytes
 *
 * `to` is the spare's sealing key. `from` is the sealing key of the token that wraps, or an ephemeral key of
 * the depositor. The host multiplies the public point by h, so a token needs only plain ECDH, whatever its
 * sealing suite.
 *
 * h covers `from`. (Attack: somebody puts a victim's sealed share and copy into a registration of their own,
 * with a multiple of `from` that cancels the other digest. The spare would evaluate the victim's share for
 * guesses that count in another slot.)
 */
import { sha384 } from '@noble/hashes/sha2.js';
import { concatBytes, type Id } from '../base/bytes.ts';
import { encodeScalar, scalarFromSeed } from '../oprf/scalar.ts';
import { domainTag, id, point, struct } from '../statements/field.ts';

/** RFC 5649, section 4.1: a key of 32 bytes, and 8 bytes of integrity check. */
export const COPY_BYTES = 40;

/** The values that a copy is cryptographically bound to. Keys have 33 bytes. */
export interface CopyBinding {
  readonly node: Id;
  readonly to: Uint8Array;
  readonly from: Uint8Array;
  readonly digest: Id;
}

export interface Copy extends CopyBinding {
  readonly wrapped: Uint8Array;
}

const DOMAIN = domainTag('holdfast/v1/copy');
const binding = struct({ node: id, to: point, from: point, digest: id });

/** @returns h, 32 bytes */
export function copyScalar(bound: CopyBinding): Uint8Array {
  return encodeScalar(scalarFromSeed(sha384(concatBytes(DOMAIN, binding.write(bound)))));
}
