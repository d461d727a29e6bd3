/** Records which call changed which part of an account, and when. It knows no rule: invariants.ts has those. */
import type { Action } from './steps.ts';

/** What is active in one slot of one fleet. */
export interface ActiveSlot {
  readonly name: string;
  readonly fleet: number;
  /** The kind of the slot's recovery method. */
  readonly kind: string;
  /** The registration, encoded as a request carries it. */
  readonly registration: string;
  /** Undefined for a tombstone. A copy has the `id` of its original. */
  readonly content: { readonly id: string; readonly owner: string } | undefined;
  /** Whether a majority of the nodes has it. Until then a reading can miss it. */
  readonly isAtMajority: boolean;
}

/** One call of the SDK. Its times are positions in the history, unless their name ends in `Ms`. */
export interface Call {
  readonly device: string;
  readonly action: Action;
  /** The key that the call proves to have. Keys and passcodes are named by numbers. */
  readonly key?: number | undefined;
  /** The passcode that the call stores, and the key under it. */
  readonly stores?: { readonly passcode: number; readonly key: number } | undefined;
  readonly startedAt: number;
  /** When the call first read the passcode's status. */
  readAt?: number;
  /** When the call last read the passcode's status before its first write. */
  plannedAt?: number;
  /** `done`, `waiting`, another outcome or an error code. Undefined while it runs. */
  result?: string;
  /** Set if the call threw. */
  error?: { readonly message: string; readonly mayBeInForce: boolean };
}

/** A recovery method or the secrets. Copies of it are the same item. */
export interface Item {
  readonly kind: string;
  readonly key: number;
  readonly author: Call;
  readonly activeAt: number;
  /** When a majority of the nodes first had it; infinite until then. */
  majorityAt: number;
}

export interface Change {
  readonly at: number;
  readonly kind: string;
  /** The call that first sent the registration or tombstone. */
  readonly author: Call;
  /** The call that activated it. That can be a repetition or `resume`. */
  readonly actor: Call;
  /** When the change first reached a node. An announcement waits from then. */
  readonly sentAt: number;
  readonly waitedMs: number;
  /** The item that the account has lost, and the one that it has gained. */
  readonly removed: Item | undefined;
  readonly added: Item | undefined;
}

export class History {
  readonly changes: Change[] = [];
  /** The account's items at each moment, those of the newest fleet first. */
  readonly #states: (readonly Item[])[] = [[]];
  readonly #authors = new Map<string, Call>();
  readonly #arrivals = new Map<string, { at: number; atMs: number }>();
  readonly #items = new Map<string, Item>();
  readonly #keyOf: (owner: string) => number;
  #slots = new Map<string, Item | undefined>();
  #occupied: readonly { fleet: number; key: number }[] = [];

  constructor(keyOf: (owner: string) => number) {
    this.#keyOf = keyOf;
  }

  get now(): number {
    return this.#states.length - 1;
  }

  itemsAt(moment = this.now): readonly Item[] {
    return this.#states[moment]!;
  }

  /** Returns the current passcode at a moment. While an account is in two fleets, the newer one decides. */
  passcodeAt(moment = this.now): Item | undefined {
    return this.itemsAt(moment).find(({ kind }) => kind === 'passcode');
  }

  /** Tells whether each fleet that has a part of the account has an item of this key. */
  isInEachFleet(key: number | undefined): boolean {
    const fleets = this.#occupied.filter((slot) => slot.key === key).map(({ fleet }) => fleet);
    return this.#occupied.every(({ fleet }) => fleets.includes(fleet));
  }

  /**
   * Records who sent a registration. Call it even for a lost request, because the device has saved the
   * registration.
   */
  noteSent(author: Call, registration: string): void {
    if (!this.#authors.has(registration)) this.#authors.set(registration, author);
  }

  noteArrived(registration: string, atMs: number): void {
    if (!this.#arrivals.has(registration)) this.#arrivals.set(registration, { at: this.now, atMs });
  }

  /** Adds a moment. Call it after each request, with the slots as the request has left them. */
  noteServed(actor: Call, slots: readonly ActiveSlot[], nowMs: number): void {
    const before = this.#slots;
    const had = this.itemsAt();
    const at = this.now + 1;
    this.#slots = new Map(slots.map((slot) => [slot.name, this.#itemIn(slot, at)]));
    const has = [...this.#slots.values()].flatMap((item) => item ?? []);
    this.#states.push(has);
    this.#occupied = slots.flatMap(({ fleet, content }) =>
      content ? { fleet, key: this.#keyOf(content.owner) } : [],
    );
    for (const { name, kind, registration } of slots) {
      const [old, item] = [before.get(name), this.#slots.get(name)];
      const removed = old && !has.includes(old) ? old : undefined;
      const added = item && !had.includes(item) ? item : undefined;
      if (!removed && !added) continue;
      const author = this.#authors.get(registration)!;
      const { at: sentAt, atMs } = this.#arrivals.get(registration)!;
      this.changes.push({ at, kind, author, actor, sentAt, waitedMs: nowMs - atMs, removed, added });
    }
  }

  #itemIn({ kind, registration, content, isAtMajority }: ActiveSlot, activeAt: number): Item | undefined {
    if (content === undefined) return undefined;
    const name = `${content.id} ${content.owner}`;
    const author = this.#authors.get(registration)!;
    if (!this.#items.has(name))
      this.#items.set(name, {
        kind,
        key: this.#keyOf(content.owner),
        author,
        activeAt,
        majorityAt: Infinity,
      });
    const item = this.#items.get(name)!;
    if (isAtMajority) item.majorityAt = Math.min(item.majorityAt, activeAt);
    return item;
  }
}
