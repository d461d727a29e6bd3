/**
 * A process. It runs in the world's time until it is killed, which can happen at any call of its token or its
 * store.
 */
import type { Timer } from '../../src/node/core/timers.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

/**
 * These calls change what is durable, so processes are killed here more often than at calls that only read.
 */
const CRITICAL: ReadonlySet<string> = new Set([
  'commit',
  'save',
  'open',
  'evaluate',
  'sign',
  'quarantine',
  'restart',
  'vouch',
  'begin census',
  'unlisted',
  'end quarantine',
]);

export class Life {
  over = false;
  readonly #simulation: Simulation;
  readonly #node: Node;

  constructor(simulation: Simulation, node: Node) {
    this.#simulation = simulation;
    this.#node = node;
  }

  /** Whether the process is killed at this moment. */
  dies(before: string): boolean {
    const { faults, eventLog } = this.#simulation;
    if (this.over || !faults.killsNow(CRITICAL.has(before))) return this.over;
    eventLog.count(`killed before ${before}`);
    eventLog.tell(this.#node.name, () => `is killed before ${before}`);
    this.#simulation.killed(this.#node);
    return true;
  }

  /** Makes one call of a port. Its effect stays, but a dead process does not get the result. */
  port<T>(name: string, act: () => T): Promise<T> {
    if (this.dies(name)) return new Promise(() => undefined);
    const { faults, world } = this.#simulation;
    if (!faults.slowsPort()) return this.#perform(act);
    return new Promise((resolve) =>
      world.after(world.chance.between(1, 5), () => !this.over && resolve(this.#perform(act))),
    );
  }

  #perform<T>(act: () => T): Promise<T> {
    try {
      return Promise.resolve(act());
    } catch (error) {
      if (error instanceof HoldfastError && error.code !== 'alarm') return Promise.reject(error);
      this.#simulation.world.fail(error);
      return new Promise(() => undefined);
    }
  }

  readonly timer: Timer = (ms, run) => {
    let off = false;
    this.#simulation.world.after(Math.max(0, ms), () => !off && !this.over && run());
    return () => {
      off = true;
    };
  };
}
