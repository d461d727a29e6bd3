/**
 * A fleet cannot fail in silence: its webhook, its daily check, and `doctor` in each admin's folder. The tests build on
 * each other.
 */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { badCommandsIn } from '../../cli/advice.ts';
import { user } from '../../docs/machines.ts';
import { PATIENT, ProcessFleet } from '../../docs/process-fleet.ts';
import { startProvider, WITH_DPOP } from '../../e2e/web/provider.ts';
import { startHealthchecks } from '../healthchecks.ts';

const HOUR_MS = 3_600_000;
const OTHER_RELEASE = 'ab'.repeat(32);

const folder = mkdtempSync(join(tmpdir(), 'holdfast-daily-'));
const store = join(folder, 'snapshots');
const fleet = new ProcessFleet(join(folder, 'vault'), [1, 2, 3]);
const provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
const service = await startHealthchecks();
const events: string[] = [];
let webhookStatus = 204;
const backend = createServer((request, response) => {
  events.push(`${request.method} ${request.url}`);
  response.writeHead(webhookStatus).end();
});
await once(backend.listen(0, '127.0.0.1'), 'listening');

/** Runs the job, and returns its outcome with its last ping, and the signals of all its pings. */
async function runJob() {
  const outcome = await fleet.try('holdfast snapshots run');
  const pings = service.pings.splice(0);
  return { ...outcome, ...pings.at(-1), signals: pings.map(({ signal }) => signal) };
}

async function change(keys: object, options = ''): Promise<void> {
  Object.assign(fleet.file, keys);
  fleet.save();
  await fleet.type(`holdfast deploy generate ${options}`);
}

/** Runs a command in an admin's folder. */
const asAdmin = (admin: string, line: string) => fleet.try(`(cd ../stick/${admin} && ${line})`);

async function doctorOf(admin: string): Promise<string> {
  const { screen } = await asAdmin(admin, 'holdfast doctor');
  expect(badCommandsIn(screen)).toEqual([]);
  return screen;
}

/** Restarts a node, which finds that it runs another release, and has done so for this long. */
async function upgrade(name: string, hoursAgo: number): Promise<void> {
  await fleet.stop([name]);
  const history = [{ measurement: OTHER_RELEASE, sinceMs: Date.now() - hoursAgo * HOUR_MS }];
  writeFileSync(fleet.onHost(name, 'holdfast-server/releases.json'), JSON.stringify(history));
  fleet.measurements.set(name, OTHER_RELEASE);
  await fleet.install(undefined, [name]);
  await fleet.untilReady();
}

afterAll(async () => {
  await fleet.stop();
  for (const server of [provider, service, backend]) server.close();
  rmSync(folder, { recursive: true, force: true });
});

describe('the webhook and the daily check', { timeout: 300_000 }, () => {
  test('a deployment file without "webhook" and "alerts" gets warnings from the ceremony and doctor, unless they are "none"', async () => {
    const warnings = /warning +webhook.*warning +alerts/s;
    Object.assign(fleet.file, { webhook: undefined, alerts: undefined });
    fleet.file.snapshots.to = store;
    await fleet.describe(provider.issuer);
    expect(await fleet.type('holdfast deploy ceremony', fleet.room.person)).toMatch(/webhook.*alerts/s);
    expect((await fleet.try('holdfast doctor')).screen).toMatch(warnings);
    await change({ webhook: 'none', alerts: 'none' });
    expect((await fleet.try('holdfast doctor')).screen).not.toMatch(/warning +(webhook|alerts)/);
    expect(fleet.read('hosts/node-1/etc/node.json')).not.toContain('eventsUrl');
  });

  test('the job reports a fleet that does not answer', async () => {
    mkdirSync(store);
    const webhook = `http://127.0.0.1:${(backend.address() as AddressInfo).port}/events`;
    await change({ webhook, alerts: service.url });
    const { code, signal, body } = await runJob();
    expect(code).not.toBe(0);
    expect([signal, body]).toEqual(['fail', expect.stringMatching(/snapshot: .*node-3: not ready/s)]);
  });

  test('the webhook in the deployment file is called when a user stores a new key', async () => {
    await fleet.install();
    await fleet.untilReady();
    await fleet.type(
      'mkdir letters && echo Bob >letters/1 && holdfast setup --profile clients/profile.json',
      user(),
    );
    await fleet.type('holdfast backup letters --to backups', user());
    await expect.poll(() => events, PATIENT).toContain('POST /events');
  });

  test('the job reports overdue maintenance as a failure, alerts again for an additional fault, and succeeds once both are fixed', async () => {
    await expect.poll(runJob, PATIENT).toMatchObject({
      code: 0,
      signal: 'fail',
      body: expect.stringMatching(/attention.\nlast drill of node-1/),
    });
    // The duty alone has left the check failing, so a fault must change the result to raise an alert.
    await expect.poll(runJob, PATIENT).toMatchObject({ signals: ['fail'] });
    renameSync(store, `${store}.unmounted`);
    expect(await runJob()).toMatchObject({ signals: ['success', 'fail'] });
    renameSync(`${store}.unmounted`, store);
    await fleet.type('holdfast deploy drill', fleet.room.inTurn(['Carl', 'Eve'], 'nodes'));
    service.limit.refusals = 1;
    expect(await runJob()).toMatchObject({
      code: 0,
      signals: ['success'],
      body: expect.stringContaining('in order'),
    });
  });

  test('the job fails while the webhook refuses a test notice, although no user causes an event', async () => {
    webhookStatus = 401;
    const { signal, body } = await runJob();
    expect([signal, body]).toEqual([
      'fail',
      expect.stringMatching(/webhook: .* test notice of node-1, node-2, node-3: .*status 401/),
    ]);
    expect(body).not.toContain('/events');
    webhookStatus = 204;
    expect(await runJob()).toMatchObject({ signal: 'success' });
  });

  test("doctor in an admin's folder sees all nodes, the spares and the snapshots", async () => {
    fleet.file.machines = { 'node-2': { admin: 'Bea' }, 'snapshot-job': { admin: 'Carl' } };
    await change({}, '--export ../stick');
    const screen = await doctorOf('bea');
    for (const name of fleet.names)
      for (const line of [`${name} +ready`, `spare of ${name}: current`, `last drill of ${name}: 2`])
        expect(screen).toMatch(new RegExp(`^ok +${line}`, 'm'));
    expect(screen).toMatch(/^ok +last snapshot for all spares/m);
    // These nodes were started without their installer.
    expect(screen).toMatch(
      /files of node-1 +it reports no installation\s+next: Ada runs: holdfast deploy apply node-1/,
    );
  });

  test("the advice to count the shares runs as printed, in the deployment's folder and in an admin's", async () => {
    // The user has a passcode and a recovery code.
    const command = 'holdfast operator shares';
    for (const { screen } of [await fleet.try(command), await asAdmin('bea', command)])
      expect(screen).toMatch(/3 of 3 +2 +intact/);
  });

  test("only the snapshot job's admin can take a snapshot", async () => {
    expect(await asAdmin('carl', 'holdfast deploy snapshot today.snapshot')).toMatchObject({ code: 0 });
    const { code, screen } = await asAdmin('bea', 'holdfast deploy snapshot today.snapshot');
    expect([code, screen]).toEqual([1, expect.stringContaining("this is an admin's folder")]);
  });

  test('the job fails once the nodes have run different releases for a day, and doctor at once', async () => {
    await fleet.stop(['node-1'], ['server']);
    const file = fleet.onHost('node-1', 'holdfast-server/releases.json');
    const [installed] = JSON.parse(readFileSync(file, 'utf8'));
    writeFileSync(file, JSON.stringify([{ ...installed, sinceMs: Date.now() - 100 * HOUR_MS }]));
    await fleet.install(['server'], ['node-1']);

    await upgrade('node-3', 23);
    await expect.poll(runJob, PATIENT).toMatchObject({ signal: 'success' });
    expect(await doctorOf('bea')).toMatch(/error +node-3 +it runs the release abababababab/);
    await upgrade('node-3', 25);
    expect(await runJob()).toMatchObject({
      signal: 'fail',
      body: expect.stringMatching(
        /releases for more than a day: \w+ at node-1, node-2; abababababab at node-3/,
      ),
    });
  });

  test("doctor tells an admin whose folder is older than a node's to get the newest one", async () => {
    writeFileSync(fleet.onHost('node-3', 'revision'), '9-000000000000\n');
    const screen = await doctorOf('bea');
    expect(screen).toMatch(
      /which this folder has not generated\s+next: Ask the operator for your newest folder/,
    );
    expect(screen).not.toContain('it runs the release');
  });

  test('the job reports a missing store', async () => {
    renameSync(store, `${store}.unmounted`);
    expect(await runJob()).toMatchObject({ signal: 'fail', body: expect.stringContaining('is missing') });
    renameSync(`${store}.unmounted`, store);
  });

  test('a node that is down is reported, and does not fail the snapshot', async () => {
    await fleet.stop(['node-2']);
    const { screen, signal, body } = await runJob();
    expect(screen).toContain('Stored and verified');
    expect([signal, body]).toEqual(['fail', expect.stringContaining('node-2: not ready')]);
  });

  test('the job reports to an alert service with a private authority only if the file names that', async () => {
    await fleet.type(
      'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=office -addext subjectAltName=IP:127.0.0.1 -keyout office.key -out office.pem',
    );
    const office = await startHealthchecks({ key: fleet.read('office.key'), cert: fleet.read('office.pem') });
    onTestFinished(() => void office.close());
    await change({ alerts: office.url });
    expect((await runJob()).screen).toContain('the report did not reach');
    await change({ alerts: { url: office.url, caFile: 'office.pem' } });
    await runJob();
    expect(office.pings).not.toEqual([]);
  });

  test('the job fails if the alert service answers "not found", and does not print the secret alert URL', async () => {
    await change({ alerts: service.unknownUrl });
    const { code, screen } = await runJob();
    expect([code, screen]).toEqual([9, expect.stringContaining('answers "not found"')]);
    expect(screen).not.toContain(new URL(service.unknownUrl).pathname);
  });
});
