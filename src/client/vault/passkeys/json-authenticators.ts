/**
 * Adapts the libraries of native apps, which take and give WebAuthn's JSON forms (Level 3, sections 5.1.8 and
 * 5.1.9, and `toJSON`): all bytes are base64url text there.
 */
import { concatBytes, fail, fromBase64url, propertiesOf, toBase64url, toHex } from '#protocol/base';
import type { Authenticators } from './webauthn.ts';

/** A passkey library that speaks JSON, such as react-native-passkeys. */
export interface JsonAuthenticators {
  /** Takes `PublicKeyCredentialCreationOptionsJSON`, and gives `RegistrationResponseJSON` or null. */
  readonly create: (options: never) => Promise<unknown>;
  /** Takes `PublicKeyCredentialRequestOptionsJSON`, and gives `AuthenticationResponseJSON` or null. */
  readonly get: (options: never) => Promise<unknown>;
}

/**
 * Wraps a passkey library whose options and results are JSON.
 * @param library its functions `create` and `get`
 * @returns `authenticators` for adding a passkey and for recovering with one
 * @example
 * await vault.recoverWithPasskey({ authenticators: jsonAuthenticators(library) });
 */
export function jsonAuthenticators(library: JsonAuthenticators): Authenticators {
  const asJson = (options: object) =>
    JSON.parse(
      JSON.stringify(options, (_, value) => (value instanceof Uint8Array ? toBase64url(value) : value)),
    );
  return {
    create: async ({ publicKey }) => credentialOf(await library.create(asJson(publicKey) as never)),
    get: async ({ publicKey }) => credentialOf(await library.get(asJson(publicKey) as never)),
  };
}

/** Decodes base64url. Native code returns null or undefined for a missing field, which becomes empty bytes. */
function bytesOf(text: unknown): Uint8Array {
  const given = text ?? '';
  if (typeof given !== 'string')
    return fail('passkey-unsuitable', 'the passkey library gives bytes not as base64url');
  return fromBase64url(given.replace(/=+$/, '').replaceAll('+', '-').replaceAll('/', '_'));
}

/** A key of ES256 in COSE. WebAuthn demands canonical CBOR, so it has this one form (Level 3, section 6.5.1.1). */
const COSE_ES256 = /a5010203262001215820.{64}225820.{64}/;

/**
 * Extracts the public key from the attestation object, the only place where Apple's framework provides it. A later
 * assertion proves that it is the right key.
 */
function keyIn(attestationObject: Uint8Array): Uint8Array {
  const at = toHex(attestationObject).search(COSE_ES256);
  if (at < 0) return new Uint8Array();
  const key = attestationObject.subarray(at / 2);
  return concatBytes(key.subarray(10, 42), key.subarray(45, 77));
}

function credentialOf(json: unknown): Credential | null {
  const { id, rawId = id, response, clientExtensionResults } = propertiesOf(json);
  if (!rawId) return null;
  const { clientDataJSON, authenticatorData, signature, publicKey, attestationObject } =
    propertiesOf(response);
  const { enabled, results } = propertiesOf(propertiesOf(clientExtensionResults)['prf']);
  const { first } = propertiesOf(results);
  const prf = { enabled, ...(first ? { results: { first: bytesOf(first) } } : {}) };
  return {
    id,
    type: 'public-key',
    rawId: bytesOf(rawId),
    response: {
      clientDataJSON: bytesOf(clientDataJSON),
      authenticatorData: bytesOf(authenticatorData),
      signature: bytesOf(signature),
      getAuthenticatorData: () => bytesOf(authenticatorData),
      getPublicKey: () => (publicKey ? bytesOf(publicKey) : keyIn(bytesOf(attestationObject))),
    },
    getClientExtensionResults: () => ({ prf }),
  } as Credential;
}
