/**
 * Counts how many slots still have all shares, and how many have fewer. The operator of a fleet that lost
 * nodes needs to know this before people move. Each member lists its slots in ascending order. This reads all
 * inventories side by side, one page at a time, so a fleet of any size needs only a few megabytes.
 *
 * The numbers are exact while nobody registers. Changes during the count may or may not be included. The
 * count trusts what each node says about itself, because it is for the operator of these nodes, and no client
 * relies on it.
 */

import type { Id } from '#protocol/base';
import type { Fleet } from '#protocol/fleet';
import type { Holding, InventoryPage, ShareCounts, SpareCount } from '../../core/member/ports.ts';

const PAGE = 500;

/** The inventory of one member, page by page. */
export interface InventoryOf {
  readonly node: Id;
  page(after: Id | undefined, limit: number): Promise<InventoryPage>;
}

/**
 * Counts the shares of all slots. If a node stops answering, the count starts again without it, because half
 * an inventory would look like lost shares.
 * @param inventories in the order of the nodes
 * @param sites in the same order, if the fleet has spares
 */
export async function countShares(
  { quorum, threshold }: Pick<Fleet, 'quorum' | 'threshold'>,
  inventories: readonly InventoryOf[],
  page = PAGE,
  sites: readonly Omit<SpareCount, 'lacking'>[] = [],
): Promise<ShareCounts> {
  const liarsMax = inventories.length - quorum;
  const unreachable: Id[] = [];
  for (;;) {
    const answering = inventories.filter(({ node }) => !unreachable.includes(node));
    const spares = sites.map((site) => ({ ...site, lacking: 0 }));
    const onLive = (generations: Generations) => countLacking(spares, generations, unreachable.length === 0);
    const { counts, failed } = await countOnce(answering, inventories.length, liarsMax, page, onLive);
    // If too few members answer, there may be slots that none of them knows. Then a spare is not reported as
    // current.
    const known = spares.filter(
      ({ hasSpare, lacking }) => answering.length > liarsMax || !hasSpare || lacking > 0,
    );
    if (failed === undefined)
      return {
        nodes: inventories.length,
        threshold,
        ...counts,
        unreachable,
        ...(known.length > 0 && { spares: known }),
      };
    unreachable.push(failed);
  }
}

type HoldingOf = Holding & { readonly node: Id };
type Generations = readonly (readonly HoldingOf[])[];

/**
 * Counts one slot against each spare that lacks its share. A spare lacks a share unless another node has its
 * copy, because a site may lose its disk with its token. A site that does not answer may have held any share,
 * and so may a successor that has not read the slot yet.
 * @param generations the slot's holdings, for each generation that may be active
 */
function countLacking(
  spares: (Omit<SpareCount, 'lacking'> & { lacking: number })[],
  generations: Generations,
  allAnswer: boolean,
): void {
  for (const [position, spare] of spares.entries()) {
    const isCopied = ({ node, copies }: HoldingOf) =>
      node !== spare.node && copies?.[position] === spare.incarnation + 1;
    if (generations.some((holdings) => !holdings.some(isCopied) && !isGone(spare.node, holdings, allAnswer)))
      spare.lacking += 1;
  }
}

/**
 * Whether the site has lost its share for good. If its record is only behind its token, it gets the share
 * back from any node that has the record.
 */
function isGone(site: Id, holdings: readonly HoldingOf[], allAnswer: boolean): boolean {
  const own = holdings.find(({ node }) => node === site);
  if (own === undefined || own.share === 'held') return false;
  const isBehind = ({ copies }: HoldingOf): boolean => copies?.length === 0;
  return !isBehind(own) || (allAnswer && holdings.every(isBehind));
}

type Counts = Pick<ShareCounts, 'slots' | 'erased' | 'deleted' | 'moved'>;

async function countOnce(
  inventories: readonly InventoryOf[],
  nodes: number,
  liarsMax: number,
  page: number,
  onLive: (generations: Generations) => void,
): Promise<{ counts: Counts; failed?: undefined } | { counts?: undefined; failed: Id }> {
  const slots = Array<number>(nodes + 1).fill(0);
  const counts = { slots, erased: 0, deleted: 0, moved: 0 };
  const cursors = inventories.map((inventory) => new Cursor(inventory, page));
  for (;;) {
    // Reads the cursors together, because each may have to fetch a page.
    const heads = await Promise.all(cursors.map((cursor) => cursor.head().catch(() => 'failed' as const)));
    const failed = heads.indexOf('failed');
    if (failed >= 0) return { failed: (inventories[failed] as InventoryOf).node };
    const here = heads.filter((head): head is HoldingOf => typeof head === 'object');
    if (here.length === 0) return { counts };
    const slot = here.map((holding) => holding.slot).reduce((least, slot) => (slot < least ? slot : least));
    const holdings = here.filter((holding) => holding.slot === slot);
    onLive(count(counts, holdings, liarsMax));
    for (const cursor of cursors) cursor.skip(slot);
  }
}

/**
 * Counts one slot. Only the latest generation matters, because older shares open nothing. A state counts only
 * if more nodes report it than may lie. (Attack: one node reports that everybody has moved, and the operator
 * destroys the fleet.)
 * @returns the holdings of the latest generation if it has shares, and of any later one that too few report. That
 *   may be active all the same, if a member of its quorum does not answer.
 */
function count(
  counts: Counts & { erased: number; deleted: number; moved: number; slots: number[] },
  holdings: readonly HoldingOf[],
  liarsMax: number,
): Generations {
  const believed = Math.min(liarsMax, holdings.length - 1);
  const generation = holdings.map((holding) => holding.generation).sort((a, b) => b - a)[believed] ?? 0;
  const latest = holdings.filter((holding) => holding.generation >= generation);
  const says = (share: Holding['share']) =>
    latest.filter((holding) => holding.share === share).length > believed;
  const later = latest.filter(
    (holding) => holding.generation > generation && ['held', 'missing'].includes(holding.share),
  );
  const unconfirmed = [...Map.groupBy(later, (holding) => holding.generation).values()];
  if (says('moved')) counts.moved += 1;
  else if (says('deleted')) counts.deleted += 1;
  else if (says('erased')) counts.erased += 1;
  else {
    const live = latest.filter((holding) => holding.generation === generation);
    const held = live.filter((holding) => holding.share === 'held').length;
    counts.slots[held] = (counts.slots[held] ?? 0) + 1;
    return [live, ...unconfirmed];
  }
  return unconfirmed;
}

class Cursor {
  readonly #inventory: InventoryOf;
  readonly #limit: number;
  #page: readonly Holding[] = [];
  #at = 0;
  #next: Id | undefined;
  #ended = false;
  /** The next page, which the member makes while the count waits for other members. */
  #ahead: Promise<InventoryPage> | undefined;

  constructor(inventory: InventoryOf, limit: number) {
    this.#inventory = inventory;
    this.#limit = limit;
  }

  /** @throws if the member does not answer */
  async head(): Promise<HoldingOf | undefined> {
    while (this.#at >= this.#page.length && !this.#ended) {
      const { holdings, next } = await (this.#ahead ?? this.#read());
      // Require ascending slots, because a member that repeats slots would keep the count running for ever.
      const from = this.#next;
      if (
        from !== undefined &&
        [next, holdings[0]?.slot].some((slot) => slot !== undefined && slot <= from)
      ) {
        throw new Error('an inventory that goes backwards');
      }
      [this.#page, this.#at, this.#next, this.#ended] = [holdings, 0, next, next === undefined];
      this.#ahead = this.#ended ? undefined : this.#read();
      // Avoid an unhandled rejection if the count ends before it needs the prefetched page.
      this.#ahead?.catch(() => undefined);
    }
    const holding = this.#page[this.#at];
    return holding && { ...holding, node: this.#inventory.node };
  }

  #read(): Promise<InventoryPage> {
    return this.#inventory.page(this.#next, this.#limit);
  }

  skip(slot: Id): void {
    if (this.#page[this.#at]?.slot === slot) this.#at += 1;
  }
}
