/** Proofs of possession (DPoP, RFC 9449), by which a client shows its key when it asks for a token. */
// Import single modules, because every command that makes a request loads this file, and all of jose has 46.
import { EmbeddedJWK } from 'jose/jwk/embedded';
import { calculateJwkThumbprint } from 'jose/jwk/thumbprint';
import { jwtVerify } from 'jose/jwt/verify';

const MAX_AGE = '1 minute';
/**
 * Allowed clock skew of a device. It can be generous, because a replayed proof only yields a token that is
 * bound to its owner's key.
 */
const CLOCK_TOLERANCE = '5 minutes';

/**
 * Verifies a proof (RFC 9449, section 4.3).
 * @param url where the client posts its request
 * @returns the thumbprint of the key that signed the proof, and its nonce; neither if the proof is invalid
 */
export async function verifyDpopProof(
  proof: string,
  url: string,
): Promise<{ readonly jkt?: string; readonly nonce?: unknown }> {
  try {
    const options = {
      typ: 'dpop+jwt',
      algorithms: ['ES256'],
      maxTokenAge: MAX_AGE,
      clockTolerance: CLOCK_TOLERANCE,
    };
    const { payload, protectedHeader } = await jwtVerify(proof, EmbeddedJWK, options);
    if (payload['htm'] !== 'POST' || payload['htu'] !== url || protectedHeader.jwk === undefined) return {};
    return { jkt: await calculateJwkThumbprint(protectedHeader.jwk), nonce: payload['nonce'] };
  } catch {
    // The whole proof is untrusted input. Even its key may be malformed.
    return {};
  }
}
