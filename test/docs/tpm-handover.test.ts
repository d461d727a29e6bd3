/**
 * Runs the commands of "Hand over a token in an HSM" of docs/operate/tpm-custody.md. SoftHSM's module, outside the
 * appliance, plays the HSMs of the first site.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { resolveLocation } from '../../src/hsm/provisioning/locations.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { PROCESSES } from './tpm-hosts.ts';

const fleet = await tpmFleet(PROCESSES, 300_000);
const { LONG, PATIENT, folder, operator, room, hosts, file, pageCommand, save, powerOn, until, allVote } =
  fleet;
const handOver = pageCommand('Hand over', 'holdfast deploy handover');
const [site] = file.sites;

test('a site with an HSM runs on the cards of its custodians', LONG, async () => {
  await fleet.prepare();
  const moduleAt = (host: number) => {
    const { location, environment } = resolveLocation('/', '', { softhsm: join(folder, `host-${host}/hsm`) });
    return { path: location.module, environment };
  };
  file.modules = { first: moduleAt(0), second: moduleAt(3), third: moduleAt(4) };
  Object.assign(site, { custody: undefined, token: { module: 'first' }, spare: { module: 'second' } });
  save();
  await operator.type(pageCommand('Start a fleet', 'holdfast deploy ceremony'), room.person);
  await fleet.signRoot();
  for (const i of [0, 1, 2]) await fleet.install(i);
  for (const name of ['Carl', 'Dora'])
    await operator.type('holdfast custodian give --node node-1', room.custodian(name, 'nodes'));
  await allVote();
  await fleet.publish();
  await fleet.backUp();
  expect(await fleet.restore('111222')).toContain('9 guesses are left');
  expect(await fleet.verified()).toContain('these can be opened: node-1 by custodians');
});

test('the handover ceremony proves that the cards no longer open either token', LONG, async () => {
  expect((await operator.try(handOver)).screen).toContain('set "custody: tpm" for node-1');
  Object.assign(site, { custody: 'tpm', spare: { module: 'second', agent: fleet.agent(3) } });
  save();
  await operator.type(handOver, room.person);
  const results = await operator.type('grep -h -o "accepted[^]]*]" ceremonies/*-hand-over/transcript.jsonl');
  expect(new Set(results.match(/\[.*\]/g))).toEqual(new Set(['[]']));
  expect((await operator.try(handOver)).screen).toContain('nothing to hand over');
  await fleet.install(0);
  await hosts[0]!.powerOff();
  await powerOn(0);
  await allVote();
  await fleet.publish();
  await expect.poll(fleet.verified, PATIENT).toMatch(/node-1 by copies or clones.*custody node-1 is good/s);
});

test("the site's spare takes over, and the key opens with the guesses that it had left", LONG, async () => {
  for (const host of [0, 3]) await hosts[host]!.powerOff();
  fleet.serving[0] = 3;
  await powerOn(3);
  await until(3, { state: 'unconfigured' });
  await operator.type(pageCommand('Replace a host', 'holdfast deploy replace'), room.person);
  await fleet.install(0);
  await allVote();
  await powerOn(4);
  site.spare = { module: 'third', agent: fleet.agent(4) };
  save();
  const addSpare = pageCommand('Add a spare', 'holdfast deploy spare');
  await operator.type(addSpare, room.person);
  await fleet.witness.approve();
  await fleet.publish();
  await fleet.afterWait(addSpare);
  await hosts[0]!.powerOn(undefined, []);
  await operator.type(pageCommand('Replace a host', 'holdfast appliance retire'));
  await fleet.install(0);
  await fleet.publish();
  await hosts[2]!.powerOff();
  expect(await fleet.restore('222333')).toContain('8 guesses are left');
  expect(await fleet.restore('830947')).toContain('Restored');
});
