/**
 * The snapshot job of the production guide, on a fourth host under systemd, and what the operator's pages show of it. The
 * deployment file keeps the default metrics addresses, so everything goes over TLS.
 * @needs build
 */
import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { startStore } from '../backup/s3/object-store.ts';
import { isLong } from '../sweep.ts';
import { Host } from './host.ts';
import type { Machine } from './machines.ts';
import { codeBlocks, commandsUnder, indentedCommand } from './pages.ts';
import { commandsOf, GUIDE, PATIENT, ProductionFleet, runInOrder, SITES } from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';
import { expectShown, typeShown } from './shown-output.ts';

const PAGE = 'docs/operate/restore.md';
const MONITORING = 'docs/operate/monitoring.md';
const INSTALL = 'sh snapshot-job/install.sh';
const obstacle = await whyNoSandbox();

describe('the snapshot job', { timeout: 1_500_000 }, () => {
  let fleet: ProductionFleet;
  let operator: Machine;
  let host: Host;

  const doctor = async () => (await operator.try('holdfast doctor')).screen;
  const stored = (name = '') => globSync(join(host.root, 'var/lib/holdfast-snapshots/*/*', name)).sort();
  const curl = (path: string, secret = '$(cat snapshot-secrets/node-1.secret)') =>
    operator.type(
      `curl -s --cacert ca.pem -H "authorization: Bearer ${secret}" -w ' %{http_code}' https://localhost:${fleet.ports[0]}${path}`,
    );

  /** The nodes learn of spares, and copy shares for them, in the background. */
  async function untilSparesAreCurrent(): Promise<void> {
    const command = 'rm -f probe; holdfast deploy snapshot probe';
    await expect.poll(() => operator.type(command), PATIENT).not.toContain('warning');
  }

  function ageSnapshots(days: number): void {
    for (const path of stored('info.json')) {
      const info = JSON.parse(readFileSync(path, 'utf8'));
      for (const key of ['takenMs', 'storedMs']) info[key] -= days * DAY_MS;
      writeFileSync(path, JSON.stringify(info));
    }
  }

  async function fetchSnapshot(): Promise<void> {
    await host.type('rm -f monday.snapshot; holdfast snapshots get monday.snapshot');
    cpSync(join(host.home, 'monday.snapshot'), fleet.vault('monday.snapshot'));
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    ({ operator } = fleet);
    host = new Host(join(operator.home, '../snapshots'));
    fleet.backupHost = host;
    await Promise.all([host, ...fleet.hosts].map((each) => each.boot()));
    await fleet.describe();
    // The hosts share one network, so their listeners need ports of their own, of which the commands know nothing.
    for (const site of SITES)
      fleet.edit(({ sites }) => {
        delete sites[site].metrics;
        sites[site].node.metrics = { port: fleet.ports[6 + site] };
      });
    expectShown(GUIDE, 'The files', await fleet.type(commandsOf('3.')[0]!));
    host.receive(fleet.vault('snapshot-job'));
  }, 1_500_000);
  afterAll(async () => {
    await host?.powerOff();
    await fleet?.close();
  });

  test('before the nodes run, the installation fails with the cause, and doctor reports that it could not check', async () => {
    expect(await host.try(INSTALL)).toEqual({
      code: 1,
      screen: expect.stringMatching(/ECONNREFUSED.*no snapshot yet/s),
    });
    expect(await doctor()).toMatch(/warning +metrics of node-3 +not asked/);
  });

  test('the job stores a snapshot, which passes a drill', async () => {
    await fleet.installAll();
    await fleet.makeFirstBackup();
    await expect.poll(doctor, PATIENT).toMatch(/last snapshot for all spares: none(.*: current){3}/s);
    await host.type('rm -r /etc/holdfast-snapshot');
    await fleet.apply('holdfast deploy apply snapshot-job --dry-run');
    await typeShown(operator, PAGE, 'holdfast deploy apply snapshot-job');
    for (const command of ['holdfast snapshots list', 'holdfast snapshots get'])
      await typeShown(host, PAGE, command);
    await fetchSnapshot();
    const withFile = indentedCommand(PAGE, 'holdfast deploy drill node-1');
    expect(await operator.type(withFile, fleet.room.inTurn(['Eve', 'Carl'], 'nodes'))).toMatch(
      /opens 2 of 2 shares of node-1.*The drill is recorded.*Now delete monday.snapshot/s,
    );
    const [drill = ''] = commandsOf('Drill the spares');
    expectShown(GUIDE, 'This token', await operator.type(drill, fleet.room.inTurn(['Eve', 'Carl'], 'nodes')));
  });

  test("the manual's pages show what the commands print", async () => {
    await typeShown(operator, MONITORING, 'holdfast doctor');
    for (const command of ['curl', 'holdfast operator shares'])
      await typeShown(fleet.host(0), MONITORING, command, (line) =>
        line.replace('9464', `${fleet.ports[6]}`),
      );
  });

  test('the public port serves metrics only with the secret, and never the routes for a restore', async () => {
    const path = parse(codeBlocks(MONITORING, 'yaml')[0]!).scrape_configs[0].metrics_path;
    expect(await curl(path)).toMatch(/^holdfast_snapshots_overdue 0.*^holdfast_authority_ends\w+ \d{10}/ms);
    expect(await curl(path, '$(cat snapshot-secrets/node-2.secret)')).toMatch(
      /does not accept the secret.* 403$/,
    );
    expect(await curl('/operator/snapshot/endRestore -d {}')).toMatch(/ 404$/);
  });

  test('the timer runs a missed snapshot after a reboot and a token replacement, and the old snapshot expires', async () => {
    await fleet
      .host(0)
      .type('systemctl stop holdfast-server holdfast-core && rm -r /var/lib/holdfast/tokens/*');
    await fleet.type('holdfast deploy replace node-1 --dead');
    await fleet.installAll();
    await untilSparesAreCurrent();
    ageSnapshots(31);
    await host.type('touch -d "2 days ago" /var/lib/systemd/timers/stamp-holdfast-snapshot*');
    await host.reboot();
    await expect.poll(() => stored(), PATIENT).toEqual([expect.stringContaining('/000002-')]);
  });

  // The production guide restores a snapshot too.
  if (isLong) {
    test("all stores are lost, and the job's snapshot brings the key back", async () => {
      for (const node of fleet.hosts)
        await node.type('systemctl stop holdfast-server holdfast-core && rm -r /var/lib/holdfast-server');
      await fetchSnapshot();
      const [begin, finish] = ['1.', '3.'].map((step) => commandsUnder(PAGE, step)[0]);
      const begun = await operator.try(begin!, fleet.room.person);
      expect(begun).toMatchObject({ code: 6 });
      for (const site of SITES) await fleet.installInQuarantine(site);
      await operator.type(
        `${finish} --metrics ${SITES.map((site) => `node-${site + 1}=${fleet.metricsUrl(site)}`).join(' ')}`,
      );
      await fleet.useNewDevice();
      await fleet.expectBackupOpens();
    });

    test('the last snapshot before that readmission outlives the retention, until a person deletes it', async () => {
      for (const site of SITES)
        await fleet.typeAt(site, [`holdfast deploy spare node-1 ${fleet.softHsmOption(site)}`]);
      await fleet.installAll();
      await untilSparesAreCurrent();
      ageSnapshots(31);
      expect(await host.type(INSTALL)).toContain(
        'outlives the retention: the last whole one before readmission',
      );
      expect(await doctor()).toMatch(/warning +snapshots past their retention: 1/);
      const remove = `holdfast snapshots delete ${basename(stored()[0]!)}`;
      expect((await host.try(remove)).screen).toContain('pass --force');
      await host.type(`${remove} --force && ${INSTALL}`);
      expect(await curl('/operator/metrics')).toContain('holdfast_snapshots_overdue 0');
    });
  }

  test('the job stores a snapshot in S3 while a node is down, and the operator fetches it from there', async () => {
    await using store = await startStore();
    await store.ask('PUT', '/acme-vault');
    fleet.edit((file) => Object.assign(file, parse(codeBlocks(PAGE, 'yaml')[0]!)));
    const variables = Object.entries(store.environment).map((pair) => pair.join('='));
    writeFileSync(fleet.vault('snapshot-job/job.env'), variables.join('\n'));
    await operator.type('holdfast deploy generate');
    host.receive(fleet.vault('snapshot-job'));
    await fleet.host(2).type('systemctl stop holdfast-server');
    expect(await host.type(INSTALL)).toMatch(/left out.*Stored and verified: s3:/s);
    const snapshots = `${variables.join(' ')} holdfast snapshots`;
    const [name] = /000001-[\w-]+/.exec(await operator.type(`${snapshots} get from-s3`)) ?? [];
    await operator.type(`${snapshots} run && ${snapshots} delete ${name}`);
    expect(await operator.type(`${snapshots} list`)).not.toContain(name);
  });
});
