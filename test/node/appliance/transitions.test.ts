/** What the transitions of docs/spec/custody.md do, and what is left of them after a power cut. */
import './model/faults.ts';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { firstState } from '../../../src/node/appliance/custody/first-state.ts';
import { decodeState, encodeState } from '../../../src/node/appliance/custody/origin.ts';
import { systemRandom } from '../../../src/protocol/exports/base.ts';
import { policyDigest } from '../../../src/protocol/trust/changes.ts';
import { WAIT_SECONDS } from '../../../src/protocol/trust/custody.ts';
import { noteKey } from '../../protocol/tlog/keys.ts';
import {
  FIRST,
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

test("a state with any changed member is not the image's own", () => {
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

test('repeating a character of the alphabet does not change the PIN', () => {
  const pinOf = (characters: string) => {
    let byte = 0;
    const random = (length: number) => Uint8Array.from({ length }, () => 37 * byte++);
    return firstState({ ...NEW, random, slot: { ...NEW.slot, pins: { characters, length: 24 } } }).pin;
  };
  fc.assert(
    fc.property(
      fc.stringMatching(/^[0-9]{1,84}$/),
      (more) => pinOf(`0123456789${more}`) === pinOf('0123456789'),
    ),
  );
});

test('a PIN that the HSM cannot change is residual access, and no token on the disk comes from outside', () => {
  const old = { user: 'old', officer: 'old' };
  expect(firstState({ ...NEW, old, changesPins: false })).toMatchObject({
    pin: 'old',
    waysBack: ['pin', 'officer'],
  });
  expect(() => firstState({ ...NEW, old, slot: { ...NEW.slot, storage: 'disk' } })).toThrow(
    'always made here',
  );
});

test('further entries do not interrupt a wait, and a nonce serves once', async () => {
  const fleet = await ModelFleet.make();
  for (let day = 0; day < 7; day += 1) await fleet.list(NEXT).then(() => fleet.wait(WAIT_SECONDS / 7));
  const proof = await fleet.log.proof(fleet.idOf(NEXT), await nonceOf(fleet.host));
  const admit = () => fleet.host.agent.ask('admitImage', { image: SECOND.measurement, proof });
  await admit();
  await expect(admit()).rejects.toThrow('ask for a nonce');
});

test('wherever an upgrade is cut, no disk has an own state that the next image could read', async () => {
  for (let cut = 0; cut <= 5; cut += 1) {
    const fleet = await ModelFleet.make();
    const host = await fleet.newSpare();
    const [proof, own] = [await fleet.waited(NEXT, host), host.disk];
    host.cutAfter = cut;
    await host.agent
      .ask('admitImage', { image: SECOND.measurement, proof })
      .then(() => stage(host, SECOND))
      .catch(() => undefined);
    Object.assign(host, { cutAfter: Number.POSITIVE_INFINITY, disk: own });
    await host.boot();
    expect([host.held?.isOwn, host.sealedFor.has(SECOND.measurement)], `cut ${cut}`).not.toEqual([
      true,
      true,
    ]);
    if (cut === 5) expect(host.sealedFor).toContain(SECOND.measurement);
  }
});

test('the old image opens nothing once the new one is ready', async () => {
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

test('a new policy brings its release key, and ends a challenge under the old vendors', async () => {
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

test("a spare's quote counts only from the challenged TPM, over the challenge's secret", async () => {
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

test('a spare without a wait needs the right of the first ceremony, which ends when a node runs', async () => {
  const fleet = await ModelFleet.make();
  const [{ host }, spare] = [fleet, await fleet.newSpare()];
  await expect(offerSpare(host, spare)).rejects.toThrow('must wait in the log');
  await expect(fleet.certify(fleet.sites[0], spare)).rejects.toThrow('no spare was accepted');
  await host.tamper(FIRST, FIRST, (state) => ({ ...state, awaitsFirstSpare: true }));
  await host.agent.install(fleet.settings(fleet.sites[0]));
  await expect(offerSpare(host, spare)).rejects.toThrow('must wait in the log');
});

test('a token without a policy passes nothing until it is adopted, with the cosigners of the root', async () => {
  const fleet = await ModelFleet.make({ policy: undefined });
  const proof = await fleet.waited(NEXT);
  const admit = () => fleet.host.agent.ask('admitImage', { image: SECOND.measurement, proof });
  await expect(admit()).rejects.toThrow('no sealed policy');
  await fleet.host.agent.ask('adopt', fleet.log.root);
  expect(fleet.host.held?.gate?.policy).toBe(policyDigest({ ...POLICY, isAdopted: true }));
  await admit();
});

test('a host keeps its keys while its successor lacks a share, and a retirement can be cut anywhere', async () => {
  for (let cut = 0; cut <= 6; cut += 1) {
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
    old.cutAfter = cut;
    const first = await retire().catch(() => undefined);
    expect(first !== undefined).toBe(cut === 6);
    old.cutAfter = Number.POSITIVE_INFINITY;
    await old.boot();
    expect([await retire(), old.keys.size]).toEqual([first ?? expect.any(String), 0]);
    await old.tamper(FIRST, FIRST, (state) => {
      expect(state).toMatchObject({ pin: '', diskKey: '' });
      return state!;
    });
  }
});
