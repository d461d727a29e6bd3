/** Compares the account with a handle, and finds how far the announcement of each tombstone is. It only reads. */
import { fail, type Id } from '#protocol/base';
import { type AccountEvents, isAtMost, type SeenEvent } from '#protocol/client';
import { ALL_METHODS, PASSCODE } from '#protocol/registration';
import { maxFaulty } from '#protocol/votes';
import { type Account, inAllFleets } from '../account/account.ts';
import { isOccupied, readSlot, type Slot } from '../account/slots.ts';
import { deletionOf, type Handle, type SlotDeletion } from './handle.ts';
import { waitSecondsOf } from './plan.ts';

/** A tombstone that a quorum has not activated yet. */
export interface Announcement extends SlotDeletion {
  /**
   * `listed`: a quorum counts its wait, or it needs none. `undecided`: that depends on nodes that do not answer.
   * `lapsed`: too few nodes count its wait, as after its expiry. `unknown`: no node has heard of it.
   */
  readonly state: 'listed' | 'undecided' | 'lapsed' | 'unknown';
  /** When a quorum's waits end at the earliest, by the nodes' clocks; 0 if they cannot tell. */
  readonly dueMs: number;
}

export type Review =
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'changed' }
  /** `left` is in the order of deletion. `slots` are all that were read. */
  | { readonly kind: 'unchanged'; readonly left: readonly Announcement[]; readonly slots: readonly Slot[] };

/** Reads the events in the fleets of these slots. @returns a function that gives those of a slot's fleet */
export async function readEvents(slots: readonly Slot[]): Promise<(slot: Slot) => AccountEvents> {
  const byFleet = new Map<Id, AccountEvents>();
  for (const { at } of slots)
    if (!byFleet.has(at.fleet.id)) byFleet.set(at.fleet.id, await at.client.events(PASSCODE));
  return ({ at }) => byFleet.get(at.fleet.id) as AccountEvents;
}

/** @throws `no-quorum` also if only a node that does not answer could tell whether the account has changed */
export async function review(account: Account, handle: Handle): Promise<Review> {
  const { slots, deletions, isChanged } = await compareSlots(account, handle);
  const eventsAt = await readEvents(deletions.map(({ slot }) => slot));
  const seenAs = (kind: SeenEvent['kind'], { slot, digest }: SlotDeletion): SeenEvent['seen'] =>
    eventsAt(slot).events.find((event) => event.kind === kind && event.digest === digest)?.seen ?? [];

  // One node's word is enough: of the quorum that took a cancellation, only one may be among those that answer.
  if (deletions.some((deletion) => !isActive(deletion) && seenAs('cancelled', deletion).length > 0))
    return { kind: 'cancelled' };

  // A deletion gets votes strictly in its order. Any others are for a change that the owner has begun.
  const next = deletions.findIndex((deletion) => !mayHaveVotes(deletion));
  const notYetSent = next < 0 ? [] : deletions.slice(next);
  const isOvertaken = deletions.some((deletion) => hasOtherVotes(deletion, seenAs('announced', deletion)));
  if (isChanged || isOvertaken || notYetSent.some(hasVotes)) return { kind: 'changed' };
  if (notYetSent.some(mayHaveVotes))
    fail('no-quorum', 'too few nodes answer to tell whether the owner has begun a change: try again later');

  const left = deletions
    .filter((deletion) => !(isActive(deletion) && isAtQuorum(deletion.slot)))
    .map((deletion) =>
      announcementOf(deletion, seenAs('announced', deletion), eventsAt(deletion.slot).nodes.length),
    );
  return { kind: 'unchanged', left, slots };
}

async function compareSlots(
  account: Account,
  handle: Handle,
): Promise<{ slots: readonly Slot[]; deletions: readonly SlotDeletion[]; isChanged: boolean }> {
  const positionOf = ({ at, method }: Pick<Slot, 'at' | 'method'>): number =>
    handle.slots.findIndex(({ fleet, slot }) => fleet === at.fleet.id && slot === at.client.slot(method));
  const addresses = inAllFleets(account).flatMap((at) => ALL_METHODS.map((method) => ({ at, method })));
  const slots: Slot[] = [];
  // Against the order of deletion, so that the progress of an overlapping call never shows as a gap.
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

/** Tells whether a slot was emptied by the handle's closing of votes, or by anybody during a reset. */
const isIgnored = (slot: Slot, handle: Handle): boolean =>
  !isOccupied(slot) &&
  (handle.purpose === 'reset' || isActive(deletionOf(handle, slot, slot.generation || 1)));

function announcementOf(deletion: SlotDeletion, seen: SeenEvent['seen'], answering: number): Announcement {
  const { at, isLost } = deletion.slot;
  const { quorum, nodes } = at.fleet;
  const waitMs = 1000 * waitSecondsOf(deletion.slot);
  if (waitMs === 0 || isActive(deletion)) return { ...deletion, state: 'listed', dueMs: 0 };
  if (seen.length === 0) return { ...deletion, state: 'unknown', dueMs: 0 };
  // A node that tells the kind of a change also tells its date, until it votes or begins the wait anew.
  // The votes for a lost record are not reported.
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

/** Tells whether a quorum has what the slot shows. */
export const isAtQuorum = ({ at, reports, generation }: Slot): boolean =>
  reports.filter((report) => report.generation >= generation).length >= at.fleet.quorum;

const votersOf = ({ slot, generation }: SlotDeletion): readonly Id[] =>
  slot.reports.filter(({ voted }) => voted >= generation).map(({ signer }) => signer);

/** Tells whether so many nodes have voted in this generation or later that the others are no quorum. */
const hasVotes = (deletion: SlotDeletion): boolean =>
  votersOf(deletion).length > maxFaulty(deletion.slot.at.fleet);

/** The same, if the nodes that do not answer have voted too. A lost record has no reports. */
const mayHaveVotes = ({ slot, generation }: SlotDeletion): boolean =>
  !slot.isLost && !isAtMost(slot.at, slot, 'voted', generation - 1);

/** The same for the votes of another change. A node that has voted for the tombstone no longer counts its wait. */
function hasOtherVotes(deletion: SlotDeletion, seen: SeenEvent['seen']): boolean {
  const voters = votersOf(deletion);
  const others = seen.filter(({ node, readyTimeMs }) => readyTimeMs !== undefined && voters.includes(node));
  return others.length > maxFaulty(deletion.slot.at.fleet);
}
