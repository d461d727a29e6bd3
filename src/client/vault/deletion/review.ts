/**
 * Compares the account with a handle, and finds the state of each tombstone's announcement. It writes
 * nothing.
 */
import { fail, type Id } from '#protocol/base';
import { type AccountEvents, isAtMost, type SeenEvent } from '#protocol/client';
import { ALL_METHODS, PASSCODE } from '#protocol/registration';
import { maxFaulty } from '#protocol/votes';
import { type Account, inAllFleets } from '../account.ts';
import { isOccupied, readSlot, type Slot } from '../reading/slots.ts';
import { deletionOf, type Handle, type SlotDeletion } from './handle.ts';
import { blocksOthers, waitSecondsOf } from './plan.ts';

/** A tombstone that a quorum has not activated yet. */
export interface Announcement extends SlotDeletion {
  /**
   * The state of the announcement. `listed`: a quorum is counting down its waiting time, or it needs none.
   * `undecided`: unreachable nodes decide whether a quorum is counting. `lapsed`: too few nodes are counting, for
   * example after it expired. `unknown`: no node has it.
   */
  readonly state: 'listed' | 'undecided' | 'lapsed' | 'unknown';
  /** The earliest time at which the wait is over at a quorum, by the nodes' clocks; 0 if they cannot tell. */
  readonly dueMs: number;
}

export type Review =
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'changed' }
  /** `left` has the remaining tombstones, in the order of deletion. `slots` has all slots that were read. */
  | { readonly kind: 'unchanged'; readonly left: readonly Announcement[]; readonly slots: readonly Slot[] };

/** Reads the events in the fleets of these slots. @returns a function that gives the events of a slot's fleet */
export async function readEvents(slots: readonly Slot[]): Promise<(slot: Slot) => AccountEvents> {
  const byFleet = new Map<Id, AccountEvents>();
  for (const { at } of slots)
    if (!byFleet.has(at.fleet.id)) byFleet.set(at.fleet.id, await at.client.events(PASSCODE));
  return ({ at }) => byFleet.get(at.fleet.id) as AccountEvents;
}

/**
 * Reviews a deletion in four steps:
 * 1. Read all slots, and compare them with the versions in the handle.
 * 2. Return `cancelled` if any node has a cancellation of a remaining tombstone.
 * 3. Return `changed` if a slot differs, or has votes for another change.
 * 4. Otherwise return the state of each remaining tombstone's announcement.
 * @throws `no-quorum` also if only a node that does not answer could tell whether the account has changed
 */
export async function review(account: Account, handle: Handle): Promise<Review> {
  const { slots, deletions, isChanged } = await compareSlots(account, handle);
  const eventsAt = await readEvents(deletions.map(({ slot }) => slot));
  const seenAs = (kind: SeenEvent['kind'], { slot, digest }: SlotDeletion): SeenEvent['seen'] =>
    eventsAt(slot).events.find((event) => event.kind === kind && event.digest === digest)?.seen ?? [];

  // One node's report of a cancellation is enough: only one node of the quorum that accepted it may be
  // answering.
  if (deletions.some((deletion) => !isActive(deletion) && seenAs('cancelled', deletion).length > 0))
    return { kind: 'cancelled' };

  // Find the tombstones that were not sent yet. Tombstones get votes strictly in order, so votes in these
  // slots must be for a change that the owner has begun.
  const next = deletions.findIndex((deletion) => !mayHaveVotes(deletion));
  const notYetSent = next < 0 ? [] : deletions.slice(next);
  const isOvertaken = deletions.some((deletion) => hasOtherVotes(deletion, seenAs('announced', deletion)));
  // Votes that an empty slot has received since the announcement would block the deletion permanently.
  const planned = deletions.filter((deletion) => !isActive(deletion)).map(({ slot }) => slot);
  const isBlocked = slots.some(
    (slot) => !isOccupied(slot) && !planned.includes(slot) && blocksOthers(slot, slots),
  );
  if (isChanged || isOvertaken || isBlocked || notYetSent.some(hasVotes)) return { kind: 'changed' };
  if (notYetSent.some(mayHaveVotes))
    fail('no-quorum', 'too few nodes answer to tell whether the owner has begun a change: try again later');

  const left = deletions
    .filter((deletion) => !(isActive(deletion) && isAtQuorum(deletion.slot)))
    .map((deletion) =>
      announcementOf(deletion, seenAs('announced', deletion), eventsAt(deletion.slot).nodes.length),
    );
  return { kind: 'unchanged', left, slots };
}

/**
 * Reads all slots, derives the handle's tombstones for them, and tells whether any slot has an unexpected
 * version.
 */
async function compareSlots(
  account: Account,
  handle: Handle,
): Promise<{ slots: readonly Slot[]; deletions: readonly SlotDeletion[]; isChanged: boolean }> {
  const positionOf = ({ at, method }: Pick<Slot, 'at' | 'method'>): number =>
    handle.slots.findIndex(({ fleet, slot }) => fleet === at.fleet.id && slot === at.client.slot(method));
  const addresses = inAllFleets(account).flatMap((at) => ALL_METHODS.map((method) => ({ at, method })));
  const slots: Slot[] = [];
  // Read in reverse order of deletion, so that the progress of an overlapping call never looks like a skipped
  // slot.
  for (const { at, method } of addresses.sort((a, b) => positionOf(b) - positionOf(a)))
    slots.push(await readSlot(at, method));

  const deletions: SlotDeletion[] = [];
  let isChanged = slots.filter((slot) => positionOf(slot) >= 0).length < handle.slots.length;
  for (const slot of slots) {
    const { inForce = 'unused', generation, saved } = handle.slots[positionOf(slot)] ?? {};
    const deletion = generation ? deletionOf(handle, slot, generation, saved) : undefined;
    const isAsExpected = slot.version === inForce || slot.version === deletion?.digest;
    if (!isAsExpected && isIgnored(slot, handle)) continue;
    if (deletion !== undefined) deletions.unshift(deletion);
    isChanged ||= !isAsExpected;
  }
  return { slots, deletions, isChanged };
}

/**
 * Tells whether a slot's change is harmless: the slot is empty, and either a tombstone from this handle is
 * active there, or this is a reset.
 */
const isIgnored = (slot: Slot, handle: Handle): boolean =>
  !isOccupied(slot) &&
  (handle.purpose === 'reset' || isActive(deletionOf(handle, slot, slot.generation || 1)));

/**
 * Works out from the nodes' events whether a quorum counts a tombstone's waiting time, and when that ends.
 */
function announcementOf(deletion: SlotDeletion, seen: SeenEvent['seen'], answering: number): Announcement {
  const { at, isLost } = deletion.slot;
  const { quorum, nodes } = at.fleet;
  const waitMs = 1000 * waitSecondsOf(deletion.slot);
  if (waitMs === 0 || isActive(deletion)) return { ...deletion, state: 'listed', dueMs: 0 };
  if (seen.length === 0) return { ...deletion, state: 'unknown', dueMs: 0 };
  // Decide which nodes still count the wait. A node that reports the kind of change also reports its due
  // date, until it votes or restarts the wait. Votes for a lost record are not reported.
  const isCounting = ({ node, isExpired, change, readyTimeMs }: SeenEvent['seen'][number]): boolean =>
    !isExpired &&
    (isLost || change === undefined || readyTimeMs !== undefined || votersOf(deletion).includes(node));
  const ends = seen
    .filter(isCounting)
    .map(({ readyTimeMs, timeMs }) => readyTimeMs ?? (isLost ? 0 : timeMs + waitMs))
    .sort((a, b) => a - b);
  const dueMs = ends[Math.min(quorum, ends.length) - 1] ?? 0;
  if (ends.length >= quorum || hasVotes(deletion)) return { ...deletion, state: 'listed', dueMs };
  const silent = nodes.length - answering;
  return { ...deletion, state: ends.length + silent >= quorum ? 'undecided' : 'lapsed', dueMs };
}

export const isActive = ({ slot, digest }: SlotDeletion): boolean => slot.version === digest;

/** Tells whether a quorum of nodes has the slot's active generation. */
export const isAtQuorum = ({ at, reports, generation }: Slot): boolean =>
  reports.filter((report) => report.generation >= generation).length >= at.fleet.quorum;

const votersOf = ({ slot, generation }: SlotDeletion): readonly Id[] =>
  slot.reports.filter(({ voted }) => voted >= generation).map(({ signer }) => signer);

/**
 * Tells whether so many nodes have voted in this generation or later that the others cannot form a quorum.
 */
const hasVotes = (deletion: SlotDeletion): boolean =>
  votersOf(deletion).length > maxFaulty(deletion.slot.at.fleet);

/**
 * Tells whether `hasVotes` would hold if the unreachable nodes had voted too. It is false for a lost record,
 * which has no reports.
 */
const mayHaveVotes = ({ slot, generation }: SlotDeletion): boolean =>
  !slot.isLost && !isAtMost(slot.at, slot, 'voted', generation - 1);

/**
 * Tells whether the slot's votes are for another change. A node that voted for the tombstone stops counting
 * its wait, so a voter that still counts has voted for something else.
 */
function hasOtherVotes(deletion: SlotDeletion, seen: SeenEvent['seen']): boolean {
  const voters = votersOf(deletion);
  const others = seen.filter(({ node, readyTimeMs }) => readyTimeMs !== undefined && voters.includes(node));
  return others.length > maxFaulty(deletion.slot.at.fleet);
}
