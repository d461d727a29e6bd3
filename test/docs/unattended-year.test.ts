/**
 * The logged fleet of the production guide runs for over 400 days under systemd, and nobody types. Its hosts store their
 * PINs, and their certificates last 90 days. The clocks stop at two days of every thirteen, and the timers start by themselves.
 * Without --long it runs for 104 days, which outlast the first certificates.
 * @needs build
 */
import { createPrivateKey } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { isLong } from '../sweep.ts';
import { startAcmeServer } from './acme-server.ts';
import { expectAlerts } from './alerts.ts';
import { Calendar } from './calendar.ts';
import { Host } from './host.ts';
import { user } from './machines.ts';
import { indentedCommand } from './pages.ts';
import {
  commandsOf,
  NODES,
  PATIENT,
  ProductionFleet,
  PUBLISH,
  runInOrder,
  SITES,
} from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';

/** Cosignatures last 14 days. */
const STEP_DAYS = 13;
const DAYS = isLong ? 365 : 8 * STEP_DAYS;
const obstacle = await whyNoSandbox();

describe('a year without an operator', { timeout: 3_600_000 }, () => {
  let fleet: ProductionFleet;
  let calendar: Calendar;
  /** The machine that takes snapshots. */
  let archive: Host;
  let acme: Awaited<ReturnType<typeof startAcmeServer>> | undefined;
  const machines = () => [...fleet.hosts, archive];

  async function skipTo(day: number) {
    await calendar.skipTo(day);
    // The kernel does not know that the time has changed, so systemd looks at its timers only when something wakes it.
    for (const host of machines()) await host.type('systemctl list-timers');
  }

  const untilAlertsAre = (names: readonly string[]) =>
    vi.waitFor(
      () =>
        expectAlerts(
          SITES.map((site) => fleet.metricsUrl(site)),
          names,
          fleet.vault('alerts-test.yml'),
        ),
      { ...PATIENT, interval: 2_000 },
    );

  /** No drill is made, and the entry ends on day 400. */
  const dueAlerts = () => ['HoldfastDrillDue', ...(calendar.day >= 340 ? ['HoldfastEntryEnds'] : [])];

  /** Every second step has a reboot: of one host in turn, or of all at once. */
  async function liveUntil(lastDay: number) {
    while (calendar.day < lastDay) {
      const step = Math.round(calendar.day / STEP_DAYS);
      await skipTo(calendar.day + STEP_DAYS - 1);
      if (step % 4 === 1) await fleet.host(step % 3).reboot();
      if (step % 4 === 3) await Promise.all(machines().map((host) => host.reboot()));
      await fleet.allVote();
      await skipTo(calendar.day + 1);
      await untilAlertsAre(dueAlerts());
    }
  }

  async function register(name: string) {
    const [setUp] = commandsOf('6.');
    const commands = `${setUp} --home ~/${name} && holdfast backup ~/Documents --to ~/${name}-backups --home ~/${name}`;
    await fleet.operator.type(commands, user('583920', name));
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    archive = new Host(join(fleet.operator.home, '../archive'));
    calendar = new Calendar(join(fleet.operator.home, 'clock'));
    for (const host of machines()) calendar.installOn(host);
    await Promise.all(machines().map((host) => host.boot()));
  });
  afterAll(async () => {
    acme?.close();
    await archive?.powerOff();
    await fleet?.close();
    calendar?.close();
  });

  test('on the first day, people set the fleet up by the guide', async () => {
    await fleet.describe();
    const pem = (name: string) => readFileSync(fleet.vault(name), 'utf8');
    acme = await startAcmeServer({ certificate: pem('ca.pem'), key: createPrivateKey(pem('ca-key.pem')) });
    const tls = { caFile: 'ca.pem', acme: { email: 'ops@example.org', server: acme.directory } };
    fleet.edit((file) => Object.assign(file, { storePin: 'disk', tls }));
    await fleet.type(commandsOf('3.')[0]!);
    await fleet.installAll();
    await fleet.makeFirstBackup();
    archive.receive(fleet.vault('snapshot-job'));
    // The nodes copy shares for the spares in the background, and the installer wants a whole snapshot.
    await vi.waitFor(() => archive.type('sh snapshot-job/install.sh'), PATIENT);

    await fleet.getOffers();
    await fleet.type(commandsOf('8.')[0]!);
    for (const partner of [fleet.cosigner, fleet.witness]) await partner.join();
    await fleet.type(commandsOf('9.')[0]!);
    for (const site of SITES) await fleet.install(site, []);
    await fleet.allVote();
    await fleet.publish();
    fleet.host(1).receive(fleet.vault('publisher'));
    await fleet.host(1).type('sh publisher/install.sh');
    await untilAlertsAre(dueAlerts());
  });

  test('a new host name gets a certificate at once, and restarts nothing', async () => {
    const host = fleet.host(0);
    const certificate = () => host.type('cat /etc/holdfast/tls.pem');
    const before = { processes: await host.invocations(), certificate: await certificate() };
    fleet.edit(({ sites }) => Object.assign(sites[0], { aliases: ['new.localhost'] }));
    await fleet.type(commandsOf('9.')[0]!);
    await fleet.install(0, []);
    expect(await host.type('openssl req -in /etc/holdfast/tls.csr -text')).toContain('new.localhost');
    expect(await certificate()).not.toBe(before.certificate);
    expect(await host.invocations()).toBe(before.processes);
  });

  test('a host refuses a folder that was generated before a fleet was added or retired', async () => {
    await fleet.host(0).type('cp /etc/holdfast/stage . && echo 9 >/etc/holdfast/stage');
    await expect(fleet.install(0, [])).rejects.toThrow('before a fleet was added or retired');
    await fleet.host(0).type('mv stage /etc/holdfast');
  });

  test(`${DAYS} days pass, and only what needs a person raises an alert`, () => liveUntil(DAYS));

  test('the key of the first day opens on a new device, and a new user registers', async () => {
    await fleet.useNewDevice();
    await fleet.expectWrongGuessLeaves(9);
    await fleet.expectBackupOpens();
    await register('bob');
  });

  test('the published evidence is not stale', async () => {
    const evidence = join(fleet.host(1).root, 'var/lib/holdfast-evidence');
    const verify = `holdfast verify ${evidence} --root clients/root.json --allow-simulated`;
    await vi.waitFor(() => fleet.operator.type(verify), PATIENT);
  });

  test("yesterday's snapshot passes a drill with each spare, and old ones are gone", async () => {
    await liveUntil(calendar.day + 1);
    await archive.type('holdfast snapshots get monday.snapshot');
    const taken = (await archive.type('holdfast snapshots list')).match(/\S+Z(?= )/g) ?? [];
    expect(taken.length).toBeGreaterThan(2);
    for (const time of taken) expect(Date.now() - Date.parse(time)).toBeLessThan(31 * DAY_MS);
    cpSync(join(archive.home, 'monday.snapshot'), fleet.vault('monday.snapshot'));
    await skipTo(calendar.day + 1);
    for (const node of NODES) {
      const drill = indentedCommand('docs/operate/restore.md', 'holdfast deploy drill node-1').replace(
        'node-1',
        node,
      );
      const screen = await fleet.operator.type(drill, fleet.room.inTurn(['Eve', 'Carl'], 'nodes'));
      expect(screen).toMatch(/opens ([2-9]) of \1 shares/);
    }
  });

  if (isLong)
    test('after day 400 recovery goes on, also after a reboot, and custodians can still renew the entry', async () => {
      await skipTo(402);
      await Promise.all(fleet.hosts.map((host) => host.reboot()));
      await fleet.allVote();
      await fleet.useNewDevice();
      await fleet.expectBackupOpens();
      await fleet.publish(`${PUBLISH} --renew`);
      await register('carol');
    });
});
