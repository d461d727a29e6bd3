/** How many accounts fit into the pages of a token. */
import { ENTRY_BYTES } from '../counters/entry.ts';
import { PAGE_OVERHEAD_BYTES } from '../counters/objects.ts';
import { RESERVE_ENTRIES } from '../counters/pages/pages.ts';

export const PAGES_MAX = 96;
/**
 * The default number of pages. At SoftHSM's 512 KiB each, they hold a little more than `ACCOUNTS_DEFAULT`.
 */
export const PAGES_DEFAULT = 16;
export const ACCOUNTS_DEFAULT = 100_000;

/** An account has a slot for each recovery method. Most have a passcode and one other. */
const SLOTS_PER_ACCOUNT = 2;

/**
 * The number of accounts that certainly fit. Slots are spread over the pages at random, and the store takes no
 * new ones as soon as one page is down to its reserve. So this subtracts four standard deviations from each page.
 */
export function accountsIn(pages: number, pageBytes: number): number {
  const entries = Math.max(0, Math.floor((pageBytes - PAGE_OVERHEAD_BYTES) / ENTRY_BYTES) - RESERVE_ENTRIES);
  return Math.max(0, Math.floor((pages * (entries - 4 * Math.sqrt(entries))) / SLOTS_PER_ACCOUNT));
}

/** @returns undefined if no number of pages is enough */
export function pagesFor(accounts: number, pageBytes: number): number | undefined {
  for (let pages = 1; pages <= PAGES_MAX; pages += 1)
    if (accountsIn(pages, pageBytes) >= accounts) return pages;
  return undefined;
}
