/** Creates a passkey, and checks that it can recover the key: nodes accept its signature, and its PRF is stable. */

import { decodeText } from '#protocol/api';
import { fail, fromUtf8, Secret } from '#protocol/base';
import { isSignedByPasskey, readPasskeyKey } from '#protocol/client';
import { holdsEquation } from '#protocol/ed25519';
import { decodeCredential, encodeCredential, type PasskeyCredential } from '#protocol/registration';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import { checkAssertion, isUserUnverified } from '#protocol/votes';
import {
  type Authenticators,
  awaitCredential,
  bytesOf,
  describe,
  forgetPasskey,
  getAssertion,
  prfExtension,
  randomChallenge,
  refuseWithoutValue,
  requireWholeValue,
} from './webauthn.ts';

/** The algorithms that nodes verify, by their COSE numbers, best first: ES256, EdDSA, RS256. */
const ALGORITHMS = [-7, -8, -257];

const clientDataSchema: v.Schema<{ readonly origin: string }> = v.looseObject({ origin: v.string() });

interface Wanted {
  readonly user: {
    readonly id: Uint8Array<ArrayBuffer>;
    readonly name: string;
    readonly displayName: string;
  };
  readonly rp: { readonly id: string; readonly name: string };
  readonly name: string;
  /** Returns the origins that may use the passkey, given the origin that created it. */
  readonly origins: (own: string) => readonly string[];
  /** The ids of the account's passkeys. */
  readonly existing: readonly Uint8Array[];
}

export interface CreatedPasskey {
  /** The credential, encoded for a registration. */
  readonly credential: Uint8Array;
  readonly value: Secret<Uint8Array>;
}

/**
 * Creates a passkey with the platform's authenticator.
 * @throws `passkey-unsuitable`, `passkey-refused`
 */
export async function createPasskey(
  authenticators: Authenticators,
  { rp, user, name, origins, existing }: Wanted,
): Promise<CreatedPasskey> {
  const publicKey: PublicKeyCredentialCreationOptions = {
    rp,
    user,
    challenge: randomChallenge(),
    pubKeyCredParams: ALGORITHMS.map((alg) => ({ type: 'public-key', alg })),
    // Exclude the existing passkeys, because one that is registered twice would look like two recovery methods.
    excludeCredentials: existing.map(describe),
    authenticatorSelection: { residentKey: 'preferred', userVerification: 'required' },
    attestation: 'none',
    // Request a PRF value already, because Windows Hello reports the extension only if it is asked for one.
    extensions: prfExtension(),
  };
  const created = await awaitCredential(authenticators.create({ publicKey }));
  const id = bytesOf(created.rawId);
  try {
    const { origin, first, ...key } = parseCreated(created);
    const credential = encodeCredential({ id, ...key, relyingParty: rp.id, origins: origins(origin), name });
    const made = decodeCredential(credential);
    // Test with the current origin, because the allowed origins may list only others, such as an app's.
    const value = await stableValue(authenticators, { ...made, origins: [origin] }, first);
    return { credential, value };
  } catch (error) {
    await forgetPasskey(rp.id, id);
    throw error;
  }
}

function parseCreated(credential: PublicKeyCredential) {
  const response = credential.response as AuthenticatorAttestationResponse;
  const key =
    readPasskeyKey(bytesOf(response.getPublicKey() ?? new Uint8Array())) ??
    fail('passkey-unsuitable', 'the fleet does not support the signature algorithm of this passkey');
  // Some native libraries return no authenticator data here. The assertion that follows has the same user-verified
  // flag.
  if (isUserUnverified(bytesOf(response.getAuthenticatorData())))
    fail(
      'passkey-unsuitable',
      'this passkey does not check who uses it: set a PIN, a fingerprint or a screen lock for it',
    );
  const { prf } = credential.getClientExtensionResults();
  // Some browsers do not report PRF support, but later return a value. So only an explicit `false` is a refusal.
  if (prf?.enabled === false) refuseWithoutValue();
  const clientData = fromUtf8(bytesOf(response.clientDataJSON));
  const { origin } = decodeText(clientDataSchema, clientData, 'the client data');
  return { ...key, origin, first: prf?.results?.first && new Secret(bytesOf(prf.results.first)) };
}

/**
 * Gets the passkey's PRF value, and checks that a second request gives the same.
 * @param first the value returned at creation, which saves one prompt
 */
async function stableValue(
  authenticators: Authenticators,
  credential: PasskeyCredential,
  first: Secret<Uint8Array> | undefined,
): Promise<Secret<Uint8Array>> {
  const value = await provenValue(authenticators, credential);
  const isSame = (other: Secret<Uint8Array>) => hash(other.reveal()) === hash(value.reveal());
  if ((first && isSame(first)) || isSame(await provenValue(authenticators, credential))) return value;
  return fail(
    'passkey-unsuitable',
    'this passkey returned two different secrets for the same input, so it cannot protect a key',
  );
}

async function provenValue(
  authenticators: Authenticators,
  credential: PasskeyCredential,
): Promise<Secret<Uint8Array>> {
  const { relyingParty, id, publicKey } = credential;
  const challenge = randomChallenge();
  const asserted = await getAssertion(authenticators, relyingParty, [id], challenge);
  requireWholeValue(asserted.value);
  const checked = checkAssertion(credential, asserted, challenge, (bytes) =>
    isSignedByPasskey(publicKey, bytes, asserted.signature, holdsEquation),
  );
  if ('why' in checked) fail('passkey-unsuitable', `the nodes would refuse this passkey: ${checked.why}`);
  return asserted.value;
}
