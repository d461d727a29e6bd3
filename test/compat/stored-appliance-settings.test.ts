/** An appliance reads the node.json that its host has stored, which may still have `transparency.thirdParties`. */
import { expect, test } from 'vitest';
import { parseSettings } from '../../src/appliance/settings/settings.ts';
import { utf8 } from '../../src/protocol/base/bytes.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { requireTrusted, verifyBundle } from '../../src/transparency/index.ts';
import { PublishedWorld } from '../transparency/audit/published.ts';

const world = new PublishedWorld();
await world.publish();
const { line } = await world.bundle();
const { entry } = requireTrusted(verifyBundle(line, world.options({ nowMs: Date.now() })));
const nodeWith = (keys: object) => ({
  self: entry.fleets[0]!.nodes[0]!.name,
  entryFile: 'entry.json',
  dataDir: 'data',
  token: { module: '/module.so', label: 'one', pin: { custodians: { ceremony: 'first', socket: 'socket' } } },
  public: { port: 8443, tlsCertificateFile: 'tls.pem', tlsKeyFile: 'tls-key.pem' },
  peer: { port: 8444 },
  peers: {},
  tenants: [{ name: 'example', accountServices: [{ issuer: 'a', audience: 'b', jwksFile: 'jwks.json' }] }],
  transparency: { rootFile: 'root.json', ...keys },
});

function settingsWith(keys: object) {
  const appliance = { url: 'https://host.example', ticket: 'a', sealPin: true, replaced: 0, timeServers: [] };
  const node = nodeWith({ ...keys, freshnessMs: 5 });
  return parseSettings({
    'appliance.json': JSON.stringify(appliance),
    'node.json': JSON.stringify(node),
    'entry.json': entry.line,
    'root.json': 'root',
    'release-keys': 'keys',
  });
}

test.each(['thirdParties', 'minCosigners'])(
  "an appliance's sealed policy digest is the same with the configuration key %s",
  (key) => {
    const settings = settingsWith({ [key]: 2 });
    const log = { rootFile: 'root', thirdParties: 2, freshnessMs: 5, intervalMs: 0 };
    const sealed = [settings.node.name, entry.line, 'keys', log, 'one', null, settings.cards, true];
    expect(settings.sealedPolicyDigest).toBe(hash(utf8(JSON.stringify(sealed))));
  },
);

test('an appliance’s node gets the old key `thirdParties` as `minCosigners`', () => {
  expect(settingsWith({ thirdParties: 2 }).config.transparency).toEqual({
    rootFile: 'root.json',
    freshnessMs: 5,
    minCosigners: 2,
  });
});

test('appliance settings with both `thirdParties` and `minCosigners` are refused', () => {
  expect(() => settingsWith({ thirdParties: 0, minCosigners: 2 })).toThrow('thirdParties');
});
