/** Compares the account with the handle of a deletion. It only reads. */
import type { Id } from '#protocol/base';
import { isAtMost, type SeenEvent } from '#protocol/client';
import { ALL_METHODS, PASSCODE } from '#protocol/registration';
import { type Account, inAllFleets } from './account.ts';
import type { DeletionHandle, SlotRecord } from './deletion-handle.ts';
import { waitSecondsOf } from './deletion-order.ts';
import { seedOf, type Tombstone, tombstoneFor } from './deletion-tombstone.ts';
import { readSlot, type Slot } from './slots.ts';

export type Review =
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'changed' }
  | {
      readonly kind: 'unchanged';
      /** What is not yet in force at a quorum, in the order of deletion. */
      readonly left: readonly Tombstone[];
      /** Those of them that must wait, and that no node lists. */
      readonly unannounced: readonly Tombstone[];
    };

type Address = Pick<Slot, 'at' | 'method'>;

/** The slots of this fleet come last. */
export const addressesOf = (account: Account): readonly Address[] =>
  inAllFleets(account)
    .flatMap((at) => ALL_METHODS.map((method) => ({ at, method })))
    .reverse();

export const inForceAt = ({ isLost, digest }: Slot): SlotRecord['inForce'] | undefined =>
  isLost ? 'lost' : digest;

/** @returns what any node has recorded, in the fleets of these slots */
export async function readEvents(slots: readonly Slot[]): Promise<readonly SeenEvent[]> {
  const events: SeenEvent[] = [];
  for (const { client } of new Set(slots.map(({ at }) => at)))
    events.push(...(await client.events(PASSCODE)).events);
  return events;
}

export async function review(account: Account, handle: DeletionHandle): Promise<Review> {
  const addresses = addressesOf(account);
  const seed = seedOf(handle);
  const tombstones: Tombstone[] = [];
  let isChanged = false;
  // Against the order of deletion, so that the progress of an overlapping call never shows as a gap.
  for (const record of [...handle.slots].reverse()) {
    const address = addresses.find((candidate) => isAt(record, candidate));
    if (address === undefined) return { kind: 'changed' };
    const slot = await readSlot(address.at, address.method);
    const { generation, inForce } = record;
    const tombstone = generation === undefined ? undefined : tombstoneFor(slot, seed, generation);
    if (tombstone !== undefined) tombstones.unshift(tombstone);
    isChanged ||= !(inForceAt(slot) === inForce || (tombstone && isInForce(tombstone)));
  }
  for (const { at, method } of addresses.filter((address) => !handle.slots.some((own) => isAt(own, address))))
    isChanged ||= inForceAt(await readSlot(at, method)) !== undefined;

  const events = await readEvents(tombstones.map(({ slot }) => slot));
  // One node's word is enough: of the quorum that took an objection, only one may be among those that answer.
  const isListed = (kind: SeenEvent['kind'], digest: Id): boolean =>
    events.some((event) => event.kind === kind && event.digest === digest);
  const waiting = tombstones.filter((tombstone) => !isInForce(tombstone));
  if (waiting.some(({ digest }) => isListed('cancelled', digest))) return { kind: 'cancelled' };

  // A deletion gets votes strictly in its order. Any others are for a change that the owner has begun.
  if (isChanged || !holdsForPrefix(tombstones, mayHaveVotes)) return { kind: 'changed' };

  const mustWait = waiting.filter(({ slot }) => waitSecondsOf(slot) > 0);
  const unannounced = mustWait.filter(({ digest }) => !isListed('announced', digest));
  const left = tombstones.filter((tombstone) => !isConfirmed(tombstone));
  return { kind: 'unchanged', left, unannounced };
}

const isAt = ({ fleet, slot }: SlotRecord, { at, method }: Address): boolean =>
  fleet === at.fleet.id && slot === at.client.slot(method);

const isInForce = ({ slot, digest }: Tombstone): boolean => slot.digest === digest;

const isConfirmed = (tombstone: Tombstone): boolean => isInForce(tombstone) && isAtQuorum(tombstone.slot);

/** Tells whether a quorum has what the slot shows. */
export const isAtQuorum = ({ at, reports, generation }: Slot): boolean =>
  reports.filter((report) => report.generation >= generation).length >= at.fleet.quorum;

/** A lost record has no reports. */
const mayHaveVotes = ({ slot, generation }: Tombstone): boolean =>
  !slot.isLost && !isAtMost(slot.at, slot, 'voted', generation - 1);

/** Tells whether all items with a property come before all without it. */
function holdsForPrefix<T>(items: readonly T[], has: (item: T) => boolean): boolean {
  return items.slice(0, items.filter(has).length).every(has);
}
