/** Invariant 5: nodes refuse invalid passes and invalid signed requests, on real processes with TLS. */
import { importJWK, type JWK, SignJWT } from 'jose';
import { describe, expect, it } from 'vitest';
import { RECOVERY_CODE } from '#protocol/registration';
import { fromBase64url } from '../../../src/protocol/base/bytes.ts';
import { slotId } from '../../../src/protocol/registration/slot.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { thumbprint } from '../../node/server/http/passes.ts';
import { accountsFile, type Json, type Raw, verdict } from '../raw.ts';
import {
  activeRegistration,
  again,
  alice,
  asked,
  bob,
  fleet,
  head,
  mallory,
  OTHER_FLEET,
  otherId,
  refused,
  setUpFleet,
} from './fixture.ts';
import { checkLogs } from './log-checks.ts';

setUpFleet();

describe('an access token', () => {
  const status = async (accessToken: string | undefined, by: Raw = alice.raw) => {
    const headers = { authorization: accessToken === undefined ? 'Basic YTpi' : `Bearer ${accessToken}` };
    return by.ask('status', { request: await by.request() }, headers);
  };
  const mint = async (
    changed: Json,
    header: { alg: string; kid?: string } = { alg: 'ES256' },
    key?: JWK | Uint8Array,
  ) => {
    const own = accountsFile(fleet, 'data', 'signing-key.json') as JWK;
    const { issuer, audience } = accountsFile(fleet, 'accounts.json') as { issuer: string; audience: string };
    const exp = Math.floor(Date.now() / 1000) + 600;
    const cnf = { jkt: thumbprint(alice.raw.clientKey.publicKey) };
    const signer = key instanceof Uint8Array ? key : await importJWK(key ?? own, 'ES256');
    return new SignJWT({ iss: issuer, aud: audience, sub: 'alice', exp, cnf, ...changed })
      .setProtectedHeader({ kid: own.kid ?? '', ...header })
      .sign(signer);
  };
  const unsigned = async () => {
    const [, payload] = (await mint({})).split('.');
    return `${Buffer.from('{"alg":"none"}').toString('base64url')}.${payload}.`;
  };
  const foreignKey = async () => {
    const { privateKey } = await crypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, true, [
      'sign',
    ]);
    return (await crypto.subtle.exportKey('jwk', privateKey)) as JWK;
  };
  const publicKeyText = () => {
    const { kty, crv, x, y } = accountsFile(fleet, 'data', 'signing-key.json');
    return new TextEncoder().encode(JSON.stringify({ kty, crv, x, y }));
  };

  it('is accepted as the account service issues it (control case)', async () => {
    expect(verdict(await status(await mint({})))).toBe('said by 3');
  });
  refused([
    ['that is missing', '401 pass-refused', () => status(undefined)],
    ['that is no JWT', '401 pass-refused', () => status('a.b.c')],
    ['of another person', '401 pass-refused', () => status(mallory.accessToken)],
    [
      'with a changed byte',
      '401 pass-refused',
      () => status(`${alice.raw.accessToken.slice(0, -10)}AAAAAAAAAA`),
    ],
    [
      'that has expired',
      '401 pass-refused',
      async () => status(await mint({ exp: Math.floor(Date.now() / 1000) - 60 })),
    ],
    ['that never expires', '401 pass-refused', async () => status(await mint({ exp: undefined }))],
    [
      'of another issuer',
      '401 pass-refused',
      async () => status(await mint({ iss: 'https://elsewhere.example' })),
    ],
    ['for another audience', '401 pass-refused', async () => status(await mint({ aud: 'elsewhere' }))],
    ['without a client key', '401 pass-refused', async () => status(await mint({ cnf: undefined }))],
    [
      'signed with a key of one’s own',
      '401 pass-refused',
      async () => status(await mint({}, { alg: 'ES256' }, await foreignKey())),
    ],
    ['that names no algorithm', '401 pass-refused', async () => status(await unsigned())],
    [
      'by HMAC under the public key',
      '401 pass-refused',
      async () => status(await mint({}, { alg: 'HS256' }, publicKeyText())),
    ],
    [
      'with another client key than it names',
      '401 pass-refused',
      async () => status(alice.raw.accessToken, mallory),
    ],
    ['that is enormous', '401 pass-refused', () => status('a'.repeat(5000))],
  ]);
});

describe('a request', () => {
  const status = async (...how: Parameters<Raw['request']>) =>
    alice.raw.ask('status', { request: await alice.raw.request(...how) });
  const inSeconds = (seconds: number) => ({ expiry: BigInt(Math.floor(Date.now() / 1000) + seconds) });
  const attempt = async (changed: Parameters<Raw['request']>[0] = {}, element = goodElement()) => {
    const body = hash(fromBase64url(element));
    const request = await alice.raw.request({
      operation: 'attempt',
      ...head(alice),
      attempt: 4,
      body,
      ...changed,
    });
    return alice.raw.ask('attempt', { request, element });
  };
  const goodElement = () => String(asked(alice, 'attempt')['element']);
  const otherElement = () => String(asked(bob, 'attempt')['element']);
  refused([
    [
      'signed with another client key than the pass names',
      'not-signed by 3',
      () => status({}, mallory.clientKey),
    ],
    ['in the name of another client key', 'not-signed by 3', () => status({ signer: otherId })],
    ['that has expired', 'request-expired by 3', () => status(inSeconds(-1))],
    ['that would live for ever', 'request-expired by 3', () => status(inSeconds(86_400))],
    ['for another fleet', 'wrong-fleet by 3', () => status({ fleet: OTHER_FLEET })],
    ['for the slot of another person', 'pass-refused by 3', () => status({ slot: bob.registration.slot })],
    [
      'for another recovery method of the same person',
      'pass-refused by 3',
      () => status({ slot: slotId({ ...alice.raw.place, method: RECOVERY_CODE }) }),
    ],
    ['for another operation', 'malformed by 3', () => status({ operation: 'events' })],
    ['for the status, sent as a guess', 'malformed by 3', () => attempt({ operation: 'status' })],
    [
      'of a guess with a swapped element',
      'malformed by 3',
      () => attempt({ body: hash(fromBase64url(otherElement())) }),
    ],
    [
      'of a guess at no point of the curve',
      'malformed by 3',
      () => attempt({}, `A${'_'.repeat(43)}${goodElement().slice(44)}`),
    ],
    [
      'of a guess whose check is not proven',
      'malformed by 3',
      () => attempt({}, `${goodElement().slice(0, 44)}${otherElement().slice(44)}`),
    ],
    ['of a guess at half an element', '400 malformed', () => attempt({}, goodElement().slice(0, 44))],
    ['of a guess at a generation that is not', 'unknown-generation by 3', () => attempt({ generation: 2 })],
    ['of a guess at another registration', 'stale-generation by 3', () => attempt({ digest: otherId })],
    ['of a guess under a number already used', 'attempt-out-of-range by 3', () => attempt({ attempt: 2 })],
    ['of a guess beyond the ten', 'attempt-out-of-range by 3', () => attempt({ attempt: 13 })],
    [
      'of a guess under the largest number',
      'attempt-out-of-range by 3',
      () => attempt({ attempt: 0xffff_ffff }),
    ],
    [
      'of a guess at the largest generation',
      'unknown-generation by 3',
      () => attempt({ generation: 0xffff_ffff }),
    ],
    ['of a guess under number 0', 'attempt-out-of-range by 3', () => attempt({ attempt: 0 })],
    ['of an earlier guess, sent again', 'attempt-out-of-range by 3', () => again('attempt', 0)],
  ]);

  it('that is sent twice is answered, and counted as one guess', async () => {
    const before = await activeRegistration();
    expect(verdict(await again('attempt', 2))).toBe('said by 3');
    expect(verdict(await again('status', 0))).toBe('said by 3');
    expect(verdict(await again('register'))).toBe('said by 3');
    expect(await activeRegistration()).toEqual(before);
  });
});

checkLogs('not-signed');
