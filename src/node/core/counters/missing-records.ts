/** Finds the slots whose record is missing, or behind the token (docs/spec/protocol.md, "Lost records"). */
import { setTimeout } from 'node:timers/promises';
import type { Id } from '#protocol/base';
import { type Change, isBehindToken, type Proof } from '#protocol/member';
import { type Counters, registrationOf } from '#protocol/votes';
import type { MemberDependencies } from '../member/dependencies.ts';
import { reservedSlots } from './token-limits.ts';

/** Slots in one call of the token. Commits wait meanwhile, so a count pauses after each. */
const PAGE = 32;
const PAGE_PAUSE_MS = 10;

export interface Missing {
  readonly slots: readonly Id[];
  /** How many further slots the token counts, of which nothing here knows the id. */
  readonly unnamed: number;
}

export const totalOf = ({ slots, unnamed }: Missing): number => slots.length + unnamed;

type Dependencies = Pick<MemberDependencies, 'fleet' | 'store' | 'token' | 'slotIndex'>;

export class MissingRecords {
  /** The result of the last count. tasks/lost-records.ts sets it. */
  counted = 0;
  /** Slots that the token counts, and that had no row when this process last looked. */
  readonly withoutRow = new Set<Id>();
  readonly #dependencies: Dependencies;
  readonly #isHealing: () => boolean;

  constructor(dependencies: Dependencies, isHealing: () => boolean) {
    this.#dependencies = dependencies;
    this.#isHealing = isHealing;
  }

  /** Call it when a request finds no row. The index may be younger than the loss, or lost with the store. */
  meet(slot: Id, { active }: Counters): void {
    if (active === 0 || this.withoutRow.has(slot) || this.#isHealing()) return;
    this.withoutRow.add(slot);
    this.#dependencies.slotIndex?.add([slot]);
  }

  /**
   * Searches the index for slots without a row.
   * @param listed those that the census has been told of
   * @param wanted how many others it has found
   * @returns whether it has added any to `withoutRow`
   */
  async search(listed: ReadonlySet<Id>, wanted: number): Promise<boolean> {
    const { store, token, slotIndex } = this.#dependencies;
    const found = new Set<Id>();
    if (wanted === 0 || slotIndex === undefined || this.#isHealing()) return false;
    for (const slot of slotIndex.newestFirst()) {
      if (listed.has(slot) || (await store.load(slot))?.activeRegistration !== undefined) continue;
      if ((await token.counters.read(slot)).active === 0) continue;
      this.withoutRow.add(slot);
      if (found.add(slot).size === wanted) break;
    }
    return found.size > 0;
  }

  isBehind(counters: Counters, proof: Proof = {}): boolean {
    return isBehindToken(
      counters,
      proof,
      proof.activeRegistration && registrationOf(proof.activeRegistration, this.#dependencies.fleet),
    );
  }

  /** @param census a name that no other running count has @throws if it is stopped */
  async count(
    census: Id,
    stop?: AbortSignal,
    onPage?: (changes: readonly Change[]) => void,
  ): Promise<Missing> {
    const feed = this.checkedFeed(census);
    let step = await feed.next();
    while (!step.done) {
      stop?.throwIfAborted();
      onPage?.(step.value);
      step = await feed.next();
    }
    return step.value;
  }

  /** Follows the change feed, in which a slot that changes meanwhile comes again, and compares it with the token. */
  async *checkedFeed(census: Id): AsyncGenerator<readonly Change[], Missing> {
    const missing = yield* this.#followFeed(census);
    const hasNewNames = await this.search(new Set(missing.slots), missing.unnamed);
    // Only the token can tell that these are the ones. (Attack: the server hides one row, and then another.)
    return hasNewNames ? yield* this.#followFeed(census) : missing;
  }

  async *#followFeed(census: Id): AsyncGenerator<readonly Change[], Missing> {
    const { fleet, store, token } = this.#dependencies;
    const behind = new Set<Id>();
    await token.counters.beginCensus(census);
    await token.counters.list(census, reservedSlots(fleet));
    for (const slot of [...this.withoutRow]) await this.#compare(census, [{ slot, proof: {} }], behind);
    for (let cursor = 0; ; await setTimeout(PAGE_PAUSE_MS)) {
      const { changes, next, head } = await store.changesAfter(cursor, PAGE);
      await this.#compare(census, changes, behind);
      const unlisted = next > cursor && next < head ? undefined : await token.counters.unlisted(census);
      yield changes;
      if (unlisted !== undefined) return { slots: [...behind], unnamed: unlisted.active };
      cursor = next;
    }
  }

  async #compare(census: Id, changes: readonly Omit<Change, 'cursor'>[], behind: Set<Id>): Promise<void> {
    const slots = changes.map(({ slot }) => slot);
    const listed = await this.#dependencies.token.counters.list(census, slots);
    for (const [i, { slot, proof }] of changes.entries()) {
      if (listed[i] && this.isBehind(listed[i], proof)) {
        behind.add(slot);
      } else {
        behind.delete(slot);
        this.withoutRow.delete(slot);
      }
    }
  }
}
