/**
 * Tests the ceremonies, cards and generated files of a deployment whose sites have their own custodians.
 * test/docs/production-guide.test.ts runs such a fleet.
 * @needs kubectl
 */

import { execFileSync } from 'node:child_process';
import {
  createWriteStream,
  existsSync,
  globSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { SOFTHSM_MODULE } from '../../../../src/hsm/provisioning/locations.ts';
import { readConfig } from '../../../../src/node/core/config/config.ts';
import { collect, packRelease } from '../../../../src/node/release/archive.ts';
import { readCards } from '../../../../src/operator/ceremony/cards/print.ts';
import { openShares } from '../../../../src/operator/ceremony/cards/share-files.ts';
import { kindOf } from '../../../../src/operator/ceremony/plans/kinds.ts';
import { requireTokens } from '../../../../src/operator/ceremony/run/preflight.ts';
import { runCeremony } from '../../../../src/operator/ceremony/run/run.ts';
import { firstParameters } from '../../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { CeremonyHistory } from '../../../../src/operator/deployment/ceremonies/history.ts';
import {
  custodyParameters,
  newKeyParameters,
  signParameters,
  spareParameters,
} from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import { certifyHosts } from '../../../../src/operator/deployment/certificates/certificates.ts';
import { formerCustodians } from '../../../../src/operator/deployment/custodians/former-custodians.ts';
import { readDeployment } from '../../../../src/operator/deployment/file/read.ts';
import { generate } from '../../../../src/operator/deployment/generate.ts';
import { readRelease } from '../../../../src/operator/deployment/release/release.ts';
import { holdfast } from '../../../cli/holdfast.ts';
import { codeBlocks } from '../../../docs/pages.ts';
import { FACTS, layOut } from '../../../node/release/small.ts';
import { ScriptedPrompter } from '../../ceremony/prompter.ts';
import { example, save } from '../example.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-deployment-'));
const at = (path: string) => join(folder, path);
const read = (path: string) => readFileSync(at(path), 'utf8');
const prompter = new ScriptedPrompter();
const file = example((name) => prompter.keyOf(name));
const KUBECTL = join(import.meta.dirname, '../../../../node_modules/.conda/bin/kubectl');

function build(version: string): Promise<void> {
  const root = layOut(folder);
  rmSync(at('release.tar'), { force: true });
  return pipeline(
    packRelease(root, collect(root, { ...FACTS, version })),
    createWriteStream(at('release.tar')),
  );
}

async function load(changes = {}) {
  const deployment = readDeployment(save(folder, { ...file, ...changes }));
  const softHsms = new Map([['node-3', at('ceremonies/1-deployment/node-3')]]);
  return {
    deployment,
    ceremonies: new CeremonyHistory(deployment),
    release: await readRelease(deployment),
    softHsms,
  };
}

async function generated(changes = {}): Promise<void> {
  const { deployment, ceremonies, release } = await load(changes);
  generate(deployment, ceremonies, release);
}

const hold = (name: string, parameters: unknown) =>
  runCeremony({
    kind: name.slice(2),
    folder: at(`ceremonies/${name}`),
    parameters,
    prompter,
    shares: [at('ceremonies')],
  });

beforeAll(async () => {
  await build('1.0.0');
  for (const site of file.sites.slice(1)) site.spare = undefined;
  const { deployment, release } = await load();
  const parameters = firstParameters(deployment, release, Date.now());
  prompter.refuse = /will be able to open every share/;
  await expect(hold('1-deployment', parameters)).rejects.toMatchObject({ code: 'not-confirmed' });
  expect((await load()).ceremonies.unfinished?.plan).toBe('deployment');
  prompter.excused = { by: { role: 'operator', name: 'Ada' }, text: 'a break' };
  await hold('1-deployment', parameters);
  await generated();
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('an interrupted first ceremony resumes with the cards, and ends with a signed release and a spare', async () => {
  const verified = await holdfast('release', 'verify', at('release.tar'), '--key', at('release-keys'));
  expect(verified.out).toContain('good: release 1.0.0');
  const { ceremonies } = await load();
  expect(ceremonies.all[0]?.verified?.successions).toHaveLength(1);
  expect(readConfig(at('hosts/node-1/etc/node.json')).peers).toEqual({
    'node-2': 'east.example:8444',
    'node-3': 'west.example:8444',
  });
  expect(globSync('sheets/*', { cwd: folder })).toHaveLength(12);
});

test("a card decrypts only its own site's shares, and a host has only the shares of its active token", async () => {
  const card = prompter.cardsOf.get('Fay north')!;
  const open = (token: string, where: string) =>
    openShares(card, [{ ceremony: 'vault.example', token }], [at(where)]);
  expect(readCards(await open('node-1', 'hosts/node-1/etc'))).toMatchObject([
    { token: 'node-1', pin: 'user', custodian: 'Fay north' },
    { token: 'node-1', pin: 'security officer' },
  ]);
  expect(readCards(await open('node-1-spare-1', 'ceremonies'))).toHaveLength(2);
  await expect(open('node-1-spare-1', 'hosts/node-1/etc')).rejects.toMatchObject({ code: 'missing' });
  await expect(open('node-2', 'ceremonies')).rejects.toThrow(/does not open node-2.*Fay east/);
});

test('a spare can be added to a site later, without new cards', async () => {
  const cards = new Map(prompter.cardsOf);
  file.sites[2].spare = { module: 'softhsm' };
  const context = await load();
  expect(() => spareParameters(context, 'node-1')).toThrow(/has a spare/);
  expect(() => spareParameters({ ...context, softHsms: new Map() }, 'node-3')).toThrow(/--softhsm node-3=/);
  await hold('2-prepare-spare', spareParameters(context, 'node-3'));
  await generated();
  expect(prompter.cardsOf).toEqual(cards);
  expect(existsSync(at('hosts/node-3/etc/node-3.succession.json'))).toBe(true);
});

test('a new release reaches the hosts only after the custodians signed it', async () => {
  await build('1.1.0');
  await expect(generated()).rejects.toThrow(/holdfast deploy sign/);
  const context = await load();
  await hold('3-release-signing', signParameters(context, context.release));
  await generated();
  expect(read('hosts/node-2/manifest.note')).toContain('1.1.0');
});

test('replacing a custodian revokes the old card for both the active token and the spare', async () => {
  const old = prompter.cardsOf.get('Fay west')!;
  const left = (changes = {}) =>
    load(changes).then(({ deployment, ceremonies }) => formerCustodians(deployment, ceremonies));
  expect(await left()).toEqual([]);
  const [first, ...others] = file.people.custodians;
  expect(await left({ people: { ...file.people, custodians: ['Newcomer', ...others] } })).toEqual([
    expect.stringMatching(`^Cards of ${first}, .*"holdfast deploy custody release"`),
  ]);
  file.sites[2].custodians[0] = 'Ida west';
  expect(await left()).toEqual([
    expect.stringMatching(/Fay west.* open node-3, node-3-spare-1: run "holdfast deploy custody node-3"/),
  ]);
  await hold('4-change-custody', custodyParameters(await load(), 'node-3'));
  expect(await left()).toEqual([]);
  await generated();
  const { ceremony = '' } = readConfig(at('hosts/node-3/etc/node.json')).token.pin?.custodians ?? {};
  for (const [token = '', where = ''] of [
    ['node-3', 'hosts/node-3/etc'],
    ['node-3-spare-1', 'ceremonies'],
  ]) {
    const open = (card: string) => openShares(card, [{ ceremony, token }], [at(where)]);
    expect(readCards(await open(prompter.cardsOf.get('Ida west')!))).toHaveLength(2);
    await expect(open(old)).rejects.toThrow(/needs the newest card/);
  }
  expect(globSync('sheets/{fay,ida}-west.txt', { cwd: folder })).toEqual(['sheets/ida-west.txt']);
});

test('a new release key is made without the old token, and the old signatures are then refused', async () => {
  const old = read('release-keys');
  rmSync(at('ceremonies/1-deployment/code-1/tokens'), { recursive: true });
  await hold('5-release-signing', newKeyParameters(await load()));
  await generated();
  const keys = 'hosts/node-1/etc/release-keys';
  expect(read(keys)).not.toBe(old);
  expect(await holdfast('release', 'verify', at('release.tar'), '--key', at(keys))).toMatchObject({
    code: 0,
  });
  await build('1.0.0');
  await expect(generated()).rejects.toThrow(/holdfast deploy sign/);
  await build('1.1.0');
});

test("generating files fails if the fleet's name has changed, or a share file is damaged", async () => {
  await expect(generated({ name: 'other.example' })).rejects.toThrow(
    /name: the fleet was made with "vault.example"/,
  );
  const shares = 'ceremonies/1-deployment/node-2.shares.json';
  const before = read(shares);
  writeFileSync(at(shares), before.replace('Fay', 'Kay'));
  await expect(generated()).rejects.toThrow(/node-2.shares.json is missing, or differs/);
  writeFileSync(at(shares), before);
});

test('a tls.caFile that contains a private key is refused', async () => {
  writeFileSync(at('both.pem'), '-----BEGIN PRIVATE KEY-----');
  await expect(generated({ tls: { caFile: 'both.pem' } })).rejects.toThrow(
    /tls.caFile: .* has a private key/,
  );
});

test('with tls.caKeyFile, a node gets a certificate only when renewal is due, and a wrong CA key is refused', async () => {
  expect(await holdfast('init', '--file', at('other.yaml'), '--authority')).toMatchObject({ code: 0 });
  expect((await holdfast('init', '--file', at('third.yaml'), '--authority')).err).toContain('ca.pem exists');
  const certified = async (caKeyFile: string) => {
    await certifyHosts((await load({ tls: { caFile: 'ca.pem', caKeyFile } })).deployment);
    return read('hosts/node-2/tls.pem');
  };
  await holdfast('ceremony', 'key', '--out', at('other.key'));
  for (const wrong of ['other.key', 'ca.pem'])
    await expect(certified(wrong)).rejects.toThrow(/tls.caKeyFile: expected the P-256 key of ca.pem/);
  const first = await certified('ca-key.pem');
  const check = ['-x509_strict', '-CAfile', at('ca.pem'), '-verify_hostname', 'east.example'];
  execFileSync('openssl', ['verify', ...check], { input: first });
  expect(await certified('taken-offline.pem')).toBe(first);

  vi.setSystemTime(Date.now() + 700 * 86_400_000);
  onTestFinished(() => void vi.useRealTimers());
  expect(await certified('ca-key.pem')).not.toBe(first);
});

test('a token that is missing or not blank stops a ceremony before it begins', async () => {
  const context = await load();
  const own = at('ceremonies/1-deployment/node-2');
  const wanted = custodyParameters({ ...context, softHsms: new Map([['node-2', own]]) }, 'node-2');
  await requireTokens(kindOf('change-custody'), wanted, folder);
  const mixedUp = custodyParameters({ ...context, softHsms: new Map([['node-1', own]]) }, 'node-1');
  await expect(requireTokens(kindOf('change-custody'), mixedUp, folder)).rejects.toThrow(
    /nothing was done: the token node-1: it is not there/,
  );
  const used = { path: SOFTHSM_MODULE, environment: { SOFTHSM2_CONF: join(own, 'softhsm2.conf') } };
  const { deployment, release } = await load({
    modules: { used },
    signing: { module: 'used', label: 'node-2' },
  });
  await expect(
    requireTokens(kindOf('deployment'), firstParameters(deployment, release, 0), folder),
  ).rejects.toThrow(/the token code-1: it is initialised, and must be blank/);
});

test("the manual's sample module gets its files, device, group and variables under systemd and Compose", async () => {
  const { modules } = parse(codeBlocks('docs/operate/hsm.md', 'yaml')[0]!);
  const sites = file.sites.map((site: object, slot: number) => ({
    ...site,
    token: { module: 'vendor', slot },
  }));
  await generated({ modules, sites });
  expect(read('hosts/node-1/units/holdfast-core.service.d/module.conf')).toContain(
    'ReadWritePaths=/var/log/vendor\nDeviceAllow=/dev/vendor0 rw\nSupplementaryGroups=hsm\n',
  );
  expect(JSON.parse(read('hosts/node-1/etc/node.json')).tokenTimeoutSeconds).toBe(60);
  await generated({ modules, sites, runtime: 'compose', image: 'localhost/holdfast' });
  expect(parse(read('hosts/node-1/compose.yaml')).services.core).toMatchObject({
    volumes: expect.arrayContaining([
      '/var/log/vendor:/var/log/vendor',
      '/etc/vendor.conf:/etc/vendor.conf:ro',
    ]),
    group_add: [expect.stringContaining('HOLDFAST_GID_hsm:-hsm')],
    devices: ['/dev/vendor0'],
    environment: { VENDOR_CONF: '/etc/vendor.conf', HOLDFAST_HSM_TIMEOUT_SECONDS: '60' },
  });
});

const DIGEST = `sha256:${'ab'.repeat(32)}`;

test.for(['registry.example/holdfast:1', 'holdfast', 'localhost:5000/holdfast'])(
  'the image %s is refused, because a registry could replace it',
  async (image) => {
    await expect(generated({ runtime: 'compose', image })).rejects.toThrow('Name it by its digest');
  },
);

test("the Compose file publishes the site's ports, and mounts the token only into the core", async () => {
  await generated({ runtime: 'compose', image: `registry.example/holdfast@${DIGEST}` });
  const { core, server } = parse(read('hosts/node-1/compose.yaml')).services;
  expect(server.ports).toEqual(['443:8443', '8444:8444', '127.0.0.1:9464:9464']);
  expect([core, server].map(({ volumes }) => volumes.includes('core:/var/lib/holdfast'))).toEqual([
    true,
    false,
  ]);
});

test.runIf(existsSync(KUBECTL))("kubectl builds a host's folder", async () => {
  const modules = { hsm: { path: '/opt/hsm.so', environment: { HSM_CONF: '/opt/hsm.conf' } } };
  const sites = file.sites.map((site: object, slot: number) => ({ ...site, token: { module: 'hsm', slot } }));
  await generated({
    runtime: 'kubernetes',
    image: `registry.example:5000/holdfast@${DIGEST}`,
    modules,
    sites,
  });
  writeFileSync(at('hosts/node-1/tls.pem'), 'a certificate');
  const built = execFileSync(KUBECTL, ['kustomize', at('hosts/node-1')], { encoding: 'utf8' });
  for (const part of [
    `image: registry.example:5000/holdfast@${DIGEST}`,
    'node-1.shares.json',
    'name: HSM_CONF',
    'tls.crt:',
  ])
    expect(built).toContain(part);
  expect(built.indexOf('name: sockets')).toBeLessThan(built.indexOf('name: core\n'));
});
