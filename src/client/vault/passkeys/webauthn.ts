/**
 * Asks passkeys to sign (WebAuthn), through `navigator.credentials` or an application's own
 * functions.
 *
 * A passkey also gives a secret value (section 10.1.4, the extension `prf`). It opens the backup key, and
 * must never leave the page. So this file takes the value out, and returns only named fields of the
 * credential. (Attack: `JSON.stringify(credential)` includes the value, and somebody sends that to a server.)
 */
import { fail, HoldfastError, Secret, toBase64url, utf8 } from '#protocol/base';
import type { Assertion } from '#protocol/votes';

/**
 * `navigator.credentials`, or functions of a native application that take the same options and give the same
 * results.
 */
export interface Authenticators {
  /**
   * Makes a passkey.
   * @param options as for `navigator.credentials.create`
   * @returns the new credential; null if the person cancels
   * @throws if the authenticator fails; it may also throw when the person cancels
   * @example
   * const credential = await authenticators.create({ publicKey: creationOptions });
   */
  create(options: { readonly publicKey: PublicKeyCredentialCreationOptions }): Promise<Credential | null>;
  /**
   * Asks a passkey to sign a challenge.
   * @param options as for `navigator.credentials.get`
   * @returns the assertion; null if the person cancels
   * @throws if the authenticator fails; it may also throw when the person cancels
   * @example
   * const assertion = await authenticators.get({ publicKey: requestOptions });
   */
  get(options: { readonly publicKey: PublicKeyCredentialRequestOptions }): Promise<Credential | null>;
}

/** A passkey's signature, and its secret value. */
export interface Asserted extends Pick<Assertion, 'authenticatorData' | 'clientData' | 'signature'> {
  /** The credential id of the passkey that the person chose. */
  readonly id: Uint8Array;
  /** The passkey's PRF value, which is the same each time. See `requireWholeValue`. */
  readonly value: Secret<Uint8Array>;
}

/**
 * The PRF extension's input. It is the same for every account and fleet, because the fleet's part of the protection
 * already differs for each.
 */
export const prfExtension = () => ({
  prf: { eval: { first: Uint8Array.from(utf8('holdfast/v1/passkey')) } },
});

/**
 * Checks the length of a passkey's PRF value.
 * @throws `passkey-unsuitable` unless the value has 32 bytes. A value passed as text reads as empty.
 */
export function requireWholeValue(value: Secret<Uint8Array>): void {
  const { length } = value.reveal();
  if (length !== 32)
    fail(
      'passkey-unsuitable',
      'this passkey returned a secret of the wrong length, so it cannot protect a key',
      { got: length, advice: 'if your library gives the secret as text, wrap it with jsonAuthenticators' },
    );
}

/**
 * Returns the browser's WebAuthn interface.
 * @throws `passkey-unsuitable` where there is no WebAuthn
 */
export const browserAuthenticators = (): Authenticators =>
  globalThis.navigator?.credentials ??
  fail('passkey-unsuitable', 'this app cannot use passkeys on this device', {
    advice: 'pass "authenticators"',
  });

/**
 * Tells the browser that a passkey opens nothing, so that it can remove it from the authenticator (WebAuthn
 * Level 3, `signalUnknownCredential`). Otherwise people keep a passkey that seems to protect their backups.
 * Browsers that do not know this leave the passkey where it is.
 */
export async function forgetPasskey(relyingParty: string, id: Uint8Array): Promise<void> {
  try {
    await PublicKeyCredential.signalUnknownCredential({ rpId: relyingParty, credentialId: toBase64url(id) });
  } catch {
    // Ignore the error: a leftover passkey is harmless, and the caller's own result or error matters more.
  }
}

/**
 * Asks the user for one of these passkeys.
 * @param ids the credential ids of the passkeys that the person may choose from
 */
export async function getAssertion(
  authenticators: Authenticators,
  relyingParty: string,
  ids: readonly Uint8Array[],
  challenge: Uint8Array = randomChallenge(),
): Promise<Asserted> {
  const credential = await awaitCredential(
    authenticators.get({
      publicKey: {
        challenge: Uint8Array.from(challenge),
        rpId: relyingParty,
        allowCredentials: ids.map(describe),
        userVerification: 'required',
        extensions: prfExtension(),
      },
    }),
  );
  const response = credential.response as AuthenticatorAssertionResponse;
  const value = credential.getClientExtensionResults().prf?.results?.first ?? refuseWithoutValue();
  return {
    id: bytesOf(credential.rawId),
    value: new Secret(bytesOf(value)),
    authenticatorData: bytesOf(response.authenticatorData),
    clientData: bytesOf(response.clientDataJSON),
    signature: bytesOf(response.signature),
  };
}

export const describe = (id: Uint8Array): PublicKeyCredentialDescriptor => ({
  type: 'public-key',
  id: Uint8Array.from(id),
});

export const randomChallenge = () => crypto.getRandomValues(new Uint8Array(32));

export function refuseWithoutValue(): never {
  return fail('passkey-unsuitable', 'this passkey, or this browser, can sign in but cannot protect a key');
}

/** Copies the bytes, because the platform may reuse its buffer. */
export function bytesOf(buffer: ArrayBuffer | ArrayBufferView<ArrayBuffer>): Uint8Array {
  return ArrayBuffer.isView(buffer)
    ? new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength).slice()
    : new Uint8Array(buffer).slice();
}

/** Errors of browsers that the person did not cause (sections 5.1.3 and 5.1.4). */
const REASONS: Readonly<Record<string, string>> = {
  // One of `excludeCredentials` is on this authenticator.
  InvalidStateError: 'this device has a passkey of this account already',
  SecurityError:
    'the browser does not let this page use the passkey: it belongs to another domain, or the page has no domain',
};

export async function awaitCredential(pending: Promise<Credential | null>): Promise<PublicKeyCredential> {
  try {
    const credential = await pending;
    if (credential !== null) return credential as PublicKeyCredential;
  } catch (error) {
    if (error instanceof HoldfastError) throw error;
    const why =
      (error instanceof Error && REASONS[error.name]) ||
      'no passkey was used: the person cancelled, or time ran out';
    fail('passkey-refused', why, {}, error);
  }
  return fail('passkey-refused', 'no passkey was used');
}
