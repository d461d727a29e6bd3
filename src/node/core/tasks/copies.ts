/**
 * Copies this member's shares for its spare. It follows the store's change feed with two cursors: one from the
 * head, so that new registrations are copied within seconds, and one from the start, for all older ones. A
 * restart reads the feed again, and calls the token only for shares that have no copy yet. A share that the token
 * refused is tried again from time to time, because the HSM may have been at fault.
 */

import { equalBytes, type Id } from '#protocol/base';
import { keepOwnCopy, type Proof, shareHolders } from '#protocol/member';
import type { Spare } from '#protocol/spares';
import { copiesIn, registrationOf, weakQuorum } from '#protocol/votes';
import { presentTokens } from '../fleet/tokens-in-force.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { copyOwnShare, wasHeldBefore } from '../member/own-shares.ts';
import type { Pacer } from './pacer.ts';
import type { RepairProgress } from './repair-progress.ts';
import type { Turn } from './tasks.ts';

const PAGE = 100;
/** Pause after a page that needed no copy. At most starts, no page needs one. */
const SCAN_PAUSE_MS = 20;
/** How often up to one page of refused shares is tried again. Any depositor can add to them. */
const RETRY_MS = 60_000;

interface CopiesOptions {
  /** How often to look for new registrations. */
  readonly intervalMs: number;
  readonly pacer: Pacer;
  readonly progress: RepairProgress;
}

export function copiesTask(dependencies: MemberDependencies, driver: Driver, options: CopiesOptions): Turn {
  const { intervalMs, pacer, progress } = options;
  const { store, logEvent } = dependencies;
  let recent: number | undefined;
  let backlog: { readonly cursor: number; readonly end: number } | undefined;
  let made = 0;
  /**
   * The withdrawal count of the spare that the cursors belong to. If it changes, the spare was replaced, and
   * needs all copies again.
   */
  let withdrawals: number | undefined;
  /** Slots whose share did not open, in the order of their last try. */
  const refused = new Set<Id>();
  let retriedMs = performance.now();

  /**
   * Whether the spare was withdrawn. The succession file may be older than the withdrawal, and that spare may
   * be stolen.
   */
  const isGivenUp = ({ incarnation, spareSealingKey }: Spare): boolean =>
    dependencies.fleet.successors.isWithdrawn(dependencies.self, incarnation + 1, spareSealingKey);

  /** @returns whether a copy was made */
  const copySlot = async (spare: Spare, slot: Id, proof: Proof | undefined, stop: AbortSignal) => {
    stop.throwIfAborted();
    if (isGivenUp(spare)) return false;
    const outcome =
      proof && needsCopy(proof, spare) ? await copy(dependencies, driver, spare, slot) : 'nothing';
    if (outcome === 'made') made += 1;
    if (proof && outcome === 'lost')
      driver.lostShares.set(slot, isLostByFleet(dependencies, driver, proof) ? 'lost-by-fleet' : 'lost-here');
    else driver.lostShares.delete(slot);
    refused.delete(slot);
    if (outcome === 'lost' || outcome === 'refused') refused.add(slot);
    return outcome === 'made';
  };

  /**
   * Copies the shares of one page of the feed. If this throws, the cursor does not advance, and the page is
   * read again.
   */
  const copyPage = async (spare: Spare, after: number, stop: AbortSignal) => {
    const { changes, next, head } = await store.changesAfter(after, PAGE);
    await pacer.each(changes, ({ slot, proof }) => copySlot(spare, slot, proof, stop));
    return { next, hasMore: next > after && next < head };
  };

  const retryRefused = async (spare: Spare, stop: AbortSignal): Promise<void> => {
    if (performance.now() - retriedMs < RETRY_MS) return;
    retriedMs = performance.now();
    const slots = [...refused].slice(0, PAGE);
    await pacer.each(slots, async (slot) => copySlot(spare, slot, await driver.load(slot), stop));
  };

  return async (stop) => {
    if (dependencies.spare === undefined) return undefined;
    const spare = dependencies.spare();
    // Make no copies while healing. A copy takes the token four times as long as a record, and the fleet
    // needs this member's vote first.
    if (spare === undefined || driver.isHealing) return intervalMs;
    if (isGivenUp(spare)) return intervalMs;
    const pauseMs = pacer.beginStep();
    if (recent === undefined || withdrawals !== spare.withdrawals) {
      recent = (await store.changesAfter(0, 1)).head;
      backlog = { cursor: 0, end: recent };
      withdrawals = spare.withdrawals;
    }
    const before = made;
    const { next, hasMore } = await copyPage(spare, recent, stop);
    recent = next;
    if (!hasMore && backlog !== undefined) {
      const page = await copyPage(spare, backlog.cursor, stop);
      backlog = page.hasMore && page.next < backlog.end ? { ...backlog, cursor: page.next } : undefined;
      progress.update(backlog === undefined ? 0 : backlog.end - backlog.cursor);
      if (backlog === undefined) logEvent('copies-current', { made });
    }
    await retryRefused(spare, stop);
    if (!hasMore && backlog === undefined) return intervalMs;
    return Math.max(pauseMs(), made > before ? 0 : SCAN_PAUSE_MS);
  };
}

/** Whether n-q+1 other sites lack their shares too. Then no other node could serve that account better. */
function isLostByFleet(
  dependencies: MemberDependencies,
  { restore }: Driver,
  { activeRegistration, copies }: Proof,
): boolean {
  const { fleet, self } = dependencies;
  const others = presentTokens(dependencies, restore.latest).filter(({ node }) => node !== self);
  const holders = activeRegistration ? shareHolders(dependencies, others, activeRegistration, copies) : [];
  return fleet.nodes.length - 1 - holders.length >= weakQuorum(fleet);
}

/**
 * Whether this member has yet to copy its share for the spare. A depositor's copy does not count, because
 * nobody has tested it.
 */
function needsCopy({ activeRegistration, copies }: Proof, { signer, spareSealingKey }: Spare): boolean {
  return (
    activeRegistration !== undefined &&
    !copiesIn(copies).some(
      ({ byMember, node, to }) => byMember && node === signer && equalBytes(to, spareSealingKey),
    )
  );
}

/**
 * Copies this member's share of one slot for the spare.
 * @returns `refused` if this token cannot decrypt the share; `lost` if it cannot, although an earlier token
 * of this member could
 */
async function copy(
  dependencies: MemberDependencies,
  driver: Driver,
  spare: Spare,
  slot: Id,
): Promise<'made' | 'lost' | 'refused' | 'nothing'> {
  const record = await driver.load(slot);
  if (record?.activeRegistration === undefined || !needsCopy(record, spare)) return 'nothing';
  const registration = registrationOf(record.activeRegistration, dependencies.fleet);
  const { generation, digest } = registration;
  const keys = { from: spare.sealingKey, to: spare.spareSealingKey };
  const held = { registration, copies: record.copies };
  const wrapped = await copyOwnShare(dependencies, held, { ...keys, node: dependencies.self, digest });
  const { incarnation } = spare;
  if (wrapped === undefined) return wasHeldBefore(dependencies, record, registration) ? 'lost' : 'refused';
  const isKept = await driver.run([slot], (member) =>
    keepOwnCopy(member, { slot, generation, digest, incarnation, ...keys, wrapped }, spare.withdrawals),
  );
  return isKept ? 'made' : 'nothing';
}
