/**
 * The last release sets up a logged fleet with its own log, one node by hand and all else by its own `deploy apply`.
 * Today's command then upgrades every machine, while a device of the last release carries on.
 * @needs build
 */
import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { builtRelease } from '../built-release.ts';
import { Host } from '../docs/host.ts';
import { earlierRelease } from '../docs/images.ts';
import { Machine, pathWithCommand, user } from '../docs/machines.ts';
import { codeBlocks, commandsUnder } from '../docs/pages.ts';
import { APPLY, NODES, ProductionFleet, runInOrder } from '../docs/production-fleet.ts';
import { whyNoSandbox } from '../docs/sandbox.ts';
import { moveToLoopback } from '../docs/trial-deployment.ts';
import { Litewitness } from '../transparency/witness/litewitness.ts';
import { LAST_RELEASE } from './releases.ts';

const obstacle = await whyNoSandbox();

describe(`a logged fleet of release ${LAST_RELEASE.version}`, { timeout: 1_500_000 }, () => {
  let fleet: ProductionFleet;
  let log: Host;
  let device: Machine;
  let witness: Litewitness | undefined;
  const beside = (name: string) => join(fleet.operator.home, '..', name);

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    log = new Host(beside('log'));
    await Promise.all([...fleet.hosts, log].map((host) => host.boot()));
  }, 900_000);
  afterAll(async () => {
    await device?.interrupt();
    await Promise.all([log?.powerOff(), witness?.close()]);
    await fleet?.close();
  });

  test('is installed with that release’s own commands, and makes a first backup', async () => {
    const { checkout, archive } = earlierRelease(LAST_RELEASE.commit);
    const guide = join(checkout, 'docs/operate/production.md');
    const oldPath = `${checkout}/bin:${checkout}/node_modules/.bin:${process.env['PATH']}`;
    cpSync(archive, fleet.vault(basename(archive)));
    await fleet.operator.type(`export PATH=${oldPath} && cd ~/vault`);
    const [makeKey = '', init = ''] = commandsUnder(guide, '2.');
    const file = parse(codeBlocks(guide, 'yaml')[0]!);
    file.people.observers[0].key = (await fleet.type(makeKey)).trim();
    await fleet.type(init);
    file.people.operator.key = parse(readFileSync(fleet.vault('holdfast.yaml'), 'utf8')).people.operator.key;
    file.login.issuer = fleet.provider.issuer;
    moveToLoopback(file.sites, fleet.ports);
    writeFileSync(fleet.vault('holdfast.yaml'), stringify({ ...file, storePin: 'disk' }));
    await fleet.type('holdfast deploy ceremony');

    const [port, operatorPort, metrics, witnessPort] = await freePorts(4);
    const own = {
      url: `https://localhost:${port}`,
      contact: 'ops@example.org',
      operatorPort,
      metrics: `127.0.0.1:${metrics}`,
    };
    fleet.edit((edited) => Object.assign(edited, { level: 'logged', logged: { log: own } }));
    witness = new Litewitness(beside('witness'), 'one.example.net', `127.0.0.1:${witnessPort}`);
    await witness.setUp((await fleet.type('holdfast deploy log 2>/dev/null')).split(/\s/)[1]!);
    await witness.start();
    const { name, vkey, url } = witness;
    fleet.edit(({ logged }) => Object.assign(logged, { cosigners: [{ name, key: vkey, url }] }));
    await fleet.type('holdfast deploy root');

    const machines = {
      'log-host': { ssh: 'log.example.org' },
      'snapshot-job': { ssh: 'backup.example.org' },
    };
    for (const name of NODES) Object.assign(machines, { [name]: { ssh: `${name}.example.org` } });
    fleet.edit((edited) => Object.assign(edited, { machines }));
    await fleet.ssh.allow('log.example.org', log);
    await fleet.install(0);
    await fleet.apply(`${APPLY} --publish`);

    device = new Machine(beside('device'), beside('device'), oldPath);
    await device.type(`holdfast setup --profile ${fleet.vault('clients/profile.json')}`, user());
    await device.type(
      'mkdir Documents && echo Dear Bob >Documents/letter && holdfast backup Documents --to backups',
      user(),
    );
  });

  test('gets no release that the log does not permit', async () => {
    const release = builtRelease(beside('build'));
    cpSync(release, fleet.vault(basename(release)));
    fleet.edit((file) => Object.assign(file, { release: basename(release) }));
    await fleet.operator.type(`export PATH=${pathWithCommand(fleet.operator.home)} && ${fleet.ssh.command}`);
    expect(await fleet.type('holdfast deploy sign')).not.toContain('edited');
    expect(await fleet.apply(APPLY, 1)).toContain('the log does not permit this release yet');
  });

  test('refuses to install over a webhook that was added by hand to a host’s node.json', async () => {
    const file = join(fleet.host(0).root, 'etc/holdfast/node.json');
    const generated = readFileSync(file, 'utf8');
    writeFileSync(
      file,
      generated.replace('"name": "default",', '$& "eventsUrl": "https://127.0.0.1:1/events",'),
    );
    fleet.host(0).receive(fleet.vault('hosts/node-1'));
    expect(await fleet.host(0).try('sh node-1/install.sh')).toEqual({
      code: 1,
      screen: expect.stringContaining('node.json was edited'),
    });
    writeFileSync(file, generated);
  });

  test('is upgraded by one command, during which no backup or restore fails', async () => {
    let [isUpgrading, rounds] = [true, 0];
    const upgrade = fleet.apply(`${APPLY} --publish`).finally(() => {
      isUpgrading = false;
    });
    upgrade.catch(() => undefined);
    for (let isLast = false; !isLast; rounds += 1) {
      isLast = !isUpgrading;
      await device.type('holdfast backup Documents --to backups', user());
      await device.type(
        'holdfast restore backups --to restored && diff -r Documents restored && rm -r restored',
        user(),
      );
    }
    expect(await upgrade).toMatch(/Published entry 2.*node-1: The node is installed, and ready.*Up to date/s);
    expect(await upgrade).not.toContain('sends the token');
    expect(rounds).toBeGreaterThan(2);
    expect((await fleet.operator.try('holdfast doctor')).screen.match(/^ok +files of/gm)).toHaveLength(6);
    for (const { home } of fleet.hosts) expect(globSync('node-?/softhsm', { cwd: home })).toEqual([]);
    expect((await upgrade).match(/with .*release-patch/g)).toHaveLength(6);
    for (const { home } of [...fleet.hosts, log]) expect(globSync('*/*.tar*', { cwd: home })).toEqual([]);
  });

  test('gets its stopped log and its disabled timer back', async () => {
    await log.type('systemctl stop holdfast-witness');
    await fleet.backupHost.type('systemctl disable holdfast-refresh.timer');
    expect(await fleet.apply()).toMatch(
      /holdfast-witness is not running.*holdfast-refresh.timer is not enabled/s,
    );
    expect((await fleet.apply()).match(/: up to date$/gm)).toHaveLength(6);
  });
});
