/** Runs the commands of "Replace a spare" of docs/operate/restore.md for a logged fleet in TPM custody. */
import { expect, test } from 'vitest';
import { deadSpareSteps } from './dead-spare.ts';
import { commandsAfterLosing } from './disaster-rows.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { PROCESSES } from './tpm-hosts.ts';

const fleet = await tpmFleet(PROCESSES, 300_000, 6);
const { LONG, file, hosts, operator, room, serving } = fleet;
const { pageCommand, snapshot, restore, onOldDevice } = deadSpareSteps(operator);
const [replaceSpare = '', install] = commandsAfterLosing('A spare', 'appliance');
const [DEAD, NEW, OF_SECOND_SITE] = [3, 4, 5];

async function boot(host: number): Promise<void> {
  await fleet.powerOn(host);
  await fleet.until(host, { state: 'unconfigured' });
}

test('a user stores a key, and a dead spare fails the drill', LONG, async () => {
  await fleet.prepare();
  await boot(OF_SECOND_SITE);
  file.sites[1].spare = { ...file.sites[0].spare, agent: fleet.agent(OF_SECOND_SITE) };
  fleet.save();
  await operator.type(fleet.pageCommand('Start a fleet', 'holdfast deploy ceremony'), room.person);
  for (const host of [DEAD, OF_SECOND_SITE]) await hosts[host]!.powerOff();
  await fleet.signRoot();
  for (const site of [0, 1, 2]) await fleet.install(site);
  await fleet.allVote();
  await fleet.publish();
  await fleet.backUp();
  await onOldDevice('setup --profile clients/profile.json');
  await onOldDevice('status');
  await snapshot();
  expect((await operator.try(pageCommand('holdfast appliance drill'))).screen).toContain('unreachable');
});

test(
  'a dead spare’s replacement is accepted after the log’s waiting time, and passes the drill',
  LONG,
  async () => {
    await boot(NEW);
    file.sites[0].spare.agent = fleet.agent(NEW);
    fleet.save();
    expect(await operator.type(replaceSpare, room.person)).toContain(`run again: ${replaceSpare}`);
    expect(await fleet.witness.approve()).toMatch(/in\s+place\s+of\s+its\s+spare/);
    await fleet.publish();
    await fleet.afterWait(replaceSpare);
    await fleet.install(0, install);
    await fleet.allVote();
    await fleet.publish();
    expect(await fleet.verified()).toMatch(/Withdrawn spares: 1.*at most 35 guesses/s);
    await fleet.eventually(async () => {
      await snapshot();
      await operator.type(pageCommand('holdfast appliance drill').replace('spare-1', 'spare-2'));
    });
    await operator.type(pageCommand('holdfast operator report-drill'));
  },
);

test(
  'the new spare takes over, and the key can be recovered through it, also with the last release',
  LONG,
  async () => {
    await hosts[0]!.powerOff();
    await hosts[NEW]!.powerOff();
    serving[0] = NEW;
    await boot(NEW);
    await operator.type(pageCommand('holdfast deploy replace'), room.person);
    await fleet.install(0);
    await fleet.allVote();
    await fleet.publish();
    await hosts[2]!.powerOff();
    expect(await restore()).not.toMatch(/misused/);
    await restore(onOldDevice);
  },
);
