/** Tests that a client tries one node after another, because a single node's claims are unsigned. */

import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { fetchWith } from '../../src/client/platforms/node/index.ts';
import { FleetHttp } from '../../src/client/vault/transport/fleet-http.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { PASSCODE } from '../../src/protocol/registration/slot.ts';

const statement = { bytes: Uint8Array.of(1), signature: new Uint8Array(64) };
const credentials = {
  accessToken: new Secret('pass'),
  clientKey: Uint8Array.of(2, ...new Uint8Array(32)),
  method: PASSCODE,
};
const refusal = (code: string) =>
  Response.json({ error: { code, message: 'no', evidence: {}, next: 'nothing' } }, { status: 400 });
const answer = () => Response.json({ said: [], refused: [] });

const hangs = (): Promise<Response> => new Promise(() => undefined);

function through(
  nodes: Readonly<Record<string, () => Response | Promise<Response>>>,
  limitMs = 10_000,
): Promise<unknown> {
  const urls = Object.keys(nodes);
  const fetch = (url: string, { signal }: RequestInit): Promise<Response> => {
    const late = new Promise<never>((_, reject) =>
      signal?.addEventListener('abort', () => reject(signal.reason)),
    );
    return Promise.race([late, Promise.resolve(nodes[new URL(url).origin]!())]);
  };
  return new FleetHttp({ urls, fetch }).call('status', credentials, { request: statement }, limitMs);
}

test('a node that refuses every access token does not stop the client from using the others', async () => {
  for (const code of ['pass-refused', 'malformed', 'request-expired']) {
    expect(await through({ 'https://a': () => refusal(code), 'https://b': answer })).toEqual({
      said: [],
      refused: [],
    });
  }
});

test('the client reports a refusal of the request itself when no node accepts it', async () => {
  const nodes = {
    'https://a': () => refusal('overloaded'),
    'https://b': () => refusal('pass-refused'),
    'https://c': () => refusal('malformed'),
  };
  await expect(through(nodes)).rejects.toMatchObject({ code: 'pass-refused' });
});

test.each(['overloaded', 'rate-limited', 'store-unavailable'])(
  'the client throws %s only if most nodes return that error',
  async (code) => {
    const [same, other] = [() => refusal(code), () => refusal('timeout')];
    await expect(through({ 'https://a': other, 'https://b': same, 'https://c': same })).rejects.toMatchObject(
      { code },
    );
    await expect(through({ 'https://a': same, 'https://b': other })).rejects.toMatchObject({
      code: 'no-quorum',
    });
  },
);

test('the client does not accept an unproven answer that no key is registered', async () => {
  const none = () => refusal('not-found');
  await expect(through({ 'https://a': none, 'https://b': none })).rejects.toMatchObject({
    code: 'no-quorum',
  });
});

test('the client does not blame the access token when one node refuses it and the others are down', async () => {
  const down = () => Promise.reject(new Error('nobody listens'));
  const nodes = { 'https://a': () => refusal('pass-refused'), 'https://b': down, 'https://c': down };
  await expect(through(nodes)).rejects.toMatchObject({ code: 'no-quorum' });
  const away = () => refusal('account-service-away');
  await expect(through({ ...nodes, 'https://b': away, 'https://c': away })).rejects.toMatchObject({
    code: 'account-service-away',
  });
});

test('when one node hangs, the client asks another long before the call times out', async () => {
  const began = performance.now();
  expect(await through({ 'https://a': hangs, 'https://b': answer }, 60_000)).toEqual({
    said: [],
    refused: [],
  });
  expect(performance.now() - began).toBeLessThan(30_000);
});

test('the client uses the first answer that arrives, whichever node it asked first', async () => {
  const slowly = (): Promise<Response> =>
    new Promise((resolve) => setTimeout(() => resolve(answer()), 3_500));
  expect(await through({ 'https://a': slowly, 'https://b': hangs, 'https://c': hangs }, 60_000)).toEqual({
    said: [],
    refused: [],
  });
});

test('a client call ends by its deadline when all nodes hang', async () => {
  await expect(through({ 'https://a': hangs, 'https://b': hangs }, 200)).rejects.toMatchObject({
    code: 'no-quorum',
  });
});

test('the client stops reading an endless answer, and asks the next node', async () => {
  let sent = 0;
  const endless = () =>
    new Response(
      new ReadableStream({
        pull: (controller) => {
          sent += 1;
          if (sent > 640) controller.error(new Error('it was read for ever'));
          else controller.enqueue(new Uint8Array(1 << 16).fill(0x20));
        },
      }),
    );
  expect(await through({ 'https://a': endless, 'https://b': answer })).toEqual({ said: [], refused: [] });
  expect(sent).toBeLessThan(100);
});

test('a node that hangs in the handshake does not keep the program from ending', async () => {
  const server = createServer(() => undefined);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const web = fetchWith();
  const { port } = server.address() as AddressInfo;
  await expect(
    web.fetch(`https://127.0.0.1:${port}/`, { signal: AbortSignal.timeout(50) }),
  ).rejects.toThrow();
  const began = performance.now();
  await web.close();
  expect(performance.now() - began).toBeLessThan(5_000);
  server.close();
});
