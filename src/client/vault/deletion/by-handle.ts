/**
 * Announces and finishes a deletion whose caller keeps nothing but a handle: a backend's, or a reset. To the nodes it
 * is an ordinary announcement. `AccountManager` documents the calls, and docs/integrate/support.md their invariants.
 *
 * Only the nodes know whether a wait is over, and asking them deletes the slot if it is. So each round first
 * checks the whole account, and then sends only the tombstone of the first remaining slot.
 */
import { fail } from '#protocol/base';
import { KEY_HISTORY, PASSCODE, SECRETS } from '#protocol/registration';
import { type Account, inAllFleets } from '../account.ts';
import { requireKnownFleets, type Slot } from '../reading/slots.ts';
import { type Planner, runDeletion } from './execute.ts';
import {
  deletionOf,
  encodeHandle,
  type Handle,
  parseHandle,
  REQUEST_ID_MAX,
  recordOf,
  type SlotRecord,
} from './handle.ts';
import { isSameSlot, mayReceiveMove, readAccount, slotsToDelete } from './plan.ts';
import { type Announcement, isActive, isAtQuorum, readEvents, review } from './review.ts';

/** The state of an announced deletion. All states but `waiting` are final: store the state, and stop calling. */
export type DeletionState =
  /** The owner can still cancel the deletion. Call again after this time. */
  | { readonly kind: 'waiting'; readonly secondsLeft: number }
  /** No fleet has a recovery method or secrets of the account. */
  | { readonly kind: 'done' }
  /** The owner has cancelled the deletion. */
  | { readonly kind: 'cancelled' }
  /** The account has changed since the announcement, or the nodes have forgotten the announcement. */
  | { readonly kind: 'changed' };

/** The result of `AccountManager.announceDeletion`. With `nothing`, no fleet has a key for this login. */
export type AnnouncedDeletion = { readonly kind: 'nothing' } | (DeletionState & { readonly handle: string });

export async function announceDeletion(account: Account, requestId: string): Promise<AnnouncedDeletion> {
  if (typeof requestId !== 'string' || requestId === '' || requestId.length > REQUEST_ID_MAX)
    fail('malformed', `the id of a request is a string of 1 to ${REQUEST_ID_MAX} characters`);
  const slots = await readAccount(inAllFleets(account));
  requireKnownFleets(slots);
  // Delete the secrets last. The owner can set up any recovery method again, but may have no other copy of
  // them.
  const ordered = slotsToDelete(slots, ({ method }) => method === SECRETS);
  const empty = slots.filter(
    (slot) => slot.method !== KEY_HISTORY && slot.version !== 'unused' && !ordered.includes(slot),
  );
  const handle = await makeHandle(account, 'deletion', requestId, ordered, empty);
  if (handle.slots.every(({ generation }) => generation === undefined)) return { kind: 'nothing' };
  const state = await runDeletion(
    account,
    plannerFor(account, handle, { mayAnnounce: true, mayDelete: true }),
  );
  return { ...state, handle: encodeHandle(handle) };
}

export async function finishDeletion(account: Account, text: string): Promise<DeletionState> {
  const handle = parseHandle(account, 'deletion', text);
  return runDeletion(account, plannerFor(account, handle, { mayDelete: true }));
}

/**
 * Builds the handle of a request. It records each slot's current version, and the generation of its
 * tombstone.
 * @param toDelete in the order of their deletion
 * @param empty slots that must stay empty. Such a slot gets a new tombstone only if its last one has not reached a
 *   quorum.
 */
export async function makeHandle(
  { client }: Account,
  purpose: Handle['purpose'],
  requestId: string,
  toDelete: readonly Slot[],
  empty: readonly Slot[] = [],
): Promise<Handle> {
  const slots = [...empty, ...toDelete];
  const request = { requestId, slots: slots.map(recordOf) };
  const eventsAt = await readEvents(slots);
  const records: SlotRecord[] = [];
  for (const slot of slots) {
    // Look for a tombstone that this request has already announced. A repeated request reuses it, although
    // votes may have raised the slot's next generation.
    const announced = eventsAt(slot).events.find(
      (event) =>
        (event.kind === 'announced' || event.kind === 'cancelled') &&
        event.slot === slot.at.client.slot(slot.method) &&
        event.digest === deletionOf(request, slot, event.generation).digest,
    );
    const isEmpty = empty.includes(slot) && isAtQuorum(slot);
    const generation =
      announced?.generation ?? (isEmpty ? undefined : await slot.at.client.nextGeneration(slot.method));
    records.push({ ...recordOf(slot), ...(generation !== undefined && { generation }) });
  }
  return { purpose, account: client.slot(PASSCODE), requestId, slots: records };
}

/**
 * Returns the planner of a deletion by handle. Each round compares the account with the handle, and announces
 * the tombstones that a quorum lacks. Once all are announced and due, it deletes the first remaining slot.
 * @param mayAnnounce if false, a tombstone that no node knows ends the deletion, because its cancellation may
 *   have been lost too
 */
export const plannerFor =
  (account: Account, handle: Handle, { mayAnnounce = false, mayDelete = false }): Planner<DeletionState> =>
  async (results) => {
    const waits = results.flatMap((result) => (result.kind === 'waiting' ? result.secondsLeft : []));
    if (waits.length > 0 && results.at(-1)?.action === 'delete') return { result: waiting(waits) };
    const seen = await review(account, handle);
    if (seen.kind !== 'unchanged') return { result: seen };
    const resultOf = ({ slot }: Announcement) =>
      results.filter((result) => isSameSlot(result.slot, slot)).pop()?.kind;
    const unlisted = seen.left.filter((one) => one.state !== 'listed' && resultOf(one) !== 'due');
    const unknown = unlisted.filter(({ state }) => state === 'unknown');
    // Check whether another change took a tombstone's generation. A conflict shows that, unless a second call
    // with this handle activated the tombstone.
    const isOvertaken = seen.left.some((one) => resultOf(one) === 'conflict' && !isActive(one));
    if (isOvertaken || (unknown.length > 0 && !mayAnnounce)) return { result: { kind: 'changed' } };
    if (unlisted.some((one) => resultOf(one) !== undefined))
      fail('no-quorum', 'too few of the nodes that answer have the announcement: try again later');
    // Announce the slots in reverse order of deletion, so that the wait of the first slot to be deleted ends
    // after all others.
    const toAnnounce = [...unlisted.filter((one) => !unknown.includes(one)), ...unknown.reverse()];
    if (toAnnounce.length > 0) return toAnnounce.map((one) => ({ ...one, action: 'announce' }));

    // Check the other slots' dates here. The nodes' answer for the first slot says nothing about a slot that
    // was announced again later.
    const [first] = seen.left;
    const later = seen.left.filter(
      (one) => !resultOf(one) && (!mayDelete || one.dueMs > (first?.dueMs ?? 0)),
    );
    const state = waiting([
      ...waits,
      ...later.map(({ dueMs }) => Math.ceil((dueMs - account.clock()) / 1000)),
    ]);
    if (state.secondsLeft > 0 || !mayDelete) return { result: state };
    // First invalidate the open (not yet activated) votes of a move. They could undo the deletion, or block a
    // new key.
    const moving = seen.slots.find((slot) => mayReceiveMove(slot, results));
    if (moving && (first?.dueMs ?? 0) <= account.clock()) {
      const generation = await moving.at.client.nextGeneration(PASSCODE);
      return [{ ...deletionOf(handle, moving, generation), action: 'delete' }];
    }
    return first ? [{ ...first, action: 'delete' }] : { result: { kind: 'done' } };
  };

const waiting = (seconds: readonly number[]) =>
  ({ kind: 'waiting', secondsLeft: Math.max(0, ...seconds) }) as const;
