/** Tests `httpStorage` against a server that fails. test/e2e/history.test.ts runs it against a real store. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { type HistoryStorage, httpStorage } from '../../../src/client/history.ts';
import { isRetryable } from '../../../src/client/vault/transport/retryable.ts';

/** Returns a storage whose server gives these answers in order, and then an empty 200. */
async function answering(answers: (number | 'lost' | 'never')[], body = ''): Promise<HistoryStorage> {
  const timeoutMs = answers.includes('never') ? 50 : 60_000;
  const server = createServer((request, response) => {
    const answer = answers.shift();
    if (answer === undefined) response.end();
    else if (answer === 'lost') request.socket.destroy();
    else if (answer !== 'never') response.writeHead(answer).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return httpStorage({
    sign: async () => `http://127.0.0.1:${(server.address() as AddressInfo).port}/?secret`,
    timeoutMs,
  });
}

const put = (storage: HistoryStorage) => storage.put('packs/a', Uint8Array.of(1), {});

it.each([500, 503, 'lost', 'never'] as const)(
  'httpStorage does not retry a put that may still arrive: %s',
  async (answer) => {
    await expect(put(await answering([answer]))).rejects.toMatchObject({
      code: 'unreachable',
      message: expect.not.stringContaining('secret'),
    });
  },
);

it('httpStorage retries a put that the server rejected unprocessed, and a get whose response was lost', async () => {
  await put(await answering([503], '<Code>SlowDown</Code>'));
  const storage = await answering(['lost', 206], 'b');
  expect(await storage.get('packs/a', { offset: 1, length: 1 }, {})).toEqual(Uint8Array.of(98));
});

/** Returns a storage that lists `packs/a` with three bytes, and whose other requests all get this answer. */
function listingButAnswering(status: number, body: string): HistoryStorage {
  const listing =
    '<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>packs/a</Key><Size>3</Size></Contents></ListBucketResult>';
  return httpStorage({
    sign: async ({ operation }) => operation,
    fetch: async (url) => (url === 'list' ? new Response(listing) : new Response(body, { status })),
  });
}

const get = (storage: HistoryStorage, name = 'packs/a') =>
  storage.get(name, { offset: 1, length: 1 }, { retryDelaysMs: [] });

it('httpStorage accepts a whole object, or a 404 without a body, if the listing agrees', async () => {
  expect(await get(listingButAnswering(200, 'abc'))).toEqual(Uint8Array.of(98));
  expect(await get(listingButAnswering(404, ''), 'packs/b')).toBeUndefined();
  expect(await get(listingButAnswering(404, '<Error><Code>NoSuchKey</Code></Error>'))).toBeUndefined();
});

it.each([
  [200, '<?xml version="1.0"?><Error><Code>InternalError</Code></Error>'],
  [200, '{"message":"maintenance"}'],
  [200, ''],
  [404, '<h1>Not Found</h1>'],
  [404, '<Error><Code>NoSuchBucket</Code></Error>'],
])('httpStorage treats the answer %i %s to a download as an outage', async (status, body) => {
  await expect(get(listingButAnswering(status, body))).rejects.toMatchObject({ code: 'unreachable' });
});

it.each([
  [200, '\ufeff<!-- gateway --><html>'],
  [404, 'no such route'],
])('httpStorage does not treat the answer %i %s as a successful deletion', async (status, body) => {
  const deletion = listingButAnswering(status, body).delete('packs/a', { retryDelaysMs: [] });
  await expect(deletion).rejects.toMatchObject({ code: 'unreachable' });
});

it.each([
  [400, '<Code>RequestTimeout</Code>'],
  [403, '<Code>AccessDenied</Code><Message>Request has expired</Message>'],
  [408, ''],
  [500, ''],
])('httpStorage retries a delete after the response %i %s', async (status, body) => {
  await (await answering([status], body)).delete('packs/a', {});
});

it("httpStorage does not mistake a network's login page for a success", async () => {
  await expect(put(await answering([200], '<!DOCTYPE html>'))).rejects.toSatisfy(isRetryable);
});

it("httpStorage names the store's reason in the error for a refusal", async () => {
  await expect(put(await answering([403], '<Code>AccessDenied</Code>'))).rejects.toThrow(
    '403 (AccessDenied)',
  );
});

it.concurrent.for([
  '<html>Sign in to this network</html>',
  '<ListBucketResult><IsTruncated>false</IsTruncated>',
  '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>',
])('httpStorage does not mistake the listing %s for an empty storage', async (body, { expect }) => {
  const storage = httpStorage({ sign: async () => '', fetch: async () => new Response(body) });
  await expect(storage.list('packs/', {})).rejects.toThrow('no complete');
});
