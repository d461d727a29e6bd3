/** A fleet cannot fail in silence: its webhook and its daily check. The tests build on each other. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { user } from '../../docs/machines.ts';
import { PATIENT, ProcessFleet } from '../../docs/process-fleet.ts';
import { startProvider, WITH_DPOP } from '../../e2e/web/provider.ts';
import { startHealthchecks } from '../healthchecks.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-daily-'));
const store = join(folder, 'snapshots');
const fleet = new ProcessFleet(join(folder, 'vault'), [1, 2, 3]);
const provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
const service = await startHealthchecks();
const events: string[] = [];
const backend = createServer((request, response) => {
  events.push(`${request.method} ${request.url}`);
  response.writeHead(204).end();
});
await once(backend.listen(0, '127.0.0.1'), 'listening');

/** Runs the job, and returns its outcome with its last ping, and the signals of all its pings. */
async function runJob() {
  const outcome = await fleet.try('holdfast snapshots run');
  const pings = service.pings.splice(0);
  return { ...outcome, ...pings.at(-1), signals: pings.map(({ signal }) => signal) };
}

async function change(keys: object): Promise<void> {
  Object.assign(fleet.file, keys);
  fleet.save();
  await fleet.type('holdfast deploy generate');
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

  test('the job fails if the alert service answers "not found", and does not print the secret alert URL', async () => {
    await change({ alerts: service.unknownUrl });
    const { code, screen } = await runJob();
    expect([code, screen]).toEqual([9, expect.stringContaining('answers "not found"')]);
    expect(screen).not.toContain(new URL(service.unknownUrl).pathname);
  });
});
