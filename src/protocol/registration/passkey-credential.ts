/**
 * The passkey of a registration: what nodes need to verify its assertions, and what a client needs to ask for
 * one. It is part of the registration's core (`credential`), so that with any byte of it changed no share
 * opens.
 *
 *   credential = bytes id | u8 algorithm | bytes public key (SubjectPublicKeyInfo, RFC 5280) | text relying party
 *              | u8 count, count x text origin | text name
 */
import { fail } from '../base/errors.ts';
import { bytes, choice, decode, list, struct, text } from '../statements/field.ts';

const ORIGINS_MAX = 8;
export const NAME_BYTES_MAX = 64;

const credential = struct({
  id: bytes(1023), // WebAuthn's limit
  algorithm: choice('ES256', 'EdDSA', 'RS256'),
  publicKey: bytes(800),
  relyingParty: text(253),
  origins: list(text(255)),
  name: text(NAME_BYTES_MAX),
});

/** A passkey, as its registration names it. The user chooses its name, and every node can read that name. */
export type PasskeyCredential = ReturnType<(typeof credential)['read']>;

/** @throws `malformed`, `too-large` */
export function encodeCredential(value: PasskeyCredential): Uint8Array {
  return credential.write(value);
}

/** @throws `malformed` also for a credential that could never verify an assertion */
export function decodeCredential(encoded: Uint8Array): PasskeyCredential {
  const value = decode(credential, encoded);
  const { id, relyingParty, origins } = value;
  if (id.length === 0 || relyingParty === '') fail('malformed', 'a passkey has an id and a relying party');
  if (origins.length === 0 || origins.length > ORIGINS_MAX)
    fail('malformed', `a passkey has 1 to ${ORIGINS_MAX} origins`, { got: origins.length });
  return value;
}
