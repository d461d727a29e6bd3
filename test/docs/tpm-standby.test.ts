/**
 * Runs the commands of the standby of docs/operate/witness.md in TPM custody. A new fleet loses its witness while a
 * policy waits. A further policy gives the running fleet its next standby.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { freePorts } from '../../src/operator/local/ports.ts';
import { noteKey } from '../protocol/tlog/keys.ts';
import { commandsAfterLosing } from './disaster-rows.ts';
import { commandsUnder } from './pages.ts';
import { Partner } from './partner.ts';
import { onLastRelease } from './released-device.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { PROCESSES } from './tpm-hosts.ts';

const PAGE = 'docs/operate/witness.md';
const [, nameInRoot = '', ...deliverRoot] = commandsUnder(PAGE, 'Name a standby');
const [signTakeover = '', generate = '', policy = '', publish] = commandsAfterLosing(
  'The witness',
  'appliance',
);

const fleet = await tpmFleet(PROCESSES, 300_000);
const { LONG, file, operator, room, witness, third, vault } = fleet;
const standby = new Partner(join(fleet.folder, 'standby'), vault());
const next = new Partner(join(fleet.folder, 'next'), vault());
const [port = 0, operatorPort, nextPort = 0, nextOperatorPort] = await freePorts(4);
const onOldDevice = onLastRelease(operator);
afterAll(() => standby.stop());

test('a user stores a key in a new fleet with a standby', LONG, async () => {
  await fleet.prepare();
  await fleet.hosts[3]!.powerOff();
  file.sites[0].spare = undefined;
  file.appliance.waitSeconds = 10;
  await standby.offer('standby.json', port, operatorPort, witness);
  standby.configureLog({ cosignIntervalMs: 3000 });
  file.logged.standby = { offer: 'standby.json' };
  fleet.save();
  await operator.type(fleet.pageCommand('Start a fleet', 'holdfast deploy ceremony'), room.person);
  await fleet.signRoot();
  for (const site of [0, 1, 2]) await fleet.install(site);
  await fleet.allVote();
  await fleet.publish();
  await fleet.backUp();
  await onOldDevice('setup --profile clients/profile.json');
  await onOldDevice('status');
});

test('a new policy is proposed, and begins to wait in the log', LONG, async () => {
  file.appliance.releaseKey = noteKey('release.example').vkey.text;
  fleet.save();
  expect(await operator.type(policy)).toContain('A new policy is proposed');
  await witness.approve();
  await fleet.publish();
});

test('the witness is lost, and the standby continues its log', LONG, async () => {
  expect(commandsUnder(PAGE, 'Let the standby take over')).toEqual(
    commandsAfterLosing('The witness', 'appliance'),
  );
  await witness.stop();
  rmSync(witness.home, { recursive: true });
  Object.assign(file.logged, { witness: 'standby.json', standby: undefined });
  fleet.save();
  await fleet.eventually(() => operator.type(signTakeover, room.person), 20);
  await third.join();
  await standby.join();
  expect(await operator.type(generate)).toContain('holdfast appliance policy');
  expect(await operator.type(policy)).toContain('take the standby for their witness');
  expect(await standby.approve()).toContain('standby witness none');
  await fleet.publish(publish);
  const audit = `holdfast log audit --log https://localhost:${port} --root roots/1.root.json --ca ca.pem --json`;
  expect(await operator.type(audit)).toContain('replaced the witness by the standby');
  expect(await fleet.afterWait(policy)).toContain('have sealed the new policy');
  await fleet.publish();
});

test('the hosts accept a change with the approval of the standby', LONG, async () => {
  await next.offer('next.json', nextPort, nextOperatorPort, standby);
  file.logged.standby = { offer: 'next.json' };
  fleet.save();
  await operator.type(nameInRoot, room.person);
  await third.join();
  await standby.join();
  for (const line of deliverRoot) await operator.type(line);
  expect(await operator.type(policy)).toContain('A new policy is proposed');
  expect(await standby.approve()).toMatch(/standby witness \w{64}/);
  await fleet.publish();
  expect(await fleet.afterWait(policy)).toContain('have sealed the new policy');
  await fleet.publish();
  const verified = await fleet.verified();
  expect(verified).toMatch(/standby is noted.*(custody node-\d is good.*){3}/s);
  expect(verified).not.toMatch(/ is bad|another witness|does not name/);
});

test(
  'a key stored before the takeover is recovered, and a device with the first root registers a new passcode',
  LONG,
  async () => {
    expect(await fleet.restore('830947')).toContain('Restored');
    await operator.type('diff -r ~/Documents ~/restored && rm -r ~/restored');
    const answers = ['830947', '99417263', '99417263'];
    await operator.type('holdfast passcode change', (shown) =>
      /(?:passcode|again)[^\n]*: $/i.test(shown) ? answers.shift() : undefined,
    );
    expect(await fleet.restore('830947')).toContain('9 guesses are left');
  },
);

test('a device of the last release that knew the first witness registers and restores', LONG, async () => {
  await onOldDevice('passcode change --passcode-fd 3 --new-passcode-fd 4 3<<<99417263 4<<<830947');
  await onOldDevice('restore ~/backups --to ~/restored');
  await operator.type('diff -r ~/Documents ~/restored');
});
