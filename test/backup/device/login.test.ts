/**
 * Tests that a device signs in at a stock OpenID provider with a code in a browser, and then gets access
 * tokens without the user. The tokens are bound to the device's key, and nodes accept them.
 */

import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { credentialsOf } from '../../../src/backup/device/login/login.ts';
import { accessTokenVerifier } from '../../../src/node/core/login/access-token.ts';
import { issuerKeys } from '../../../src/node/core/login/issuer-keys.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { clientKeyJwk } from '../../../src/protocol/registration/client-key.ts';
import { accountId, PASSCODE } from '../../../src/protocol/registration/slot.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { ownClock } from '../../e2e/clock.ts';
import { AUDIENCE, startProvider, visit, WITH_DPOP } from '../../e2e/web/provider.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-login-'));
const { issuer, close } = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
afterAll(() => {
  close();
  rmSync(folder, { recursive: true });
});

const home = new DeviceHome(join(folder, 'home'));
async function enter() {
  const { clientKey: keyOfDevice, login } = credentialsOf(home, await home.load(), fetch);
  const clientKey = await keyOfDevice();
  const accessToken = await login({ nonce: '', clientKey: clientKeyJwk(clientKey.publicKey) });
  return { clientKey, accessToken: new Secret(accessToken) };
}
const kept = { read: () => undefined, write: () => undefined };
const keys = issuerKeys({ issuer }, { kept, keptMs: 60_000, onTrouble: () => undefined });
const service = {
  issuer,
  audience: AUDIENCE,
  clients: ['vault'],
  tenant: 'example',
  keys: keys.find,
  lifeMaxMs: 86_400_000,
};
const accessTokens = accessTokenVerifier('example.org', [service], Date.now);

test('holdfast setup signs in by a code in any browser', async () => {
  const profile = join(folder, 'profile.json');
  const accounts = { issuer, clientId: 'vault' };
  writeFileSync(
    profile,
    JSON.stringify({ entryFile: 'entry.json', accounts, tenant: 'example', allowSimulated: true }),
  );
  const setup = spawn(process.execPath, [MAIN, 'setup', '--profile', profile, '--home', home.path]);
  let said = '';
  const url = new Promise<string>((resolve) => {
    setup.stderr.on('data', (chunk) => {
      said += chunk;
      const [found] = /http:\S+/.exec(said) ?? [];
      if (found !== undefined) resolve(found);
    });
  });
  const ended = new Promise((resolve) => setup.once('close', resolve));
  await Promise.race([url, ended]);
  expect(said).toMatch(/open this page .* http:/s);
  await visit(await url, 'alice');
  expect(await ended, said).toBe(0);
  expect((await home.load()).user).toBe('alice');
});

test("after sign-in, commands get access tokens for this device's key, and concurrent commands renew the login only once", async () => {
  const first = await enter();
  const before = await home.login();
  await home.saveLogin({ ...before!, login: { ...before!.login, untilMs: 0 } });
  const entered = [first, ...(await Promise.all([enter(), enter(), enter()]))];
  for (const { accessToken, clientKey } of entered) {
    const { place } = await accessTokens.check(accessToken.reveal(), PASSCODE, clientKey.publicKey);
    expect(place.account).toBe(accountId('example.org', issuer, 'alice'));
  }
  expect(new Set(entered.map(({ accessToken }) => accessToken.reveal())).size).toBe(2);
});

test('a device whose clock is ten minutes off is told so, and not that the provider is unavailable', async () => {
  const env = { ...process.env, ...ownClock(join(folder, 'clock'), -600).environment };
  const args = [MAIN, 'setup', '--profile', join(folder, 'profile.json'), '--home', join(folder, 'slow')];
  await expect(promisify(execFile)(process.execPath, args, { env })).rejects.toThrow(
    /error: request-expired: .* is (59|60)\d s slow/,
  );
});

test('a command reports that the login has ended', async () => {
  const before = await home.login();
  await home.saveLogin({ ...before!, login: { ...before!.login, untilMs: 0, refresh: 'other' } });
  await expect(enter()).rejects.toMatchObject({
    code: 'pass-refused',
    message: expect.stringContaining('run holdfast setup again'),
  });
  close();
  await expect(enter()).rejects.toMatchObject({ code: 'account-service-away' });
});
