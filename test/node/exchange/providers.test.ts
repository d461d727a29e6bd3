/**
 * Every block of docs/integrate/exchange.md signs a person in, as it is written but for its addresses. The
 * readers of configurations, the exchange and the node's check of access tokens are the real ones.
 */

import { decodeJwt, type JWTPayload, SignJWT } from 'jose';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { signIn } from '../../../src/backup/device/login/device-flow.ts';
import { type ClientKey, generateClientKey } from '../../../src/client/vault/login/client-key.ts';
import { accessTokenFor, nonceFor } from '../../../src/client/vault/login/id-token.ts';
import { accountId } from '../../../src/protocol/registration/slot.ts';
import { startProvider, visit, WITH_DPOP } from '../../e2e/web/provider.ts';
import { BLOCKS, byCommand, type Changes, deployBlock } from './blocks.ts';
import { PLAYED, SECRET, startProviders } from './providers.ts';

const THROUGH_EXCHANGE = ['Keycloak', 'Okta', 'Auth0'];

const played = await startProviders();
afterAll(() => played.close());

/** @param changes `realIssuer` takes the place of the block's issuer */
function deploy(
  name: string,
  { realIssuer = '', ...changes }: Changes & { readonly realIssuer?: string } = {},
) {
  const base = played.base + (THROUGH_EXCHANGE.includes(name) ? 'plain/' : '');
  const readdress = (json: string) =>
    json.replaceAll('https://login.example.org', realIssuer).replace(/https:\/\/(?!holdfast)/g, base);
  return deployBlock(name, readdress, changes);
}

const idToken = (name: string, { publicKey }: ClientKey, changed: JWTPayload = {}) =>
  played.sign(PLAYED[name]!, { ...PLAYED[name]!.inApp?.(nonceFor(publicKey)), ...changed });
const REFUSED = { code: 'pass-refused' };
const IN_APPS = [
  'Apple',
  'Google in an app',
  'Google with the CLI',
  'Firebase',
  'Cognito',
  'Supabase',
  'Entra',
  ...THROUGH_EXCHANGE,
];
const IN_COMMAND = [
  'Google with the CLI',
  ...THROUGH_EXCHANGE.flatMap((name) => [name, `${name} with DPoP`]),
];

test('every documented provider configuration is tested, and says whether with the real provider or a simulation', () => {
  expect(new Set(BLOCKS.keys())).toEqual(new Set([...IN_APPS, ...IN_COMMAND, 'oidc-provider']));
  for (const [name, { tried }] of BLOCKS)
    expect(tried).toMatch(
      name in PLAYED && !name.startsWith('Keycloak')
        ? /^Tested with a simulated provider/
        : /the real provider/,
    );
});

const bothWays = (names: string[]) =>
  names.flatMap((name) => [false, true].map((byFile) => ({ name, byFile })));

test.each(bothWays(IN_APPS))(
  "$name (set up by the deployment file: $byFile): the app's ID token gets an access token, for this device and this app only",
  async ({ name, byFile }) => {
    const { exchange, accountOf, idOf } = await deploy(name, { byFile });
    const [clientKey, other] = [await generateClientKey(), await generateClientKey()];
    const enter = async (changed: JWTPayload = {}) =>
      accessTokenFor(await idToken(name, clientKey, changed), { clientKey, fetch, exchange });
    const accessToken = await enter();
    expect(await accountOf(accessToken, clientKey)).toBe(idOf(PLAYED[name]!.user));
    await expect(accountOf(accessToken, other)).rejects.toMatchObject(REFUSED);
    for (const wrong of [{ aud: 'another app' }, { iss: `${played.base}other` }, { exp: 1 }])
      await expect(enter(wrong).then((one) => accountOf(one, clientKey))).rejects.toMatchObject(REFUSED);
    for (const nonce of [undefined, 'of an ordinary login'])
      await expect(accountOf(await idToken(name, clientKey, { nonce }), clientKey)).rejects.toMatchObject(
        REFUSED,
      );
  },
);

test.each(bothWays(IN_COMMAND))(
  '$name (set up by the deployment file: $byFile): the CLI signs in and renews its login, for one account',
  async ({ name, byFile }) => {
    const deployed = await deploy(name, { byFile });
    const shown: string[] = [];
    const account = deployed.idOf(PLAYED[name]!.user);
    expect(await byCommand(deployed, {}, (url) => shown.push(url))).toEqual([account, account]);
    expect(shown).toEqual(['https://example.com/activate']);
  },
);

test('oidc-provider: a client with a secret signs in, through an exchange or with the secret in the profile', async () => {
  const client = { client_secret: SECRET, token_endpoint_auth_method: 'client_secret_basic' };
  const { issuer, close } = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } }, client);
  onTestFinished(close);
  const deployed = await deploy('oidc-provider', { realIssuer: issuer });
  const agree = (url: string) => void visit(url, 'alice');
  const byFile = await deploy('oidc-provider', { realIssuer: issuer, byFile: true });
  expect(await byCommand(byFile, {}, agree)).toEqual([byFile.idOf('alice'), byFile.idOf('alice')]);
  const direct = { issuer, clientId: 'vault', scope: 'openid' };
  const [accounts, { stored }] = await Promise.all([
    byCommand(deployed, {}, agree),
    signIn({ ...direct, clientSecret: SECRET }, agree),
  ]);
  expect(accounts).toEqual([deployed.idOf('alice'), deployed.idOf('alice')]);
  expect(decodeJwt(stored.login.accessToken)).toMatchObject({
    sub: 'alice',
    cnf: { jkt: expect.any(String) },
  });
  await expect(signIn(direct, agree)).rejects.toThrow(/refuses the client vault: .* has a secret/);
});

test('sign-in fails if the profile lacks a setting that the provider needs, and the error names it', async () => {
  await expect(byCommand(await deploy('Auth0 with DPoP'), { audience: undefined })).rejects.toThrow(
    /is opaque: the profile needs the nodes' audience/,
  );
});

test('the exchange refuses an ID token that is old, bound to another key, or not signed by the provider', async () => {
  const { exchange } = await deploy('Firebase');
  const clientKey = await generateClientKey();
  const enter = (token: string) => accessTokenFor(token, { clientKey, fetch, exchange });
  const aged = (seconds: number) => idToken('Firebase', clientKey, { iat: Date.now() / 1000 - seconds });
  await enter(await aged(500));
  await expect(enter(await aged(700))).rejects.toThrow('it is too old: ask the provider for a fresh one');
  await expect(enter(await idToken('Firebase', clientKey, { cnf: { jkt: 'other' } }))).rejects.toThrow(
    'bound to another key',
  );
  const shared = new SignJWT(decodeJwt(await aged(0))).setProtectedHeader({ alg: 'HS256' });
  await expect(enter(await shared.sign(new Uint8Array(32)))).rejects.toThrow('no public key of the provider');
  await expect(enter('opaque')).rejects.toThrow('not a JWT');
  await expect(accessTokenFor(await aged(0), { clientKey, fetch })).rejects.toThrow(
    'not bound to this device',
  );
});

test('an exchange that demands the nonce gives no access token for the ID token of another device', async () => {
  const { exchange } = await deploy('Google with the CLI');
  const token = await idToken('Google with the CLI', await generateClientKey());
  await expect(
    accessTokenFor(token, { clientKey: await generateClientKey(), fetch, exchange }),
  ).rejects.toThrow('its nonce does not name the key of this device');
});

test('a phone whose clock is an hour fast gets an access token', async () => {
  const { exchange, accountOf, idOf } = await deploy('Firebase');
  const clientKey = await generateClientKey();
  const token = await idToken('Firebase', clientKey);
  const now = vi.spyOn(Date, 'now').mockReturnValueOnce(Date.now() + 3_600_000);
  onTestFinished(() => now.mockRestore());
  const counted = vi.fn(fetch);
  const accessToken = await accessTokenFor(token, { clientKey, fetch: counted, exchange });
  expect(counted).toHaveBeenCalledTimes(2);
  expect(await accountOf(accessToken, clientKey)).toBe(idOf(PLAYED['Firebase']!.user));
});

/** @returns a function that takes an ID token with these claims to a node */
async function door(name: string, changes: Changes) {
  const { exchange, accountOf } = await deploy(name, changes);
  const clientKey = await generateClientKey();
  return async (claims: JWTPayload) =>
    accountOf(
      await accessTokenFor(await idToken(name, clientKey, claims), { clientKey, fetch, exchange }),
      clientKey,
    );
}

test.each([
  ['Supabase', { is_anonymous: true }, { is_anonymous: false }],
  [
    'Firebase',
    { firebase: { sign_in_provider: 'anonymous' } },
    { firebase: { sign_in_provider: 'password' } },
  ],
])(
  '%s: an anonymous login gets an access token unless the exchange forbids it',
  async (name, anonymous, named) => {
    const enter = await door(name, { exchange: { allowAnonymous: false } });
    expect(await (await door(name, {}))(anonymous)).toBe(await enter(named));
    await expect(enter(anonymous)).rejects.toThrow('the login is anonymous');
    expect(await (await door(name, { exchange: { allowAnonymous: true } }))(anonymous)).toBe(
      await enter(named),
    );
  },
);

test.each(['Supabase', 'Apple'])(
  '%s: an access token needs one wanted value of every required claim',
  async (name) => {
    const enter = await door(name, { node: { requiredClaims: { aal: ['aal2'], amr: ['totp', 'mfa'] } } });
    const levels = [
      ['aal2', true],
      ['aal1', false],
      ['aal', false],
      [undefined, false],
      [2, false],
    ] as const;
    const methods = [
      [['pwd', 'mfa'], true],
      [
        [
          { method: 'totp', timestamp: 1 },
          { method: 'password', timestamp: 1 },
        ],
        true,
      ],
      [[{ method: 'password', timestamp: 1 }], false],
      ['no mfa', false],
      [[null], false],
      [undefined, false],
    ] as const;
    for (const [aal, isHigh] of levels)
      for (const [amr, isStrong] of methods) {
        const outcome = await enter({ aal, amr }).then(() => 'in', String);
        expect(outcome, JSON.stringify({ aal, amr })).toMatch(
          isHigh && isStrong ? /^in$/ : /a stronger login/,
        );
      }
  },
);

test('Entra: the error for an ID token without the account claim names the cause', async () => {
  await expect((await door('Entra', {}))({ oid: undefined })).rejects.toThrow('lacks the claim oid');
});

test.each(['sub', 'oid'])(
  'after a change of login provider, the account id comes only from the signAs.subjectFrom claim (subjectClaim: %s)',
  async (subjectClaim) => {
    const signAs = { issuer: 'https://old-login.example.org', subjectFrom: 'old' };
    const node = { issuer: signAs.issuer, subjectClaim };
    const enter = await door('Firebase', {
      exchange: { signAs, subjectClaim },
      node,
      profile: { subjectClaim },
    });
    const others = { sub: '42', oid: '42' };
    expect(await enter({ ...others, old: '7' })).toBe(accountId('example.org', signAs.issuer, '7'));
    await expect(enter(others)).rejects.toThrow('lacks the claim old');
    for (const old of [null, '', 42, ['42'], { id: '42' }, 'ä'.repeat(128), '\ud800'])
      await expect(enter({ ...others, old })).rejects.toThrow(
        'the claim old of the ID token must be a string',
      );
  },
);

test.each([-3_600_000, 40_000])(
  'Keycloak: a clock that is off by %i ms is named as the cause',
  async (ms) => {
    const deployed = await deploy('Keycloak with DPoP');
    const { now } = Date;
    const moved = vi.spyOn(Date, 'now').mockImplementation(() => now() + ms);
    onTestFinished(() => moved.mockRestore());
    await expect(byCommand(deployed)).rejects.toMatchObject({
      code: 'request-expired',
      message: expect.stringContaining('the clock of this device'),
    });
  },
);
