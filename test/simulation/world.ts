/**
 * Time and the order of events: a queue, one event after the other. All chance comes from one seed and no
 * clock is read, so the same seed gives the same event log, event by event. Nodes use promises. Everything that
 * an event starts runs until it waits, and then the next event comes.
 */
import { InvariantBroken } from './checks.ts';
import { EventLog } from './event-log.ts';
import { Chance } from './random.ts';

interface Event {
  readonly at: number;
  readonly order: number;
  readonly run: () => void;
}

/** 15 January 2027. Every expiry and waiting time counts from here. */
export const START_MS = 1_800_000_000_000;

/** No schedule needs so many events, except a loop that feeds itself. */
const EVENTS_MAX = 2_000_000;
/**
 * Turns of the event loop that are requested at once. Between two turns every promise that can continue does.
 */
const TURNS = 16;

export class World {
  readonly chance: Chance;
  readonly eventLog: EventLog;
  now = START_MS;
  #heap: Event[] = [];
  #order = 0;
  #broken: { readonly error: unknown } | undefined;

  constructor(seed: number, told: boolean) {
    this.chance = new Chance(seed);
    this.eventLog = new EventLog(told, () => this.now - START_MS);
  }

  after(delayMs: number, run: () => void): void {
    this.#push({ at: this.now + delayMs, order: this.#order++, run });
    if (this.#order > EVENTS_MAX)
      this.fail(new InvariantBroken('liveness', `more than ${EVENTS_MAX} events: something feeds itself`));
  }

  /**
   * An invariant is broken, or the program fails: `run` rejects with this error, even if somebody else might take it
   * as an answer.
   */
  fail(error: unknown): void {
    this.#broken ??= { error };
  }

  /** Runs what is due until `untilMs`, and sets the time to that. */
  run(untilMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      let over = false;
      let left = 0;
      const turn = (): void => {
        if (over) return;
        if (this.#broken !== undefined) reject(this.#broken.error);
        over = this.#broken !== undefined || !this.#step(untilMs);
        if (over) return resolve();
        left -= 1;
        if (left === 0) turns();
      };
      const turns = (): void => {
        left = TURNS;
        for (let i = 0; i < TURNS; i += 1) setImmediate(turn);
      };
      turns();
    });
  }

  /** @returns whether there was an event */
  #step(untilMs: number): boolean {
    const event = this.#heap[0];
    if (event === undefined || event.at > untilMs) {
      this.now = untilMs;
      return false;
    }
    this.#pop();
    this.now = event.at;
    try {
      event.run();
    } catch (error) {
      this.fail(error);
    }
    return true;
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.push(event) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!earlier(event, heap[parent] as Event)) break;
      heap[at] = heap[parent] as Event;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && earlier(heap[child + 1] as Event, heap[child] as Event)) child += 1;
      if (!earlier(heap[child] as Event, last)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = last;
  }
}

function earlier(a: Event, b: Event): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
