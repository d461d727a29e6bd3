/**
 * Deletes an account for a backend that signs logins, and keeps nothing but a handle. To the nodes it is an
 * ordinary announcement. `AccountManager` documents these calls, and docs/integrate/delete-account.md their law.
 *
 * No clock decides anything here. To send a tombstone again is the only way to ask whether its wait is over, and
 * deletes the slot if it is. So only the first slot that is left is ever asked, after a look at the whole account.
 */
import { fail, type Id } from '#protocol/base';
import type { SeenEvent } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { failInDoubt } from '../interrupted.ts';
import type { Account } from './account.ts';
import {
  type DeletionHandle,
  encodeHandle,
  parseHandle,
  REQUEST_ID_MAX,
  type SlotRecord,
} from './deletion-handle.ts';
import { inDeletionOrder } from './deletion-order.ts';
import { addressesOf, inForceAt, isAtQuorum, type Review, readEvents, review } from './deletion-review.ts';
import {
  type DeletionState,
  seedOf,
  sendTombstone,
  type Tombstone,
  tombstoneFor,
} from './deletion-tombstone.ts';
import { isOccupied, readSlot, type Slot } from './slots.ts';

export type { DeletionState };

/** The result of `AccountManager.announceDeletion`. With `nothing`, no fleet has a key for this login. */
export type AnnouncedDeletion = { readonly kind: 'nothing' } | (DeletionState & { readonly handle: string });

export async function announceDeletion(account: Account, requestId: string): Promise<AnnouncedDeletion> {
  if (typeof requestId !== 'string' || requestId === '' || requestId.length > REQUEST_ID_MAX)
    fail('malformed', `the id of a request is a text of 1 to ${REQUEST_ID_MAX} characters`);
  const slots = await recordSlots(account, requestId);
  if (slots.every(({ generation }) => generation === undefined)) return { kind: 'nothing' };
  const handle = { account: account.client.slot(PASSCODE), requestId, slots };
  const seen = await review(account, handle);
  const state =
    seen.kind === 'unchanged' && seen.unannounced.length > 0
      ? await announce(seen.unannounced)
      : await carryOut(account, handle, seen);
  return { ...state, handle: encodeHandle(handle) };
}

export async function finishDeletion(account: Account, text: string): Promise<DeletionState> {
  const handle = parseHandle(text);
  if (handle.account !== account.client.slot(PASSCODE))
    fail(
      'not-allowed',
      'this handle belongs to another account: log in as the user whose deletion it announced',
    );
  return carryOut(account, handle, await review(account, handle));
}

/** @returns the slots that were ever used, in the order of their deletion */
async function recordSlots(account: Account, requestId: string): Promise<SlotRecord[]> {
  const slots: Slot[] = [];
  for (const { at, method } of addressesOf(account)) slots.push(await readSlot(at, method));
  const used = slots.filter((slot) => inForceAt(slot) !== undefined);
  const events = await readEvents(used);
  const ordered = [...used.filter((slot) => !isOccupied(slot)), ...inDeletionOrder(used.filter(isOccupied))];
  const seed = seedOf({ requestId, slots: ordered.map(recordOf) });
  const records: SlotRecord[] = [];
  for (const slot of ordered) {
    const isEmpty = !isOccupied(slot) && isAtQuorum(slot);
    const generation =
      announcedGeneration(slot, seed, events) ??
      (isEmpty ? undefined : await slot.at.client.nextGeneration(slot.method));
    records.push({ ...recordOf(slot), ...(generation !== undefined && { generation }) });
  }
  return records;
}

const recordOf = ({ at, method, digest }: Slot): SlotRecord => ({
  fleet: at.fleet.id,
  slot: at.client.slot(method),
  inForce: digest ?? 'lost',
});

/** A repeated request keeps its tombstone, although votes may have raised the slot's next generation. */
function announcedGeneration(slot: Slot, seed: Id, events: readonly SeenEvent[]): number | undefined {
  const id = slot.at.client.slot(slot.method);
  const isOwn = ({ generation, digest }: SeenEvent): boolean =>
    tombstoneFor(slot, seed, generation).digest === digest;
  const announcements = events.filter(({ kind }) => kind === 'announced' || kind === 'cancelled');
  return announcements.find((event) => event.slot === id && isOwn(event))?.generation;
}

/** The first slot to be deleted is the last to be announced, so that its wait ends after all others. */
async function announce(tombstones: readonly Tombstone[]): Promise<DeletionState> {
  let secondsLeft = 0;
  for (const tombstone of [...tombstones].reverse()) {
    const state = await sendTombstone(tombstone);
    if (state.kind === 'cancelled' || state.kind === 'changed') return state;
    if (state.kind === 'waiting') secondsLeft = Math.max(secondsLeft, state.secondsLeft);
  }
  return { kind: 'waiting', secondsLeft };
}

async function carryOut(account: Account, handle: DeletionHandle, first: Review): Promise<DeletionState> {
  let seen = first;
  for (let sent = 0; sent <= handle.slots.length; sent += 1) {
    if (seen.kind !== 'unchanged') return seen;
    // Nodes that have lost an announcement, as in a restore, may have lost the objection to it too.
    if (seen.unannounced.length > 0) return { kind: 'changed' };
    const [next] = seen.left;
    if (next === undefined) return { kind: 'done' };
    const state = await sendTombstone(next);
    if (state.kind !== 'done') return state;
    seen = await review(account, handle).catch(failInDoubt);
  }
  return fail('no-quorum', 'too few nodes confirm the deletion yet: call again', { mayBeInForce: true });
}
