/** The steps of tpm-custody.ts that reach into a host: its firmware and its allowance. */
import { expect, test } from 'vitest';
import { FIRMWARES } from '../appliance/firmware.ts';
import type { tpmFleet } from './tpm-fleet.ts';

export function typeFaults(fleet: Awaited<ReturnType<typeof tpmFleet>>): void {
  const { PATIENT, LONG, operator, witness, hosts, serving, file, agent, vault } = fleet;
  const { pageCommand, save, until, powerOn, allVote, publish, afterWait, verified } = fleet;
  const screenOf = async (command: string) => (await operator.try(command)).screen;

  test('new firmware shuts a host, unless it has waited at the gate', LONG, async () => {
    const [old, firmware] = [hosts[1]!.software!.firmware, FIRMWARES['with a program of its own']];
    const restart = async (events: typeof old) => {
      hosts[1]!.flash!(events);
      await operator.type('holdfast appliance restart node-2 --key ada.key');
    };
    await restart(firmware);
    await until(1, { state: 'lost' });
    const doctor = await screenOf('holdfast doctor');
    expect(doctor).toMatch(/error +host of node-2 .*services\.efi.*Undo that change.*could shut a majority/s);
    expect(doctor).not.toContain('start it again');
    await restart(old);

    hosts[4]!.flash!(firmware);
    await powerOn(4);
    const propose = pageCommand('Update firmware', 'holdfast appliance firmware')
      .replace('node-1', 'node-2')
      .replace(/https:\S+/, agent(4));
    const next = propose.replace(/ --like \S+/, '');
    await allVote();
    expect(await screenOf(propose)).toContain('add its digest to "appliance.firmwarePrograms"');
    file.appliance.firmwarePrograms = [firmware[1]!.digest.toString('hex')];
    save();
    expect(await operator.type(propose)).toContain('new: the program');
    expect(await operator.type(`${next} --cancel`)).toContain('only under the old firmware');
    await operator.type(propose);
    await hosts[4]!.powerOff();
    expect(await screenOf(next)).toContain('has no spare');
    expect(await screenOf(`${next} --without-spare`)).toContain('has not approved');
    expect(await witness.approve()).toContain(file.appliance.firmwarePrograms[0]);
    await publish();
    expect(await afterWait(`${next} --without-spare`)).toContain('under both firmwares');

    const { agent: before } = hosts[1]!.software!;
    await restart(firmware);
    await expect.poll(() => hosts[1]!.software!.agent === before, PATIENT).toBe(false);
    await allVote();
    expect(await verified()).toMatch(/image node-2 is good.*firmware update is unfinished/s);
    expect(await operator.type(next)).toContain('only under the new firmware');
    await allVote();
    await publish();
    expect(await verified()).not.toMatch(/ is bad|unfinished|Hosts accept/);
  });

  test(
    'doctor warns before the third power cut, names it afterwards, and the witness ends the wait',
    LONG,
    async () => {
      // As earlier power cuts would have.
      for (const { agent: one } of serving.map((host) => hosts[host]!.software!))
        while (one.status.custody!.unverifiedStarts < 2) await one.anchor.allowUnverified();
      expect(await screenOf('holdfast doctor')).toMatch(
        /warning .*unverified starts left for the next 30 days: 0/,
      );
      await Promise.all([0, 1].map((host) => hosts[host]!.powerOff()));
      await Promise.all([0, 1].map(powerOn));
      for (const host of [0, 1]) await until(host, { allowances: [{}, { isAwaited: true }, {}, {}] });
      expect(await screenOf('holdfast doctor')).toMatch(
        /error +host of node-1 .*no unverified starts left.*appliance readmit/s,
      );

      expect(await operator.type('holdfast appliance status node-1')).toContain('no unverified starts left');

      const readmit = pageCommand('Power cuts', 'holdfast appliance readmit');
      expect((await operator.try(readmit)).code).toBe(6);
      await witness.type(`holdfast witness approve --yes ${vault('extra-starts.json')}`);
      expect(await operator.type(readmit)).toContain('vote again');
      await allVote();
      expect(await verified()).toContain('that the witness approved: 1');
    },
  );
}
