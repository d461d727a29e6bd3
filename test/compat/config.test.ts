/** Configuration keys of earlier releases mean what they meant then. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readConfig } from '../../src/node/core/config/config.ts';
import { rulesOf } from '../../src/node/core/config/tenants.ts';
import { toBase64url } from '../../src/protocol/base/bytes.ts';
import { readConfig as readWitnessConfig } from '../../src/transparency/witness/config.ts';
import { newClientKey } from '../node/server/http/passes.ts';
import { refused } from '../refusal.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-old-config-'));
afterAll(() => rmSync(folder, { recursive: true }));

function written(value: unknown): string {
  const file = join(folder, 'config.json');
  writeFileSync(file, JSON.stringify(value));
  return file;
}

const token = { module: '/usr/lib/softhsm/libsofthsm2.so', label: 'one', pinFile: 'pin' };
const listener = { port: 8443, tlsCertificateFile: 'tls.pem', tlsKeyFile: 'tls-key.pem' };
const node = {
  self: 'node-1',
  entryFile: 'entry.json',
  dataDir: 'data',
  token,
  public: listener,
  peer: { port: 8444 },
  peers: {},
};
const service = { issuer: 'accounts', audience: 'holdfast', jwksFile: 'jwks.json' };
const passes = { ...service, tenant: 'example' };
const tenant = { name: 'example', accountServices: [service] };
const keys = [toBase64url(newClientKey()), toBase64url(newClientKey())];

test('the old keys passes and guessDelaysMs configure the only tenant', () => {
  const { tenants } = readConfig(written({ ...node, passes, guessDelaysMs: [0, 7_000] }));
  expect(tenants).toMatchObject([
    { name: 'example', accountServices: [{ ...service, jwksFile: join(folder, 'jwks.json') }] },
  ]);
  expect(rulesOf(tenants)('example').guessDelaysMs).toEqual([0, 7_000]);
});

test('without guessDelaysMs the delays are the default ones, and an empty list means none', () => {
  const delays = (more: object) =>
    readConfig(written({ ...node, passes, ...more })).tenants[0]?.guessDelaysMs;
  expect(delays({})).toEqual([0, 0, 0, 60_000, 300_000, 900_000, 3_600_000]);
  expect(delays({ guessDelaysMs: [] })).toEqual([]);
});

test('tenants[].keys serves as both supportKeys and erasureKeys', () => {
  expect(readConfig(written({ ...node, tenants: [{ ...tenant, keys }] })).tenants).toMatchObject([
    { supportKeys: keys, erasureKeys: keys },
  ]);
});

test('a catch-up interval above the limit is capped at the limit', () => {
  expect(
    readConfig(written({ ...node, passes, timing: { catchUpIntervalMs: 60_000 } })).timing.catchUpIntervalMs,
  ).toBe(20_000);
});

test.each([
  [0, []],
  [2, 2],
  [['10.0.0.0/8'], ['10.0.0.0/8']],
])('public.proxies of a node and a witness may be %j', (proxies, read) => {
  const given = { ...listener, proxies };
  expect(readConfig(written({ ...node, passes, public: given })).public.proxies).toEqual(read);
  expect(
    readWitnessConfig(written({ name: 'w.example', dataDir: 'data', token, public: given })).public.proxies,
  ).toEqual(read);
});

test.each<[string, object]>([
  ['passes: expected either this key or tenants', { passes, tenants: [tenant] }],
  ['guessDelaysMs: expected either this key or tenants', { guessDelaysMs: [], tenants: [tenant] }],
  ['passes: expected an object', { guessDelaysMs: [] }],
  ['passes: Unrecognized key: "isuer"', { passes: { ...passes, isuer: 'accounts' } }],
  ['passes.tenant', { passes: service }],
  [
    'passes.jwksUrl',
    { passes: { ...passes, jwksFile: undefined, jwksUrl: 'http://accounts.example.org/jwks' } },
  ],
  ['guessDelaysMs.1', { passes, guessDelaysMs: [0, -1] }],
  [
    'tenants.0.keys: expected either this key or supportKeys',
    { tenants: [{ ...tenant, keys, erasureKeys: [] }] },
  ],
  ['tenants.0.keys: expected two keys', { tenants: [{ ...tenant, keys: keys.slice(1) }] }],
  ['public.proxies', { passes, public: { ...listener, proxies: -1 } }],
])('an error names the key as the file spells it: %s', (message, more) => {
  expect(() => readConfig(written({ ...node, ...more }))).toThrow(
    refused('configuration', `config.json: ${message}`),
  );
});
