/** Compares the account with a handle, and finds how far the announcement of each tombstone is. It only reads. */
import { fail, type Id } from '#protocol/base';
import { type AccountEvents, isAtMost, type SeenEvent } from '#protocol/client';
import { ALL_METHODS, PASSCODE } from '#protocol/registration';
import { maxFaulty } from '#protocol/votes';
import { type Account, inAllFleets } from '../account/account.ts';
import { isOccupied, readSlot, type Slot } from '../account/slots.ts';
import { type Handle, type SlotRecord, type Tombstone, tombstoneFor } from './handle.ts';
import { waitSecondsOf } from './plan.ts';

/** A tombstone that a quorum has not activated yet. */
export interface Announcement extends Tombstone {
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
  /** `left` is in the order of deletion. */
  | { readonly kind: 'unchanged'; readonly left: readonly Announcement[] };

/** Reads the events in the fleets of these slots. @returns a function that gives those of a slot's fleet */
export async function readEvents(slots: readonly Slot[]): Promise<(slot: Slot) => AccountEvents> {
  const byFleet = new Map<Id, AccountEvents>();
  for (const { at } of slots)
    if (!byFleet.has(at.fleet.id)) byFleet.set(at.fleet.id, await at.client.events(PASSCODE));
  return ({ at }) => byFleet.get(at.fleet.id) as AccountEvents;
}

/** @throws `no-quorum` also if only a node that does not answer could tell whether the account has changed */
export async function review(account: Account, handle: Handle): Promise<Review> {
  const { tombstones, isChanged } = await compareSlots(account, handle);
  const eventsAt = await readEvents(tombstones.map(({ slot }) => slot));
  const seenAs = (kind: SeenEvent['kind'], { slot, digest }: Tombstone): SeenEvent['seen'] =>
    eventsAt(slot).events.find((event) => event.kind === kind && event.digest === digest)?.seen ?? [];

  // One node's word is enough: of the quorum that took a cancellation, only one may be among those that answer.
  if (tombstones.some((tombstone) => !isActive(tombstone) && seenAs('cancelled', tombstone).length > 0))
    return { kind: 'cancelled' };

  // A deletion gets votes strictly in its order. Any others are for a change that the owner has begun.
  const next = tombstones.findIndex((tombstone) => !mayHaveVotes(tombstone));
  const notYetSent = next < 0 ? [] : tombstones.slice(next);
  const isOvertaken = tombstones.some((tombstone) =>
    hasOtherVotes(tombstone, seenAs('announced', tombstone)),
  );
  if (isChanged || isOvertaken || notYetSent.some(hasVotes)) return { kind: 'changed' };
  if (notYetSent.some(mayHaveVotes))
    fail('no-quorum', 'too few nodes answer to tell whether the owner has begun a change: try again later');

  const left = tombstones
    .filter((tombstone) => !(isActive(tombstone) && isAtQuorum(tombstone.slot)))
    .map((tombstone) =>
      announcementOf(tombstone, seenAs('announced', tombstone), eventsAt(tombstone.slot).nodes.length),
    );
  return { kind: 'unchanged', left };
}

async function compareSlots(
  account: Account,
  handle: Handle,
): Promise<{ readonly tombstones: readonly Tombstone[]; readonly isChanged: boolean }> {
  const addresses = inAllFleets(account).flatMap((at) => ALL_METHODS.map((method) => ({ at, method })));
  const isAt = (record: SlotRecord, { at, method }: Pick<Slot, 'at' | 'method'>): boolean =>
    record.fleet === at.fleet.id && record.slot === at.client.slot(method);
  const isIgnored = (slot: Slot): boolean => handle.purpose === 'reset' && !isOccupied(slot);
  const tombstones: Tombstone[] = [];
  let isChanged = false;
  // Against the order of deletion, so that the progress of an overlapping call never shows as a gap.
  for (const record of [...handle.slots].reverse()) {
    const address = addresses.find((candidate) => isAt(record, candidate));
    if (address === undefined) return { tombstones: [], isChanged: true };
    const slot = await readSlot(address.at, address.method);
    const tombstone = record.generation
      ? tombstoneFor(handle, slot, record.generation, record.saved)
      : undefined;
    const isAsExpected = slot.version === record.inForce || slot.version === tombstone?.digest;
    if (!isAsExpected && isIgnored(slot)) continue;
    if (tombstone !== undefined) tombstones.unshift(tombstone);
    isChanged ||= !isAsExpected;
  }
  for (const { at, method } of addresses.filter(
    (address) => !handle.slots.some((own) => isAt(own, address)),
  )) {
    const slot = await readSlot(at, method);
    isChanged ||= slot.version !== 'unused' && !isIgnored(slot);
  }
  return { tombstones, isChanged };
}

function announcementOf(tombstone: Tombstone, seen: SeenEvent['seen'], answering: number): Announcement {
  const { at, isLost } = tombstone.slot;
  const { quorum, nodes } = at.fleet;
  const waitMs = 1000 * waitSecondsOf(tombstone.slot);
  if (waitMs === 0 || isActive(tombstone)) return { ...tombstone, state: 'listed', dueMs: 0 };
  if (seen.length === 0) return { ...tombstone, state: 'unknown', dueMs: 0 };
  // Nodes that tell the kind of a change also tell its date while they count its wait. Earlier releases tell neither.
  const ends = seen
    .filter(
      ({ isExpired, change, readyTimeMs }) =>
        !isExpired && (change === undefined || readyTimeMs !== undefined),
    )
    .map(({ readyTimeMs, timeMs }) => readyTimeMs ?? (isLost ? 0 : timeMs + waitMs))
    .sort((a, b) => a - b);
  const dueMs = ends[Math.min(quorum, ends.length) - 1] ?? 0;
  if (ends.length >= quorum || hasVotes(tombstone)) return { ...tombstone, state: 'listed', dueMs };
  const silent = nodes.length - answering;
  return { ...tombstone, state: ends.length + silent >= quorum ? 'undecided' : 'lapsed', dueMs };
}

export const isActive = ({ slot, digest }: Tombstone): boolean => slot.version === digest;

/** Tells whether a quorum has what the slot shows. */
export const isAtQuorum = ({ at, reports, generation }: Slot): boolean =>
  reports.filter((report) => report.generation >= generation).length >= at.fleet.quorum;

const votersOf = ({ slot, generation }: Tombstone): readonly Id[] =>
  slot.reports.filter(({ voted }) => voted >= generation).map(({ signer }) => signer);

/** Tells whether so many nodes have voted in this generation or later that the others are no quorum. */
const hasVotes = (tombstone: Tombstone): boolean =>
  votersOf(tombstone).length > maxFaulty(tombstone.slot.at.fleet);

/** The same, if the nodes that do not answer have voted too. A lost record has no reports. */
const mayHaveVotes = ({ slot, generation }: Tombstone): boolean =>
  !slot.isLost && !isAtMost(slot.at, slot, 'voted', generation - 1);

/** The same for the votes of another change. A node that has voted for the tombstone no longer counts its wait. */
function hasOtherVotes(tombstone: Tombstone, seen: SeenEvent['seen']): boolean {
  const voters = votersOf(tombstone);
  const others = seen.filter(({ node, readyTimeMs }) => readyTimeMs !== undefined && voters.includes(node));
  return others.length > maxFaulty(tombstone.slot.at.fleet);
}
