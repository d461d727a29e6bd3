/**
 * Runs the commands of the production guide of the newest release with today's code, on hosts that boot systemd.
 * With HOLDFAST_LONG it runs those of the earlier releases too.
 * @needs build
 */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { Host } from '../docs/host.ts';
import { Machine, Room, user } from '../docs/machines.ts';
import { codeBlocks, commandsUnder, inlineCommand, ROOT } from '../docs/pages.ts';
import { whyNoSandbox } from '../docs/sandbox.ts';
import { moveToLoopback, untilAllVote, untilSpareIsCurrent } from '../docs/trial-deployment.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { newestUnlessLong, releasesSince } from './releases.ts';

const CUSTODIANS = ['Carl', 'Eve'];
const releases = newestUnlessLong(releasesSince('0.3'));
const runs = (await whyNoSandbox()) === undefined;

describe.runIf(runs).each(releases)('the production guide of $version', ({ version, commit }) => {
  // Later guides leave the keys, the certificates and the call for custodians to `init`, `deploy` and install.sh.
  const isByHand = version === '0.3';
  const room = new Room();
  let guide: string;
  let folder: string;
  let operator: Machine;
  let hosts: Host[] = [];
  let ports: number[];
  let provider: Awaited<ReturnType<typeof startProvider>>;
  const vault = (...parts: string[]): string => join(operator.home, 'vault', ...parts);
  const commandsOf = (heading: string): string[] => commandsUnder(guide, heading);

  beforeAll(async () => {
    guide = join(checkOut(commit), 'docs/operate/production.md');
    folder = mkdtempSync(join(tmpdir(), 'holdfast-old-guide-'));
    operator = new Machine(join(folder, 'operator'), ROOT);
    hosts = [1, 2, 3].map((n) => new Host(join(folder, `node-${n}`), []));
    ports = await freePorts(9);
    provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
    await Promise.all(hosts.map((host) => host.boot()));
  });
  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.powerOff()));
    provider?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function describeDeployment(): Promise<void> {
    const printed: string[] = [];
    for (const line of commandsOf('2.')) printed.push((await operator.type(line)).trim());
    const file = parse(codeBlocks(guide, 'yaml')[0]!);
    const written = parse(readFileSync(vault('holdfast.yaml'), 'utf8'));
    [file.people.operator.key, file.people.observers[0].key] = isByHand
      ? printed
      : [written.people.operator.key, ...printed];
    file.release = written.release;
    file.login.issuer = provider.issuer;
    moveToLoopback(file.sites, ports);
    writeFileSync(vault('holdfast.yaml'), stringify(file));
    if (isByHand) await operator.type(inlineCommand(guide, 'openssl req'));
  }

  async function install(some: readonly Host[]): Promise<void> {
    if (isByHand) for (const line of commandsOf('4.')) await operator.type(line);
    const [installing = '', give = ''] = commandsOf('5.').filter((line) => !line.startsWith('scp'));
    for (const host of some) {
      const name = `node-${hosts.indexOf(host) + 1}`;
      host.receive(vault('hosts', name));
      await host.type(installing.replace('node-1', name), room.inTurn(CUSTODIANS, 'nodes'));
      if (isByHand) for (const one of CUSTODIANS) await host.type(give, room.custodian(one, 'nodes'));
    }
    await untilAllVote(hosts, ports);
  }

  test('leads to a first backup', async () => {
    const built = process.env['HOLDFAST_BUILT_RELEASE'];
    // Tests run after scripts/setup.sh.
    for (const line of commandsOf('1.').slice(1)) {
      if (built !== undefined && line.startsWith('npm')) cpSync(built, vault(basename(built)));
      else await operator.type(line);
    }
    await describeDeployment();
    for (const line of commandsOf('3.')) await operator.type(line, room.person);
    await install(hosts);
    mkdirSync(join(operator.home, 'Documents'));
    writeFileSync(join(operator.home, 'Documents/letter.txt'), 'Dear Bob');
    for (const line of commandsOf('6.')) await operator.type(line, user());
  });

  // Release 0.4 demanded --again for this.
  if (version === '0.3')
    test('replaces the same node twice, but not before the first time is finished', async () => {
      const replace = inlineCommand(guide, 'holdfast deploy replace');
      for (const replaced of [0, 1]) {
        await untilSpareIsCurrent(ports, replaced);
        await hosts[0]!.type(
          'systemctl stop holdfast-server holdfast-core && rm -r /var/lib/holdfast/tokens/*',
        );
        await operator.type(replace, room.person);
        expect((await operator.try(replace)).screen).toMatch(/has not taken over.*--again/s);
        await install(hosts.slice(0, 1));
      }
      await hosts[2]!.type('systemctl stop holdfast-server');
      await operator.type('holdfast restore ~/backups --to ~/back && diff -r ~/Documents ~/back', user());
    });
});
