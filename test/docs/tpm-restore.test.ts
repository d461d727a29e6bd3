/**
 * Runs the commands of docs/operate/disaster-recovery.md and restore.md in TPM custody. The operator loses its keys
 * and its state. Then all three hosts die, and two spares bring the key back.
 */
import { copyFileSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { commandsAfterLosing } from './disaster-rows.ts';
import { readPage } from './pages.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { PROCESSES } from './tpm-hosts.ts';

const fleet = await tpmFleet(PROCESSES, 300_000);
const { LONG, PATIENT, file, hosts, operator, room, serving, sites, vault } = fleet;
const metrics = sites.map((site) => `http://127.0.0.1:${site.metrics}`);
const lines = readPage('docs/operate/restore.md')
  .split('\n')
  .map((line) => line.trim());

/** The page's command that begins so. */
const pageCommand = (start: string): string => lines.find((line) => line.startsWith(start)) ?? 'false';
const doctor = async (): Promise<string> => (await operator.try('holdfast doctor')).screen;

test('a user stores a key in a fleet with two spares', LONG, async () => {
  await fleet.prepare();
  await fleet.powerOn(4);
  await fleet.until(4, { state: 'unconfigured' });
  file.sites[1].spare = { ...file.sites[0].spare, agent: fleet.agent(4) };
  fleet.save();
  await operator.type(fleet.pageCommand('Start a fleet', 'holdfast deploy ceremony'), room.person);
  await fleet.signRoot();
  for (const site of [0, 1, 2]) await fleet.install(site);
  await fleet.allVote();
  await fleet.publish();
  await fleet.backUp();
});

test("a spare's agent can decrypt the snapshot, and another host cannot", LONG, async () => {
  expect(await operator.type(pageCommand('holdfast deploy snapshot'))).toContain('no spare of node-3');
  const drill = pageCommand('holdfast appliance drill');
  expect(await operator.type(drill)).toMatch(/opens (\d) of \1 shares of node-1/);
  await operator.type(pageCommand('holdfast operator report-drill'));
  expect((await operator.try(drill.replace('node-1-spare-1', 'node-3'))).screen).toContain('was no spare');
});

test('the hosts read a new operator key from their first partition', LONG, async () => {
  const [make, publicKey, copy] = commandsAfterLosing("The operator's key", 'appliance');
  await operator.type(`${publicKey} && mformat -C -f 1440 -i efi :: && mcopy -i efi operator.pem ::`);
  rmSync(vault('ada.key'));
  file.people.operator.key = (await operator.type(make!)).trim();
  fleet.save();
  expect((await doctor()).match(/does not know the key/g)).toHaveLength(hosts.length);
  await operator.type(`${publicKey} && ${copy!.replace('/dev/sdb1', 'efi')}`);
  for (const [i, host] of hosts.entries()) {
    host.setOperatorKey!(await operator.type('mtype -i efi ::operator.pem'));
    await host.software!.restart();
    await fleet.until(i, { settled: true });
  }
  expect(await doctor()).not.toContain('does not know the key');
});

test('the operator publishes again after it has lost its whole folder', LONG, async () => {
  rmSync(vault('operator'), { recursive: true });
  await operator.type('holdfast deploy custody publishing', room.person);
  await fleet.witness.join();
  expect(await doctor()).toContain('recover-state');
  await fleet.typeAt(0, commandsAfterLosing("The operator's state", 'appliance'));
});

test(
  'a host accepts an image signed with a new release key, and doctor reports that its spare missed the upgrade',
  LONG,
  async () => {
    rmSync(vault('ceremonies/1-deployment/code-1'), { recursive: true });
    const commands = commandsAfterLosing('The release key, or its cards', 'appliance');
    await fleet.typeAt(0, commands);
    const image = await fleet.signNextImage();
    await fleet.witness.approve();
    await fleet.publish();
    expect(await fleet.afterWait(commands.at(-1)!)).toContain('have sealed the new policy');
    await fleet.publish();
    await fleet.install(0);
    await operator.type(fleet.upgrade('node-1'));
    await fleet.until(0, { image, settled: true });
    expect(await doctor()).toMatch(/spare of node-1 +it has missed an upgrade/);
    expect((await operator.try(pageCommand('holdfast appliance drill'))).screen).toContain('gets no receipt');
    const pages = await Promise.all(metrics.map(async (url) => (await fetch(`${url}/metrics`)).text()));
    expect(pages.map((page) => page.includes('drill_timestamp_seconds{node="node-1"} 0'))).toEqual([
      true,
      false,
      false,
    ]);
    await hosts[3]!.powerOff();
    expect(await doctor()).toMatch(/spare of node-1 +it may have missed an upgrade/);
  },
);

test('the operator publishes with new keys', LONG, async () => {
  await operator.type('rm -r ceremonies/*-operator-keys/publishing');
  const commands = commandsAfterLosing('The tokens for publishing, or their cards', 'appliance');
  await fleet.typeAt(0, commands.slice(0, 2));
  await fleet.witness.join();
  const { code, screen } = await fleet.tryPublish(commands.slice(2).join(' && '));
  expect(code, screen).toBe(0);
});

test('the spares restore the fleet once the witness has approved, and the key opens', LONG, async () => {
  await Promise.all(hosts.map((host) => host.powerOff()));
  for (const site of [0, 1]) {
    serving[site] = 3 + site;
    await fleet.powerOn(3 + site);
    await fleet.until(3 + site, { state: 'unconfigured' });
  }
  const [atAllSites = ''] = commandsAfterLosing('All hosts or tokens, or a majority', 'appliance');
  const restore = atAllSites.replace('node-3', '--without node-3');
  expect(await operator.try(restore, room.person)).toMatchObject({ code: 6 });
  for (const site of [0, 1]) await fleet.install(site);
  for (const url of metrics.slice(0, 2))
    await expect.poll(async () => (await fetch(`${url}/snapshots`)).status, PATIENT).toBe(200);
  expect.soft(await doctor()).toMatch(/witness approve.*deploy restore/);
  expect((await operator.try('holdfast appliance readmit --key ada.key')).screen).toContain(
    'node-3: no appliance answers',
  );
  expect(await operator.try(restore)).toMatchObject({ code: 6 });
  copyFileSync(vault('restore.json'), vault('proposals.json'));
  expect(await fleet.witness.approve()).toContain('the restore of the snapshot');
  const { code, screen } = await fleet.tryPublish(restore);
  expect(code, screen).toBe(0);
  await operator.type(restore);
  const findings = await fleet.verifiedAt(0);
  expect.soft(findings).toMatch(/tokens is noted.*restored this fleet/);
  expect.soft(findings).not.toContain(' is bad');
  expect(await fleet.restore('830947')).toContain('Restored');
  await operator.type('diff -r ~/Documents ~/restored && rm -r ~/restored');
  expect(await fleet.restore('111222')).toContain('9 guesses are left');
});

test('an old host that comes back stops, but keeps its keys', LONG, async () => {
  await fleet.powerOn(0);
  await fleet.until(0, { custody: { gate: { phase: 'active' } } });
  const { screen } = await operator.try('holdfast appliance retire node-1 --stop --key ada.key');
  expect(screen).toContain('has stopped for good, but keeps its keys');
});
