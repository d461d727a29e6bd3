/**
 * Runs the commands of docs/operate/disaster-recovery.md for a pinned fleet of appliances with custodians. The
 * SoftHSMs of the ceremonies play HSMs on the network.
 */
import { globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commandsAfterLosing } from './disaster-rows.ts';
import { indentedCommand } from './pages.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { PROCESSES } from './tpm-hosts.ts';

const fleet = await tpmFleet(PROCESSES, 300_000);
const { LONG, PATIENT, file, hosts, operator, room, serving, sites, vault, typeAt, allVote } = fleet;
const SITES = [0, 1, 2];
const hostOf = (site: number) => hosts[serving[site]!]!;
const hsmOf = (token: string): string =>
  globSync(vault(`ceremonies/*/${token}/tokens`))[0]!.replace(/\/tokens$/, '');
const metricsOf = (site: number, path: string): Promise<Response> =>
  fetch(`http://127.0.0.1:${sites[site]!.metrics}${path}`);

async function unlock(site: number): Promise<void> {
  await fleet.until(serving[site]!, { state: 'custodians' });
  for (const name of ['Carl', 'Dora'])
    await operator.type(`holdfast custodian give --node node-${site + 1}`, room.custodian(name, 'nodes'));
  await expect.poll(async () => (await metricsOf(site, '/snapshots')).status, PATIENT).toBe(200);
}

async function install(site: number): Promise<void> {
  await fleet.install(site);
  await unlock(site);
}

async function loseDisk(site: number): Promise<void> {
  await hostOf(site).powerOff();
  rmSync(hostOf(site).disk, { recursive: true });
  await fleet.powerOn(serving[site]!);
}

async function replaceToken(site: number, spare: string): Promise<void> {
  await loseDisk(site);
  const software = hostOf(site).software!;
  rmSync(join(software.hsm, 'tokens'), { recursive: true });
  software.hsm = hsmOf(spare);
  await typeAt(site, commandsAfterLosing('A token', 'appliance'));
  await unlock(site);
}

async function heal(site: number): Promise<void> {
  const { agent } = hostOf(site).software!;
  await typeAt(site, commandsAfterLosing('A disk', 'appliance'));
  await expect.poll(() => hostOf(site).software!.agent === agent, PATIENT).toBe(false);
  await unlock(site);
  await allVote();
}

async function expectKeyOpens(): Promise<void> {
  expect(await fleet.restore('830947')).toContain('Restored');
  await operator.type('diff -r ~/Documents ~/restored && rm -r ~/restored');
}

test('a user stores a key in a fleet with three spares', LONG, async () => {
  await fleet.prepare();
  Object.assign(file, { level: 'pinned', logged: undefined });
  for (const site of file.sites) Object.assign(site, { custody: undefined, spare: { module: 'softhsm' } });
  fleet.save();
  await operator.type('holdfast deploy ceremony', room.person);
  for (const site of SITES) {
    hostOf(site).software!.hsm = hsmOf(`node-${site + 1}`);
    await install(site);
  }
  await allVote();
  await fleet.backUp();
});

test(
  'after one site loses its host and another its token, the two repaired sites open the key',
  LONG,
  async () => {
    for (const host of [0, 3]) await hosts[host]!.powerOff();
    serving[0] = 3;
    hostOf(0).software!.hsm = hsmOf('node-1');
    await fleet.powerOn(3);
    file.sites[0].agent = fleet.agent(3);
    fleet.save();
    await typeAt(0, commandsAfterLosing('A host with custodians', 'appliance'));
    await heal(0);
    await replaceToken(1, 'node-2-spare-1');
    await allVote();
    await hostOf(2).powerOff();
    await expectKeyOpens();
  },
);

test(
  'after all tokens and disks are lost, the restore\'s approval survives "deploy generate"',
  LONG,
  async () => {
    const snapshot = indentedCommand('docs/operate/restore.md', 'holdfast deploy snapshot');
    await fleet.eventually(() => operator.type(`rm -f monday.snapshot; ${snapshot}`));
    for (const site of SITES) await hostOf(site).powerOff();
    for (const [site, spare] of ['node-1-spare-1', 'node-2-spare-2', 'node-3-spare-1'].entries())
      await replaceToken(site, spare);
    const [restore = ''] = commandsAfterLosing('All hosts or tokens, or a majority', 'appliance');
    const entry = (): string => readFileSync(vault('hosts/node-1/etc/fleet-entry.json'), 'utf8');
    expect(await operator.try(restore)).toMatchObject({ code: 6 });
    const approved = entry();
    expect(await operator.try(`holdfast deploy generate && ${restore}`)).toMatchObject({ code: 6 });
    expect(entry()).toBe(approved);
    for (const site of SITES) await install(site);
    await operator.type(restore);
    expect(entry().match(/"(restored|readmitted)":/g)).toEqual(['"restored":']);
  },
);

test('a node starts with new cards and a new release key, and opens the key', LONG, async () => {
  room.cards.delete('Eve: nodes');
  await hostOf(0).powerOff();
  await typeAt(0, [
    `${commandsAfterLosing('Cards', 'appliance')[0]} --softhsm node-1=${hsmOf('node-1-spare-1')}`,
  ]);
  expect(room.cards.has('Eve: nodes')).toBe(true);
  await typeAt(0, commandsAfterLosing('The release key, or its cards', 'appliance').slice(0, 1));
  await fleet.powerOn(serving[0]!);
  await install(0);
  await allVote();
  await hostOf(2).powerOff();
  await expectKeyOpens();
});
