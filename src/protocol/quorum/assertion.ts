/**
 * The challenge that an authenticator signs for a recovery with a passkey (WebAuthn, section 7.2;
 * docs/spec/protocol.md, "Passkeys").
 *
 *   challenge = SHA-256( u8 length | "holdfast/v1/assertion" | 32 fleet | 32 client key id
 *                        | u8 count, count x 32 digest | u8 count, count x ( 32 node | 32 nonce ) )
 *
 * The digests are those of the registrations whose passkeys the person was offered. Each covers slot and
 * generation as well. The nonces come from the nodes that are to answer. The client key signs the request
 * that carries the assertion, and with it the blinded element.
 */
import { concatBytes, idToBytes } from '../base/bytes.ts';
import { domainTag, id, list, nonce, struct } from '../statements/field.ts';
import { hash } from '../statements/signed.ts';

const context = struct({
  fleet: id,
  clientKey: id,
  offered: list(id),
  nonces: list(struct({ node: id, nonce })),
});

const DOMAIN = domainTag('holdfast/v1/assertion');

export type ChallengeContext = ReturnType<(typeof context)['read']>;

/** The result of `navigator.credentials.get`, with the parts of its challenge. */
export interface Assertion extends Pick<ChallengeContext, 'offered' | 'nonces'> {
  readonly authenticatorData: Uint8Array;
  /** `clientDataJSON`, exactly as the authenticator signed it. */
  readonly clientData: Uint8Array;
  readonly signature: Uint8Array;
}

/** Returns the challenge, 32 bytes. */
export function challengeOf(values: ChallengeContext): Uint8Array {
  return idToBytes(hash(concatBytes(DOMAIN, context.write(values))));
}
