/**
 * The checks of WebAuthn Level 3, section 7.2, except the signature's. Nodes run them for every assertion,
 * and a client runs them before it adds a passkey.
 */

import { concatBytes, fromUtf8, idAt, idToBytes, toBase64url, utf8 } from '../base/bytes.ts';
import * as v from '../base/schema.ts';
import type { PasskeyCredential } from '../registration/passkey-credential.ts';
import { Reader, u32 } from '../statements/field.ts';
import { hash } from '../statements/signed.ts';
import type { Assertion } from './assertion.ts';

/** Authenticator data (section 6.1): 32 hash of the relying party | u8 flags | u32 counter | extensions. */
const FLAGS_AT = 32;
const COUNTER_AT = 33;
const EXTENSIONS_AT = 37;
const USER_PRESENT = 0x01;
const USER_VERIFIED = 0x04;
const BACKUP_ELIGIBLE = 0x08;
const BACKED_UP = 0x10;

const collected = v.object({
  type: v.string(),
  challenge: v.string(),
  origin: v.string(),
  crossOrigin: v.optional(v.boolean()),
  topOrigin: v.optional(v.string()),
});

/**
 * @param isSigned tells whether the assertion's signature is the passkey's of these bytes
 * @returns why the assertion is refused, or else the authenticator's counter
 */
export function checkAssertion(
  credential: PasskeyCredential,
  assertion: Pick<Assertion, 'authenticatorData' | 'clientData'>,
  challenge: Uint8Array,
  isSigned: (bytes: Uint8Array) => boolean,
): { readonly why: string } | { readonly signCount: number } {
  const why = faultOfAssertion(credential, assertion, challenge, isSigned);
  if (why !== undefined) return { why };
  return { signCount: u32.read(new Reader(assertion.authenticatorData.subarray(COUNTER_AT))) };
}

/** Tells whether the authenticator data has a flags byte in which the "user verified" flag is clear. */
export const isUserUnverified = (authenticatorData: Uint8Array): boolean =>
  ((authenticatorData[FLAGS_AT] ?? USER_VERIFIED) & USER_VERIFIED) === 0;

export function faultOfAssertion(
  { origins, relyingParty }: PasskeyCredential,
  { authenticatorData: data, clientData }: Pick<Assertion, 'authenticatorData' | 'clientData'>,
  challenge: Uint8Array,
  isSigned: (bytes: Uint8Array) => boolean,
): string | undefined {
  try {
    const client = v.parse(collected, JSON.parse(fromUtf8(clientData)));
    if (client.type !== 'webauthn.get') return 'its type is not webauthn.get';
    if (client.challenge !== toBase64url(challenge)) return 'it is for another challenge';
    if (!origins.includes(client.origin)) return 'it is from another origin';
    // Attack: a hostile site shows the vault's page in a frame, and has the person touch the passkey.
    if (client.crossOrigin || client.topOrigin !== undefined) return 'the page was shown inside another site';
    const fault = faultOfAuthenticator(relyingParty, data);
    if (fault !== undefined || isSigned(concatBytes(data, idToBytes(hash(clientData))))) return fault;
    return 'the signature is not by the registered passkey';
  } catch {
    return 'its client data, its signature or the registered key is malformed';
  }
}

function faultOfAuthenticator(relyingParty: string, data: Uint8Array): string | undefined {
  if (data.length < EXTENSIONS_AT) return 'its authenticator data is cut off';
  if (idAt(data, 0) !== hash(utf8(relyingParty))) return 'it is for another relying party';
  const has = (flag: number) => ((data[FLAGS_AT] as number) & flag) !== 0;
  if (!has(USER_PRESENT) || !has(USER_VERIFIED)) return 'the person was not present and verified';
  return has(BACKED_UP) && !has(BACKUP_ELIGIBLE)
    ? 'its flags about backups contradict each other'
    : undefined;
}
