/**
 * Runs the commands of "From release 0.4" of docs/operate/tpm-custody.md. The CLI, the agents and the nodes of that
 * release make and run the fleet, until the CLI of 0.8 upgrades it through their gate. Then today's CLI adopts the tokens.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commitOf } from '../compat/releases.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { pathWithCommand } from './machines.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { processes } from './tpm-hosts.ts';

const earlier = checkOut(commitOf('0.4'));
const MAIN = join(earlier, 'src/cli/main.ts');
const { SoftwareHost } = createRequire(MAIN)(join(earlier, 'test/node/appliance/software-host.ts'));
const fleet = await tpmFleet(processes({ SoftwareHost, MAIN }), 300_000);
const { LONG, PATIENT, folder, operator, room, hosts, pageCommand, until, allVote, publish, verified } =
  fleet;
const adopt = pageCommand('From release 0.4', 'holdfast appliance policy');

test('release 0.4 makes a fleet, and a user deposits a key', LONG, async () => {
  pathWithCommand(folder, MAIN);
  fleet.file.login.minWaitSeconds = undefined;
  for (const key of ['snapshots', 'webhook', 'alerts', 'machines']) fleet.file[key] = undefined;
  await fleet.prepare();
  // Release 0.4 knows only the old names.
  const { vendors, ...appliance } = fleet.file.appliance;
  fleet.file.appliance = { makers: vendors, ...appliance };
  const { cosigners, ...logged } = fleet.file.logged;
  fleet.file.logged = { thirdParties: cosigners, ...logged };
  fleet.save();
  await operator.type(pageCommand('Start a fleet', 'holdfast deploy ceremony'), room.person);
  await fleet.signRoot();
  for (const site of [0, 1, 2]) await fleet.install(site);
  await allVote();
  await publish();
  await fleet.backUp();
  expect(await fleet.restore('111222')).toContain('9 guesses are left');
});

test('the hosts of release 0.4 pass their tokens to the new image, which adopts them', LONG, async () => {
  pathWithCommand(folder);
  await operator.type('holdfast migrate-config holdfast.yaml');
  const { makers, ...appliance } = fleet.file.appliance;
  fleet.file.appliance = { vendors: makers, ...appliance };
  const { thirdParties, ...logged } = fleet.file.logged;
  fleet.file.logged = { cosigners: thirdParties, ...logged };
  expect(await verified()).toContain('do not protect keys from the operator');
  expect((await operator.try(adopt)).screen).toContain('runs release 0.4');
  pathWithCommand(folder, join(checkOut(commitOf('0.8')), 'src/cli/main.ts'));
  const image = await fleet.signNextImage();
  await fleet.witness.approve();
  await publish();
  for (const node of ['node-1-spare-1', 'node-1', 'node-2', 'node-3'])
    await fleet.afterWait(fleet.upgrade(node));
  for (const host of [0, 1, 2, 3]) await until(host, { image, settled: true });
  pathWithCommand(folder);
  expect(await operator.type(adopt)).toContain('with the cosigners of the root');
  expect(await operator.type(adopt)).toContain('that the deployment file describes');
  await publish();
  await expect.poll(verified, PATIENT).toMatch(/past is unproven.*(custody node-\d is good.*){3}/s);
});

test(
  'the adopted spare takes over with the same guess count, and the key can be recovered',
  LONG,
  async () => {
    for (const host of [0, 3]) await hosts[host]!.powerOff();
    fleet.serving[0] = 3;
    await fleet.powerOn(3);
    await operator.type(pageCommand('Replace a host', 'holdfast deploy replace'), room.person);
    await fleet.install(0);
    await allVote();
    await publish();
    await hosts[2]!.powerOff();
    expect(await fleet.restore('222333')).toContain('8 guesses are left');
    expect(await fleet.restore('830947')).toContain('Restored');
  },
);
