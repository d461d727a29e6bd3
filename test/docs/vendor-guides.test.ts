/**
 * Runs the commands of docs/operate/luna.md and nshield.md for one fleet with both doubles, on hosts that boot
 * systemd. The modules and tokens are exactly those that `holdfast init --hsm` writes. The operator runs the built
 * release, and no checkout.
 * @needs build
 */
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { builtRelease } from '../built-release.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { Host } from './host.ts';
import { Room, user } from './machines.ts';
import { commandsUnder } from './pages.ts';
import { whyNoSandbox } from './sandbox.ts';
import { SshUser } from './ssh.ts';
import { moveToLoopback, untilAllVote } from './trial-deployment.ts';
import {
  ASSIGN_PARTITIONS,
  installClients,
  PAGES,
  PARTITIONS,
  tokenCommand,
  type Vendor,
} from './vendor-clients.ts';

const VENDORS: readonly Vendor[] = ['luna', 'nshield', 'nshield'];
const STOP = 'systemctl stop holdfast-server holdfast-core';
const PATIENT = { timeout: 300_000, interval: 500 };

/** The commands of a site's page, for that site. */
const commandsAt = (site: number, heading: string) =>
  commandsUnder(PAGES[VENDORS[site]!], heading).map((line) => line.replaceAll('node-1', `node-${site + 1}`));

const obstacle = await whyNoSandbox();

describe("the vendors' pages", { timeout: 1_500_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-vendors-'));
  const vault = (...parts: string[]) => join(folder, 'vault', ...parts);
  const room = new Room();
  room.excuses = /nobody had a PIN of it/;
  /** The ceremony's machine, and later the user's. */
  let operator: Host;
  let hosts: Host[] = [];
  let ports: number[];
  let provider: Awaited<ReturnType<typeof startProvider>>;
  let hasFailed = false;
  let devices = 0;

  beforeEach(({ skip, onTestFailed }) => {
    skip(obstacle !== undefined, obstacle);
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => {
      hasFailed = true;
    });
  });
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
    ports = await freePorts(9);
    for (const name of ['vault/other', 'luna']) mkdirSync(join(folder, name), { recursive: true });
    const release = builtRelease(folder);
    cpSync(release, vault(basename(release)));
    const luna = `--bind=${join(folder, 'luna')}:${PARTITIONS}`;
    operator = new Host(join(folder, 'operator'), [luna, `--bind=${vault()}`]);
    hosts = VENDORS.map(
      (vendor, i) => new Host(join(folder, `site-${i + 1}`), vendor === 'luna' ? [luna] : []),
    );
    await Promise.all([operator, ...hosts].map((host) => host.boot()));
    await installClients([operator, ...hosts], folder);
    await operator.type(
      `cd ${vault()} && mkdir ~/release && tar -xf *.tar -C ~/release && export PATH=~/release/bin:$PATH`,
    );
  });
  afterAll(async () => {
    await Promise.all([operator, ...hosts].map((host) => host?.powerOff()));
    provider?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function apply(machines = ''): Promise<void> {
    await operator.type(`${commandsAt(0, '5.')[0]} ${machines}`, room.applying());
  }

  /** On a device that knows nothing of the account. */
  async function restore(passcode?: string) {
    devices += 1;
    const home = `--home ~/device-${devices}`;
    await operator.type(`${commandsAt(0, '5.')[1]} ${home}`, user());
    return (await operator.try(`holdfast restore ~/backups --to ~/restored ${home}`, user(passcode))).screen;
  }

  const read = async (site: number, path: string) =>
    (await fetch(`http://127.0.0.1:${ports[6 + site]}${path}`)).json();

  test('the check passes with the settings of both presets', async () => {
    const [makeKey = '', initLuna] = commandsAt(0, '1.');
    const key = (await operator.type(makeKey)).trim();
    await operator.type(`${initLuna} --sites 3`);
    await operator.type(`(cd other && ${commandsAt(1, '1.')[1]} --sites 3)`);
    const [file, nshield] = ['.', 'other'].map((at) =>
      parse(readFileSync(vault(at, 'holdfast.yaml'), 'utf8')),
    );
    Object.assign(file.modules, nshield.modules);
    file.sites = [file.sites[0], ...nshield.sites.slice(1)];
    Object.assign(file, { name: 'vault.example.org', webhook: 'none', alerts: 'none' });
    file.people = {
      operator: { ...file.people.operator, name: 'Ada' },
      observers: [{ name: 'Bea', key }],
      custodians: ['Carl', 'Dora', 'Eve'],
    };
    Object.assign(file.login, {
      issuer: provider.issuer,
      clientId: 'vault',
      audience: 'https://holdfast.example.org',
    });
    for (const site of file.sites) site.region = `region of ${site.name}`;
    file.machines = { 'snapshot-job': { ssh: 'backup' } };
    for (const { name } of file.sites) file.machines[name] = { ssh: name };
    moveToLoopback(file.sites, ports);
    writeFileSync(vault('holdfast.yaml'), stringify(file));

    await operator.type(tokenCommand('luna', 'code-1'));
    for (const [i, vendor] of VENDORS.entries())
      for (const label of [`node-${i + 1}`, `node-${i + 1}-spare-1`])
        await operator.type(tokenCommand(vendor, label));
    expect(commandsAt(1, '3.')).toEqual(commandsAt(0, '3.'));
    const screen = await operator.type(commandsAt(0, '3.')[0]!);
    expect(screen).toContain('The checks have passed');
    expect(screen.match(/keeps the root of their tree/g)).toHaveLength(6);
  });

  test('the ceremony finishes, and each host gets only the files of its own token', async () => {
    await operator.type(commandsAt(0, '4.')[0]!, room.person);
    expect(readdirSync(vault('pins'))).toEqual([]);
    expect(globSync('*/new-token/*', { cwd: vault('hosts') }).sort()).toEqual([
      'node-2/new-token/node-2',
      'node-3/new-token/node-3',
    ]);
    expect(JSON.parse(readFileSync(vault('clients/profile.json'), 'utf8')).allowSimulated).toBe(false);
  });

  test('the nodes start, pass the checks of their hosts, and take a backup', async () => {
    await operator.type(ASSIGN_PARTITIONS);
    const ssh = new SshUser(vault('ssh'));
    for (const [site, host] of hosts.entries()) await ssh.allow(`node-${site + 1}`, host);
    await ssh.allow('backup', hosts[0]!);
    await operator.type(ssh.command);
    expect(commandsAt(1, '5.')).toEqual(commandsAt(0, '5.'));
    await apply();
    await untilAllVote(hosts, ports);
    for (const host of hosts.slice(0, 2)) await host.type('holdfast doctor /etc/holdfast/node.json');
    await operator.type('mkdir ~/Documents && echo "Dear Bob" >~/Documents/letter.txt');
    for (const line of commandsAt(0, '5.').slice(1)) await operator.type(line, user());
    expect(await restore('111222')).toContain('9 guesses are left');
    const warnings = async () => (await operator.try('holdfast doctor')).screen.match(/the copies of \S+/g);
    const before = await warnings();
    await operator.type(commandsAt(1, '6.')[0]!);
    expect(before).toContain('the copies of node-2');
    expect(await warnings()).not.toContain('the copies of node-2');
  });

  test('installing again does not roll the counters back, and a ceremony refuses outdated token files', async () => {
    const host = hosts[2]!;
    await host.type(STOP);
    const list = () => host.type('find /var/lib/holdfast/token-files -name "*-*.object" | sort');
    const before = await list();
    await host.type('sh node-3/install.sh');
    expect(await list()).toBe(before);
    const custody = 'holdfast deploy custody nodes --site node-3 --check --token-files node-3=';
    expect((await operator.try(`${custody}hosts/node-3`)).screen).toContain('mount its /var/lib/holdfast');
    await apply('node-3');
    await untilAllVote(hosts, ports);
  });

  test.for([0, 1])('the spare of site %i takes over', async (site) => {
    const lacking = async () =>
      (await read(2, '/shares')).spares?.map((spare: { lacking: number }) => spare.lacking);
    await expect.poll(lacking, PATIENT).toEqual([0, 0, 0]);
    await hosts[site]!.type(`${STOP} && rm -rf /var/lib/holdfast/token-files node-*`);
    await operator.type(tokenCommand(VENDORS[site]!, `node-${site + 1}-spare-2`));
    await operator.type(commandsAt(site, 'When')[0]!, room.person);
    await operator.type(ASSIGN_PARTITIONS);
    await apply(`node-${site + 1}`);
    await untilAllVote(hosts, ports);
  });

  test('with only the two spares running, the earlier wrong guess is still counted, and the backup is restored', async () => {
    for (const site of [0, 1])
      await expect.poll(() => read(site, '/ready'), PATIENT).toMatchObject({ inReach: 3 });
    await hosts[2]!.type(STOP);
    expect(await restore('111222')).toContain('8 guesses are left');
    expect(await restore()).toContain('Passcode:');
    await operator.type('diff -r ~/Documents ~/restored');
  });
});
