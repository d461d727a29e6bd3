/**
 * Types docs/operate/restore.md in TPM custody: all three hosts die, and two spares bring the key back.
 * @suite nightly
 */
import { copyFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readPage } from './pages.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { processes } from './tpm-hosts.ts';

const fleet = await tpmFleet(processes(), 300_000);
const { LONG, PATIENT, file, hosts, operator, room, serving, sites, vault } = fleet;
const metrics = sites.map((site) => `http://127.0.0.1:${site.metrics}`);
const lines = readPage('docs/operate/restore.md')
  .split('\n')
  .map((line) => line.trim());

/** The page's command that begins so, for the first `nodes` nodes. */
const typed = (start: string, nodes = 3): string =>
  (lines.find((line) => line.startsWith(start)) ?? 'false')
    .replace('$NODES', metrics.slice(0, nodes).join(' '))
    .replace('fleet-entry.json', 'hosts/node-1/etc/fleet-entry.json')
    .replace('operator.json', 'operator/operator.json');

test('a fleet with two spares keeps a key', LONG, async () => {
  await fleet.prepare();
  await fleet.powerOn(4);
  await fleet.until(4, { state: 'unconfigured' });
  file.sites[1].spare = { ...file.sites[0].spare, agent: fleet.agent(4) };
  await operator.type(typed('openssl rand'));
  file.node.snapshotSecretDigest = /[0-9a-f]{64}/.exec(await operator.type(typed('tr -d')))![0];
  fleet.save();
  await operator.type(fleet.typed('Start a fleet', 'holdfast deploy ceremony'), room.person);
  await fleet.signRoot();
  for (const site of [0, 1, 2]) await fleet.install(site);
  await fleet.allVote();
  await fleet.publish();
  await fleet.backUp();
});

test("a spare's agent opens the snapshot, and another host does not", LONG, async () => {
  expect(await operator.type(typed('holdfast operator snapshot'))).toContain('no spare of node-3');
  const drill = typed('holdfast appliance drill');
  expect(await operator.type(drill)).toMatch(/opens (\d) of \1 shares of node-1/);
  await operator.type(typed('holdfast operator report-drill'));
  expect((await operator.try(drill.replace('node-1-spare-1', 'node-3'))).screen).toContain('was no spare');
});

test('the spares restore it once the witness has approved, and the key opens', LONG, async () => {
  await Promise.all(hosts.map((host) => host.powerOff()));
  for (const site of [0, 1]) {
    serving[site] = 3 + site;
    await fleet.powerOn(3 + site);
    await fleet.until(3 + site, { state: 'unconfigured' });
    const replace = fleet.typed('Replace a host', 'holdfast deploy replace');
    await operator.type(replace.replace('node-1', `node-${site + 1}`), room.person);
    await fleet.install(site);
  }
  for (const url of metrics.slice(0, 2))
    await expect.poll(async () => (await fetch(`${url}/snapshots`)).status, PATIENT).toBe(200);
  await operator.type(typed('holdfast operator propose-restore', 2));
  const restore = typed('holdfast operator restore', 2);
  expect((await operator.try(restore)).screen).toContain('approves no restore');
  copyFileSync(vault('restore.json'), vault('proposals.json'));
  expect(await fleet.witness.approve()).toContain('the restore of the snapshot');
  await operator.type(typed('holdfast operator refresh'));
  const { code, screen } = await fleet.tryPublish(`${typed('holdfast operator publish')} --without node-3`);
  expect(code, screen).toBe(0);
  await operator.type(restore);
  expect(await fleet.restore('111222')).toContain('2 guesses are left');
  expect(await fleet.restore('830947')).toContain('Restored');
  await operator.type('diff -r ~/Documents ~/restored');
});

test('an old host that comes back stops, but keeps its keys', LONG, async () => {
  await fleet.powerOn(0);
  await fleet.until(0, { custody: { gate: { phase: 'active' } } });
  const { screen } = await operator.try('holdfast appliance retire node-1 --stop --key ada.key');
  expect(screen).toContain('has stopped for good, but keeps its keys');
});
