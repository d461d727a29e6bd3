/**
 * Delivers the storage calls of several devices in a generated order. Calls fail, arrive late, and are
 * interrupted.
 */
import { setImmediate } from 'node:timers/promises';
import type { HistoryStorage } from '../../../src/client/history.ts';
import { noise } from './site.ts';

export class Dice {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(seed: number) {
    this.#bytes = noise(seed, 65_536);
  }

  below(limit: number): number {
    this.#at = (this.#at + 2) % this.#bytes.length;
    return this.#bytes.readUInt16BE(this.#at) % limit;
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }
}

export class Network {
  /** The packs for which a delete was sent. It may arrive at any moment. */
  readonly doomed = new Set<string>();
  readonly #storage: HistoryStorage;
  readonly #dice: Dice;
  readonly #waiting: { readonly dueAt: number; readonly deliver: () => void }[] = [];
  #now = 0;

  constructor(storage: HistoryStorage, dice: Dice) {
    this.#storage = storage;
    this.#dice = dice;
  }

  /**
   * Delivers calls until none is pending. The devices must have synchronous primitives, so that they wait for
   * nothing else.
   */
  async run(): Promise<void> {
    for (;;) {
      await setImmediate();
      const next = this.#waiting.sort((one, other) => one.dueAt - other.dueAt).shift();
      if (next === undefined) return;
      this.#now = next.dueAt;
      next.deliver();
    }
  }

  /** Returns the storage for one call of a device. After an interruption, it sends nothing more. */
  connect(): HistoryStorage {
    let isInterrupted = false;
    const send = async <T>(
      isWrite: boolean,
      effect: () => Promise<T>,
      failsOneIn = isWrite ? 20 : 300,
    ): Promise<T> => {
      if (isInterrupted) throw new Error('interrupted');
      // A stall lasts for several whole calls of the other device.
      const stalls = this.#dice.oneIn(isWrite ? 4 : 40);
      if (!this.#dice.oneIn(failsOneIn)) return this.#delay(stalls ? 400 : 4).then(effect);
      isInterrupted = this.#dice.oneIn(2);
      if (!this.#dice.oneIn(3)) void this.#delay(1000).then(effect);
      throw new Error('no answer');
    };
    return {
      put: (...given) => send(true, () => this.#storage.put(...given)),
      delete: (name, call) => {
        const isPack = name.startsWith('packs/');
        if (isPack && !isInterrupted) this.doomed.add(name);
        return send(true, () => this.#storage.delete(name, call), isPack ? 3 : undefined);
      },
      get: (...given) => send(false, () => this.#storage.get(...given)),
      // A listing in pages may miss what comes or goes meanwhile.
      list: async (...given) => {
        const first = await send(false, () => this.#storage.list(...given));
        const last = await send(false, () => this.#storage.list(...given));
        return first.filter(({ name }) => last.some((one) => one.name === name) || this.#dice.oneIn(2));
      },
    };
  }

  #delay(max: number): Promise<void> {
    return new Promise((deliver) =>
      this.#waiting.push({ dueAt: this.#now + this.#dice.below(max), deliver }),
    );
  }
}
