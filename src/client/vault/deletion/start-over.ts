/**
 * Resets the account of a person who has lost all recovery methods. `Vault` documents these calls.
 *
 * 1. `startOver` announces the deletion of every slot, and saves its handle on this device.
 * 2. The waiting time passes. The owner can cancel, and `pendingStartOver` reports the state.
 * 3. `finishStartOver` deletes the slots, and stores the new key.
 */
import { fail, type Id, isoSeconds, toHex, withoutInvisible } from '#protocol/base';
import { failInDoubt, isAtMost, TooEarly } from '#protocol/client';
import { ALL_METHODS, KEY_HISTORY, PASSCODE } from '#protocol/registration';
import { type Account, type BackupKey, inAllFleets, requireDeposited } from '../account.ts';
import { cancelWithKey } from '../changes/announcements.ts';
import { forgetChange } from '../changes/interrupted.ts';
import { store } from '../changes/store.ts';
import { requireRoom } from '../move/admission.ts';
import { choosePasscode } from '../passcode/passcode.ts';
import {
  controlsAccount,
  deleteSlot,
  isMadeWith,
  isOccupied,
  readSlot,
  type Slot,
} from '../reading/slots.ts';
import type { FinishStartOverOptions, ResetHandleOptions, StartOverWithHandle } from '../results.ts';
import { makeHandle, plannerFor } from './by-handle.ts';
import { runDeletion } from './execute.ts';
import { encodeHandle, parseHandle } from './handle.ts';
import { readAccount, slotsToDelete, waitSecondsOf } from './plan.ts';
import { type Announcement, review } from './review.ts';
import { loadReset, type SavedReset, saveReset } from './saved-reset.ts';

/** Announces a reset. If this device's earlier reset is still announced, it returns that one. */
export async function startOver(account: Account): Promise<StartOverWithHandle> {
  const saved = await loadReset(account);
  const seen = saved && (await review(account, saved.handle));
  const left = seen?.kind === 'unchanged' ? seen.left : undefined;
  if (saved?.untilMs !== undefined && left?.every(isUnderWay))
    return confirm(account, saved, dateOf(saved, left, account.clock()));
  // Reuse the saved handle if its announcement was interrupted or has lapsed. After a cancellation or a
  // change of the account, make a new request.
  const handle = saved && left ? saved.handle : await newHandle(account);
  await saveReset(account, { handle });
  const state = await runDeletion(account, plannerFor(account, handle, { mayAnnounce: true }));
  if (state.kind !== 'waiting') return refuseAsCancelled();
  return confirm(account, { handle }, account.clock() + 1000 * state.secondsLeft);
}

async function newHandle(account: Account): Promise<SavedReset['handle']> {
  const slots = slotsToDelete(await readAccount(inAllFleets(account)));
  return makeHandle(account, 'reset', toHex(account.tools.random(32)), slots);
}

/** Saves the reset with its due date, which marks it as announced, and returns it for the app. */
async function confirm(
  account: Account,
  { handle }: SavedReset,
  untilMs: number,
): Promise<StartOverWithHandle> {
  await saveReset(account, { handle, untilMs });
  return { untilMs, handle: encodeHandle(handle) };
}

/**
 * Returns when the reset is due. That is the saved date, unless the nodes or the waiting time show an earlier one.
 * This happens if the device's clock was ahead, or a node that was down has returned.
 */
function dateOf({ untilMs }: SavedReset, left: readonly Announcement[], nowMs: number): number {
  const dueMs = Math.max(0, ...left.map((announcement) => announcement.dueMs));
  if (untilMs === undefined) return dueMs || nowMs;
  if (dueMs > 0 && dueMs <= nowMs && untilMs > nowMs) return dueMs;
  return Math.min(untilMs, nowMs + 1000 * Math.max(0, ...left.map(({ slot }) => waitSecondsOf(slot))));
}

/**
 * Tells whether an announcement is still valid. `undecided` counts as valid, because an unreachable node
 * probably still has it.
 */
const isUnderWay = ({ state }: Announcement): boolean => state === 'listed' || state === 'undecided';

/**
 * Finds the reset to work on.
 * @returns the reset of the given handle, or else the one that this device has announced
 */
async function findReset(account: Account, { handle }: ResetHandleOptions): Promise<SavedReset | undefined> {
  if (handle !== undefined) return { handle: parseHandle(account, 'reset', handle) };
  const saved = await loadReset(account);
  return saved?.untilMs === undefined ? undefined : saved;
}

/** Returns the result of `pendingStartOver`, plus the digests of the announcements that are still waiting. */
export async function readPendingReset(
  account: Account,
  options: ResetHandleOptions,
): Promise<(StartOverWithHandle & { readonly digests: readonly Id[] }) | undefined> {
  const reset = await findReset(account, options);
  const seen = reset && (await review(account, reset.handle));
  if (reset === undefined || seen?.kind !== 'unchanged' || !seen.left.every(isUnderWay)) return undefined;
  return {
    untilMs: dateOf(reset, seen.left, account.clock()),
    handle: encodeHandle(reset.handle),
    digests: seen.left.map(({ digest }) => digest),
  };
}

export async function pendingStartOver(
  account: Account,
  options: ResetHandleOptions = {},
): Promise<StartOverWithHandle | undefined> {
  const reset = await readPendingReset(account, options);
  return reset && { untilMs: reset.untilMs, handle: reset.handle };
}

/**
 * Finishes a reset in four steps:
 * 1. Check that the new passcode is acceptable, and that the home fleet takes the new key.
 * 2. Delete the old key's slots, unless an earlier call has.
 * 3. Check that nothing of the old key has appeared meanwhile, and close open votes.
 * 4. Store the new key, delete the old key history, and forget the saved reset.
 */
export async function finishStartOver(
  account: Account,
  passcode: string,
  key: BackupKey,
  { about = [], isStandIn = false, savesOwner = false, ...options }: FinishStartOverOptions,
): Promise<{ readonly fleet: Id }> {
  // Run every check that could refuse the new key before the old key is deleted.
  await choosePasscode(withoutInvisible(passcode), about, account.policy.pinDigits);
  const home = await account.home();
  home.client.requireRegistering();

  // Delete only if a slot of another key is left: an interrupted call may already have stored the new key.
  const isOld = (slot: Slot): boolean => controlsAccount(slot) && !isMadeWith(slot.registration, key);
  const hasOldKey = (await readAccount(inAllFleets(account))).some(isOld);
  if (hasOldKey) {
    await requireRoom(home, key);
    await deleteOldKey(account, options);
  }
  try {
    // Read the account again. An old device may have added a recovery method during the deletion, or hold
    // votes for one.
    for (const slot of await readAccount(inAllFleets(account))) {
      if (isOld(slot)) refuseAsCancelled();
      if (hasVotesForMethod(slot)) await deleteSlot(slot, key);
    }
    // Adapt the policy to the tenant's limits: the old passcode, whose waiting time the tenant allowed, is
    // gone.
    await store(home, passcode, key, { about, isStandIn, savesOwner, adaptsPolicy: true });
    // Delete the old key history here. `store` does so only on the device that noted it, and an earlier call
    // may have run on another.
    const history = await readSlot(home, KEY_HISTORY);
    if (isOccupied(history) && !isMadeWith(history.registration, key))
      requireDeposited(await deleteSlot(history, key));
    // If the person supplied the account's existing key, nothing was deleted, so cancel the announced deletions.
    if (!hasOldKey) await cancelWithKey(account, key, {});
    await saveReset(account, undefined);
  } catch (error) {
    failInDoubt(error);
  }
  return { fleet: home.fleet.id };
}

/**
 * Checks that the reset is still announced and the account unchanged, and then deletes the handle's slots.
 */
async function deleteOldKey(account: Account, options: ResetHandleOptions): Promise<void> {
  const reset =
    (await findReset(account, options)) ??
    fail('not-allowed', 'this device has not requested a reset, and no handle was passed');
  const seen = await review(account, reset.handle);
  if (seen.kind !== 'unchanged') refuseAsCancelled();
  else if (seen.left.some(({ state }) => state === 'unknown'))
    fail('not-allowed', 'the nodes no longer have the announcement, as after a repair: start over again');
  // Drop this device's unfinished changes of the old account, so that they are not resumed after the reset.
  for (const at of inAllFleets(account)) for (const method of ALL_METHODS) await forgetChange(at, method);
  const plan = plannerFor(account, reset.handle, { mayDelete: true });
  // Throw errors inside the planner, so that `runDeletion` adds the evidence `mayBeInForce` if anything is
  // already deleted.
  await runDeletion(account, async (results) => {
    const next = await plan(results);
    if (!('result' in next) || next.result.kind === 'done') return next;
    if (next.result.kind !== 'waiting') return refuseAsCancelled();
    const { secondsLeft } = next.result;
    const untilMs = account.clock() + 1000 * secondsLeft;
    // Save the new due date. It can move, because nodes do not count the time while they are down.
    if (options.handle === undefined) await saveReset(account, { ...reset, untilMs });
    throw new TooEarly('cooling-off', `the owner can cancel the reset until ${isoSeconds(untilMs)}`, {
      secondsLeft,
      untilMs,
    });
  });
}

/** Tells whether an empty slot may have open votes that could still add a recovery method. */
const hasVotesForMethod = (slot: Slot): boolean =>
  !isOccupied(slot) &&
  slot.method !== PASSCODE &&
  slot.method !== KEY_HISTORY &&
  slot.reports.length > 0 &&
  !isAtMost(slot.at, slot, 'voted', slot.generation);

const refuseAsCancelled = (): never =>
  fail('cancelled', 'the owner has cancelled the reset, or has changed the account: start over again');
