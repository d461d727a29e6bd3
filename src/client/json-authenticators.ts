/**
 * Adapts the libraries of native apps, which take and give WebAuthn's JSON forms (Level 3, sections 5.1.8 and
 * 5.1.9, and `toJSON`): all bytes are base64url text there.
 */
import { fail, fromBase64url, toBase64url } from '#protocol/base';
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
 * @throws nothing
 * @example
 * await vault.recoverWithPasskey({ authenticators: jsonAuthenticators(library) });
 */
export function jsonAuthenticators(library: JsonAuthenticators): Authenticators {
  const asJson = (options: object) =>
    JSON.parse(JSON.stringify(options, (_, one) => (one instanceof Uint8Array ? toBase64url(one) : one)));
  return {
    create: async ({ publicKey }) => credentialOf(await library.create(asJson(publicKey) as never)),
    get: async ({ publicKey }) => credentialOf(await library.get(asJson(publicKey) as never)),
  };
}

/** Native code gives null, or nothing, for what it does not have. */
function bytesOf(text: unknown): Uint8Array {
  const given = text ?? '';
  if (typeof given !== 'string')
    return fail('passkey-unsuitable', 'the passkey library gives bytes not as base64url');
  return fromBase64url(given.replace(/=+$/, '').replaceAll('+', '-').replaceAll('/', '_'));
}

function credentialOf(json: unknown): Credential | null {
  const { id, rawId = id, response, clientExtensionResults } = Object(json);
  if (!rawId) return null;
  const { clientDataJSON, authenticatorData, signature, publicKey } = Object(response);
  const { enabled, results } = Object(clientExtensionResults?.prf);
  const prf = { enabled, ...(results?.first && { results: { first: bytesOf(results.first) } }) };
  return {
    id,
    type: 'public-key',
    rawId: bytesOf(rawId),
    response: {
      clientDataJSON: bytesOf(clientDataJSON),
      authenticatorData: bytesOf(authenticatorData),
      signature: bytesOf(signature),
      getAuthenticatorData: () => bytesOf(authenticatorData),
      getPublicKey: () => bytesOf(publicKey),
    },
    getClientExtensionResults: () => ({ prf }),
  } as Credential;
}
