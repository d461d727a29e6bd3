/**
 * Assertions made by hand, and forged: what a node takes for the registered passkey
 * (src/node/core/login/passkey-assertion.ts).
 */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { expect, it } from 'vitest';
import { createPasskey } from '../../src/client/vault/passkeys/create-passkey.ts';
import { getAssertion } from '../../src/client/vault/passkeys/webauthn.ts';
import { verifyAssertion } from '../../src/node/core/login/passkey-assertion.ts';
import {
  decodeCredential,
  type PasskeyCredential,
} from '../../src/protocol/registration/passkey-credential.ts';
import { type Forged, SoftwareAuthenticator } from '../client/authenticator.ts';

const rp = { id: 'vault.example', name: 'Vault' };
const user = { id: new Uint8Array(32), name: 'alice', displayName: 'Alice' };
const challenge = new Uint8Array(randomBytes(32));

async function registered(algorithm: PasskeyCredential['algorithm'] = 'ES256') {
  const authenticator = new SoftwareAuthenticator('https://vault.example', algorithm);
  // The longest id that WebAuthn allows, with the longest key.
  if (algorithm === 'RS256') authenticator.idBytes = 1023;
  const wanted = { rp, user, name: 'a key', origins: (own: string) => [own], existing: [] };
  return {
    authenticator,
    credential: decodeCredential((await createPasskey(authenticator, wanted)).credential),
  };
}

async function verdictOn(forged: Forged, changed: Partial<PasskeyCredential> = {}) {
  const { authenticator, credential } = await registered();
  authenticator.forged = forged;
  const signed = await getAssertion(authenticator, rp.id, [credential.id], challenge);
  return verifyAssertion({ ...credential, ...changed }, { ...signed, offered: [], nonces: [] }, challenge);
}

it.each(['ES256', 'EdDSA', 'RS256'] as const)(
  'a passkey assertion by a key of %s verifies, and returns its signature counter',
  async (algorithm) => {
    const { authenticator, credential } = await registered(algorithm);
    authenticator.signCount = 7;
    const signed = await getAssertion(authenticator, rp.id, [credential.id], challenge);
    const verify = (bytes = signed) =>
      verifyAssertion(credential, { ...bytes, offered: [], nonces: [] }, challenge);
    expect(await verify()).toEqual({ signCount: 7 });
    for (const part of ['authenticatorData', 'clientData', 'signature'] as const) {
      const bytes = signed[part].slice();
      bytes[bytes.length - 2] = (bytes.at(-2) ?? 0) ^ 1;
      expect(await verify({ ...signed, [part]: bytes }), part).toHaveProperty('why');
    }
  },
);

it.each<[string, Forged]>([
  ['of another origin', { origin: 'https://evil.example' }],
  ['of a page inside the origin by name only', { origin: 'https://vault.example.evil.example' }],
  ['of a page in a frame of another site', { crossOrigin: true }],
  ['for another relying party', { relyingParty: 'evil.example' }],
  ['over another challenge', { challenge: randomBytes(32) }],
  ['that makes a passkey', { type: 'webauthn.create' }],
  ['that is backed up and may not be', { flags: 0x15 }],
  ['without user presence', { flags: 4 }],
  ['without user verification', { flags: 1 }],
  ['by another key', { key: generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey }],
])('a passkey assertion %s is refused, and the result says why', async (_, forged) => {
  expect(await verdictOn(forged)).toEqual({ why: expect.stringMatching(/./) });
});

it("a passkey's public key is valid only with the algorithm that it was registered with", async () => {
  expect(await verdictOn({})).toEqual({ signCount: 0 });
  for (const algorithm of ['EdDSA', 'RS256'] as const)
    expect(await verdictOn({}, { algorithm })).toHaveProperty('why');
});
