/** The sign-in of the web client at the development account service: both sides as they are, over HTTP. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLocalJWKSet, jwtVerify } from 'jose';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { loginJson } from '../../../../src/backup/device/login/login-json.ts';
import { type Provider, refreshLogin } from '../../../../src/backup/device/login/openid.ts';
import { beginSignIn, finishSignIn } from '../../../../src/backup/web/sign-in.ts';
import { clientKeyOf, generateClientKeyPair } from '../../../../src/client/vault/login/client-key.ts';
import {
  publicKeys,
  type RunningAccounts,
  startAccounts,
} from '../../../../src/operator/dev/accounts/service.ts';
import { freePorts } from '../../../../src/operator/local/ports.ts';
import * as v from '../../../../src/protocol/base/schema.ts';
import { clientKeyId } from '../../../../src/protocol/registration/client-key.ts';

const PAGE = 'https://app.example.org';
const BACK = `${PAGE}/vault/`;
let dataDir: string;
let service: RunningAccounts;
let provider: Provider;

beforeAll(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'holdfast-openid-'));
  // The issuer is written into the tokens, so the port must be known before the service starts.
  const [port = 0] = await freePorts(1);
  const issuer = `http://127.0.0.1:${port}`;
  service = await startAccounts({
    host: '127.0.0.1',
    port,
    issuer,
    audience: 'vault',
    dataDir,
    entryFile: '',
    origins: [PAGE],
  });
  provider = { issuer, clientId: 'page', scope: 'openid' };
});
afterAll(async () => {
  await service.close();
  rmSync(dataDir, { recursive: true, force: true });
});

/** What the browser does there: the person types a name, and the service sends the browser back. */
async function visit(to: string, user = 'alice'): Promise<URL> {
  const asked = new URL(to);
  asked.searchParams.set('user', user);
  const { status, headers } = await fetch(asked, { redirect: 'manual' });
  expect(status).toBe(303);
  return new URL(headers.get('location') ?? '');
}

async function signIn() {
  const key = await generateClientKeyPair();
  const { to, pending } = await beginSignIn(provider, key, BACK);
  const back = await visit(to);
  return { key, pending, back, login: await finishSignIn(provider, key, pending, back) };
}

describe('signing in', () => {
  it('issues an access token that is bound to the client key, and renews it later', async () => {
    const { key, login } = await signIn();
    expect(login.name).toBe('alice');
    const again = await refreshLogin(provider, key, login);
    for (const accessToken of [login.accessToken, again?.accessToken ?? '']) {
      const { payload } = await jwtVerify(accessToken, createLocalJWKSet(await publicKeys(dataDir)), {
        ...provider,
        audience: 'vault',
      });
      expect(payload.sub).toBe('alice');
      const { jkt } = payload['cnf'] as { jkt: string };
      expect(Buffer.from(jkt, 'base64url').toString('hex')).toBe(
        clientKeyId((await clientKeyOf(key)).publicKey),
      );
    }
  });

  it('accepts an authorization code only once', async () => {
    const { key, pending, back } = await signIn();
    await expect(finishSignIn(provider, key, pending, back)).rejects.toMatchObject({
      error: 'invalid_grant',
    });
  });

  it('accepts an authorization code only from the page that asked for it', async () => {
    const key = await generateClientKeyPair();
    const [mine, other] = [await beginSignIn(provider, key, BACK), await beginSignIn(provider, key, BACK)];
    const back = await visit(mine.to);
    const stolen = { ...other.pending, state: mine.pending.state };
    await expect(finishSignIn(provider, key, stolen, back)).rejects.toMatchObject({ error: 'invalid_grant' });
  });

  it('does not renew an access token for another client key', async () => {
    const { login } = await signIn();
    expect(await refreshLogin(provider, await generateClientKeyPair(), login)).toBeUndefined();
  });

  it("also ends the provider's session when the page signs the person out", async () => {
    const { key, login } = await signIn();
    const { status, headers } = await fetch(login.endAt ?? '', { redirect: 'manual' });
    expect([status, headers.get('location')]).toEqual([303, BACK]);
    expect(await refreshLogin(provider, key, login)).toBeUndefined();
  });

  it('can be saved and loaded with all its fields, including the logout URL', async () => {
    const { login } = await signIn();
    const { accessToken, ...rest } = login;
    const stored = v.encode(loginJson, login);
    expect(stored).toEqual({ ...rest, pass: accessToken, endAt: expect.any(String) });
    expect(v.parse(loginJson, stored)).toEqual(login);
  });

  it('never redirects to another site after sign-out', async () => {
    const { login } = await signIn();
    const to = new URL(login.endAt ?? '');
    to.searchParams.set('post_logout_redirect_uri', 'https://elsewhere.example.org/');
    const { status, headers } = await fetch(to, { redirect: 'manual' });
    expect([status, headers.get('location')]).toEqual([400, null]);
  });

  it('never sends an authorization code to another site', async () => {
    const { to } = await beginSignIn(
      provider,
      await generateClientKeyPair(),
      'https://elsewhere.example.org/',
    );
    const response = await fetch(`${to}&user=alice`, { redirect: 'manual' });
    expect([response.status, response.headers.get('location')]).toEqual([400, null]);
  });
});
