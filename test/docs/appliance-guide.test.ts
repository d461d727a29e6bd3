/**
 * Runs the commands of the production guide with the changes of docs/operate/appliance.md, at three machines in QEMU.
 * @needs appliance
 * @needs build
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { callAgent } from '../../src/appliance/operator-client/client.ts';
import { OUTSIDE } from '../../src/operator/dev/fleet/vm.ts';
import { manufactureTpm, vendorCertificatesIn } from '../../src/operator/dev/simulation/software-tpm.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import * as v from '../../src/protocol/exports/schema.ts';
import { MAIN } from '../cli/holdfast.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { Machine, Room, user } from './machines.ts';
import { codeBlocks, commandsUnder, ROOT } from './pages.ts';

const [GUIDE, CHANGES] = ['docs/operate/production.md', 'docs/operate/appliance.md'];
const [makeKey = '', build = '', install = '', give = ''] = commandsUnder(CHANGES, 'Set up a fleet');
const PATIENT = { timeout: 1_200_000, interval: 5_000 };

const folder = mkdtempSync(join(tmpdir(), 'holdfast-appliance-guide-'));
const operator = new Machine(join(folder, 'operator'), ROOT);
const vault = (...parts: string[]) => join(operator.home, 'vault', ...parts);
const room = new Room();
const ports = await freePorts(12);
const sites = [0, 1, 2].map((i) => {
  const [clients, peer, metrics, agent] = ports.slice(4 * i);
  return { name: `node-${i + 1}`, clients, peer, metrics, agent, url: `https://127.0.0.1:${agent}` };
});
type Site = (typeof sites)[number];
const machines = new Map<Site, ChildProcess>();
let provider: Awaited<ReturnType<typeof startProvider>>;

beforeAll(async () => {
  provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
});
afterAll(async () => {
  await Promise.all(sites.map(powerOff));
  provider?.close();
  rmSync(folder, { recursive: true, force: true });
});

async function boot(site: Site): Promise<void> {
  await manufactureTpm(join(folder, site.name, 'tpm'), join(folder, 'vendor'));
  const file = join(folder, site.name, 'vm.json');
  const inward = [
    [site.clients, 8443],
    [site.peer, 8444],
    [site.metrics, 9464],
    [site.agent, 8445],
  ];
  const outward = sites.filter((other) => other !== site).map(({ peer }) => peer);
  writeFileSync(file, JSON.stringify({ inward, outward }));
  machines.set(site, spawn(process.execPath, [MAIN, 'dev', 'vm', file], { stdio: 'ignore' }));
}

async function powerOff(site: Site): Promise<void> {
  const machine = machines.get(site);
  machines.delete(site);
  if (machine?.kill()) await once(machine, 'exit');
}

const hasBooted = ({ url }: Site) =>
  expect.poll(() => callAgent({ url, silenceMs: 5_000 }, '/v1/status', v.unknown()), PATIENT).toBeDefined();

const votes = ({ metrics }: Site) =>
  expect
    .poll(async () => (await fetch(`http://127.0.0.1:${metrics}/ready`)).text(), PATIENT)
    .toMatch(/^\{"ready":true.*"membership":"voting"/);

async function stepFive({ name, url }: Site): Promise<void> {
  // The machines cannot reach the provider.
  writeFileSync(vault('hosts', name, 'etc/jwks.json'), await (await fetch(`${provider.issuer}/jwks`)).text());
  await operator.type(install.replace('node-1', name));
  for (const custodian of ['Carl', 'Eve'])
    await operator.type(give.replace(/https:\S+/, url), room.custodian(custodian, 'nodes'));
}

/** Code that an emulated node runs for the first time may miss a deadline. */
const succeeds = (line: string) =>
  expect.poll(() => operator.try(line, user()), PATIENT).toMatchObject({ code: 0 });

describe('the guide to appliances', { timeout: 3_600_000 }, () => {
  test('builds an image that three hosts boot, and enrols them in the ceremony', async () => {
    const built = process.env['HOLDFAST_BUILT_RELEASE'];
    for (const line of commandsUnder(GUIDE, '1.').slice(1)) {
      if (built !== undefined && line.startsWith('npm')) cpSync(built, vault(basename(built)));
      else await operator.type(line);
    }
    const key = (await operator.type(makeKey)).trim();
    // Debian's packages are cached in the real home.
    const cache = `XDG_CACHE_HOME=${process.env['XDG_CACHE_HOME'] ?? `${process.env['HOME']}/.cache`}`;
    await operator.type(`${cache} ${build.replace('KEY', `'${key}'`)}`);
    for (const site of sites) {
      mkdirSync(join(folder, site.name));
      execFileSync('cp', ['--sparse=always', vault('image-1/disk.raw'), join(folder, site.name)]);
      await boot(site);
    }
    writeFileSync(vault('tpm-vendors.pem'), vendorCertificatesIn(join(folder, 'vendor')));

    const [observer = '', init = ''] = commandsUnder(GUIDE, '2.');
    const observerKey = (await operator.type(observer)).trim();
    await operator.type(init.replace('--operator-key ada.key', '--runtime appliance'));
    const changes = parse(codeBlocks(CHANGES, 'yaml')[0]!);
    const written = parse(readFileSync(vault('holdfast.yaml'), 'utf8'));
    expect(Object.keys(written)).toEqual(expect.arrayContaining(Object.keys(changes)));
    const file = { ...parse(codeBlocks(GUIDE, 'yaml')[0]!), ...changes };
    [file.people.operator.key, file.people.observers[0].key] = [key, observerKey];
    file.login = { ...file.login, issuer: provider.issuer, node: { jwksFile: 'jwks.json' } };
    file.appliance.timeServers = [];
    for (const [i, { clients, peer, url }] of sites.entries())
      Object.assign(file.sites[i], {
        url: `https://localhost:${clients}`,
        peer: `${OUTSIDE}:${peer}`,
        agent: url,
        node: { metrics: { host: '::' } },
      });
    writeFileSync(vault('holdfast.yaml'), stringify(file));

    for (const site of sites) await hasBooted(site);
    await operator.type(commandsUnder(GUIDE, '3.')[0]!, room.person);
  });

  test('custodians give their shares remotely, and a person makes a backup', async () => {
    for (const site of sites) await stepFive(site);
    for (const site of sites) await votes(site);
    mkdirSync(join(operator.home, 'Documents'));
    writeFileSync(join(operator.home, 'Documents/letter.txt'), 'Dear Bob');
    for (const line of commandsUnder(GUIDE, '6.')) await succeeds(line);
  });

  test('a host with another TPM gets no share until it is enrolled, and then serves a recovery', async () => {
    const [first, second] = sites as [Site, Site];
    await powerOff(first);
    rmSync(join(folder, first.name, 'tpm'), { recursive: true });
    await boot(first);
    await hasBooted(first);
    expect(await operator.try(give.replace(/https:\S+/, first.url))).toMatchObject({
      screen: expect.stringContaining('error: not-signed'),
    });
    await operator.type(commandsUnder(CHANGES, 'Replace a host')[0]!, room.person);
    await stepFive(first);
    await votes(first);
    await powerOff(second);
    await succeeds(`${commandsUnder(GUIDE, '6.')[0]} --home ~/new`);
    await succeeds('holdfast restore ~/backups --to ~/restored --home ~/new');
    await operator.type('diff -r ~/Documents ~/restored');
  });
});
