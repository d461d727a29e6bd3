/**
 * Fetching evidence: bytes and time are bounded over all files, addresses must be safe, and nothing is
 * unpacked.
 */
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Connector } from '../../../src/platform/http/client.ts';
import { NO_ID, utf8 } from '../../../src/protocol/base/bytes.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { fetchEvidence } from '../../../src/transparency/witness/admission/fetch.ts';
import { isInternal, isSafeUrl } from '../../../src/transparency/witness/admission/url-guard.ts';

const PAGES: Readonly<Record<string, (response: ServerResponse) => void>> = {
  '/small': (response) => response.end('small'),
  '/large': (response) => response.end('x'.repeat(60_000)),
  '/packed': (response) => response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('small')),
  '/inward': (response) => response.writeHead(302, { location: 'https://127.0.0.2:1/' }).end(),
  '/login': (response) =>
    response.writeHead(302, { location: `${url.replace('//', '//user:secret@')}/small` }).end(),
  '/slow': (response) => response.write('begun'),
  '/broken': (response) => {
    response.writeHead(200, { 'content-length': '100' }).write('half');
    response.destroy();
  },
  '/endless': (response) => {
    const more = () => {
      if (!response.destroyed) response.write('x'.repeat(10_000), () => setImmediate(more));
    };
    more();
  },
};
const server = createServer((request, response) =>
  (PAGES[request.url ?? ''] ?? ((one) => one.writeHead(404).end()))(response),
);
let url = '';
beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => {
  server.close();
  server.closeAllConnections();
});

const LIMITS = { bytesMax: 100_000, limitMs: 60_000, internal: true };
const file = (path: string, attests = false) => ({
  url: path.startsWith('/') ? url + path : path,
  digest: NO_ID,
  about: 'a file',
  attests,
});
const one = async (path: string, limits = LIMITS) =>
  [...(await fetchEvidence([file(path)], limits)).values()][0];

it('fetching evidence returns the digest of each file, and the bytes of attestations only', async () => {
  expect(await one('/small')).toEqual({ digest: hash(utf8('small')) });
  const both = await fetchEvidence([file('/small', true), file('/small')], LIMITS);
  expect(both.get(`${url}/small`)).toEqual({ digest: hash(utf8('small')), bytes: Buffer.from('small') });
  expect(await one('/packed')).toEqual({ digest: hash(gzipSync('small')) });
});

it('fetching evidence stops at the total size limit for all files', async () => {
  expect(await one('/large')).toHaveProperty('digest');
  expect(await one('/endless')).toEqual({ problem: 'the evidence has more than 100000 bytes' });
  const two = await fetchEvidence([file('/large'), { ...file('/large'), url: `${url}/large#again` }], LIMITS);
  expect([...two.values()]).toContainEqual({ problem: 'the evidence has more than 100000 bytes' });
});

it('fetching evidence stops at the total time limit, and says so', async () => {
  expect(await one('/slow', { ...LIMITS, limitMs: 300 })).toEqual({
    problem: 'the time was up: 300 ms for all files',
  });
});

it('fetching evidence reports a file that is truncated, missing or forbidden', async () => {
  expect(await one('/broken')).toHaveProperty('problem');
  expect(await one('/nowhere')).toEqual({ problem: 'the host answered 404' });
  for (const bad of [
    'http://example.org/',
    'ftp://localhost/',
    'file:///etc/passwd',
    'https://user:secret@example.org/',
  ])
    expect(await offline(bad, true), bad).toEqual({
      problem: 'expected an https URL, or http to this machine',
      dialled: [],
    });
});

/** Fetches through a connector that opens no socket, so that a broken guard reaches nothing. */
async function offline(path: string, internal = false) {
  const dialled: string[] = [];
  const connect: Connector = ({ host, lookup }) =>
    new Promise((_, reject) => {
      const dial = (error?: Error | null) => {
        if (!error) dialled.push(host);
        reject(error ?? Object.assign(new Error('offline'), { code: 'OFFLINE' }));
      };
      // As in node:net, only names go through `lookup`. It gets the name's address, because a machine may
      // lack /etc/hosts.
      if (lookup !== undefined && host === 'localhost') lookup('127.0.0.1', { all: true }, dial);
      else dial();
    });
  const [result] = (await fetchEvidence([file(path)], { ...LIMITS, internal }, connect)).values();
  return { ...result, dialled };
}

it.each([
  '/small',
  'https://10.1.2.3/',
  'https://169.254.169.254/',
  'https://[::1]/',
  'https://[::ffff:10.1.2.3]/',
  'https://[fd00::1]/',
  'https://[fec0::1]/',
  'https://[::10.1.2.3]/',
  'https://[2002:a01:203::]/',
  'https://0x7f.1/',
  'https://2130706433/',
  'http://localhost:1/',
])('fetching evidence never contacts the internal address %s', async (path) => {
  expect(await offline(path)).toEqual({
    problem: 'expected an address outside of this network',
    dialled: [],
  });
});

it('fetching evidence contacts a host name of the internal network only if that is allowed', async () => {
  const name = 'https://localhost:1/';
  expect(await offline(name)).toEqual({
    problem: 'the connection failed (an address inside of this network)',
    dialled: [],
  });
  expect(await offline(name, true)).toEqual({
    problem: 'the connection failed (OFFLINE)',
    dialled: ['localhost'],
  });
});

it("fetching evidence follows no redirect to another host, and checks each redirect's address again", async () => {
  expect(await one('/inward')).toEqual({ problem: 'the host redirects to another host, or too often' });
  expect(await one('/login')).toEqual({ problem: 'expected an https URL, or http to this machine' });
});

it('public internet addresses do not count as internal', () => {
  expect(
    ['1.1.1.1', '172.32.0.1', '::ffff:1.1.1.1', '2001:4860::1', '2606:4700::1'].filter(isInternal),
  ).toEqual([]);
});

it.each([
  ['https://example.org/a', true],
  ['http://localhost:1/', true],
  ['http://127.0.0.1/', true],
  ['http://[::1]/', true],
  ['http://127.0.0.2/', false],
  ['http://localhost.example.org/', false],
  ['data:text/plain,x', false],
  ['nonsense', false],
])('the URL %s is safe to fetch: %s', (text, safe) => expect(isSafeUrl(text)).toBe(safe));
