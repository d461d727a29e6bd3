/**
 * The witness's optional ML-DSA-44 key (FIPS 204), which cosigns checkpoints and subtrees
 * (c2sp.org/tlog-cosignature). Our tokens cannot sign with it, so this key is in the memory of the process.
 * It is never on a disk, because the token computes its seed at every start:
 *
 *   seed = HMAC-SHA256(the secret `keys.mlDsa` in the token, "holdfast/v1/token/ml-dsa-44")
 *
 * docs/operate/witness.md, "ML-DSA-44 and subtrees", says what that gives up. OpenSSL signs, and not
 * @noble/post-quantum: anybody may ask for signatures and measure their time, and JavaScript does not run in
 * constant time.
 */

import { createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { fromBase64url, utf8 } from '#protocol/base';
import { ML_DSA_COSIGNATURE_KEY, makeVkey, type NoteSignature, type Vkey } from '#protocol/notes';
import { cosignSubtree, type LogSubtree } from '#protocol/tlog';

export const SEED_LABEL = utf8('holdfast/v1/token/ml-dsa-44');

/** The PKCS#8 form of an ML-DSA-44 key, up to its seed (RFC 9881, section 6). */
const PKCS8_BEFORE_SEED = Uint8Array.fromHex('3034020100300b060960864801650304031104228020');

export interface MlDsaKey {
  /** The ML-DSA-44 cosignature key (signed-note type 0x06). */
  readonly vkey: Vkey;
  /** @param timeSeconds must be 0 unless the subtree is the largest tree that the witness has seen */
  cosign(subtree: LogSubtree, timeSeconds: number): NoteSignature;
}

/** @param seed 32 bytes */
export function mlDsaKey(name: string, seed: Uint8Array): MlDsaKey {
  const key = createPrivateKey({
    key: Buffer.concat([PKCS8_BEFORE_SEED, seed]),
    format: 'der',
    type: 'pkcs8',
  });
  const { pub } = createPublicKey(key).export({ format: 'jwk' }) as { pub: string };
  const vkey = makeVkey(name, ML_DSA_COSIGNATURE_KEY, fromBase64url(pub));
  return {
    vkey,
    cosign: (subtree, timeSeconds) =>
      cosignSubtree(subtree, vkey, timeSeconds, (message) => sign(null, message, key)),
  };
}
