/**
 * Runs the commands of docs/operate/tpm-custody.md without an HSM. The operator has all disks and cards, and the
 * release key.
 */
import { appendFileSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOFTHSM_MODULE } from '../../src/hsm/exports/config.ts';
import { commandsAfterLosing } from './disaster-rows.ts';
import { typeFaults } from './tpm-faults.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { copyDisk, type Hosts, VIRTUAL_MACHINES } from './tpm-hosts.ts';

export async function typeTpmCustody(kind: Hosts): Promise<void> {
  const fleet = await tpmFleet(kind, 1_200_000);
  const { PATIENT, LONG, folder, vault, operator, room, hosts, serving, file, witnessPort, agent } = fleet;
  const { pageCommand, save, until, powerOn, allVote, unverifiedStarts, eventually } = fleet;
  const { prepare, signRoot, install, publish, verified, backUp, restore } = fleet;
  const { witness, tryPublish, afterWait, signNextImage, upgrade } = fleet;
  // It builds an image, and four hosts boot.
  const UPGRADE = { timeout: 2 * LONG.timeout };
  const refused = async (command: string) => (await operator.try(command)).screen;

  test(
    'the images make their own tokens in the ceremony, and the first certifies its spare',
    LONG,
    async () => {
      await prepare();
      // As large as a real vendor's bundle.
      appendFileSync(vault('tpm-vendors.pem'), '# a comment\n'.repeat(20_000));
      await operator.type(pageCommand('Start a fleet', 'holdfast deploy ceremony'), room.person);
      expect(globSync('**/token.object', { cwd: vault() }).filter((path) => path.includes('node-'))).toEqual(
        [],
      );
      expect((await operator.type('holdfast appliance status node-1-spare-1')).trim()).toContain(
        'has its spare',
      );
      await hosts[3]!.powerOff();
    },
  );

  test('the nodes start with no custodian, once the fleet has a log', LONG, async () => {
    expect((await operator.try(pageCommand('Start a fleet', 'holdfast appliance install'))).screen).toContain(
      'needs a logged fleet',
    );
    await signRoot();
    for (const site of [0, 1, 2]) await install(site);
    expect((await operator.try('holdfast custodian give --node node-1')).screen).toContain(
      'needs no custodian',
    );
    await allVote();
    await publish();
    await expect.poll(verified, PATIENT).toMatch(/(custody node-\d is good.*){3}/s);
    expect(await verified()).toMatch(
      /guesses is noted: .* at most 30 guesses.*login node-1 is good: .*logins of http/s,
    );
    await backUp();
  });

  test(
    'an old disk costs a resync and then opens nothing, and a power cut at one site costs nothing',
    LONG,
    async () => {
      const [host, old, newest] = [hosts[1]!, join(folder, 'old'), join(folder, 'newest')];
      copyDisk(host.disk, old);
      expect(await restore('111222')).toContain('9 guesses are left');
      // Ends the anchor on that copy.
      await operator.type('holdfast appliance restart node-2 --key ada.key');
      await expect.poll(() => host.log().split('the token is open').length, PATIENT).toBe(3);
      await allVote();
      expect(host.log()).not.toContain('resynced');
      await host.powerOff();
      copyDisk(old, host.disk);
      await powerOn(1);
      await allVote();
      await until(1, { custody: { gate: { resets: 1 } } });
      await host.powerOff();
      copyDisk(host.disk, newest);
      copyDisk(old, host.disk);
      await powerOn(1);
      await until(1, { state: 'lost' });
      expect(await operator.try('holdfast appliance status node-2')).toMatchObject({
        code: 1,
        screen: expect.stringContaining('bring back the newest'),
      });
      await host.powerOff();
      copyDisk(newest, host.disk);
      await powerOn(1);
      await allVote();
      expect([host.log().split('resynced').length > 2, await unverifiedStarts()]).toEqual([true, [0, 0, 0]]);
    },
  );

  test(
    'after a power cut at all sites the fleet comes back by itself, and verify shows it',
    LONG,
    async () => {
      await Promise.all(serving.map((host) => hosts[host]!.powerOff()));
      await Promise.all(serving.map(powerOn));
      await allVote();
      await expect
        .poll(verified, PATIENT)
        .toMatch(/custody node-\d is noted: .*Times that its counters may have been rolled back.*: 1\./);
    },
  );

  if (kind !== VIRTUAL_MACHINES) typeFaults(fleet);

  test('a host dies, and its spare takes over at once, with no client online', LONG, async () => {
    await hosts[0]!.powerOff();
    serving[0] = 3;
    await powerOn(3);
    await until(3, { state: 'unconfigured' });
    await fleet.typeAt(0, commandsAfterLosing('A host or its disk, under TPM custody', 'appliance'));
    await allVote();
    await publish();
    await expect
      .poll(verified, PATIENT)
      .toMatch(/tokens is noted.*answer guesses: 1.*at most 35 guesses.*image node-1 is good/s);
  });

  test('the old host comes back, destroys its keys, and proves it', LONG, async () => {
    const retire = pageCommand('Replace a host', 'holdfast appliance retire');
    await powerOn(0);
    await until(0, { custody: { gate: { phase: 'active' } } });
    expect(await refused(retire.replace('node-1', 'node-2'))).toContain('has not been replaced');
    await eventually(() => operator.type(retire));
    await hosts[0]!.powerOff();
    await powerOn(0);
    await until(0, { state: 'unconfigured', custody: { gate: { phase: 'erased' } } });
    await operator.type(retire);
    await hosts[0]!.powerOff();
  });

  test(
    'the next spare is certified only when the witness has approved it, and it has waited',
    LONG,
    async () => {
      const addSpare = pageCommand('Add a spare', 'holdfast deploy spare');
      await powerOn(4);
      await until(4, { state: 'unconfigured' });
      file.modules = { ...file.modules, hsm: { path: SOFTHSM_MODULE } };
      file.sites[0].spare = { module: 'hsm', label: 'spare', agent: agent(4) };
      save();
      expect(await refused(addSpare)).toContain('say under "uncloneable"');
      file.sites[0].spare = { module: 'softhsm', agent: agent(4) };
      save();
      await operator.type(addSpare, room.person);
      await expect.poll(async () => (await tryPublish()).screen, PATIENT).toContain('has not approved');
      expect(await witness.approve()).toMatch(/proposes the spare .* firmware/s);
      expect(await refused(addSpare)).toContain('does not list this change');
      await publish();
      expect(await verified()).toMatch(
        /tokens is good.*at most 30 guesses.*waiting is noted: Hosts accept the spare/s,
      );
      await afterWait(addSpare);
      await install(0);
    },
  );

  test('a new policy and a new image wait side by side, and then all hosts take them', UPGRADE, async () => {
    const changePolicy = pageCommand('Change the sealed policy', 'holdfast appliance policy');
    expect(await operator.type(changePolicy)).toContain('that the deployment file describes');
    appendFileSync(vault('tpm-vendors.pem'), readFileSync(vault('ca.pem')));
    expect(await operator.type(changePolicy)).toContain('A new policy is proposed');
    const second = await signNextImage();
    expect(await refused(upgrade('node-2'))).toContain('has not approved');
    const [, image] = /approved: (\w{64})/.exec(await witness.approve())!;
    await publish();
    expect(await refused(upgrade('node-2'))).toContain('has not waited long enough');
    expect(await verified()).toMatch(/Hosts accept the image.*Hosts accept the policy 2/s);
    expect(await operator.type(`curl -s --cacert ca.pem https://localhost:${witnessPort}/waiting`)).toContain(
      second,
    );
    expect(await afterWait(changePolicy)).toContain('have sealed the new policy');
    await publish();

    await witness.type(`holdfast witness withdraw ${image}`);
    expect(await refused(upgrade('node-2'))).toContain('has not approved');
    await witness.approve();
    const before = await unverifiedStarts();
    const upgraded = { image: second, settled: true };
    await operator.type(upgrade('node-1-spare-2'));
    for (const [site, host] of serving.entries()) {
      await operator.type(upgrade(`node-${site + 1}`));
      await until(host, upgraded);
    }
    await until(4, upgraded);
    await allVote();
    expect(await unverifiedStarts()).toEqual(before);
    expect(await verified()).not.toContain(' is bad');
  });

  test('verify shows for good that the operator has changed who may log in', LONG, async () => {
    const keys = vault('hosts/node-2/etc/jwks.json');
    await install(1);
    appendFileSync(keys, ' ');
    await operator.type('holdfast appliance install node-2 --key ada.key');
    await install(1);
    await allVote();
    await expect.poll(verified, PATIENT).toMatch(/login node-2 is noted: .*CHANGED: 2/);
  });

  test('the key opens, with the guesses that it had', LONG, async () => {
    await hosts[2]!.powerOff();
    await witness.stop();
    expect(await refused('holdfast doctor')).toContain('Call the witness');
    expect(await restore('222333')).toContain('8 guesses are left');
    expect(await restore('830947')).toContain('Restored');
    await operator.type('diff -r ~/Documents ~/restored');
  });
}
