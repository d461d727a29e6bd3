/** Reads the lists of several members side by side, and applies the rules of merge.ts to each slot. */
import type { Id } from '../../base/bytes.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import type { Signed } from '../../statements/signed.ts';
import { weakQuorum } from '../certificate.ts';
import type { Machine } from '../effects.ts';
import type { Member } from '../requests.ts';
import { type Entry, PAGE_ENTRIES, type Page } from './list.ts';
import {
  mergeHeads,
  mergeSlot,
  plausible,
  raiseSlot,
  reaches,
  type Target,
  unsupportedFences,
  withSupport,
} from './merge.ts';

interface Cursor {
  readonly page: Page;
  /** The index of the next entry. */
  at: number;
}

interface Report {
  readonly from: Id;
  readonly floor: number;
  readonly entry: Entry | undefined;
  readonly shown: readonly Signed[];
}

export interface MergedSlot {
  readonly target: Target;
  readonly reports: readonly Report[];
  /** The readmission for which the reporting members have raised all their counters; 0 for none. */
  readonly readmitted: number;
}

/** The merged values that apply to all slots. */
interface Conclusion extends Pick<Page['head'], 'floor' | 'fences' | 'readmitted'> {
  /**
   * The members that reported a fence without evidence (`unsupportedFences`). If there are any, the other
   * fields must not be used.
   */
  readonly unsupported: readonly Id[];
}

export class ListMerge {
  readonly #fleet: Fleet;
  readonly #readmitted: number;
  #cursors: readonly Cursor[];

  /** @param firstPages of n-q+1 or more members, from `verifyPage` */
  constructor(fleet: Fleet, firstPages: readonly Page[]) {
    this.#fleet = fleet;
    this.#cursors = plausible(fleet, firstPages).map((page) => ({ page, at: 0 }));
    this.#readmitted = mergeHeads(fleet, this.#heads).readmitted;
  }

  /** Any n-q+1 lists suffice for a slot. */
  get hasEnoughLists(): boolean {
    return this.#cursors.length >= weakQuorum(this.#fleet);
  }

  /** How many entries of the longest list are unread. Its last page counts as full until it is fetched. */
  get entriesLeft(): number {
    const leftIn = ({ page: { head, entries }, at }: Cursor): number =>
      (head.pages - head.page - 1) * PAGE_ENTRIES + entries.length - at;
    return Math.max(...this.#cursors.map(leftIn));
  }

  /**
   * The pages that have been read to their end and have a next page. `take` returns nothing until `turnPage`
   * has replaced each of them.
   */
  get pagesToTurn(): Page[] {
    return this.#cursors.filter(needsPage).map(({ page }) => page);
  }

  /**
   * Replaces a page with the next one of its list.
   * @param next undefined drops the list from the rest of the merge
   */
  turnPage(before: Page, next: Page | undefined): void {
    this.#cursors = this.#cursors.flatMap((cursor) => {
      if (cursor.page !== before) return cursor;
      return next ? { page: next, at: 0 } : [];
    });
  }

  /**
   * @returns the next slots; none if all lists have ended, or if `turnPage` must first supply a list's next page
   */
  take(countMax: number): MergedSlot[] {
    const slots: MergedSlot[] = [];
    while (slots.length < countMax && !this.#cursors.some(needsPage)) {
      const [slot] = this.#cursors.flatMap(({ page, at }) => page.entries[at]?.slot ?? []).sort();
      if (slot === undefined) break;
      const reports = this.#cursors.map((cursor) => takeReport(cursor, slot));
      slots.push({ target: mergeSlot(this.#fleet, slot, reports), reports, readmitted: this.#readmitted });
    }
    return slots;
  }

  /**
   * Merges the values that apply to all slots. Call it when all lists have ended. It ignores lists that could
   * not be read to their end.
   */
  *conclude(member: Member): Machine<Conclusion> {
    const heads = this.#heads;
    return { ...mergeHeads(this.#fleet, heads), unsupported: yield* unsupportedFences(member, heads) };
  }

  get #heads(): Page['head'][] {
    return this.#cursors.map(({ page }) => page.head);
  }
}

const needsPage = ({ page: { head, entries }, at }: Cursor): boolean =>
  at === entries.length && head.page + 1 < head.pages;

function takeReport(cursor: Cursor, slot: Id): Report {
  const { head, entries, shown } = cursor.page;
  const entry = entries[cursor.at]?.slot === slot ? entries[cursor.at++] : undefined;
  return { from: head.signer, floor: head.floor, entry, shown: shown.get(slot) ?? [] };
}

/**
 * Raises a slot's counters to the target from the lists, unless there is no evidence for that target.
 * @returns the members whose reports keep the slot from being raised
 */
export function* resyncSlot(member: Member, { target, reports, readmitted }: MergedSlot): Machine<Id[]> {
  const shown = reports.map((report) => report.shown);
  const supported = yield* withSupport(member, target, shown, readmitted);
  if (yield* raiseSlot(supported, readmitted)) return [];
  return reports.filter(({ entry }) => reaches(entry, target)).map(({ from }) => from);
}
