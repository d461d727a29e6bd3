/** Tests each refusal of the custody state machine, with a case in which nothing else is wrong. */
import './model/faults.ts';
import { expect, test } from 'vitest';
import type { WaitProof } from '../../src/appliance/custody/gate.ts';
import { ADMISSION_MS, type Event, NONCE_MS, transition } from '../../src/appliance/custody/machine.ts';
import { REFUSALS, type Refusal } from '../../src/appliance/custody/refusals.ts';
import type { Takeover } from '../../src/appliance/custody/succession.ts';
import { bootOf } from '../../src/appliance/firmware/boot.ts';
import { imagePcrsOf } from '../../src/appliance/image/measure.ts';
import { NODE_KEYS } from '../../src/hsm/pkcs11/keys/roles.ts';
import { systemRandom } from '../../src/protocol/exports/base.ts';
import { parseEntry } from '../../src/protocol/fleet/entry.ts';
import { makeVkey } from '../../src/protocol/tlog/vkey.ts';
import type { CustodyPolicy } from '../../src/protocol/trust/changes.ts';
import { WAIT_SECONDS } from '../../src/protocol/trust/custody.ts';
import {
  FIRST,
  HOSTILE,
  type HostOptions,
  imageChange,
  ModelFleet,
  newHost,
  nonceOf,
  OWN_VENDOR,
  offerSpare,
  POLICY,
  SECOND,
  SLOT,
  spareChange,
  stage,
  THIRD,
  VENDOR,
} from './model/fleet.ts';
import type { ModelHost } from './model/host.ts';
import { HONEST, IMITATED, type ModelLog, rootOf } from './model/log.ts';
import { STANDBY_ID, showing, statementsOf, UNFIT, WITH_STANDBY } from './model/standby.ts';

type Case = (fleet: ModelFleet) => Promise<unknown>;

const NEXT = imageChange(SECOND);
const admit = ({ host }: ModelFleet, proof: WaitProof, image = SECOND) =>
  host.agent.ask('admitImage', { image: image.measurement, proof });
const admitFrom = async (fleet: ModelFleet, log: ModelLog, first?: number, since?: number) =>
  admit(fleet, await log.proof(fleet.idOf(NEXT), await nonceOf(fleet.host), first, since));
const withProof =
  (change: (proof: WaitProof) => Partial<WaitProof>): Case =>
  async (fleet) => {
    const proof = await fleet.waited(NEXT);
    return admit(fleet, { ...proof, ...change(proof) });
  };

/** Only these cosign at the end of the week. */
const cosignedBy =
  (...args: [by: ModelLog['keys']['witness'][], origin?: string]): Case =>
  async (fleet) => {
    await fleet.list(NEXT);
    await fleet.log.cosign(fleet.seconds + WAIT_SECONDS, ...args);
    return admitFrom(fleet, fleet.log);
  };

const withPolicy =
  (changes: Partial<CustodyPolicy>): Case =>
  async (fleet) => {
    const policy = { ...POLICY, version: 2, ...changes };
    return fleet.host.agent.ask('changePolicy', {
      policy,
      proof: await fleet.waited({ kind: 'policy', policy }),
    });
  };

const offer = async (fleet: ModelFleet, spare: ModelHost, site = fleet.host) =>
  offerSpare(site, spare, await fleet.waited(spareChange(site, spare), site));
const withSpare =
  (options: HostOptions, binding = {}): Case =>
  async (fleet) =>
    offer(fleet, await fleet.newSpare(options, binding));
const withSettings =
  (config: object, files = {}): Case =>
  (fleet) =>
    fleet.host.agent.install(fleet.settings(fleet.sites[0], config, files));

/** Shows the host with this incarnation a takeover of the second site. */
const retire =
  (incarnation: number, changes: Partial<Takeover>): Case =>
  async ({ sites: [, { hosts, succession }] }) => {
    await hosts[1]!.agent.takeover.tookOver('1');
    const signed = (await hosts[1]!.agent.ask('proveTakeover', succession)) as Takeover;
    return hosts[incarnation]!.agent.ask('retire', { succession, takeover: { ...signed, ...changes } });
  };

/** The shell never sends these events to a new token. */
const TAKE: Event = {
  kind: 'take',
  slot: { storage: 'disk', label: 'token' },
  approval: '',
  changesPins: true,
  random: systemRandom,
};
const outOfTurn =
  (event: Event): Case =>
  async () =>
    transition(transition(bootOf(Buffer.alloc(192)), TAKE, 0), event, 0);

/** A token of release 0.4 whose upgrade is on trial. */
async function onTrial(fleet: ModelFleet): Promise<ModelHost> {
  await fleet.host.agent.install(fleet.settings(fleet.sites[0]));
  const images = [FIRST, SECOND].map(({ kernel }) => imagePcrsOf(kernel).toString('base64url'));
  await fleet.host.tamper(FIRST, SECOND, (state) => ({ ...state, policy: undefined, images }));
  return fleet.host;
}

async function forged(fleet?: ModelFleet): Promise<ModelHost> {
  const host = await (fleet?.newSpare({ image: HOSTILE }) ?? newHost({ image: HOSTILE }));
  await host.tamper(HOSTILE, FIRST, (state) => ({ ...state, isOwn: true }));
  return host;
}

const { type, key } = HONEST.cosigners[0]!.vkey;
const UNUSABLE = { ...POLICY, threshold: 3 };

const CASES: Record<Refusal, Case[]> = {
  occupied: [outOfTurn(TAKE)],
  foreignState: [async ({ binding }) => (await forged()).call('bind', binding)],
  complete: [
    ({ host }) => host.call('createPages', 1),
    ({ host }) => host.call('createKey', NODE_KEYS.tags.label),
  ],
  otherSealedPolicy: [
    ({ host, binding }) => host.call('bind', { ...binding, waitSeconds: 0 }),
    ({ host, binding }) => host.call('bind', { ...binding, policy: { ...POLICY, version: 2 } }),
  ],
  notFirstToken: [(fleet) => fleet.newSpare({}, { awaitsFirstSpare: true })],
  unusablePolicy: [
    (fleet) => fleet.newSpare({}, { policy: UNUSABLE }),
    ({ binding }) => newHost({ taking: { old: { user: 'old' }, terms: { ...binding, policy: UNUSABLE } } }),
    async (fleet) =>
      (await fleet.newSpare({}, { policy: undefined })).agent.ask(
        'adopt',
        rootOf({ ...HONEST, cosigners: [] }),
      ),
    withPolicy({ cosigners: [POLICY.cosigners[0]!, makeVkey('again.example', type, key).text] }),
    withPolicy({ cosigners: [POLICY.releaseKey] }),
  ],
  adopted: [({ host, log }) => host.agent.ask('adopt', log.root)],
  onTrial: [
    async (fleet) => {
      await admit(fleet, await fleet.waited(NEXT));
      await stage(fleet.host, SECOND);
      await fleet.admitFirmware(2);
    },
    async (fleet) => (await onTrial(fleet)).agent.ask('adopt', fleet.log.root),
    async (fleet) => (await onTrial(fleet)).call('destroyKey', NODE_KEYS.tls.label),
  ],
  otherWitness: [
    withProof(() => ({ root: rootOf({ ...HONEST, rootKey: IMITATED.rootKey }) })),
    withSettings({}, { 'root.json': rootOf(IMITATED) }),
    async (fleet) => (await fleet.newSpare({}, { policy: undefined })).agent.ask('adopt', rootOf(IMITATED)),
  ],
  noStandby: [showing(await statementsOf(HONEST.cosigners), POLICY)],
  formerWitness: [(fleet) => fleet.newSpare({}, { policy: { ...WITH_STANDBY, successors: [STANDBY_ID] } })],
  notReplaced: [
    ...[...UNFIT, await statementsOf(IMITATED.cosigners), ['no note']].map((one) => showing(one)),
    showing(await statementsOf(Array(2).fill(HONEST.cosigners[0])), { ...WITH_STANDBY, threshold: 2 }),
  ],
  otherLabel: [
    withSettings({
      token: { module: '/m', label: 'other', pin: { custodians: { socket: '/s', ceremony: 'c' } } },
    }),
  ],
  otherEntry: [(fleet) => withSettings({}, { 'entry.json': fleet.entry([]).line })(fleet)],
  noCosigner: [
    withSettings({ transparency: { rootFile: 'root.json', thirdParties: 0 } }),
    withSettings({ transparency: { rootFile: 'root.json', minCosigners: 0 } }),
  ],
  otherClass: [
    (fleet) => {
      const [, site] = fleet.sites;
      return site.hosts[1]!.agent.install(
        fleet.settings({ ...site, succession: site.succession!.replace('"host"', '"device"') }),
      );
    },
  ],
  stopped: [
    (fleet) => fleet.host.call('destroyKey', NODE_KEYS.tls.label).then(() => withSettings({})(fleet)),
    (fleet) =>
      retire(0, {})(fleet).then(() => fleet.sites[1].hosts[0]!.agent.install(fleet.settings(fleet.sites[1]))),
  ],
  notStopped: [({ host }) => host.call('destroyData'), ({ host }) => host.call('destroySpareMark')],
  staleNonce: [
    async (fleet) => {
      const proof = await fleet.waited(NEXT);
      await fleet.wait(NONCE_MS / 1000 + 1);
      return admit(fleet, proof);
    },
  ],
  oldRoot: [
    (fleet) => withProof(() => ({ root: rootOf(HONEST, 2) }))(fleet).then(() => admitFrom(fleet, fleet.log)),
  ],
  unsignedHead: [withProof(() => ({ root: rootOf({ ...HONEST, log: IMITATED.log }) }))],
  staleHead: [
    async (fleet) => {
      const proof = await fleet.waited(NEXT);
      await nonceOf(fleet.host);
      return admit(fleet, proof);
    },
    async (fleet) => admit(fleet, await fleet.waited(NEXT), THIRD),
    async (fleet) => {
      const spare = await fleet.newSpare({ hasBootDriver: true });
      const { firmware } = spareChange(fleet.host, fleet.host);
      return offerSpare(
        fleet.host,
        spare,
        await fleet.waited({ ...spareChange(fleet.host, spare), firmware }),
      );
    },
  ],
  otherLog: [cosignedBy([HONEST.witness, ...HONEST.cosigners], 'another.example')],
  behindPosition: [
    async (fleet) => {
      await fleet.waited(NEXT);
      const before = fleet.log.fork();
      await withPolicy({})(fleet);
      await fleet.host.boot();
      return admitFrom(fleet, before);
    },
  ],
  notInLog: [withProof(({ entries }) => ({ entries: [...entries, ...entries] }))],
  notListed: [
    async (fleet) => {
      for (const changes of [[NEXT], [], [NEXT]])
        await fleet.list(...changes).then(() => fleet.wait(WAIT_SECONDS / 2));
      return admitFrom(fleet, fleet.log, 1);
    },
    async (fleet) => {
      await fleet.waited(NEXT);
      fleet.log.entries.push(parseEntry(fleet.entry([NEXT]).line.replace('"active"', '"retired"')));
      return admitFrom(fleet, fleet.log);
    },
  ],
  beforeListing: [
    async (fleet) => {
      await fleet.wait();
      await fleet.list(NEXT);
      return admitFrom(fleet, fleet.log, 1, 0);
    },
  ],
  otherHistory: [
    async (fleet) => {
      await fleet.waited(imageChange(THIRD));
      fleet.log.entries[1] = fleet.entry([NEXT]);
      return admitFrom(fleet, fleet.log);
    },
  ],
  witnessWait: [
    cosignedBy([...HONEST.cosigners]),
    async (fleet) => {
      await fleet.list(NEXT);
      await fleet.wait(WAIT_SECONDS - 1);
      return admitFrom(fleet, fleet.log);
    },
  ],
  cosignerWait: [
    cosignedBy([HONEST.witness, ...IMITATED.cosigners]),
    (fleet) =>
      withPolicy({ threshold: 2 })(fleet).then(() =>
        cosignedBy([HONEST.witness, HONEST.cosigners[0]!])(fleet),
      ),
  ],
  formerImage: [
    async (fleet) => {
      await admit(fleet, await fleet.waited(NEXT));
      await stage(fleet.host, SECOND);
      await fleet.host.boot(SECOND);
      return admit(fleet, await fleet.waited(imageChange(FIRST)), FIRST);
    },
  ],
  notAdmitted: [
    ({ host }) => stage(host, SECOND),
    (fleet) => withProof(() => ({}))(fleet).then(() => stage(fleet.host, THIRD)),
  ],
  staleAdmission: [
    async (fleet) => {
      await admit(fleet, await fleet.waited(NEXT));
      await fleet.wait(ADMISSION_MS / 1000 + 1);
      return stage(fleet.host, SECOND);
    },
  ],
  oldPolicy: [
    withPolicy({ version: 1 }),
    withPolicy({ origin: 'another.example' }),
    withPolicy({ isAdopted: true }),
    withPolicy({ successors: [STANDBY_ID] }),
  ],
  otherVendor: [
    withSpare({ certificate: await OWN_VENDOR.issue() }),
    (fleet) => withPolicy({ vendorRoots: [] })(fleet).then(() => withSpare({})(fleet)),
  ],
  spareImage: [withSpare({ image: SECOND })],
  spareState: [
    async (fleet) => offer(fleet, await forged(fleet)),
    async (fleet) => {
      const spare = await fleet.newSpare();
      await spare.agent.ask('admitImage', {
        image: SECOND.measurement,
        proof: await fleet.waited(NEXT, spare),
      });
      await spare.boot();
      return offer(fleet, spare);
    },
  ],
  spareFixedPolicy: [withSpare({}, { waitSeconds: 0 })],
  sparePolicy: [withSpare({}, { policy: { ...POLICY, threshold: 2 } }), withSpare({}, { policy: undefined })],
  spareUsed: [
    async () => {
      const fleet = new ModelFleet([await newHost(), await newHost(), await newHost()], {});
      for (const { hosts } of fleet.sites)
        await hosts[0]!.call('bind', { ...fleet.binding, awaitsFirstSpare: true });
      return offerSpare(fleet.host, fleet.sites[1].hosts[0]!);
    },
    (fleet) => offer(fleet, fleet.sites[1].hosts[0]!),
    async (fleet) => {
      const spare = await fleet.newSpare();
      await spare.call('destroyKey', NODE_KEYS.tls.label);
      return offer(fleet, spare);
    },
  ],
  spareAccess: [
    withSpare({ taking: { slot: { ...SLOT, pins: { characters: '0123456789', length: 19 } } } }),
    withSpare({ taking: { slot: { ...SLOT, pins: { characters: 'aaaaaaaaab', length: 64 } } } }),
    withSpare({ taking: { old: { user: 'old', officer: 'old' } } }),
  ],
  firmwareUpdate: [
    (fleet) => fleet.admitFirmware(2).then(() => fleet.admitFirmware(3)),
    async (fleet) => {
      await fleet.admitFirmware(2);
      await admit(fleet, await fleet.waited(NEXT));
      await stage(fleet.host, SECOND);
    },
  ],
  firmwareNotAdmitted: [outOfTurn({ kind: 'stage-firmware' })],
  otherFirmware: [
    async (fleet) => {
      await fleet.admitFirmware(2);
      await fleet.host.agent.ask('settleFirmware', fleet.host.held?.gate?.firmwares?.[1]);
    },
  ],
  staleChallenge: [
    async (fleet) => {
      const spare = await fleet.newSpare();
      const quote = spare.answer(
        String(await fleet.host.call('challenge', { ...spare.endorsement, makers: VENDOR.pem })),
      );
      await fleet.host.call('acceptSpare', {
        quote,
        proof: await fleet.waited(spareChange(fleet.host, spare)),
      });
    },
  ],
  secondSpare: [async (fleet) => offer(fleet, await fleet.newSpare(), fleet.sites[1].hosts[0])],
  otherSpare: [
    (fleet) => fleet.admitReplacement(fleet.sites[1], undefined, fleet.host.held!.bound!.sealingKey),
    async (fleet) => {
      const [, one, other] = fleet.sites;
      await fleet.admitReplacement(other);
      await fleet.certify(one, await fleet.admitReplacement(one), await fleet.votesFor(other));
    },
  ],
  withdrawalsUsed: [
    async (fleet) => {
      const [, site] = fleet.sites;
      for (const _ of [1, 2, 3]) await fleet.replaceSpare(site);
      // No entry could list a fourth.
      delete site.published;
      await fleet.admitReplacement(site);
    },
  ],
  noReplacement: [
    (fleet) => fleet.votesFor(fleet.sites[1]),
    async (fleet) => {
      const [, site] = fleet.sites;
      await fleet.admitReplacement(site);
      const votes = await fleet.votesFor(site);
      await fleet.certify(site, await fleet.admitReplacement(site), votes);
    },
  ],
  withdrawnSpare: [
    async (fleet) => {
      await fleet.replaceSpare(fleet.sites[1]);
      await fleet.admitReplacement(fleet.sites[1], fleet.sites[1].withdrawn[0]);
    },
    async (fleet) => {
      const [, site] = fleet.sites;
      const before = { hosts: [...site.hosts], succession: site.succession };
      await fleet.replaceSpare(site);
      Object.assign(site, before);
      await retire(0, {})(fleet);
    },
  ],
  noTakeover: [retire(0, { lacking: 0 }), retire(0, { incarnation: 2 }), retire(1, {})],
  sharesLacking: [outOfTurn({ kind: 'destroyed', signature: '' })],
  notDestroyed: [outOfTurn({ kind: 'erase' })],
};

test.for(Object.keys(REFUSALS) as Refusal[])(
  'an appliance refuses every case that breaks the rule %s',
  async (rule) => {
    expect(CASES[rule].length).toBeGreaterThan(0);
    for (const [i, run] of CASES[rule].entries())
      await expect(run(await ModelFleet.make()), `case ${i}`).rejects.toThrow(REFUSALS[rule]);
  },
);

test('the operations of the refusal tests succeed with valid input (control case)', async () => {
  const byOne = cosignedBy([HONEST.witness, HONEST.cosigners[1]!]);
  for (const run of [
    withProof(() => ({})),
    byOne,
    withPolicy({}),
    withSpare({}),
    withSettings({}),
    retire(0, {}),
  ])
    await expect(run(await ModelFleet.make())).resolves.toBeUndefined();
});
