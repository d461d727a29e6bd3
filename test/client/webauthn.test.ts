/** Tests which passkeys are created, and how a browser's refusals are reported. */
import { generateKeyPairSync } from 'node:crypto';
import { expect, it } from 'vitest';
import { createPasskey } from '../../src/client/vault/passkeys/create-passkey.ts';
import { jsonAuthenticators } from '../../src/client/vault/passkeys/json-authenticators.ts';
import { type Authenticators, getAssertion } from '../../src/client/vault/passkeys/webauthn.ts';
import { refused } from '../refusal.ts';
import { type Forged, SoftwareAuthenticator } from './authenticator.ts';
import { reactNativePasskeys } from './react-native/passkeys.ts';

const create = (authenticator: Authenticators) =>
  createPasskey(authenticator, {
    rp: { id: 'vault.example', name: 'Vault' },
    user: { id: new Uint8Array(1), name: 'alice', displayName: 'Alice' },
    name: 'a key',
    origins: (own) => [own],
    existing: [],
  });

it.each([
  ['works', 3],
  ['windows-hello', 2],
] as const)(
  'createPasskey with an authenticator whose PRF is "%s" needs %i prompts',
  async (prf, prompts) => {
    const authenticator = Object.assign(new SoftwareAuthenticator(), { prf });
    expect((await create(authenticator)).value.reveal()).toHaveLength(32);
    expect(authenticator.asked).toBe(prompts);
  },
);

it('createPasskey works with a JSON library, such as react-native-passkeys on iOS', async () => {
  const made = await create(jsonAuthenticators(reactNativePasskeys(new SoftwareAuthenticator())));
  expect(made.value.reveal()).toHaveLength(32);
});

it("createPasskey works with only an attestation object, as Apple's framework returns it", async () => {
  const library = reactNativePasskeys(new SoftwareAuthenticator());
  const asApple = async (options: object) => {
    const { response, ...made } = await library.create(options);
    const point = Buffer.from(Reflect.get(response, 'publicKey'), 'base64url').toString('hex');
    const key = `a5 0102 0326 2001 215820${point.slice(0, 64)} 225820${point.slice(64)}`;
    const authData = `${'11'.repeat(32)} 5d ${'00'.repeat(20)} 0020 ${Buffer.from(made.id, 'base64url').toString('hex')} ${key}`;
    // The CBOR of {"fmt": "none", "attStmt": {}, "authData": ...}.
    const cbor = `a3 63666d74 646e6f6e65 6761747453746d74 a0 686175746844617461 58a4 ${authData}`;
    const attestationObject = Buffer.from(cbor.replaceAll(' ', ''), 'hex').toString('base64url');
    return { ...made, response: { clientDataJSON: response.clientDataJSON, attestationObject } };
  };
  expect((await create(jsonAuthenticators({ ...library, create: asApple }))).value.reveal()).toHaveLength(32);
});

it('createPasskey refuses a PRF value that is a string', async () => {
  const authenticator = Object.assign(new SoftwareAuthenticator(), { prf: 'text' });
  await expect(create(authenticator)).rejects.toEqual(refused('passkey-unsuitable', 'the wrong length'));
});

it.each<['ES256' | 'EdDSA' | 'RS256', Forged, string]>([
  ['ES256', { key: generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey }, 'signature is not by'],
  ['EdDSA', { key: generateKeyPairSync('ed25519').privateKey }, 'signature is not by'],
  ['RS256', { key: generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey }, 'signature is not by'],
  ['ES256', { relyingParty: 'other.example' }, 'another relying party'],
  ['ES256', { crossOrigin: true }, 'inside another site'],
])('createPasskey refuses a %s passkey that the nodes would refuse (%#)', async (algorithm, forged, why) => {
  const authenticator = Object.assign(new SoftwareAuthenticator(undefined, algorithm), { forged });
  await expect(create(authenticator)).rejects.toEqual(refused('passkey-unsuitable', why));
});

it.each([
  ['NotAllowedError', /the person cancelled/],
  ['SecurityError', /another domain/],
])('the WebAuthn error %s is reported with its specific cause', async (name, message) => {
  const refuse = () => Promise.reject(new DOMException('refused', name));
  const asked = getAssertion({ create: refuse, get: refuse }, 'vault.example', []);
  await expect(asked).rejects.toMatchObject({
    code: 'passkey-refused',
    message: expect.stringMatching(message),
  });
});
