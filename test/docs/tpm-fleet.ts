/**
 * The machines and people of docs/operate/tpm-custody.md: three appliances under one organisation, a witness and a
 * cosigner. Images wait for seconds, and not for a week.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import express from 'express';
import { afterAll, beforeAll, beforeEach, expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { readImage } from '../../src/appliance/image-builder/build.ts';
import { agentStatus, callAgent } from '../../src/appliance/operator-client/client.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { vendorCertificatesIn } from '../appliance/software-host.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { Machine, type Person, pathWithCommand, Room, user } from './machines.ts';
import { codeBlocks, commandsUnder } from './pages.ts';
import { Partner } from './partner.ts';
import type { Address, Host, Hosts } from './tpm-hosts.ts';

const [GUIDE, PAGE] = ['docs/operate/production.md', 'docs/operate/tpm-custody.md'];
const PUBLISH = 'holdfast operator publish --config operator/operator.json';

export async function tpmFleet(kind: Hosts, timeout: number, machines = 5) {
  const PATIENT = { timeout, interval: timeout / 300 };
  const LONG = { timeout: 3 * timeout };
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-tpm-'));
  const vault = (...parts: string[]) => join(folder, 'operator/vault', ...parts);
  mkdirSync(vault(), { recursive: true });
  const [operator, desk] = ['operator', 'desk'].map(
    (name) => new Machine(join(folder, name), vault(), pathWithCommand(folder)),
  ) as [Machine, Machine];
  const [witness, third] = ['witness', 'third'].map((name) => new Partner(join(folder, name), vault())) as [
    Partner,
    Partner,
  ];
  const room = new Room();
  const ports = await freePorts(13 + machines);
  const sites = [0, 1, 2].map(
    (i): Address => ({ clients: ports[3 * i]!, peer: ports[3 * i + 1]!, metrics: ports[3 * i + 2]! }),
  );
  const [witnessPort, operatorPort, thirdPort, imagesPort, ...agentPorts] = ports.slice(9) as [
    number,
    number,
    number,
    number,
    ...number[],
  ];
  const agent = (host: number) => `https://127.0.0.1:${agentPorts[host]}`;
  /** The three sites, the spare of the first, and the spare after that. */
  const hosts: Host[] = [];
  /** The host of each site. */
  const serving = [0, 1, 2];
  const file = parse(codeBlocks(GUIDE, 'yaml')[0]!);
  let provider: Awaited<ReturnType<typeof startProvider>>;
  let images: Server | undefined;
  let [devices, hasFailed] = [0, false];

  const status = (host: number) =>
    callAgent({ url: agent(host), silenceMs: 20_000 }, '/v1/status', agentStatus);
  const until = (host: number, wanted: object) =>
    expect.poll(() => status(host), PATIENT).toMatchObject(wanted);
  const powerOn = (host: number) => {
    const site = sites[serving.indexOf(host)];
    return hosts[host]!.powerOn(
      site,
      sites.filter((other) => other !== site).map(({ peer }) => peer),
    );
  };
  const allVote = async () => {
    for (const { metrics } of sites)
      await expect
        .poll(async () => (await fetch(`http://127.0.0.1:${metrics}/ready`)).text(), PATIENT)
        .toMatch(/^\{"ready":true.*"membership":"voting"/);
  };
  const unverifiedStarts = () =>
    Promise.all(serving.map(async (host) => (await status(host)).custody?.unverifiedStarts));
  const save = () => writeFileSync(vault('holdfast.yaml'), stringify(file));
  const pageCommand = (heading: string, start: string) =>
    commandsUnder(PAGE, heading).find((line) => line.startsWith(start)) ?? 'false';

  async function install(
    site: number,
    command = pageCommand('Start a fleet', 'holdfast appliance install'),
  ): Promise<void> {
    // Virtual machines cannot reach the provider.
    writeFileSync(
      vault(`hosts/node-${site + 1}/etc/jwks.json`),
      await (await fetch(`${provider.issuer}/jwks`)).text(),
    );
    await operator.type(command.replace('node-1', `node-${site + 1}`));
  }

  /** Runs the manual's commands for node-1 for this site. */
  async function typeAt(site: number, commands: readonly string[]): Promise<void> {
    for (const command of commands) {
      if (command.includes('appliance install')) await install(site, command);
      else await operator.type(command.replace('node-1', `node-${site + 1}`), room.person);
    }
  }

  /** Code that an emulated node runs for the first time may miss a deadline. */
  async function eventually<T>(work: () => Promise<T>, attempts = 6): Promise<T> {
    for (let left = attempts; ; left -= 1)
      try {
        return await work();
      } catch (error) {
        if (left === 1) throw error;
        await pause(PATIENT.interval * 3);
      }
  }

  async function tryPublish(command = PUBLISH) {
    const socket = 'operator/desk/custodians';
    let isOver = false;
    const publishing = operator.try(command, room.inTurn(['Carl', 'Dora'], 'publishing')).finally(() => {
      isOver = true;
    });
    await expect.poll(() => isOver || existsSync(vault(socket)), PATIENT).toBe(true);
    for (const name of isOver ? [] : ['Carl', 'Dora'])
      await desk.type(
        `holdfast custodian give --socket ${socket} --shares ceremonies`,
        room.custodian(name, 'publishing'),
      );
    return publishing;
  }

  const publish = (command?: string) =>
    eventually(async () => {
      const { code, screen } = await tryPublish(command);
      expect(code, screen).toBe(0);
    }, 3);

  /** Runs the command once the change has waited. */
  const afterWait = (command: string) =>
    eventually(
      () =>
        operator.type(
          `${pageCommand('Publish a change', 'holdfast operator refresh')} && ${command}`,
          room.person,
        ),
      30,
    );

  /** Builds and signs the second image, and serves its folder. @returns its measurement */
  async function signNextImage(): Promise<string> {
    const { tlsKeyFile, tlsCertificateFile } = JSON.parse(
      readFileSync(join(third.home, 'witness.json'), 'utf8'),
    ).public;
    const [key, cert] = [tlsKeyFile, tlsCertificateFile].map((name) => readFileSync(join(third.home, name)));
    images = createServer({ key, cert }, express().use('/image-2', express.static(vault('image-2'))));
    images.listen(imagesPort, '127.0.0.1');
    await kind.build(operator, vault(), 2, file.people.operator.key);
    const [first, second] = [1, 2].map((serial) => readImage(vault(`image-${serial}`)).measurement);
    file.release = 'image-2';
    Object.assign(file.logged, { measurements: [first], imagesUrl: `https://localhost:${imagesPort}` });
    save();
    await operator.type(pageCommand('Upgrade step by step', 'holdfast deploy sign'), room.person);
    return second!;
  }

  const upgrade = (node: string) =>
    pageCommand('Upgrade step by step', 'holdfast appliance upgrade').replace('node-1', node);

  async function verifiedAt(site: number): Promise<string> {
    const trust = '--root clients/root.json --ca ca.pem --allow-simulated';
    const { screen } = await operator.try(
      `holdfast verify https://localhost:${sites[site]!.clients} --live ${trust} --json`,
    );
    const { findings } = JSON.parse(screen) as {
      findings: { name: string; result: string; words: string }[];
    };
    return findings.map(({ name, result, words }) => `${name} is ${result}: ${words}`).join('\n');
  }

  const verified = (): Promise<string> => verifiedAt(2);

  /** On a new device. @returns the screen */
  async function restore(passcode: string): Promise<string> {
    const home = `--home ~/device-${++devices}`;
    await eventually(() => operator.type(`${commandsUnder(GUIDE, '6.')[0]} ${home}`, user()));
    await eventually(() => operator.type(`holdfast status ${home}`, user()));
    const person: Person = (shown) => (shown.endsWith('Passcode: ') ? passcode : undefined);
    return (await operator.try(`holdfast restore ~/backups --to ~/restored ${home}`, person)).screen;
  }

  beforeAll(async () => {
    provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
  });
  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => {
      hasFailed = true;
      for (const [i, host] of hosts.entries())
        process.stderr.write(`host ${i}:\n${host.log().slice(-4000)}\n`);
    });
  });
  afterAll(async () => {
    await Promise.all([...hosts.map((host) => host.powerOff()), witness.stop(), third.stop()]);
    provider?.close();
    images?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  /** All that comes before the first ceremony. */
  async function prepare(): Promise<void> {
    const key = (await operator.type('holdfast ceremony key --out ada.key')).trim();
    const observerKey = (await operator.type('holdfast ceremony key --out bea.key')).trim();
    await kind.build(operator, vault(), 1, key);
    for (const [i, port] of agentPorts.entries())
      hosts.push(await kind.make(join(folder, `host-${i}`), port, vault(), join(folder, 'vendor')));
    for (const host of [0, 1, 2, 3]) await powerOn(host);
    writeFileSync(vault('tpm-vendors.pem'), vendorCertificatesIn(join(folder, 'vendor')));
    await operator.type(
      'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=trial -keyout ca-key.pem -out ca.pem',
    );
    await witness.offer('witness.json', witnessPort, operatorPort);
    await third.offer('third.json', thirdPort);
    witness.configureLog({
      cosignIntervalMs: 5000,
      evidenceInternal: true,
      evidenceAuthorityFile: vault('ca.pem'),
    });

    const {
      sites: [example],
      ...changes
    } = parse(codeBlocks(PAGE, 'yaml').find((text) => text.startsWith('level: logged'))!);
    Object.assign(file, changes, { logged: { witness: 'witness.json', cosigners: ['third.json'] } });
    Object.assign(file.appliance, { timeServers: [], waitSeconds: timeout / 6000 });
    [file.people.operator.key, file.people.observers[0].key] = [key, observerKey];
    file.login = { ...file.login, issuer: provider.issuer, node: { jwksFile: 'jwks.json' } };
    file.node = {
      tokenSessions: 1,
      metrics: { host: '::' },
      timing: { rejoinIntervalMs: 1000, catchUpIntervalMs: 5000 },
      public: { latencyTargetMs: 120_000 },
    };
    file.pages = 1;
    for (const [i, { clients, peer, metrics }] of sites.entries())
      Object.assign(file.sites[i], {
        ...{ url: `https://localhost:${clients}`, peer: `${kind.network}:${peer}`, agent: agent(i) },
        ...{ custody: example.custody, token: example.token, metrics: `127.0.0.1:${metrics}` },
        spare: i === 0 ? { ...example.spare, agent: agent(3) } : undefined,
      });
    save();
    for (const host of [0, 1, 2, 3]) await until(host, { state: 'unconfigured' });
  }

  async function signRoot(): Promise<void> {
    await operator.type(pageCommand('Start a fleet', 'holdfast deploy root'), room.person);
    await third.join();
    await witness.join();
    await operator.type('holdfast deploy generate');
  }

  async function backUp(): Promise<void> {
    mkdirSync(join(operator.home, 'Documents'));
    writeFileSync(join(operator.home, 'Documents/letter.txt'), 'Dear Bob');
    for (const line of commandsUnder(GUIDE, '6.')) await eventually(() => operator.type(line, user()));
  }

  return {
    ...{
      PATIENT,
      LONG,
      folder,
      vault,
      operator,
      room,
      hosts,
      serving,
      sites,
      file,
      witnessPort,
      agent,
      pageCommand,
      save,
    },
    ...{ until, powerOn, allVote, unverifiedStarts, eventually },
    ...{ witness, third, tryPublish, afterWait, signNextImage, upgrade },
    ...{ prepare, signRoot, install, typeAt, publish, verified, verifiedAt, backUp, restore },
  };
}
