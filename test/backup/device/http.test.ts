/** Tests the CLI's HTTP requests against servers that misbehave. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { openWeb } from '../../../src/backup/device/fleet/http.ts';
import { fromUtf8 } from '../../../src/protocol/base/bytes.ts';
import { readAtMost, whyFetchFailed } from '../../../src/protocol/base/fetch.ts';

const answers: Readonly<Record<string, (response: ServerResponse) => unknown>> = {
  '/agent': (response) => response.end(response.req.headers['user-agent']),
  '/silent': () => undefined,
  '/stalls': (response) => response.write('begun'),
  '/cut': (response) => response.write('begun', () => response.destroy()),
  '/moved': (response) => response.writeHead(307, { location: '/elsewhere' }).end(),
  '/upgrade': (response) => response.writeHead(101, { connection: 'upgrade', upgrade: 'other' }).end(),
};
const server = createServer(({ url = '' }, response) =>
  (answers[url] ?? (() => response.end(url)))(response),
);
let origin = '';

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
});
afterAll(() => void server.close());

/**
 * Fetches the URL, and returns the body or the reason for the failure.
 * @returns the body, or why there is none
 */
async function read(url: string, limitMs = 60_000): Promise<string> {
  const web = openWeb();
  try {
    return fromUtf8(await readAtMost(await web.fetch(url, { signal: AbortSignal.timeout(limitMs) }), 100));
  } catch (error) {
    return whyFetchFailed(error);
  } finally {
    await web.close();
  }
}

it.each(['/silent', '/stalls'])(
  'a request to a server that is %s ends with the reason of its signal',
  async (path) => {
    expect(await read(origin + path, 200)).toContain('timeout');
  },
);

it('an HTTP answer that is truncated is an error', async () => {
  expect(await read(`${origin}/cut`)).toBe('aborted');
});

it('the CLI sends a user agent, as firewalls expect', async () => {
  expect(await read(`${origin}/agent`)).toBe('holdfast');
});

it('the CLI follows no redirect', async () => {
  expect(await read(`${origin}/moved`)).toBe('fetch failed: unexpected redirect');
});

it('a server that switches protocols does not make a command wait', async () => {
  expect(await read(`${origin}/upgrade`)).toMatch(/^fetch failed: /);
});

it('the CLI uses the proxy that the environment names', async () => {
  vi.stubEnv('HTTP_PROXY', origin);
  expect(await read('http://node.example/v1').finally(() => vi.stubEnv('HTTP_PROXY', undefined))).toBe(
    'http://node.example/v1',
  );
});
