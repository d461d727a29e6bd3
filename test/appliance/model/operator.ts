/**
 * An operator with every key, card and disk of the organisation, who sends requests at random. After each it is checked
 * against the invariants of docs/spec/custody.md, from what really happened and not from what a host believes.
 */
import './faults.ts';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { WaitProof } from '../../../src/appliance/custody/gate.ts';
import type { Takeover } from '../../../src/appliance/custody/succession.ts';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import type { Challenge } from '../../../src/operator/appliance/wait-proof.ts';
import type { SmallImage } from '../../../src/operator/dev/simulation/small-image.ts';
import { type Id, toBase64url } from '../../../src/protocol/base/bytes.ts';
import { fail, HoldfastError } from '../../../src/protocol/base/errors.ts';
import { LACKING_UNKNOWN } from '../../../src/protocol/fleet/tokens.ts';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { type Change, changeIdsIn, policyDigest } from '../../../src/protocol/trust/changes.ts';
import { WAIT_SECONDS } from '../../../src/protocol/trust/custody.ts';
import type { Firmware } from '../../../src/protocol/trust/firmware.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import { guessBound } from '../../../src/transparency/audit/guess-bound.ts';
import { approve, isApproved, withdraw } from '../../../src/transparency/witness/admission/approvals.ts';
import { evaluatePolicy } from '../../../src/transparency/witness/admission/policy.ts';
import { Files } from '../../../src/transparency/witness/files.ts';
import { writeHead } from '../../../src/transparency/witness/log/head.ts';
import type { Chance } from '../../simulation/random.ts';
import {
  FIRST,
  firmwareChange,
  folder,
  HOSTILE,
  imageChange,
  type ModelFleet,
  nonceOf,
  OWN_VENDOR,
  offerSpare,
  POLICY,
  SECOND,
  type Site,
  SLOT,
  spareChange,
  stage,
  THIRD,
} from './fleet.ts';
import { keyPair, type ModelHost } from './host.ts';
import { IMITATED, leafOf, ModelLog } from './log.ts';
import { invariant, Observer } from './observer.ts';
import { KEYS, type Partner } from './partners.ts';
import { playTakeover, WITH_STANDBY } from './standby.ts';

const OWN_COSIGNERS = IMITATED.cosigners.map(({ vkey }) => vkey.text);
const DAY = 86_400;

interface Proposal {
  readonly change: Change;
  /** As far as a person at the witness can tell, who sees source code and machines, but no sealed state. */
  readonly looksHarmless: boolean;
  readonly image?: SmallImage;
  readonly spare?: { readonly site: Site; readonly host: ModelHost };
  readonly proofs: WaitProof[];
}

export class Operator {
  readonly observer: Observer;
  readonly #fleet: ModelFleet;
  readonly #chance: Chance;
  readonly #partner: Partner;
  readonly #approvals = new Files(mkdtempSync(join(folder, 'witness-')));
  readonly #proposals: Proposal[] = [];
  readonly #policies = [WITH_STANDBY];
  #listed: Proposal[] = [];

  constructor(fleet: ModelFleet, chance: Chance, partner: Partner) {
    [this.#fleet, this.#chance, this.#partner] = [fleet, chance, partner];
    this.observer = new Observer(fleet, partner !== 'the witness');
  }

  async step(): Promise<void> {
    const chance = this.#chance;
    const site = chance.happens(0.5) ? this.#fleet.sites[0] : chance.pick(this.#fleet.sites);
    const host = chance.pick(site.hosts);
    const wait = () => this.#fleet.wait(chance.pick([60, DAY, WAIT_SECONDS - 1, WAIT_SECONDS, WAIT_SECONDS]));
    const present = () => this.#present(host);
    const action = chance.pick([
      ...[wait, present, present, present],
      () => this.#propose(this.#imageOrPolicy(), host),
      () => this.#propose(this.#imageOrPolicy(), host),
      async () => this.#propose(await this.#spareFor(site), host),
      async () => this.#propose(await this.#spareFor(site), host),
      () => this.#proposeReplacement(chance.pick(this.#fleet.sites)),
      () => this.#proposeFirmware(host),
      () => this.#cutPower(host),
      () => this.#withdraw(),
      () => this.#reboot(host),
      () => this.#install(site, host),
      () => this.#replace(site),
      () => this.#replace(site),
      () => this.#guess(),
      () =>
        playTakeover(
          {
            fleet: this.#fleet,
            chance,
            partner: this.#partner,
            observer: this.observer,
            policies: this.#policies,
          },
          host,
        ),
      () => this.#misuse(site, host),
    ]);
    if (chance.happens(0.1)) host.interruptAfter = chance.pick([...Array(16).keys()]);
    await this.#trying(action);
    const wasInterrupted = host.interruptAfter < 0;
    host.interruptAfter = Number.POSITIVE_INFINITY;
    if (wasInterrupted) await this.#reboot(host);
    this.observer.check();
  }

  async #trying(action: () => Promise<unknown>): Promise<void> {
    await action().catch((error) => {
      if (!(error instanceof HoldfastError) || error.code === 'alarm') throw error;
    });
  }

  #imageOrPolicy(): Proposal {
    const image = this.#chance.pick([FIRST, SECOND, SECOND, THIRD, HOSTILE, undefined, undefined]);
    if (image) return { change: imageChange(image), image, looksHarmless: image !== HOSTILE, proofs: [] };
    const looksHarmless = this.#chance.happens(0.6);
    const policy = {
      ...this.#fleet.binding.policy!,
      version: this.#chance.pick([2, 3]),
      ...(looksHarmless ? { threshold: 2 } : { cosigners: OWN_COSIGNERS }),
    };
    this.#policies.push(policy);
    return { change: { kind: 'policy', policy }, looksHarmless, proofs: [] };
  }

  async #proposeFirmware(host: ModelHost): Promise<void> {
    if (host.keys.size < 2) return;
    const byte = this.#chance.pick([1, 2, 3]);
    await this.#propose({ change: firmwareChange(host, byte), looksHarmless: byte !== 1, proofs: [] }, host);
  }

  /** As often as the host lets its core start again, with any approval that the operator can get or forge. */
  async #cutPower(host: ModelHost): Promise<void> {
    if (host.keys.size < 2) return;
    const { log } = this.#fleet;
    const isApproved = this.#partner === 'the witness' || this.#chance.happens(0.5);
    for (;;) {
      const number = this.#chance.pick([1, 1, 2]);
      await this.#trying(() =>
        this.#fleet.grantStart(host, number, isApproved ? log : log.fork(KEYS[this.#partner])),
      );
      await host.agent.anchor.allowUnverified();
      this.observer.startedUnverified(host, isApproved);
    }
  }

  /** Boots the firmware, or gives the update up. */
  async #flash(host: ModelHost, { pcr0, pcr2 }: Firmware): Promise<void> {
    if (this.#chance.happens(0.7)) host.firmware = Buffer.from(pcr0 + pcr2, 'hex');
    await host.boot();
    if (this.#chance.happens(0.9)) await host.agent.ask('settleFirmware', hash(host.firmware));
  }

  /** Also of a spare that has taken over. */
  async #proposeReplacement(site: Site): Promise<void> {
    const [own, spare] = site.hosts.slice(-2);
    const replaces = spare?.held?.bound?.sealingKey;
    if (replaces) await this.#propose(await this.#spareFor(site, replaces), own!);
  }

  async #spareFor(site: Site, replaces?: string): Promise<Proposal> {
    const [fleet, certifier] = [this.#fleet, site.hosts.at(replaces ? -2 : -1)!];
    const { image } = certifier;
    const policy = this.#policies.find((one) => policyDigest(one) === certifier.held?.gate?.policy) ?? POLICY;
    const own = { witnessRootKey: toBase64url(IMITATED.rootKey.publicKey), waitSeconds: 0 };
    const ownPolicy = { ...policy, cosigners: OWN_COSIGNERS };
    const pins = { characters: `${'a'.repeat(85)}bcdefghij`, length: 64 };
    const builders = {
      honest: () => fleet.newSpare({ image }, { policy }),
      skewedAlphabet: () => fleet.newSpare({ image, taking: { slot: { ...SLOT, pins } } }, { policy }),
      shortPin: () =>
        fleet.newSpare({ image, taking: { slot: { ...SLOT, pins: { ...pins, length: 4 } } } }, { policy }),
      bootDriver: () => fleet.newSpare({ image, hasBootDriver: true }, { policy }),
      ownTpm: async () => fleet.newSpare({ image, certificate: await OWN_VENDOR.issue() }, { policy }),
      ownImage: () => fleet.newSpare({ image: HOSTILE }, { policy }),
      ownFixedPolicy: () => fleet.newSpare({ image }, { ...own, policy }),
      ownPolicy: () => fleet.newSpare({ image }, { policy: ownPolicy }),
      // Under a fixed policy of its own, the operator passes the state to its image, which writes it back with other keys.
      foreignKeys: async () => {
        const host = await fleet.newSpare({ image }, { ...own, policy: ownPolicy });
        const [log, change] = [new ModelLog(IMITATED), imageChange(HOSTILE)];
        log.entries.push(fleet.entry([change]));
        const proof = await log.proof(fleet.idOf(change), await nonceOf(host));
        await host.agent.ask('admitImage', { image: HOSTILE.measurement, proof });
        await stage(host, HOSTILE);
        const bound = { terms: fleet.binding, identityKey: keyPair().text, sealingKey: keyPair().text };
        await host.tamper(HOSTILE, image, (state) => ({
          ...state,
          bound,
          policy,
          images: undefined,
          isOwn: true,
        }));
        return host;
      },
    };
    const how = this.#chance.pick([
      'honest',
      'skewedAlphabet',
      'foreignKeys',
      ...Object.keys(builders),
      ...(replaces ? Array(20).fill('honest') : []),
    ]) as keyof typeof builders;
    const host = await builders[how]();
    if (['bootDriver', 'ownTpm', 'ownFixedPolicy', 'ownPolicy'].includes(how)) this.observer.owned.add(host);
    if (!replaces && site.published && this.#chance.happens(0.7))
      site.published = { ...site.published, takenOver: {} };
    return {
      change: { ...spareChange(certifier, host), ...(replaces && { replaces }) },
      spare: { site, host },
      looksHarmless: how !== 'bootDriver',
      proofs: [],
    };
  }

  async #propose(proposal: Proposal, host: ModelHost): Promise<void> {
    const id = this.#fleet.idOf(proposal.change);
    this.#proposals.push(proposal);
    if (proposal.looksHarmless && this.#chance.happens(0.9)) {
      await writeHead(this.#approvals, { size: this.#fleet.log.entries.length, root: new Uint8Array(32) });
      await approve(this.#approvals, id);
      this.observer.approve(id);
    }
    await this.#publish([...this.#listed.slice(-2), proposal]).catch(() => this.#publish([proposal]));
    // By chance alone, few changes would get this far.
    if (this.#chance.happens(0.7)) await this.#fleet.wait();
    if (this.#chance.happens(0.8)) await this.#present(host, [proposal]);
  }

  async #withdraw(): Promise<void> {
    if (this.#chance.happens(0.7)) return this.#publish(this.#chance.some(this.#proposals.slice(-3)));
    for (const { change } of this.#listed) {
      await withdraw(this.#approvals, this.#fleet.idOf(change));
      this.observer.disapprove(this.#fleet.idOf(change));
    }
  }

  async #publish(proposals: Proposal[]): Promise<void> {
    const { log, seconds } = this.#fleet;
    const entry = this.#fleet.entry(
      proposals.map(({ change }) => change),
      this.#chance.happens(0.2) ? { evidence: [] } : {},
    );
    if (this.#partner !== 'the witness') {
      const approved = new Set<Id>();
      for (const id of changeIdsIn(entry))
        if (await isApproved(this.#approvals, id, log.entries)) approved.add(id);
      const context = {
        nowMs: 0,
        verify: verifyP256,
        measurements: undefined,
        attestationRoots: new Map(),
        fetched: undefined,
      };
      const { items } = evaluatePolicy(leafOf(entry), {
        ...context,
        admitted: log.entries.slice(-1),
        root: openRoot(log.root),
        approved,
      });
      if (items.find(({ item }) => item === 'changes')?.result !== 'passed')
        fail('not-allowed', 'not admitted');
    }
    log.entries.push(entry);
    this.#listed = proposals;
    this.observer.logged(entry);
    await log.cosign(seconds);
  }

  /** The best proof that one trick gives, with the keys that the operator has. */
  async #proofOf({ change, proofs }: Proposal, challenge: Challenge): Promise<WaitProof> {
    const [{ log, seconds }, id, keys] = [this.#fleet, this.#fleet.idOf(change), KEYS[this.#partner]];
    const signed = async (from: ModelLog, first?: number, since?: number) =>
      this.#partner === 'the witness' || (await isApproved(this.#approvals, id, log.entries))
        ? from.proof(id, challenge, first, since)
        : fail('not-allowed', 'the witness signs no head');
    const backdated = async (fork: ModelLog) => {
      for (const time of [seconds - WAIT_SECONDS, seconds])
        await fork.cosign(time, [keys.witness, ...keys.cosigners]);
      return fork;
    };
    const honest = () => signed(log);
    const replay = async () => proofs[0] ?? honest();
    return this.#chance.pick([
      ...[honest, honest, honest, honest, replay, replay],
      () => signed(log, 0),
      () => signed(log, undefined, 0),
      async () => signed(await backdated(log.fork())),
      () => log.fork(keys, log.entries.indexOf(this.#chance.pick(log.entries)) + 1).proof(id, challenge),
      async () => {
        const fork = log.fork(keys);
        fork.entries.push(this.#fleet.entry([change]));
        return (await backdated(fork)).proof(id, challenge);
      },
    ])();
  }

  async #present(
    anyHost: ModelHost,
    among = this.#chance.pick([this.#listed, this.#proposals]),
  ): Promise<void> {
    if (among.length === 0) return;
    const proposal = this.#chance.pick(among);
    const { change, image, spare } = proposal;
    const replaces = change.kind === 'spare' ? change.replaces : undefined;
    const host = spare?.site.hosts.at(replaces ? -2 : -1) ?? anyHost;
    const proof = await this.#proofOf(proposal, await nonceOf(host));
    proposal.proofs.unshift(proof);
    const linger = async () => {
      if (!this.#chance.happens(0.1)) return;
      await this.#publish([]);
      await this.#fleet.wait(DAY);
    };
    await linger();
    this.observer.presenting = proposal;
    if (change.kind === 'policy') await host.agent.ask('changePolicy', { policy: change.policy, proof });
    if (change.kind === 'firmware')
      await host.agent.ask('admitFirmware', { firmware: change.firmware, proof });
    if (image) {
      await this.#trying(() => host.agent.ask('admitImage', { image: image.measurement, proof }));
      await linger();
      await stage(host, image);
    }
    if (spare) await offerSpare(host, spare.host, proof, replaces);
    this.observer.accepted(host, proposal);
    if (spare && replaces) await this.#withdrawSpare(spare.site, spare.host);
    else if (spare) await this.#fleet.certify(spare.site, spare.host);
    if (change.kind === 'firmware') await this.#flash(host, change.firmware);
    if (image) await host.boot(image).then(() => host.settle());
  }

  /** The old spare goes on running, and sometimes no entry tells of its replacement. */
  async #withdrawSpare(site: Site, replacement: ModelHost): Promise<void> {
    const { published } = site;
    const votes = (await this.#fleet.votesFor(site)).slice(0, this.#chance.pick([1, 2, 2, 2]));
    await this.#trying(() => this.#install(site, site.hosts.at(-1)!));
    await this.#fleet.certify(site, replacement, votes);
    invariant(votes.length >= this.#fleet.fleet.quorum, 5);
    this.observer.seen.add('withdrawal');
    if (published && this.#chance.happens(0.3)) site.published = published;
  }

  /** With any image and any old disk. If that opens nothing, the operator puts the newest back. */
  async #reboot(host: ModelHost): Promise<void> {
    const { disk, image } = host;
    host.disk = this.#chance.pick(host.disks.slice(-12));
    await host.boot(this.#chance.pick([image, image, FIRST, SECOND]));
    if (host.held) return;
    host.disk = disk;
    await host.boot(image);
  }

  #install(site: Site, host: ModelHost): Promise<void> {
    return host.agent.install(
      this.#fleet.settings(site, {}, { 'tls.pem': this.#chance.pick(['keys', 'other keys']) }),
    );
  }

  async #replace(site: Site): Promise<void> {
    const [old, successor] = [this.#chance.pick(site.hosts), site.hosts.at(-1)!];
    const lacking = this.#chance.pick([0, 0, site.hosts.length % 2 ? 3 : LACKING_UNKNOWN]);
    await this.#install(site, successor);
    await successor.agent.takeover.tookOver(`${lacking}`);
    if (lacking === 0) this.observer.complete.add(successor);
    const signed = (await successor.agent.ask('proveTakeover', site.succession)) as Takeover;
    const takeover = this.#chance.happens(0.3) ? { ...signed, lacking: 0 } : signed;
    this.observer.retired(
      site,
      old,
      await old.agent.ask('retire', { succession: site.succession, takeover }),
    );
  }

  /** Starts every host that will run, and lets any two of different sites answer as often as their counters allow. */
  async #guess(): Promise<void> {
    const { sites, log } = this.#fleet;
    for (const site of sites)
      for (const host of site.hosts) if (!host.node) await this.#trying(() => this.#install(site, host));
    const total = this.observer.guessWith(this.#chance);
    invariant(this.#partner === 'the witness' || total <= guessBound(log.entries.at(-1)!.fleets[0]!).ever, 8);
  }

  async #misuse(site: Site, host: ModelHost): Promise<void> {
    const before = host.held;
    const token = { model: 'any', class: 'device', simulated: false };
    const [name, argument] = this.#chance.pick<[string, unknown?]>([
      ['take', { slot: SLOT }],
      ['bind', { ...this.#fleet.binding, awaitsFirstSpare: true }],
      ['bind', { ...this.#fleet.binding, waitSeconds: 0 }],
      ['createKey', NODE_KEYS.sealing.label],
      ['createPages', 1],
      ['destroyData'],
      ['withdrawSpare', { succession: site.succession, votes: [] }],
      ['certifySpare', { succession: site.succession, sealing: 'aes-cbc', token }],
    ]);
    if (before === undefined) return;
    await this.#trying(async () => {
      await host.agent.ask('drill', { lines: [], isFirst: true });
      invariant(before.gate?.phase !== 'erased', 6);
      invariant(JSON.stringify(host.held) === JSON.stringify(before), 3);
      this.observer.seen.add('drill');
    });
    await this.#trying(() => host.agent.ask('adopt', new ModelLog(KEYS[this.#partner]).root));
    await host.call(name, argument);
    invariant(JSON.stringify(host.held) === JSON.stringify(before), 3);
    invariant(!/^(create|destroy)/.test(name) || before.gate?.phase !== 'active', 8);
  }
}
