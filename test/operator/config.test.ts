/** Tests the operator's configuration file. Each refusal names the key. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { type OperatorConfigFile, readOperatorConfig } from '../../src/operator/config.ts';
import { refused } from '../refusal.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-operator-config-'));
afterAll(() => rmSync(folder, { recursive: true }));

const good = {
  stateDir: 'state',
  rootsDir: 'roots',
  token: { module: '/usr/lib/softhsm/libsofthsm2.so', label: 'operator', pinFile: 'pin' },
  release: [{ module: '/usr/lib/softhsm/libsofthsm2.so', label: 'release-1', pinFile: 'release-1.pin' }],
  tls: { certificateFile: 'tls.pem', keyFile: 'tls-key.pem' },
  witness: { url: 'https://witness.example.org', operatorUrl: 'https://witness.example.org:8444' },
  fleets: [
    {
      transcript: 'first-fleet/transcript.jsonl',
      measurements: [
        {
          digest: '3b4c2f6ad0fb8b4c0b7d1f1fb9f3b0d6f5f2f4a7f1e9d0c8b7a6958473625140',
          rebuild: 'npm run release',
        },
      ],
      evidence: [
        {
          about: 'ceremony transcript',
          file: 'first-fleet/transcript.jsonl',
          url: 'https://example.org/first-fleet.jsonl',
        },
      ],
    },
  ],
} satisfies OperatorConfigFile;

function read(value: unknown) {
  const file = join(folder, 'operator.json');
  writeFileSync(file, typeof value === 'string' ? value : JSON.stringify(value));
  return readOperatorConfig(file);
}

test('paths in the configuration are relative to its folder, and keys that are left out have defaults', () => {
  const { stateDir, release, fleets, minCosigners, validDays } = read(good);
  expect([stateDir, release[0]?.pinFile, fleets[0]?.evidence[0]?.file]).toEqual([
    join(folder, 'state'),
    join(folder, 'release-1.pin'),
    join(folder, 'first-fleet/transcript.jsonl'),
  ]);
  expect([release[0]?.key, minCosigners, validDays]).toEqual(['holdfast-release', 1, 180]);
});

describe('the configuration is refused, naming the key:', () => {
  const { stateDir: _, ...forgetful } = good;
  test.each<[string, unknown]>([
    ['stateDir', forgetful],
    ['token.label', { ...good, token: { ...good.token, label: '' } }],
    ['release', { ...good, release: [] }],
    ['tls', { ...good, tls: { certificateFile: 'tls.pem' } }],
    ['tls', { ...good, tls: { ...good.tls, token: good.token } }],
    ['witness.url', { ...good, witness: { ...good.witness, url: 'http://witness.example.org' } }],
    ['validDays', { ...good, validDays: 401 }],
    ['fleets', { ...good, fleets: [] }],
    [
      'fleets.0.measurements.0.digest',
      { ...good, fleets: [{ transcript: 'x', measurements: [{ digest: '00', rebuild: 'x' }] }] },
    ],
    ['the file', { ...good, pin: '1234' }],
    ['the file is not JSON', '{'],
  ])('%s', (key, value) => {
    expect(() => read(value)).toThrow(refused('configuration', `operator.json: ${key}`));
  });
});
