/**
 * One seed from its first event to its verdict. It builds the fleet and the people, runs them, heals
 * everything, and checks the result.
 */

import type { AnchorPort } from '../../src/appliance/counters/anchored-counters.ts';
import type { Readmission } from '../../src/node/core/counters/readmission.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { type Fleet, makeFleet } from '../../src/protocol/fleet/fleet.ts';
import type { CallResult } from '../../src/protocol/quorum/client/effects.ts';
import { refuse } from '../../src/protocol/quorum/requests.ts';
import type { Policy } from '../../src/protocol/registration/policy.ts';
import {
  accountId,
  PASSCODE,
  PASSKEYS,
  RECOVERY_CODE,
  type RecoveryMethodId,
  type SlotAddress,
  slotId,
} from '../../src/protocol/registration/slot.ts';
import type { Signed } from '../../src/protocol/statements/signed.ts';
import { Adversary } from './adversary.ts';
import { readmit, scheduleBadDays } from './bad-days.ts';
import { Checks } from './checks.ts';
import { Compromised } from './compromised.ts';
import { type Deal, Keys, Vault } from './cryptography.ts';
import { judge } from './ending.ts';
import type { EventLog } from './event-log.ts';
import { Faults } from './faults.ts';
import { serve } from './gateway.ts';
import { HostileServers } from './hostile-servers.ts';
import { Liar } from './liar.ts';
import { type Machines, REAL } from './machines.ts';
import { type AnswerTo, type Letter, type LetterKind, Network } from './network.ts';
import { Node, type Snapshot } from './node.ts';
import { Owner } from './owner.ts';
import { Passkeys } from './passkeys.ts';
import type { Activity, Plan } from './plan.ts';
import { falsePage, type Replace, Resyncs } from './resyncs.ts';
import { START_MS, World } from './world.ts';

const SNAPSHOTS_MAX = 6;

export interface Options {
  /** Whether to write the event log. */
  readonly told?: boolean;
  readonly machines?: Machines;
  readonly hostileServers?: boolean;
  /** Tokens in quarantine resynchronise. With a function, tokens are also replaced now and then. */
  readonly resyncs?: Replace | 'only after rollbacks';
  /** Nodes are appliances in the custody of TPMs. The function may plant a fault in their agents. */
  readonly anchor?: (agent: AnchorPort) => AnchorPort;
}

export class Simulation {
  readonly plan: Plan;
  readonly machines: Machines;
  readonly hostileServers: HostileServers | undefined;
  readonly resyncs: Options['resyncs'];
  readonly anchor: Options['anchor'];
  readonly world: World;
  readonly eventLog: EventLog;
  readonly faults: Faults;
  readonly keys = new Keys();
  readonly fleet: Fleet;
  readonly vault: Vault;
  readonly checks: Checks;
  readonly passkeys: Passkeys;
  readonly network: Network;
  readonly nodes: readonly Node[];
  readonly place: SlotAddress;
  readonly slot: Id;
  /** The adversary wants the passcode of the first one. */
  readonly owners: readonly Owner[];
  readonly deals: Deal[] = [];
  readonly attemptsAsked = new Map<Id, Set<number>>();
  /** Whether nobody begins anything any more. */
  quiet = false;
  /** Nodes that are dead for good. */
  readonly lost = new Set<Node>();
  /** How often the operator readmitted members, and who was lost the last time. */
  acts = 0;
  absent: ReadonlySet<Node> = new Set();
  readonly #snapshots = new Map<Node, Snapshot[]>();
  readonly #compromised: Compromised;
  readonly #liar: Liar;

  constructor(
    plan: Plan,
    { told = false, machines = REAL, hostileServers = false, resyncs, anchor }: Options,
  ) {
    this.anchor = anchor;
    this.resyncs = resyncs;
    this.hostileServers = hostileServers ? new HostileServers(this) : undefined;
    this.plan = plan;
    this.machines = machines;
    this.world = new World(plan.seed, told);
    this.eventLog = this.world.eventLog;
    this.faults = new Faults(this.world, plan.rates);
    const identities = Array.from({ length: plan.size }, (_, i) => this.keys.make(`identity ${i}`));
    const fleetKeys = identities.map(({ publicKey }, i) => ({
      identityKey: publicKey,
      sealingKey: this.keys.make(`sealing ${i}`).publicKey,
    }));
    this.fleet = makeFleet('simulation', plan.quorum, plan.quorum, fleetKeys);
    this.vault = new Vault(this.fleet, this.keys);
    this.network = new Network(this.world, this.faults, (to, letter, answer) =>
      this.#read(to, letter, answer),
    );
    this.nodes = this.fleet.nodes.map(
      (fleetNode, i) => new Node(this, fleetNode, identities[i] as (typeof identities)[0], i),
    );
    const idsAt = (positions: readonly number[]) =>
      new Set(positions.map((position) => (this.fleet.nodes[position] as { id: Id }).id));
    const victims = plan.victim === undefined ? [] : [plan.victim];
    const rolledBack = idsAt(typeof resyncs === 'function' || anchor ? identities.map((_, i) => i) : victims);
    const trust = {
      compromised: idsAt(plan.compromised),
      rolledBack,
      forgets: plan.restores || resyncs !== undefined,
      unverifiedStarts: () => this.nodes.reduce((sum, { tpm }) => sum + tpm.unverifiedStarts, 0),
    };
    this.checks = new Checks(this.world, this.fleet, trust, plan.guessDelaysMs, this.vault);
    this.passkeys = new Passkeys(this.world, this.keys, this.fleet.id, trust);
    this.place = { tenant: 'tenant', account: accountId('simulation', 'issuer', 'owner'), method: PASSCODE };
    this.slot = slotId(this.place);
    this.#compromised = new Compromised(this);
    this.#liar = new Liar(this);
    const neighbour = { ...this.place, account: accountId('simulation', 'issuer', 'neighbour') };
    this.owners = [
      new Owner(this, 'owner', this.place, plan.devices),
      ...(plan.withCode ? [new Owner(this, 'owner', { ...this.place, method: RECOVERY_CODE }, 1)] : []),
      ...(plan.withPasskey
        ? [new Owner(this, 'owner', { ...this.place, method: PASSKEYS[0] as RecoveryMethodId }, 1)]
        : []),
      ...(plan.withNeighbour ? [new Owner(this, 'neighbour', neighbour, 1)] : []),
    ];
  }

  get policy(): Policy {
    return this.plan.policy;
  }

  get activity(): Activity {
    return this.plan.activity;
  }

  /** Runs the time of faults. @throws InvariantBroken, or whatever a bug throws */
  async play(): Promise<void> {
    const { world, plan } = this;
    const { seed, profile, size, quorum, tokenClass, policy, compromised, lying, victim } = plan;
    this.eventLog.tell('plan', () =>
      JSON.stringify({ seed, profile, size, quorum, tokenClass, policy, compromised, lying, victim }),
    );
    for (const node of this.nodes) this.#start(node);
    for (const node of this.nodes) this.#scheduleJumps(node);
    this.faults.schedulePartitions(this.nodes.map((node) => node.id));
    this.#scheduleStops();
    if (plan.profile === 'bad days') scheduleBadDays(this);
    await world.run(START_MS + 3000);
    for (const owner of this.owners) owner.live();
    if (Object.keys(plan.activity.adversary).length > 0) new Adversary(this).live();
    if (typeof this.resyncs === 'function') new Resyncs(this, this.resyncs).live();
    await world.run(START_MS + plan.lengthMs);
  }

  /** Plays, heals everything, and checks that people get their keys. */
  async run(): Promise<void> {
    const { plan } = this;
    await this.play();
    this.quiet = true;
    this.faults.heal();
    this.eventLog.tell('world', () => 'heals');
    // A liar's false sequences would quarantine it. It would then withhold its list, which is a fault too.
    for (const node of this.nodes.filter((one) => this.resyncs && this.isCompromised(one))) {
      node.kill();
      Object.assign(node.token, { quarantined: false, unvouched: undefined, sequence: 1n << 52n });
    }
    if (plan.readmits && this.lost.size > this.absent.size) readmit(this);
    for (const node of this.nodes) if (!node.alive && !this.lost.has(node)) this.#start(node);
    await judge(this);
  }

  /** What the active fleet entry says at this node. */
  readmissionAt(node: Node): Readmission | undefined {
    if (this.acts === 0) return undefined;
    return {
      entry: this.acts,
      self: !this.absent.has(node),
      othersAbsent: [...this.absent].filter((one) => one !== node).length,
    };
  }

  readonly nodeOf = (id: Id): Node => this.nodes.find((node) => node.id === id) as Node;

  isCompromised(node: Node): boolean {
    return this.plan.compromised.includes(node.position);
  }

  /** A device signed for this attempt number. */
  asked(digest: Id, attempt: number): void {
    const numbers = this.attemptsAsked.get(digest) ?? new Set();
    this.attemptsAsked.set(digest, numbers.add(attempt));
  }

  dealt(deal: Deal): void {
    this.deals.push(deal);
  }

  /** Votes of compromised tokens for a guess of the adversary's. */
  forge(digest: Id, generation: number, attempt: number, element: Id) {
    return this.#compromised.forge(
      this.nodes.filter((node) => this.isCompromised(node)),
      digest,
      generation,
      attempt,
      element,
    );
  }

  /** Statuses of compromised tokens that claim any count. */
  forgeStatuses(digest: Id): readonly (readonly [Id, Signed])[] {
    return this.#compromised.statuses(
      this.nodes.filter((node) => this.isCompromised(node)),
      digest,
    );
  }

  /** Sets the clock forward and back, while the machine runs and while it is off. */
  #scheduleJumps(node: Node): void {
    const { world, plan } = this;
    if (!plan.clocksJump) return;
    world.after(world.chance.between(1000, 20_000), () => {
      if (this.quiet) return;
      this.eventLog.count('clock jumps');
      node.clocks.jump(world.chance);
      this.#scheduleJumps(node);
    });
  }

  #start(node: Node): void {
    if (this.plan.clocksJump && this.world.chance.happens(0.5)) node.clocks.startAnew(this.world.now);
    node.start();
    this.eventLog.tell(node.name, () => `starts, epoch ${node.token.sequence >> 32n}`);
  }

  /**
   * The adversary stops a node and starts it again at once, with an older token and disk if they have them.
   */
  rollBack(node: Node, snapshot: Snapshot | undefined): void {
    if (this.quiet) return;
    node.kill();
    this.eventLog.count(snapshot === undefined ? 'node stopped' : 'token of class host restored');
    this.eventLog.tell(node.name, () =>
      snapshot === undefined
        ? 'is stopped'
        : `is put back to ${snapshot.token.sequence >> 32n}|${snapshot.token.sequence & 0xffffffffn}`,
    );
    if (snapshot !== undefined) {
      node.restoreToken(snapshot);
      node.restoreDisk(snapshot);
    }
    this.#start(node);
  }

  killed(node: Node, startLost = false): void {
    node.kill();
    this.world.after(this.world.chance.between(20, this.world.chance.pick([200, 10_000])), () => {
      if (node.alive || this.lost.has(node)) return;
      if (startLost && node.loseStart()) this.eventLog.count('start lost');
      if (!this.quiet) this.#mayRestore(node);
      this.#start(node);
    });
  }

  #mayRestore(node: Node): void {
    const { chance } = this.world;
    const { plan } = this;
    const old = this.#snapshots.get(node) ?? [];
    if (!plan.restores || old.length === 0 || !chance.happens(0.6)) return;
    const snapshot = chance.happens(0.6) ? (old.at(-1) as Snapshot) : chance.pick(old);
    if (plan.tokenClass === 'device') {
      this.eventLog.count('disk restored');
      this.eventLog.tell(node.name, () => 'finds an older disk');
      node.restoreDisk(snapshot);
    } else if (node.position === plan.victim) {
      this.eventLog.count('token of class host restored');
      this.eventLog.tell(
        node.name,
        () =>
          `finds an older token and disk, at ${snapshot.token.sequence >> 32n}|${snapshot.token.sequence & 0xffffffffn}`,
      );
      node.restoreToken(snapshot);
      node.restoreDisk(snapshot);
    }
  }

  /** Schedules stops, and snapshots that are put back after one of them. */
  #scheduleStops(): void {
    const { world } = this;
    world.after(world.chance.between(500, 4000), () => {
      if (this.quiet) return;
      const { victim } = this.plan;
      const node =
        victim !== undefined && world.chance.happens(0.7)
          ? (this.nodes[victim] as Node)
          : world.chance.pick(this.nodes);
      const kept = this.#snapshots.get(node) ?? [];
      this.#snapshots.set(node, [...kept, node.snapshot()].slice(-SNAPSHOTS_MAX));
      if (node.alive && world.chance.happens(this.plan.profile === 'restored disks' ? 0.25 : 0.1)) {
        this.eventLog.count('node stopped');
        this.eventLog.tell(node.name, () => 'is stopped');
        this.killed(node);
      }
      this.#scheduleStops();
    });
  }

  #read(to: Node, letter: Letter, answer: (said: AnswerTo<LetterKind> | undefined) => void): void {
    const { life } = to;
    if (life === undefined) return;
    this.#answer(to, letter).then(
      (said) => said !== undefined && !life.over && answer(said),
      (error) => this.world.fail(error),
    );
  }

  /** @returns the answer, or undefined for silence */
  async #answer(to: Node, letter: Letter): Promise<AnswerTo<LetterKind> | undefined> {
    const { member } = to;
    try {
      switch (letter.kind) {
        case 'ask':
          return await (this.isCompromised(to)
            ? this.#compromised.reply(to, letter.ask)
            : member.ask(letter.ask));
        case 'teach':
          await member.teach(letter.proof);
          return true;
        case 'cancel':
          return await member.cancel(letter.place, letter.cancelled);
        case 'events':
          return await member.events(letter.ask);
        case 'proof':
          return { proof: await member.proofOf(letter.slot) };
        case 'changes':
          return await member.changes(letter.after, letter.limit);
        case 'counters': {
          const reply = await member.counters(letter.hello, letter.page);
          return this.isCompromised(to) ? falsePage(this, to, reply) : reply;
        }
        case 'call':
          return await this.#serve(to, letter);
      }
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return letter.kind === 'ask' ? refuse(error.code, error.message, error.evidence) : error;
    }
  }

  #serve(to: Node, { call, caller }: Letter & { kind: 'call' }): Promise<CallResult | undefined> {
    const lies = !this.quiet && this.plan.lying.includes(to.position);
    return lies ? this.#liar.serve(to, call, caller) : serve(to, call, caller);
  }
}
