/**
 * What goes wrong with processes and messages, and how often, in one seed. After healing, nothing goes wrong.
 */
import type { Id } from '../../src/protocol/base/bytes.ts';
import type { World } from './world.ts';

export interface FaultRates {
  /** Probabilities for a message, in each direction. */
  readonly lost: number;
  readonly duplicated: number;
  /** It arrives seconds late. */
  readonly slow: number;
  /** It arrives minutes late. */
  readonly held: number;
  /** Probability that a process is killed, at each call of its token or store. */
  readonly killed: number;
  /** Probability that such a call is slow. Other slots continue meanwhile. */
  readonly slowPort: number;
  /** Probability that a device is switched off, at each effect. */
  readonly deviceKilled: number;
  /** Partitions per minute. */
  readonly partitioned: number;
}

const NO_FAULTS: FaultRates = {
  lost: 0,
  duplicated: 0,
  slow: 0,
  held: 0,
  killed: 0,
  slowPort: 0,
  deviceKilled: 0,
  partitioned: 0,
};

export class Faults {
  readonly #world: World;
  rates: FaultRates;
  /** The nodes on the far side of the partition. The devices are on the near side. */
  #cut: ReadonlySet<Id> = new Set();
  /** Nodes that lose what they read of the others' feeds. */
  readonly #deaf = new Set<Id>();
  #healed = false;

  constructor(world: World, rates: FaultRates) {
    this.#world = world;
    this.rates = rates;
  }

  heal(): void {
    this.rates = NO_FAULTS;
    this.#cut = new Set();
    this.#healed = true;
    this.#deaf.clear();
  }

  killsNow(critical: boolean): boolean {
    return this.rates.killed > 0 && this.#world.chance.happens(this.rates.killed * (critical ? 4 : 1));
  }

  slowsPort(): boolean {
    return this.rates.slowPort > 0 && this.#world.chance.happens(this.rates.slowPort);
  }

  killsDeviceNow(): boolean {
    return this.rates.deviceKilled > 0 && this.#world.chance.happens(this.rates.deviceKilled);
  }

  /** Cuts the fleet in two for a while, again and again. */
  schedulePartitions(nodes: readonly Id[]): void {
    if (this.rates.partitioned === 0) return;
    const { chance } = this.#world;
    this.#world.after(chance.between(1, Math.ceil(120_000 / this.rates.partitioned)), () => {
      if (this.rates.partitioned === 0) return;
      this.#cut = new Set(chance.some(nodes));
      this.#world.eventLog.tell(
        'network',
        () =>
          `is cut: ${nodes.flatMap((id, i) => (this.#cut.has(id) ? `node ${i + 1}` : [])).join(', ') || 'nobody'} apart`,
      );
      this.#world.after(chance.between(500, 40_000), () => {
        this.#cut = new Set();
        this.schedulePartitions(nodes);
      });
    });
  }

  /** The adversary cuts the network at will. */
  cutOff(apart: readonly Id[], forMs: number): void {
    if (this.#healed) return;
    const cut = new Set(apart);
    this.#cut = cut;
    this.#world.eventLog.count('adversary cuts the network');
    this.#world.after(forMs, () => {
      if (this.#cut === cut) this.#cut = new Set();
    });
  }

  /** The adversary drops what a node needs to catch up, and lets the rest pass. */
  deafen(node: Id, forMs: number): void {
    if (this.#healed) return;
    this.#deaf.add(node);
    this.#world.after(forMs, () => this.#deaf.delete(node));
  }

  isDeaf(node: Id): boolean {
    return this.#deaf.has(node);
  }

  /** @param from the sending node, or undefined for a device */
  apart(from: Id | undefined, to: Id): boolean {
    return this.#cut.has(to) !== (from !== undefined && this.#cut.has(from));
  }

  delayMs(): number {
    const { chance, eventLog } = this.#world;
    const { slow, held } = this.rates;
    if (held > 0 && chance.happens(held)) {
      eventLog.count('message held back');
      return chance.between(10_000, 200_000);
    }
    return slow > 0 && chance.happens(slow) ? chance.between(100, 4000) : chance.between(1, 12);
  }
}
