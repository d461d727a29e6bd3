/** Finds the slots whose record is missing, or behind the token (docs/spec/protocol.md, "Lost records"). */
import { setTimeout } from 'node:timers/promises';
import type { Id } from '#protocol/base';
import { type Change, isBehindToken, type Proof } from '#protocol/member';
import { type Counters, registrationOf } from '#protocol/votes';
import type { MemberDependencies } from '../member/dependencies.ts';
import { reservedSlots } from './token-limits.ts';

/**
 * Number of slots to compare in one call to the token. Commits wait during the call, so a pause follows each.
 */
const PAGE = 32;
const PAGE_PAUSE_MS = 10;

export interface Missing {
  readonly slots: readonly Id[];
  /** How many more slots the token counts whose ids this node does not know. */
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

  /**
   * Notes a slot that is active in the token, but for which a request found no row. Also adds it to the slot
   * index, which may have been created after the row was lost, or lost with the store.
   */
  meet(slot: Id, { active }: Counters): void {
    if (active === 0 || this.withoutRow.has(slot) || this.#isHealing()) return;
    this.withoutRow.add(slot);
    this.#dependencies.slotIndex?.add([slot]);
  }

  /**
   * Searches the slot index for active slots that have no row.
   * @param listed the slots that the census already knows, which are skipped
   * @param wanted how many unidentified slots the census has found
   * @returns whether any slot was added to `withoutRow`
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

  /**
   * Compares the whole store with the token, and returns the missing records.
   * @param census an id that no other running count uses
   * @throws if `stop` is aborted
   */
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

  /**
   * Yields the pages of the change feed and compares them with the token. Returns the missing records. A slot
   * that changes during the run appears again.
   */
  async *checkedFeed(census: Id): AsyncGenerator<readonly Change[], Missing> {
    const missing = yield* this.#followFeed(census);
    const hasNewNames = await this.search(new Set(missing.slots), missing.unnamed);
    // If the search found slots, count again: only the token can confirm that they are the missing ones.
    // (Attack: the server hides one row, and then another.)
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
