/** The keys of account services, which come from a real HTTP server that is taken away. */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { accessTokenVerifier } from '../../../../src/node/core/login/access-token.ts';
import { issuerKeys } from '../../../../src/node/core/login/issuer-keys.ts';
import { PASSCODE } from '../../../../src/protocol/registration/slot.ts';
import { claims, issuerWith, newClientKey, newIssuer } from './passes.ts';

const issuer = await newIssuer();
const nextIssuer = await newIssuer('two');
let published = issuer;
const clientKey = newClientKey();
let disk: string | undefined;
let server: Server;
let url: string;
let asked = 0;
let isFull = false;

beforeEach(async () => {
  disk = undefined;
  published = issuer;
  asked = 0;
  server = createServer((_, response) => {
    asked += 1;
    response.setHeader('content-type', 'application/json').end(JSON.stringify(published.jwks));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/jwks`;
});
afterEach(() => takeAway());

const takeAway = async () => {
  server.closeAllConnections();
  if (server.listening) await new Promise((resolve) => server.close(resolve));
};

/** A node that has just started. */
function startedNode(keptMs = 60_000) {
  const told: (string | undefined)[] = [];
  const kept = {
    read: () => disk,
    write: (text: string) => {
      if (isFull) throw new Error('ENOSPC');
      disk = text;
    },
  };
  const keys = issuerKeys({ url }, { kept, keptMs, onTrouble: (why) => told.push(why) });
  const accessTokens = accessTokenVerifier(
    'example',
    [issuerWith(issuer.jwks, { keys: keys.find })],
    Date.now,
  );
  return {
    told,
    keys,
    logIn: async (by = issuer) =>
      accessTokens.check(await by.sign(claims(clientKey, Date.now())), PASSCODE, clientKey),
  };
}

/** Makes the kept keys older. */
function age(byMs: number): void {
  const { uat, jwks } = JSON.parse(disk ?? '');
  disk = JSON.stringify({ jwks, uat: uat - byMs });
}

test('issuer keys are fetched once, and cached', async () => {
  const node = startedNode();
  await node.logIn();
  await node.logIn();
  expect(asked).toBe(1);
  expect(node.keys.fetchedMs()).toBeGreaterThan(Date.now() - 60_000);
});

test('issuer keys stay valid while the account service is down, even if the node restarts', async () => {
  await startedNode().logIn();
  await takeAway();
  const node = startedNode();
  await expect(node.keys.refresh()).rejects.toMatchObject({ code: 'account-service-away' });
  expect(node.keys.trouble()).toMatch(/^fetch failed: ./);
  expect(node.told).toEqual([node.keys.trouble()]);
  await expect(node.logIn()).resolves.toBeDefined();
});

test('issuer keys work even if they cannot be written to disk', async () => {
  isFull = true;
  const node = startedNode();
  await expect(node.logIn()).resolves.toBeDefined();
  expect([node.keys.trouble(), disk]).toEqual([undefined, undefined]);
  isFull = false;
  await node.logIn();
  expect(disk).toBeDefined();
});

test('issuer keys may rotate: an access token signed by a new key is accepted at once, and one by a withdrawn key is not', async () => {
  const node = startedNode();
  await node.logIn();
  published = nextIssuer;
  // Unknown keys are looked up once a second.
  await expect
    .poll(() => node.logIn(nextIssuer).catch(() => 'refused'), { timeout: 10_000 })
    .not.toBe('refused');
  await expect(startedNode().logIn()).rejects.toMatchObject({ code: 'pass-refused' });
});

test('cached issuer keys expire after the configured time, and the error says why', async () => {
  await startedNode().logIn();
  await takeAway();
  age(120_000);
  await expect(startedNode().logIn()).rejects.toMatchObject({ code: 'account-service-away' });
});

test('issuer keys are fetched again if the clock was ahead when they were fetched, so that a withdrawn key is refused', async () => {
  await startedNode().logIn();
  age(-365 * 86_400_000);
  published = nextIssuer;
  const node = startedNode();
  await expect(node.logIn(nextIssuer)).resolves.toBeDefined();
  await expect(node.logIn()).rejects.toMatchObject({ code: 'pass-refused' });
});

test('issuer keys are fetched if none are cached, or if another release cached them in another format', async () => {
  disk = '{"keys":[]}';
  await expect(startedNode().logIn()).resolves.toBeDefined();
  await takeAway();
  disk = undefined;
  await expect(startedNode().logIn()).rejects.toMatchObject({ code: 'account-service-away' });
});
