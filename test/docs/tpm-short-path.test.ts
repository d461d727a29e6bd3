/**
 * Runs the commands of the setup of docs/operate/tpm-custody.md, and counts every command and every prompt of every
 * party. The images are real, and the hosts are processes on software TPMs. Only addresses and times differ from the
 * page.
 */
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type Server } from 'node:https';
import { homedir, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import express from 'express';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { fetchStatus } from '../../src/appliance/operator-client/client.ts';
import { merged } from '../../src/operator/deployment/hosts/configs.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { vendorCertificatesIn } from '../appliance/software-host.ts';
import { builtRelease } from '../built-release.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { isLong } from '../sweep.ts';
import { Machine, type Person, pathWithCommand, Room, user } from './machines.ts';
import { codeBlocks, commandsUnder, readPage } from './pages.ts';
import { type Host, PROCESSES, useImage } from './tpm-hosts.ts';

const PAGE = 'docs/operate/tpm-custody.md';
const LONG = { timeout: 1_800_000 };
const pageCommand = (heading: string, line = 0): string => commandsUnder(PAGE, heading)[line]!;

const folder = mkdtempSync(join(tmpdir(), 'holdfast-short-'));
const machines = ['operator', 'observer', 'witness', 'third', 'device'].map(
  (name) => new Machine(join(folder, name), undefined, pathWithCommand(folder)),
);
const [operator, observer, witness, third, device] = machines as [
  Machine,
  Machine,
  Machine,
  Machine,
  Machine,
];
const at = ({ home }: Machine, path: string): string => join(home, path);
const total = (what: 'commands' | 'prompts'): number => machines.reduce((sum, one) => sum + one[what], 0);

const ports = await freePorts(19);
const sites = [0, 3, 6].map((i) => ({ clients: ports[i]!, peer: ports[i + 1]!, metrics: ports[i + 2]! }));
const [witnessPort, operatorPort, thirdPort, imagesPort, ...agentPorts] = ports.slice(9);
const agents = agentPorts.map((port) => `https://127.0.0.1:${port}`);
const hosts: Host[] = [];
const room = new Room();
let provider: Awaited<ReturnType<typeof startProvider>>;
let images: Server | undefined;
let hasFailed = false;

function send(from: Machine, path: string, to: Machine, name = basename(path)): void {
  cpSync(at(from, path), at(to, name), { recursive: true, filter: (file) => !file.endsWith('disk.raw') });
}

function edit(file: string, changes: object): void {
  const changed = merged(parse(readFileSync(file, 'utf8')), changes);
  writeFileSync(file, file.endsWith('.json') ? JSON.stringify(changed) : stringify(changed));
}

const agrees: Person = (shown) => (shown.includes('[y/N]') ? 'y' : undefined);

/** Runs a command that keeps running. `shows` fails if it ends first. */
function begin(machine: Machine, command: string, person: Person) {
  let isOver = false;
  const ended = machine.try(command, person).finally(() => {
    isOver = true;
  });
  const shows = async (text: string): Promise<void> => {
    await expect.poll(() => isOver || machine.screen.includes(text), { ...LONG, interval: 200 }).toBe(true);
    expect(machine.screen).toContain(text);
  };
  return { ended, shows };
}

beforeAll(async () => {
  provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
  const [release, cache] = [builtRelease(folder), join(homedir(), '.cache/holdfast/debian')];
  mkdirSync(cache, { recursive: true });
  for (const machine of [operator, observer]) {
    symlinkSync(release, at(machine, /\S+\.tar/.exec(pageCommand('3.'))![0]));
    mkdirSync(at(machine, '.cache/holdfast'), { recursive: true });
    symlinkSync(cache, at(machine, '.cache/holdfast/debian'));
  }
}, LONG.timeout);
beforeEach(({ skip, onTestFailed }) => {
  skip(hasFailed, 'an earlier step failed');
  onTestFailed(() => {
    hasFailed = true;
  });
});
afterAll(async () => {
  await Promise.all([...hosts.map((host) => host.powerOff()), ...machines.map((one) => one.interrupt())]);
  provider?.close();
  images?.close();
  rmSync(folder, { recursive: true, force: true });
});

const offering = (line: number, port: number | undefined): string =>
  pageCommand('1.', line)
    .replace(/\w+\.example\.org:8443/, `localhost:${port}`)
    .replace('--log', `--log --operator-port ${operatorPort}`);

test('the witness and the cosigner each create an offer file for the operator', LONG, async () => {
  expect(await witness.type(offering(0, witnessPort))).toContain(pageCommand('5.'));
  await third.type(offering(1, thirdPort));
  const loopback = { host: '127.0.0.1' };
  const evidence = { evidenceInternal: true, evidenceAuthorityFile: at(third, 'tls.pem') };
  edit(at(witness, 'witness.json'), {
    public: loopback,
    log: { operator: loopback, cosignIntervalMs: 3000, ...evidence },
  });
  edit(at(third, 'witness.json'), { public: loopback });
  send(witness, 'offer.json', operator, 'witness-offer.json');
  send(third, 'offer.json', operator, 'third-offer.json');
});

test('operator and observer build the same image', LONG, async () => {
  expect(await operator.type(pageCommand('2.'))).toContain('holdfast deploy build');
  expect(await operator.type(pageCommand('2.', 1))).toMatch(/deploy observe.*deploy ceremony --root/s);
  send(operator, 'images/image-1', observer);
  const [, key] = /your public key: (\S+)/.exec(await observer.type(pageCommand('3.')))!;
  send(observer, 'bea.key', operator);

  edit(at(operator, 'holdfast.yaml'), parse(codeBlocks(PAGE, 'yaml')[0]!));
  expect(readFileSync(at(operator, 'holdfast.yaml'), 'utf8')).not.toContain('FILL IN');
  edit(at(operator, 'holdfast.yaml'), {
    people: { observers: [{ key }] },
    logged: { imagesUrl: `https://localhost:${imagesPort}` },
    appliance: { timeServers: [], waitSeconds: 15 },
    login: { issuer: provider.issuer },
    pages: 1,
    node: { tokenSessions: 1, timing: { rejoinIntervalMs: 1000 }, public: { latencyTargetMs: 120_000 } },
    sites: sites.map(({ clients, peer, metrics }, i) => ({
      url: `https://localhost:${clients}`,
      peer: `127.0.0.1:${peer}`,
      metrics: `127.0.0.1:${metrics}`,
      agent: agents[i],
      spare: { agent: agents[i + 3] },
    })),
  });
});

test('one ceremony makes the fleet, its spares and its root', LONG, async () => {
  useImage(at(operator, 'images/image-1'));
  for (const [i, port] of agentPorts.entries()) {
    hosts.push(await PROCESSES.make(join(folder, `host-${i}`), port, operator.home, join(folder, 'vendor')));
    await hosts[i]!.powerOn(sites[i], []);
  }
  writeFileSync(at(operator, 'tpm-vendors.pem'), vendorCertificatesIn(join(folder, 'vendor')));
  expect(await operator.type(pageCommand('4.'), room.person)).toMatch(/witness join.*deploy up/s);
  for (const spare of hosts.slice(3)) await spare.powerOff();
});

test('the first backup is made after 12 commands and at most 60 prompts', LONG, async () => {
  for (const partner of [witness, third]) {
    send(operator, 'request.json', partner);
    await begin(partner, pageCommand('5.'), agrees).shows(': everyone 127.0.0.1');
  }
  expect(await operator.type(pageCommand('6.'), room.inTurn(['Carl', 'Eve'], 'publishing'))).toContain(
    pageCommand('7.'),
  );
  await operator.type(pageCommand('6.', 1));
  send(operator, 'clients', device);
  mkdirSync(at(device, 'Documents'));
  writeFileSync(at(device, 'Documents/letter.txt'), 'Dear Bob');
  for (const line of commandsUnder(PAGE, '7.')) await device.type(line, user());

  expect(total('commands')).toBeLessThanOrEqual(12);
  // Each card that is read back takes two more answers, one for each of its rows.
  expect(total('prompts')).toBeLessThanOrEqual(60 + 2 * room.cards.size);
  expect(readPage(PAGE)).toContain(`${total('commands')} commands`);
});

test("the operator's commands can be run again, and ask nothing", LONG, async () => {
  const read = () =>
    ['holdfast.yaml', 'ada.key', 'request.json'].map((name) => readFileSync(at(operator, name)));
  const before = read();
  for (const line of [pageCommand('2.'), pageCommand('2.', 1), pageCommand('4.')]) await operator.type(line);
  expect(await operator.type(pageCommand('6.'))).toContain('Handed out again: entry 1 of 1');
  expect(read()).toEqual(before);
});

test(
  "the observer's build refuses a package that is only in the operator's packages.lock",
  LONG,
  async () => {
    const planted = `${'a'.repeat(64)} file:${at(observer, 'planted.deb')}\n`;
    appendFileSync(at(observer, 'image-1/packages.lock'), planted);
    expect((await observer.try(pageCommand('3.'))).screen).toMatch(/other packages.*planted\.deb/s);
  },
);

// It builds two more images. tpm-custody.test.ts upgrades a fleet host by host.
if (isLong)
  test(
    'an upgrade of all sites and spares takes three commands, and survives interruptions',
    LONG,
    async () => {
      const [key, cert] = ['tls-key.pem', 'tls.pem'].map((name) => readFileSync(at(third, name)));
      images = createServer({ key, cert }, express().use(express.static(at(operator, 'images'))));
      const before = total('commands');
      const custodians = room.inTurn(['Carl', 'Dora', 'Dora', 'Eve'], 'publishing');
      // A real server of images has a certificate that every machine trusts.
      await operator.type(`export NODE_EXTRA_CA_CERTS=${at(third, 'tls.pem')}`);
      const command = pageCommand('Upgrade');
      const upgrade = begin(operator, command, (shown) =>
        operator.screen.includes('The ceremony is done') ? custodians(shown) : room.person(shown),
      );

      await upgrade.shows('Waiting: the server of logged.imagesUrl');
      const { measurement } = useImage(at(operator, 'images/image-2'));
      send(operator, 'images/image-2', observer);
      expect(await observer.type(pageCommand('Upgrade', 1))).toContain(measurement);
      await once(images.listen(imagesPort, '127.0.0.1'), 'listening');

      await upgrade.shows('Waiting: Send proposals.json');
      send(operator, 'proposals.json', witness);
      await witness.type(pageCommand('Upgrade', 2), agrees);
      await upgrade.shows('Waiting: Switch on node-1-spare-1, node-2-spare-1, node-3-spare-1');
      expect(total('commands') - before).toBe(3);

      await operator.interrupt();
      expect(await operator.try(`${command} --no-wait`)).toMatchObject({
        code: 6,
        screen: expect.stringContaining('Switch on node-1-spare-1'),
      });
      for (const spare of hosts.slice(3)) await spare.powerOn(undefined, []);
      // Interrupt it while a site restarts, and among the spares.
      for (const isReached of [
        () =>
          fetchStatus(agents[1]!).then(
            () => false,
            () => true,
          ),
        async () => operator.screen.includes('node-1-spare-1 has image 2'),
      ]) {
        const again = begin(operator, command, () => undefined);
        await again.shows('Handed out again');
        await expect.poll(isReached, { timeout: 600_000, interval: 200 }).toBe(true);
        await operator.interrupt();
      }
      await operator.type(command, custodians);
      for (const agent of agents)
        expect(await fetchStatus(agent)).toMatchObject({ image: measurement, settled: true });
      expect(await operator.type(pageCommand('Upgrade'))).toContain('Handed out again: entry 3 of 3');
    },
  );

test('a new device restores the backup', LONG, async () => {
  await device.type(`${pageCommand('7.')} --home ~/new`, user());
  await device.type('holdfast restore ~/backups --to ~/restored --home ~/new', user());
  await device.type('diff -r ~/Documents ~/restored');
});
