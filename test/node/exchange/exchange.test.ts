/**
 * An exchange beside a stock OpenID provider that knows no DPoP, and whose access tokens say nothing. The web
 * client signs in as usual, and nodes take what it gets as an access token for the key of its device.
 */
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exportJWK, SignJWT } from 'jose';
import { afterAll, expect, test } from 'vitest';
import { refreshLogin } from '../../../src/backup/device/login/openid.ts';
import { beginSignIn, finishSignIn } from '../../../src/backup/web/sign-in.ts';
import { clientKeyOf, generateClientKeyPair } from '../../../src/client/vault/login/client-key.ts';
import { nonceFor } from '../../../src/client/vault/login/id-token.ts';
import { accessTokenVerifier } from '../../../src/node/core/login/access-token.ts';
import { issuerKeys } from '../../../src/node/core/login/issuer-keys.ts';
import { type ConfigFile, readConfig } from '../../../src/node/exchange/config.ts';
import { exchangeFor } from '../../../src/node/exchange/exchange.ts';
import { keysIn } from '../../../src/node/exchange/keys.ts';
import { signAsExchange, startExchange } from '../../../src/node/exchange/main.ts';
import { freePorts } from '../../../src/operator/local/ports.ts';
import { verifyDpopProof } from '../../../src/platform/http/dpop.ts';
import { accountId, PASSCODE } from '../../../src/protocol/registration/slot.ts';
import { AUDIENCE, PAGE, startProvider, visit } from '../../e2e/web/provider.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-exchange-'));
const stock = await startProvider({ dPoP: { enabled: false } });
const { issuer } = stock;
const [port = 0] = await freePorts(1);
const url = `http://127.0.0.1:${port}`;
const file = join(folder, 'exchange.json');
const config = {
  port,
  url,
  issuer,
  clientId: 'vault',
  audience: AUDIENCE,
  dataDir: 'data',
  trace: { level: 'error' },
} satisfies ConfigFile;
writeFileSync(file, JSON.stringify(config));
let exchange = await startExchange(readConfig(file));
afterAll(async () => {
  await exchange.close();
  stock.close();
  rmSync(folder, { recursive: true });
});

const provider = { issuer, clientId: 'vault', scope: 'openid offline_access', exchange: url };
const kept = { read: () => undefined, write: () => undefined };
const keys = issuerKeys(
  { url: `${url}/.well-known/jwks.json` },
  { kept, keptMs: 60_000, onTrouble: () => undefined },
);
const service = {
  issuer,
  audience: AUDIENCE,
  clients: ['vault'],
  tenant: 'example',
  keys: keys.find,
  lifeMaxMs: 86_400_000,
};
const accessTokens = accessTokenVerifier('example.org', [service], Date.now);

async function signIn(name: string) {
  const key = await generateClientKeyPair();
  const { to, pending } = await beginSignIn(provider, key, PAGE);
  return { key, login: await finishSignIn(provider, key, pending, await visit(to, name)) };
}

test('the token exchange lets nodes accept logins from a provider that cannot bind them to a device, even after it restarts', async () => {
  const { key, login } = await signIn('alice');
  await exchange.close();
  exchange = await startExchange(readConfig(file));
  const again = await refreshLogin(provider, key, login);
  const { publicKey } = await clientKeyOf(key);
  for (const accessToken of [login.accessToken, again?.accessToken ?? '']) {
    const { place } = await accessTokens.check(accessToken, PASSCODE, publicKey);
    expect(place.account).toBe(accountId('example.org', issuer, 'alice'));
  }
  const { publicKey: other } = await clientKeyOf(await generateClientKeyPair());
  await expect(accessTokens.check(login.accessToken, PASSCODE, other)).rejects.toMatchObject({
    code: 'pass-refused',
  });
});

test('a stolen refresh token gives no access token for another key', async () => {
  const { login } = await signIn('bob');
  expect(await refreshLogin(provider, await generateClientKeyPair(), login)).toBeUndefined();
});

test('the token exchange never relays a refresh token to another login provider, even one that an earlier release issued', async () => {
  const { key, login } = await signIn('dave');
  const sealing = await keysIn(join(folder, 'data'));
  const { refresh, jkt } = await sealing.open(login.refresh ?? '');
  const unnamed = await sealing.seal({ refresh: String(refresh), jkt: String(jkt) });
  const relayed: unknown[] = [];
  const recorder = {
    hasKeys: async () => true,
    verify: async () => undefined,
    relay: async (...call: unknown[]) => void relayed.push(call),
  };
  const { publicKey, privateKey } = key;
  const proof = await new SignJWT({ htm: 'POST', htu: `${url}/token` })
    .setIssuedAt()
    .setProtectedHeader({ alg: 'ES256', typ: 'dpop+jwt', jwk: await exportJWK(publicKey) })
    .sign(privateKey);
  for (const [now, count] of [
    ['https://new.example.org', 0],
    [issuer, 2],
  ] as const) {
    const changed = exchangeFor({ ...readConfig(file), issuer: now, signAs: { issuer } }, recorder, sealing);
    for (const token of [login.refresh ?? '', unnamed])
      await changed.token(
        new URLSearchParams({ client_id: 'vault', grant_type: 'refresh_token', refresh_token: token }),
        proof,
      );
    expect(relayed).toHaveLength(count);
  }
});

test('`exchange sign` gives an access token for any user, and makes no keys of its own', async () => {
  const { publicKey } = await clientKeyOf(await generateClientKeyPair());
  const token = await signAsExchange(readConfig(file), 'erin', nonceFor(publicKey), {});
  const { place } = await accessTokens.check(token, PASSCODE, publicKey);
  expect(place.account).toBe(accountId('example.org', issuer, 'erin'));
  const elsewhere = { ...readConfig(file), dataDir: folder };
  await expect(signAsExchange(elsewhere, 'erin', '', {})).rejects.toThrow('keys.json is missing');
});

test('the exchange does not sign users out when the login provider is busy', async () => {
  const { key, login } = await signIn('carol');
  const busy = () => Response.json({ error: 'slow_down' }, { status: 429 });
  const throttled = {
    ...provider,
    fetch: async (to: string, how: object) => (to.endsWith('/token') ? busy() : fetch(to, how)),
  };
  await expect(refreshLogin(throttled, key, login)).rejects.toMatchObject({ error: 'slow_down' });
  expect(await refreshLogin(provider, key, login)).toHaveProperty('accessToken');
});

test('the exchange accepts a proof from a clock that is a few minutes off, and refuses one with an invalid key', async () => {
  const { privateKey, publicKey } = await generateClientKeyPair();
  const jwk = await exportJWK(publicKey);
  const proof = (aheadSeconds: number, shown: object) =>
    new SignJWT({ htm: 'POST', htu: url, iat: Math.floor(Date.now() / 1000) + aheadSeconds })
      .setProtectedHeader({ alg: 'ES256', typ: 'dpop+jwt', jwk: shown })
      .sign(privateKey);
  for (const aheadSeconds of [-200, 200])
    expect(await verifyDpopProof(await proof(aheadSeconds, jwk), url)).toHaveProperty('jkt');
  expect(await verifyDpopProof(await proof(900, jwk), url)).toEqual({});
  expect(await verifyDpopProof(await proof(0, { ...jwk, x: jwk.y, key_ops: [] }), url)).toEqual({});
});

test('the exchange refuses a request without a proof, or from another application', async () => {
  const ask = async (form: Record<string, string>, headers = {}) => {
    const response = await fetch(`${url}/token`, {
      method: 'POST',
      body: new URLSearchParams(form),
      headers,
    });
    return [response.status, ((await response.json()) as { error: string }).error];
  };
  expect(await ask({ client_id: 'vault', grant_type: 'authorization_code', code: 'any' })).toEqual([
    400,
    'invalid_dpop_proof',
  ]);
  const elsewhere = beginSignIn({ ...provider, clientId: 'other' }, await generateClientKeyPair(), PAGE);
  const { pending } = await elsewhere;
  const back = new URL(`${PAGE}?code=any&state=${pending.state}&iss=${encodeURIComponent(issuer)}`);
  const asked = finishSignIn(
    { ...provider, clientId: 'other' },
    await generateClientKeyPair(),
    pending,
    back,
  );
  await expect(asked).rejects.toMatchObject({ error: 'invalid_client' });
});

test('only the user that runs the exchange can read its keys', () => {
  expect(statSync(join(folder, 'data', 'keys.json')).mode & 0o077).toBe(0);
});
