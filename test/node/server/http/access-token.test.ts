/** Which passes are accepted. A refused pass is never repeated in an error. */
import { calculateJwkThumbprint, SignJWT } from 'jose';
import { describe, expect, test } from 'vitest';
import { claimsOf } from '../../../../src/client/vault/login/access-token.ts';
import { accessTokenVerifier } from '../../../../src/node/core/login/access-token.ts';
import { Secret } from '../../../../src/protocol/base/secret.ts';
import { clientKeyJwk } from '../../../../src/protocol/registration/client-key.ts';
import { accountId, PASSCODE } from '../../../../src/protocol/registration/slot.ts';
import { claims, ISSUER, issuerWith, newClientKey, newIssuer, thumbprint, verifierWith } from './passes.ts';

const NOW = Date.UTC(2026, 5, 1);
const NAMESPACE = 'example.org/vault';
const issuer = await newIssuer();
const clientKey = newClientKey();
const accessTokens = (now = NOW) => verifierWith(issuer.jwks, NAMESPACE, () => now);
const good = claims(clientKey, NOW);

test('a valid access token identifies the caller', async () => {
  const accessToken = await issuer.sign(good);
  const caller = await accessTokens().check(accessToken, PASSCODE, clientKey);
  expect(caller.place).toEqual({
    tenant: 'example',
    account: accountId(NAMESPACE, ISSUER, 'alice'),
    method: PASSCODE,
  });
  expect(caller.accessToken.reveal()).toBe(accessToken);
  expect(JSON.stringify(caller)).not.toContain(accessToken);
});

test('a nonce binds an access token to a key only if the configuration allows it, and never overrides the cnf claim', async () => {
  const { cnf: _, ...idToken } = { ...good, cnf: undefined, nonce: thumbprint(clientKey) };
  const allowing = accessTokenVerifier(
    NAMESPACE,
    [issuerWith(issuer.jwks, { boundByNonce: true })],
    () => NOW,
  );
  const { place } = await allowing.check(await issuer.sign(idToken), PASSCODE, clientKey);
  expect(place.account).toBe(accountId(NAMESPACE, ISSUER, 'alice'));
  await expect(accessTokens().check(await issuer.sign(idToken), PASSCODE, clientKey)).rejects.toThrow(
    'claim',
  );
  const ofAnother = await issuer.sign({ ...idToken, cnf: { jkt: thumbprint(newClientKey()) } });
  await expect(allowing.check(ofAnother, PASSCODE, clientKey)).rejects.toThrow('another client key');
});

test("both spellings of Google's issuer lead to one account", async () => {
  const google = 'https://accounts.google.com';
  const node = accessTokenVerifier(
    NAMESPACE,
    [issuerWith(issuer.jwks, { issuer: google, boundByNonce: true })],
    () => NOW,
  );
  for (const iss of [google, 'accounts.google.com']) {
    const idToken = await issuer.sign({ ...good, iss, cnf: undefined, nonce: thumbprint(clientKey) });
    expect(claimsOf(new Secret(idToken)).issuer).toBe(google);
    const { place } = await node.check(idToken, PASSCODE, clientKey);
    expect(place.account).toBe(accountId(NAMESPACE, google, 'alice'));
  }
});

test("the client key's thumbprint follows RFC 7638, as another implementation computes it", async () => {
  expect(thumbprint(clientKey)).toBe(await calculateJwkThumbprint({ ...clientKeyJwk(clientKey) }));
});

describe('an access token is refused, and not quoted in the error, if it is', () => {
  const { cnf: _cnf, ...noKey } = good;
  const { exp: _exp, ...noEnd } = good;
  const { sub: _sub, ...noSubject } = good;
  test.each([
    ['another issuer', { ...good, iss: 'https://elsewhere.example.org' }],
    ['another audience', { ...good, aud: 'other' }],
    ['expired', { ...good, exp: NOW / 1000 - 6 }],
    ['valid for more than a day', { ...good, exp: 10 ** 18 }],
    ['not yet valid', { ...good, nbf: NOW / 1000 + 60 }],
    ['without an end', noEnd],
    ['without a subject', noSubject],
    ['with an empty subject', { ...good, sub: '' }],
    ['with a subject that is too long', { ...good, sub: 'x'.repeat(256) }],
    ['with a subject that has no bytes of its own', { ...good, sub: 'x\ud800' }],
    ['without a client key', noKey],
    ['for another client key', { ...good, cnf: { jkt: thumbprint(newClientKey()) } }],
  ])('%s', async (_, payload) => {
    const accessToken = await issuer.sign(payload);
    const error = await accessTokens()
      .check(accessToken, PASSCODE, clientKey)
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'pass-refused' });
    expect(`${(error as Error).message}${JSON.stringify(error)}`).not.toContain(accessToken.slice(0, 20));
  });

  test('signed by a stranger', async () => {
    const accessToken = await (await newIssuer()).sign(good);
    await expect(accessTokens().check(accessToken, PASSCODE, clientKey)).rejects.toMatchObject({
      code: 'pass-refused',
    });
  });

  test('unsigned, or signed with the public key as an HMAC secret', async () => {
    const body = Buffer.from(JSON.stringify(good)).toString('base64url');
    const none = `${Buffer.from('{"alg":"none"}').toString('base64url')}.${body}.`;
    await expect(accessTokens().check(none, PASSCODE, clientKey)).rejects.toMatchObject({
      code: 'pass-refused',
    });
    const secret = new TextEncoder().encode(JSON.stringify(issuer.jwks.keys[0]));
    const hmac = await new SignJWT(good).setProtectedHeader({ alg: 'HS256', kid: 'one' }).sign(secret);
    await expect(accessTokens().check(hmac, PASSCODE, clientKey)).rejects.toMatchObject({
      code: 'pass-refused',
    });
  });

  test('not a JWT', async () => {
    await expect(accessTokens().check('no pass', PASSCODE, clientKey)).rejects.toMatchObject({
      code: 'pass-refused',
    });
  });
});

test('a cached access token still expires, and is still bound to its client key', async () => {
  let now = NOW;
  const remembering = verifierWith(issuer.jwks, NAMESPACE, () => now);
  const accessToken = await issuer.sign({ ...good, exp: NOW / 1000 + 30 });
  await remembering.check(accessToken, PASSCODE, clientKey);
  await remembering.check(accessToken, PASSCODE, clientKey);
  await expect(remembering.check(accessToken, PASSCODE, newClientKey())).rejects.toMatchObject({
    code: 'pass-refused',
  });
  now = NOW + 36_000;
  await expect(remembering.check(accessToken, PASSCODE, clientKey)).rejects.toMatchObject({
    code: 'pass-refused',
  });
});

test('an access token is valid for the applications that the configuration names', async () => {
  const own = accessTokenVerifier(
    NAMESPACE,
    [issuerWith(issuer.jwks, { clients: ['vault', 'command'] })],
    () => NOW,
  );
  const check = async (more: object) =>
    own.check(await issuer.sign({ ...good, ...more }), PASSCODE, clientKey);
  await expect(check({ azp: 'vault' })).resolves.toBeDefined();
  await expect(check({ client_id: 'command' })).resolves.toBeDefined();
  for (const more of [{}, { azp: 'game' }, { azp: 'game', client_id: 'vault' }])
    await expect(check(more)).rejects.toMatchObject({ code: 'pass-refused' });
});

test('each account service can issue access tokens only for its own tenant and accounts', async () => {
  const other = await newIssuer();
  const elsewhere = 'https://login.example.net';
  const both = accessTokenVerifier(
    NAMESPACE,
    [issuerWith(issuer.jwks), issuerWith(other.jwks, { issuer: elsewhere, tenant: 'another' })],
    () => NOW,
  );
  const { place } = await both.check(await other.sign({ ...good, iss: elsewhere }), PASSCODE, clientKey);
  expect(place).toEqual({
    tenant: 'another',
    account: accountId(NAMESPACE, elsewhere, 'alice'),
    method: PASSCODE,
  });
  await expect(both.check(await other.sign(good), PASSCODE, clientKey)).rejects.toMatchObject({
    code: 'pass-refused',
  });
});
