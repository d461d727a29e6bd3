/** Types docs/operate/tpm-custody.md without an HSM. The operator has all disks and cards, and the release key. */
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readImage } from '../../src/operator/appliance/build.ts';
import { tpmFleet } from './tpm-fleet.ts';
import { copyDisk, type Hosts } from './tpm-hosts.ts';

export async function typeTpmCustody(kind: Hosts, timeout: number): Promise<void> {
  const fleet = await tpmFleet(kind, timeout);
  const { PATIENT, LONG, folder, vault, operator, room, hosts, serving, file, witnessPort, agent } = fleet;
  const { typed, save, until, powerOn, allVote, unverifiedStarts, eventually } = fleet;
  const { prepare, signRoot, install, publish, verified, backUp, restore } = fleet;
  let key = '';

  test(
    'the images make their own tokens in the ceremony, and the first certifies its spare',
    LONG,
    async () => {
      key = await prepare();
      await operator.type(typed('Start a fleet', 'holdfast deploy ceremony'), room.person);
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
    expect((await operator.try(typed('Start a fleet', 'holdfast appliance install'))).screen).toContain(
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
    await backUp();
  });

  test('an old disk opens nothing, and a power cut at one site costs nothing', LONG, async () => {
    const [host, old, newest] = [hosts[1]!, join(folder, 'old'), join(folder, 'newest')];
    copyDisk(host.disk, old);
    expect(await restore('111222')).toContain('9 guesses are left');
    // Ends the seal on that copy.
    await operator.type('holdfast appliance restart node-2 --key ada.key');
    await expect.poll(() => host.log().split('the token is open').length, PATIENT).toBe(3);
    await allVote();
    expect(host.log()).not.toContain('resynced');
    await host.powerOff();
    copyDisk(host.disk, newest);
    copyDisk(old, host.disk);
    await powerOn(1);
    await until(1, { state: 'lost' });
    await host.powerOff();
    copyDisk(newest, host.disk);
    await powerOn(1);
    await allVote();
    expect([host.log().includes('resynced'), await unverifiedStarts()]).toEqual([true, [0, 0, 0]]);
  });

  test(
    'after a power cut at all sites the fleet comes back by itself, and verify shows it',
    LONG,
    async () => {
      await Promise.all(serving.map((host) => hosts[host]!.powerOff()));
      await Promise.all(serving.map(powerOn));
      await allVote();
      await expect
        .poll(verified, PATIENT)
        .toMatch(/custody node-\d is noted: Times that its counters may have been rolled back.*: 1\./);
    },
  );

  test('a host is destroyed, and its spare takes over with no client online', LONG, async () => {
    await hosts[0]!.powerOff();
    rmSync(hosts[0]!.disk, { recursive: true });
    serving[0] = 3;
    await Promise.all([3, 4].map(powerOn));
    for (const host of [3, 4]) await until(host, { state: 'unconfigured' });
    file.sites[0].spare.agent = agent(4);
    save();
    await operator.type(typed('Replace a host', 'holdfast deploy replace'), room.person);
    await install(0);
    await allVote();
    await publish();
    await expect.poll(verified, PATIENT).toMatch(/tokens is good.*image node-1 is good/s);
  });

  test(
    'a signed image gets no PIN until it has waited in the log, and then all hosts upgrade',
    LONG,
    async () => {
      const upgrade = (node: string) =>
        typed('Upgrade', 'holdfast appliance upgrade').replace('node-1', node);
      await kind.build(operator, vault(), 2, key);
      const [first, second] = [1, 2].map((serial) => readImage(vault(`image-${serial}`)).measurement);
      Object.assign(file, { release: 'image-2', logged: { ...file.logged, measurements: [first] } });
      save();
      await operator.type(typed('Upgrade', 'holdfast deploy sign'), room.person);
      expect((await operator.try(upgrade('node-2'))).screen).toContain('no entry with a waiting image');
      await publish();
      expect((await operator.try(upgrade('node-2'))).screen).toContain('has not waited long enough');
      expect(await verified()).toContain('waiting is noted');
      expect(
        await operator.type(`curl -s --cacert ca.pem https://localhost:${witnessPort}/waiting`),
      ).toContain(second);
      const before = await unverifiedStarts();
      await eventually(() =>
        operator.type(`${typed('Upgrade', 'holdfast operator refresh')} && ${upgrade('node-1-spare-2')}`),
      );
      for (const node of ['node-1', 'node-2', 'node-3']) await operator.type(upgrade(node));
      for (const host of [...serving, 4]) await until(host, { image: second, settled: true });
      await allVote();
      expect(await unverifiedStarts()).toEqual(before);
    },
  );

  test('the key opens, with the guesses that it had', LONG, async () => {
    await hosts[2]!.powerOff();
    expect(await restore('222333')).toContain('8 guesses are left');
    expect(await restore('830947')).toContain('Restored');
    await operator.type('diff -r ~/Documents ~/restored');
  });
}
