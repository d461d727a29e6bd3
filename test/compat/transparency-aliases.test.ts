/** `thirdParties` and `words` work beside their standard names, and formats keep them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { parseSettings } from '../../src/appliance/settings/settings.ts';
import { type LearnOptions, learnFleet, loadFleetKeys, memoryKnown } from '../../src/client/index.ts';
import { readConfig } from '../../src/node/core/config/config.ts';
import { readOperatorConfig } from '../../src/operator/config.ts';
import { readDeployment } from '../../src/operator/deployment/file/read.ts';
import { NO_ID, utf8 } from '../../src/protocol/base/bytes.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { logSource, openWeb } from '../../src/transparency/auditor/sources.ts';
import {
  auditBundle,
  auditLog,
  type Check,
  type LogAuditOptions,
  parseRoot,
  type Root,
  reportOf,
  requireTrusted,
  type VerifyOptions,
  verifyBundle,
} from '../../src/transparency/index.ts';
import { makeRequest, readRequest, requestDigest } from '../../src/transparency/witness/partner-files.ts';
import { holdfast } from '../cli/holdfast.ts';
import { example } from '../operator/deployment/example.ts';
import { PublishedWorld } from '../transparency/audit/published.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-transparency-aliases-'));
const web = await openWeb(undefined);
afterAll(async () => {
  await web.close();
  rmSync(folder, { recursive: true });
});

function written(name: string, value: object | string): string {
  writeFileSync(join(folder, name), typeof value === 'string' ? value : JSON.stringify(value));
  return join(folder, name);
}

// One of the root's two cosigners signs the bundle and the log.
const world = new PublishedWorld();
await world.publish();
const logFolder = join(folder, 'log');
await world.writeLog(logFolder);
const { line } = await world.bundle();
const root = world.roots[0]!;
const options = world.options({ nowMs: Date.now() });
const logOptions = { ...options, root, log: logSource(logFolder, web), mirrors: [] };
const ofCosigners = ({ name }: { name: string }) => name === 'third-parties';

test.each([
  [{}, 1],
  [{ minCosigners: 0 }, 0],
  [{ thirdParties: 0 }, 0],
  [{ minCosigners: 2 }, 2],
  [{ thirdParties: 2 }, 2],
  [{ minCosigners: 0, thirdParties: 2 }, 2],
  [{ minCosigners: 2, thirdParties: 0 }, 2],
])('%o requires %i cosigners', async (count, expected) => {
  const verdict = verifyBundle(line, { ...options, policy: { ...count, allowSimulated: false } });
  expect(verdict.trusted).toBe(expected <= 1);
  const { findings } = await auditLog({ ...logOptions, ...count });
  for (const result of [verdict.checks.find(ofCosigners), findings.find(ofCosigners)])
    expect(result?.evidence).toMatchObject({ got: 1, expected });
});

test('results have both the old and the standard field names', () => {
  for (const { message, words } of [
    ...verifyBundle(line, options).checks,
    ...auditBundle(line, options).findings,
  ])
    expect([message, words]).toEqual([expect.any(String), message]);
  const { cosigners, thirdParties } = parseRoot(root);
  expect(cosigners).toHaveLength(2);
  expect(thirdParties).toEqual(cosigners);
});

test('a program builds and reads values with only the old names', () => {
  const policy: LearnOptions['policy'] = { thirdParties: 1, allowSimulated: false };
  const old: VerifyOptions = { ...options, policy };
  const count: number = old.policy.thirdParties satisfies LogAuditOptions['thirdParties'];
  const { cosigners: _, ...rest } = parseRoot(root);
  const roots: Root = rest;
  const check: Check = { name: 'roots', result: 'failed', words: 'My own.', evidence: { count } };
  expect(() => requireTrusted({ ...verifyBundle(line, old), roots, checks: [check] })).toThrow('My own.');
  const findings = [...auditBundle(line, old).findings];
  findings.push({ name: 'own', result: 'bad', words: 'My own.', evidence: {} });
  expect(reportOf(findings, []).outcome).toBe('bad');
});

test('the options of learnFleet may be a class with the old names', async () => {
  class OwnOptions implements LearnOptions {
    root = root;
    urls = ['https://node.example'];
    known = memoryKnown();
    purpose = { kind: 'register' } as const;
    fetch = async () => new Response(line);
    get policy() {
      return { thirdParties: 1, allowSimulated: false };
    }
  }
  const own = new OwnOptions();
  await learnFleet(own);
  expect(await own.known.load()).toMatchObject({ seen: { sequence: 1 } });
});

test('loadFleetKeys takes the store `known`', async () => {
  const known = memoryKnown();
  const profile = { tenant: 'example', root, urls: ['https://node.example'] };
  await loadFleetKeys({ profile, stores: { known: () => known }, fetch: async () => new Response(line) });
  expect(await known.load()).toMatchObject({ seen: { sequence: 1 } });
});

describe('--third-parties', () => {
  const pinned = ['--root', written('root.json', root)];

  test.each([
    ['verify', written('bundle.json', line)],
    ['log', 'audit', '--log', logFolder],
  ])('takes effect in %s, whose JSON findings have `words` and no `message`', async (...command) => {
    for (const flag of ['--third-parties', '--min-cosigners']) {
      const { out } = await holdfast(...command, ...pinned, flag, '2', '--json');
      const found = JSON.parse(out).findings.find(ofCosigners);
      expect(found).toMatchObject({ result: 'bad', words: expect.any(String), evidence: { expected: 2 } });
      expect(found).not.toHaveProperty('message');
    }
  });

  test('can lower the default, is hidden from the help, and is refused together with its new name', async () => {
    const policy = (...args: string[]) => holdfast('log', 'policy', ...pinned, ...args);
    expect((await policy()).out).toContain('group third-parties 1');
    expect((await policy('--third-parties', '0')).out).toContain('all witness operator\n');
    expect((await policy('--help')).out).not.toContain('--third-parties');
    expect((await policy('--third-parties', '2', '--min-cosigners', '0')).err).toContain(
      'cannot be used with',
    );
  });
});

const { entry } = requireTrusted(verifyBundle(line, options));
const token = { module: '/module.so', label: 'one', pinFile: 'pin' };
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
const operator = {
  stateDir: 'state',
  rootsDir: 'roots',
  token,
  release: [token],
  tls: { certificateFile: 'tls.pem', keyFile: 'tls-key.pem' },
  witness: { url: 'https://witness.example', operatorUrl: 'https://witness.example:8444' },
  fleets: [{ transcript: 'transcript.jsonl', measurements: [{ digest: NO_ID, rebuild: 'make' }] }],
};
const readers = {
  node: (keys: object) => readConfig(written('node.json', nodeWith(keys))).transparency,
  operator: (keys: object) => readOperatorConfig(written('operator.json', { ...operator, ...keys })),
  deployment: (keys: object) =>
    readDeployment(
      written('holdfast.yaml', {
        ...example(),
        level: 'logged',
        logged: { witness: 'witness.json', ...keys },
      }),
    ).logged,
};

test.each([
  ['node', 'minCosigners', 2],
  ['operator', 'minCosigners', 2],
  ['deployment', 'cosigners', ['offer.json']],
] as const)('the %s file has either thirdParties or %s', (file, key, value) => {
  const read = readers[file];
  expect(read({ thirdParties: value })).toMatchObject({ [key]: value });
  expect(read({ [key]: value })).toMatchObject({ [key]: value });
  expect(() => read({ thirdParties: value, [key]: value })).toThrow(`either this key or ${key}`);
  expect(() => read({ thirdParties: 'two' })).toThrow('thirdParties: ');
});

test.each(['thirdParties', 'minCosigners'])(
  'a deployment file passes transparency.%s to its nodes',
  (key) => {
    const node = { transparency: { rootFile: 'root.json', [key]: 2 } };
    const logged = { witness: 'witness.json', thirdParties: ['first.json', 'second.json'] };
    const file = written('holdfast.yaml', { ...example(), level: 'logged', logged, node });
    expect(readDeployment(file).node).toEqual(node);
  },
);

test.each(['thirdParties', 'minCosigners'])("an appliance's sealed digest is the same with %s", (key) => {
  const appliance = { url: 'https://host.example', ticket: 'a', sealPin: true, replaced: 0, timeServers: [] };
  const node = nodeWith({ [key]: 2, freshnessMs: 5 });
  const settings = parseSettings({
    'appliance.json': JSON.stringify(appliance),
    'node.json': JSON.stringify(node),
    'entry.json': entry.line,
    'root.json': 'root',
    'release-keys': 'keys',
  });
  const log = { rootFile: 'root', thirdParties: 2, freshnessMs: 5, intervalMs: 0 };
  const sealed = [node.self, entry.line, 'keys', log, 'one', null, settings.cards, true];
  expect(settings.sealedPolicyDigest).toBe(hash(utf8(JSON.stringify(sealed))));
});

test('a request to partners keeps its text and its digest', () => {
  const cosigners = [{ vkey: world.cosigners[0]!.vkey.text, url: 'https://cosigner.example' }];
  const takeover = { roots: [root], statements: [], checkpoint: '', entries: [] };
  const type = 'holdfast/witness-request/v2';
  const text = JSON.stringify({ type, root, client: NO_ID, thirdParties: cosigners, takeover });
  expect(JSON.stringify(makeRequest(parseRoot(root), { client: NO_ID, cosigners, takeover }))).toBe(text);
  expect(requestDigest(readRequest(written('request.json', text)))).toBe(hash(utf8(text)));
});
