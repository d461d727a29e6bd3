/** Verifies a passkey's assertion (WebAuthn Level 3, section 7.2), with OpenSSL for its signature. */

import { createPublicKey, verify } from 'node:crypto';
import type { ResultOf } from '#protocol/member';
import type { PasskeyCredential } from '#protocol/registration';
import { type Assertion, checkAssertion } from '#protocol/votes';

const ALGORITHMS = {
  ES256: { type: 'ec', curve: 'prime256v1', digest: 'sha256' },
  EdDSA: { type: 'ed25519', curve: undefined, digest: null },
  RS256: { type: 'rsa', curve: undefined, digest: 'sha256' },
} as const;

/**
 * Verifies the assertion. A signature counter that has not risen is reported, not refused
 * (quorum/member/passkey.ts).
 */
export function verifyAssertion(
  credential: PasskeyCredential,
  assertion: Assertion,
  challenge: Uint8Array,
): ResultOf<'verify'> {
  return checkAssertion(credential, assertion, challenge, (signed) => {
    const key = createPublicKey({ key: Buffer.from(credential.publicKey), format: 'der', type: 'spki' });
    const { type, curve, digest } = ALGORITHMS[credential.algorithm];
    const isOfAlgorithm = key.asymmetricKeyType === type && key.asymmetricKeyDetails?.namedCurve === curve;
    return isOfAlgorithm && verify(digest, signed, key, assertion.signature);
  });
}
