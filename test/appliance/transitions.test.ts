/** Tests the state transitions of docs/spec/custody.md, including power cuts in the middle of them. */
import './model/faults.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { firstState } from '../../src/appliance/custody/first-state.ts';
import { decodeState, encodeState } from '../../src/appliance/custody/origin.ts';
import { systemRandom } from '../../src/protocol/exports/base.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { policyDigest } from '../../src/protocol/trust/changes.ts';
import { WAIT_SECONDS } from '../../src/protocol/trust/custody.ts';
import { checkChanges, checkFirmwares } from '../../src/transparency/rules/changes.ts';
import { noteKey } from '../protocol/tlog/keys.ts';
import {
  FIRST,
  firmwareChange,
  imageChange,
  ModelFleet,
  nonceOf,
  offerSpare,
  POLICY,
  SECOND,
  spareChange,
  stage,
  VENDOR,
} from './model/fleet.ts';

const NEXT = imageChange(SECOND);
const NEW = {
  slot: { storage: 'hsm', label: 'token' },
  approval: '',
  changesPins: true,
  random: systemRandom,
} as const;

test('a sealed state with any changed field no longer counts as made by the image', () => {
  const key = systemRandom(32);
  const text = encodeState(firstState(NEW), key);
  expect([key, systemRandom(32), undefined].map((one) => decodeState(text, one).isOwn)).toEqual([
    true,
    false,
    false,
  ]);
  for (const member of [...Object.keys(JSON.parse(text)), 'bound', 'isOwn'])
    expect(decodeState(JSON.stringify({ ...JSON.parse(text), [member]: true }), key).isOwn, member).toBe(
      false,
    );
});

test('a repeated character in the PIN alphabet does not change the generated PIN', async () => {
  const pinOf = (characters: string) => {
    let byte = 0;
    const random = (length: number) => Uint8Array.from({ length }, () => 37 * byte++);
    return firstState({ ...NEW, random, slot: { ...NEW.slot, pins: { characters, length: 24 } } }).pin;
  };
  await fc.assert(
    fc.property(
      fc.stringMatching(/^[0-9]{1,84}$/),
      (more) => pinOf(`0123456789${more}`) === pinOf('0123456789'),
    ),
  );
});

test('a PIN that the HSM cannot change is listed in `waysBack`, and an existing token on disk cannot enter TPM custody', () => {
  const old = { user: 'old', officer: 'old' };
  expect(firstState({ ...NEW, old, changesPins: false })).toMatchObject({
    pin: 'old',
    waysBack: ['pin', 'officer'],
  });
  expect(() => firstState({ ...NEW, old, slot: { ...NEW.slot, storage: 'disk' } })).toThrow(
    'always made here',
  );
});

test("further log entries do not restart a change's waiting time, and a nonce is accepted once", async () => {
  const fleet = await ModelFleet.make();
  for (let day = 0; day < 7; day += 1) await fleet.list(NEXT).then(() => fleet.wait(WAIT_SECONDS / 7));
  const proof = await fleet.log.proof(fleet.idOf(NEXT), await nonceOf(fleet.host));
  const admit = () => fleet.host.agent.ask('admitImage', { image: SECOND.measurement, proof });
  await admit();
  await expect(admit()).rejects.toThrow('ask for a nonce');
});

test('after an upgrade is interrupted at any step, the old disk is never both trusted as the image’s own and unsealable by the next image', async () => {
  for (let failAt = 0; failAt <= 14; failAt += 1) {
    const fleet = await ModelFleet.make();
    const host = await fleet.newSpare();
    const [proof, own] = [await fleet.waited(NEXT, host), host.disk];
    host.interruptAfter = failAt;
    await host.agent
      .ask('admitImage', { image: SECOND.measurement, proof })
      .then(() => stage(host, SECOND))
      .catch(() => undefined);
    Object.assign(host, { interruptAfter: Number.POSITIVE_INFINITY, disk: own });
    await host.boot();
    expect(
      [host.held?.isOwn, host.sealedFor.has(SECOND.measurement)],
      `interrupted at ${failAt}`,
    ).not.toEqual([true, true]);
    if (failAt === 14) expect(host.sealedFor).toContain(SECOND.measurement);
  }
});

test('the old image cannot open the token once the new one is ready', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  await host.agent.install(fleet.settings(fleet.sites[0]));
  await host.agent.ask('admitImage', { image: SECOND.measurement, proof: await fleet.waited(NEXT) });
  await stage(host, SECOND);
  await host.boot(SECOND);
  const { disk, held } = host;
  expect(held?.gate?.images).toEqual([FIRST.measurement, SECOND.measurement]);
  await host.settle();
  host.disk = { ...disk, ...host.disk };
  await host.boot(FIRST);
  expect(host.held).toBeUndefined();
});

test('a policy change activates the new release key, and invalidates a pending TPM challenge to a spare', async () => {
  const fleet = await ModelFleet.make();
  const [{ host }, key] = [fleet, noteKey('next.example')];
  const policy = { ...POLICY, version: 2, releaseKey: key.vkey.text, vendorRoots: [] };
  const spare = await fleet.newSpare({}, { policy });
  const quote = spare.answer(
    String(await host.call('challenge', { ...spare.endorsement, makers: VENDOR.pem })),
  );
  await host.agent.ask('changePolicy', { policy, proof: await fleet.waited({ kind: 'policy', policy }) });
  const proof = await fleet.waited(spareChange(host, spare));
  await expect(host.call('acceptSpare', { quote, proof })).rejects.toThrow('the challenge comes first');

  await host.agent.ask('admitImage', { image: SECOND.measurement, proof: await fleet.waited(NEXT) });
  await expect(stage(host, SECOND)).rejects.toMatchObject({ code: 'release-refused' });
  await stage(host, SECOND, key);
});

test("a spare's TPM quote is refused if it is from another TPM, or lacks the challenge's secret", async () => {
  const fleet = await ModelFleet.make();
  const [spare, other] = [await fleet.newSpare(), await fleet.newSpare()];
  const proof = await fleet.waited(spareChange(fleet.host, spare));
  const real = spare.answer(
    String(await fleet.host.call('challenge', { ...spare.endorsement, makers: VENDOR.pem })),
  );
  const [secret] = JSON.parse(JSON.parse(real).statement).nonces;
  for (const quote of [other.quote(secret), spare.quote('0'.repeat(64))])
    await expect(fleet.host.call('acceptSpare', { quote, proof })).rejects.toMatchObject({
      code: 'not-signed',
    });
});

test('a spare must wait in the log once a node has been installed, even if it is the site’s first', async () => {
  const fleet = await ModelFleet.make();
  const [{ host }, spare] = [fleet, await fleet.newSpare()];
  await expect(offerSpare(host, spare)).rejects.toThrow('must wait in the log');
  await expect(fleet.certify(fleet.sites[0], spare)).rejects.toThrow('no spare was accepted');
  await host.tamper(FIRST, FIRST, (state) => ({ ...state, awaitsFirstSpare: true }));
  await host.agent.install(fleet.settings(fleet.sites[0]));
  await expect(offerSpare(host, spare)).rejects.toThrow('must wait in the log');
});

test("a token without a policy admits no change until it adopts the root's cosigners", async () => {
  const fleet = await ModelFleet.make({ policy: undefined });
  const proof = await fleet.waited(NEXT);
  const admit = () => fleet.host.agent.ask('admitImage', { image: SECOND.measurement, proof });
  await expect(admit()).rejects.toThrow('no sealed policy');
  await fleet.host.agent.ask('adopt', fleet.log.root);
  expect(fleet.host.held?.gate?.policy).toBe(policyDigest({ ...POLICY, isAdopted: true }));
  await admit();
});

test('a replaced host keeps its keys while its replacement lacks a share, and its retirement can be interrupted at any step', async () => {
  for (let failAt = 0; failAt <= 18; failAt += 1) {
    const fleet = await ModelFleet.make();
    const [, site] = fleet.sites;
    const [old, successor] = [site.hosts[0]!, site.hosts[1]!];
    const retire = async () =>
      old.agent.ask('retire', {
        succession: site.succession,
        takeover: await successor.agent.ask('proveTakeover', site.succession),
      });
    await old.agent.install(fleet.settings(site));
    await expect(retire()).rejects.toThrow('does not vote yet');
    await successor.agent.takeover.tookOver('1');
    expect([await retire(), old.node, old.keys.size]).toEqual([undefined, undefined, 2]);

    await successor.agent.takeover.tookOver('0');
    old.interruptAfter = failAt;
    const first = await retire().catch(() => undefined);
    expect(first !== undefined).toBe(failAt === 18);
    old.interruptAfter = Number.POSITIVE_INFINITY;
    await old.boot();
    expect([await retire(), old.keys.size]).toEqual([first ?? expect.any(String), 0]);
    await old.tamper(FIRST, FIRST, (state) => {
      expect(state).toMatchObject({ pin: '', diskKey: '' });
      return state!;
    });
  }
});

test('a replaced host stops its node even if it fails to seal its retirement', async () => {
  const fleet = await ModelFleet.make();
  const [, site] = fleet.sites;
  const [old, successor] = [site.hosts[0]!, site.hosts[1]!];
  await old.agent.install(fleet.settings(site));
  await successor.agent.takeover.tookOver('1');
  const takeover = await successor.agent.ask('proveTakeover', site.succession);
  old.interruptAfter = 0;
  await expect(old.agent.ask('retire', { succession: site.succession, takeover })).rejects.toThrow(
    'power cut',
  );
  expect(old.node).toBeUndefined();
});

test('a spare that was proposed for one site cannot be proposed for another', async () => {
  const fleet = await ModelFleet.make();
  const [spare, [, other]] = [await fleet.newSpare(), fleet.sites];
  await fleet.list(spareChange(fleet.host, spare));
  other.published = { ...other.published!, takenOver: {} };
  await fleet.list();
  const checked = [fleet.host, other.hosts[1]!].map(
    (site) => checkChanges(fleet.entry([spareChange(site, spare)]).fleets[0]!, fleet.log.entries)?.message,
  );
  expect(checked).toEqual([undefined, expect.stringContaining("another site's TPM")]);
});

test('through forty firmware updates, the token opens under both firmwares during each, and then only under the new one', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  const opensUnder = async (byte: number) => {
    host.firmware = Buffer.alloc(64, byte);
    await host.boot();
    return host.held !== undefined;
  };
  for (let next = 1; next <= 40; next += 1) {
    await fleet.admitFirmware(next);
    expect([await opensUnder(99), await opensUnder(next - 1), await opensUnder(next)]).toEqual([
      false,
      true,
      true,
    ]);
    const during = host.disk;
    await host.agent.ask('settleFirmware', hash(host.firmware));
    const after = host.disk;
    host.disk = during;
    expect(await opensUnder(next - 1)).toBe(false);
    host.disk = after;
    expect([await opensUnder(next - 1), await opensUnder(next)]).toEqual([false, true]);
  }
  expect(host.held?.isOwn).toBe(false);
});

test("an entry may change a host's firmware only if the previous entry proposed that firmware for that host", async () => {
  const fleet = await ModelFleet.make();
  const [first, ...others] = JSON.parse(fleet.entry([]).line).fleets[0].custody;
  const custody = [{ ...first, host: { ...first.host, firmware: hash(Buffer.alloc(64, 2)) } }, ...others];
  const changes = [
    firmwareChange(fleet.host, 2),
    firmwareChange(fleet.host, 3),
    firmwareChange(fleet.sites[1].hosts[0]!, 2),
  ];
  const isRefused = changes.map(
    (change) => !!checkFirmwares(fleet.entry([], { custody }), fleet.entry([change])),
  );
  expect(isRefused).toEqual([false, true, true]);
  expect(
    checkChanges(fleet.entry([firmwareChange(await fleet.newSpare(), 2)]).fleets[0]!)?.message,
  ).toContain('no TPM');
});

test('an approved extra start allows one start of one host, within the hour, and once in 30 days', async () => {
  const fleet = await ModelFleet.make();
  const { host } = fleet;
  const { anchor } = host.agent;
  const countAllowed = async (allow: () => Promise<unknown>): Promise<number> =>
    allow().then(
      async () => 1 + (await countAllowed(allow)),
      () => 0,
    );
  const starts = async () => [
    await countAllowed(() => anchor.allowReset()),
    await countAllowed(() => anchor.allowUnclean()),
    await countAllowed(() => anchor.allowUnverified()),
  ];
  expect(await starts()).toEqual([1, 6, 2]);
  expect(host.agent.status.allowances).toContainEqual({
    what: 'unverified starts',
    left: 0,
    days: 30,
    isAwaited: true,
  });
  for (const other of [{ number: 2 }, { sealingKey: fleet.sites[1].hosts[0]!.held?.bound?.sealingKey }])
    await expect(fleet.grantStart(host, 1, fleet.log, other)).rejects.toThrow('another change');
  await fleet.grantStart(host, 1);
  await fleet.wait(3600);
  expect(await starts()).toEqual([0, 0, 0]);
  await fleet.grantStart(host, 1);
  expect(await starts()).toEqual([0, 1, 1]);
  await expect(fleet.grantStart(host, 2)).rejects.toThrow('allowance of extra starts');
  await fleet.wait(30 * 86_400);
  await expect(fleet.grantStart(host, 1)).rejects.toThrow('another extra start');
  await fleet.grantStart(host, 2);
  expect([await starts(), host.held?.gate?.extraStarts, (await nonceOf(host)).size]).toEqual([
    [0, 7, 3],
    2,
    0,
  ]);
});
