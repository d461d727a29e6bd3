/**
 * Tests that the web client signs in at an independent, certified OpenID Connect provider (oidc-provider),
 * and that nodes accept its access token. docs/integrate/exchange.md says how to configure such a provider.
 */
import { afterAll, expect, test } from 'vitest';
import { refreshLogin } from '../../../src/backup/device/login/openid.ts';
import { beginSignIn, finishSignIn } from '../../../src/backup/web/sign-in.ts';
import { clientKeyOf, generateClientKeyPair } from '../../../src/client/vault/login/client-key.ts';
import { accessTokenVerifier } from '../../../src/node/core/login/access-token.ts';
import { issuerKeys } from '../../../src/node/core/login/issuer-keys.ts';
import { accountId, PASSCODE } from '../../../src/protocol/registration/slot.ts';
import { AUDIENCE, PAGE, startProvider, visit, WITH_DPOP } from '../../e2e/web/provider.ts';

const { issuer, close } = await startProvider(WITH_DPOP);
afterAll(close);

test("a standard OpenID provider issues access tokens that are bound to the device's key and that nodes accept", async () => {
  const provider = { issuer, clientId: 'vault', scope: 'openid offline_access' };
  const key = await generateClientKeyPair();
  const { to, pending } = await beginSignIn(provider, key, PAGE);
  const login = await finishSignIn(provider, key, pending, await visit(to, 'alice'));
  const again = await refreshLogin(provider, key, login);
  expect([login.subject, again?.subject]).toEqual(['alice', 'alice']);

  const keys = issuerKeys(
    { issuer },
    {
      kept: { read: () => undefined, write: () => undefined },
      keptMs: 60_000,
      onTrouble: () => undefined,
    },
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
  const { publicKey } = await clientKeyOf(key);
  for (const accessToken of [login.accessToken, again?.accessToken ?? '']) {
    const { place } = await accessTokens.check(accessToken, PASSCODE, publicKey);
    expect(place.account).toBe(accountId('example.org', issuer, 'alice'));
  }
  const { publicKey: other } = await clientKeyOf(await generateClientKeyPair());
  await expect(accessTokens.check(login.accessToken, PASSCODE, other)).rejects.toMatchObject({
    code: 'pass-refused',
  });
  const elsewhere = accessTokenVerifier('example.org', [{ ...service, clients: ['another-app'] }], Date.now);
  await expect(elsewhere.check(login.accessToken, PASSCODE, publicKey)).rejects.toMatchObject({
    code: 'pass-refused',
  });
});
