/** Tests the witness's configuration file. Each refusal names the key. */
import { chmodSync } from 'node:fs';
import { afterAll, describe, expect, test } from 'vitest';
import { withPin } from '../../../src/hsm/pkcs11/signers.ts';
import { type ConfigFile, readConfig } from '../../../src/transparency/witness/config.ts';
import { refused } from '../../refusal.ts';
import { makeWitnessFolder } from './witness-folder.ts';

const site = makeWitnessFolder();
afterAll(site.remove);

const good = {
  name: 'witness.example.org/w1',
  dataDir: '/var/lib/holdfast-witness',
  token: { module: '/usr/lib/softhsm/libsofthsm2.so', label: 'witness', pinFile: 'pin' },
  public: { port: 443, tlsCertificateFile: 'tls.pem', tlsKeyFile: 'tls-key.pem' },
  log: {
    origin: 'witness.example.org/log',
    rootsDir: 'roots',
    operator: { port: 8444, clients: ['3b4c2f6ad0fb8b4c0b7d1f1fb9f3b0d6f5f2f4a7f1e9d0c8b7a6958473625140'] },
    witnesses: [
      {
        vkey: 'third.example+aabbccdd+BOEuF6EfU9mUSyDprBkmU5XydmLGmw39rK8iBBs1HhLX',
        url: 'https://third.example/w',
      },
    ],
  },
  witnessed: [{ vkey: 'other.example/log+11223344+AcAPkH7sp3X7h+Ljb0U8ZpvYyZTRLdQ6xT2xJkZ0kTRE' }],
} satisfies ConfigFile;

function read(value: unknown) {
  site.write('witness.json', typeof value === 'string' ? value : JSON.stringify(value));
  return readConfig(site.path('witness.json'));
}

test('paths in the configuration are relative to its folder', () => {
  const { dataDir, token, public: all, log } = read(good);
  expect([dataDir, token.pinFile, all.tlsCertificateFile, log?.rootsDir]).toEqual([
    '/var/lib/holdfast-witness',
    site.path('pin'),
    site.path('tls.pem'),
    site.path('roots'),
  ]);
});

test("a cosigner's long ML-DSA-44 key is accepted", () => {
  const witnesses = [{ vkey: `third.example+aabbccdd+${'A'.repeat(1752)}`, url: 'https://third.example/w' }];
  expect(read({ ...good, log: { ...good.log, witnesses } }).log?.witnesses).toMatchObject(witnesses);
});

test('omitted configuration keys have defaults, and a witness without a log only cosigns', () => {
  const { log: _, witnessed: __, ...rest } = good;
  expect(read(rest)).toMatchObject({ trace: { level: 'info' }, shutdownMs: 5000, witnessed: [] });
  expect(read(rest)).not.toHaveProperty('log');
});

describe('the configuration is refused, naming the key:', () => {
  const { name: _, ...nameless } = good;
  test.each<[string, unknown]>([
    ['name', nameless],
    ['name', { ...good, name: 'a+b' }],
    ['token.label', { ...good, token: { ...good.token, label: '' } }],
    ['public.port', { ...good, public: { ...good.public, port: 70_000 } }],
    ['public.tlsKeyFile', { ...good, public: { port: 1, tlsCertificateFile: 'tls.pem' } }],
    ['log.origin', { ...good, log: { ...good.log, origin: 'a b' } }],
    ['log.operator.clients', { ...good, log: { ...good.log, operator: { port: 1, clients: 'everybody' } } }],
    ['log.operator.clients.0', { ...good, log: { ...good.log, operator: { port: 1, clients: ['00'] } } }],
    [
      'log.witnesses.0.url',
      { ...good, log: { ...good.log, witnesses: [{ vkey: 'x', url: 'http://third.example' }] } },
    ],
    ['the file', { ...good, pin: '1234' }],
    ['the file is not JSON', '{'],
  ])('%s', (key, value) => {
    expect(() => read(value)).toThrow(refused('configuration', `witness.json: ${key}`));
  });

  test('a PIN file that is missing or that others may read', async () => {
    const config = read(good);
    const traced: string[] = [];
    const told = (_: object, message: string) => traced.push(message);
    const obtaining = { logger: { info: told, warn: told }, stop: new AbortController().signal };
    site.write('pin', '123456\n');
    expect((await withPin(config.token, obtaining)).pin.reveal()).toBe('123456');
    expect(traced).toEqual(['the PIN of the token is in a file, so a copy of this disk gives it']);
    chmodSync(site.path('pin'), 0o640);
    await expect(withPin(config.token, obtaining)).rejects.toThrow(/token.pinFile: others may read/);
    site.write('pin', '\n');
    chmodSync(site.path('pin'), 0o600);
    await expect(withPin(config.token, obtaining)).rejects.toThrow(/token.pinFile: .* is empty/);
  });
});
