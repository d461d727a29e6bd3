/**
 * Resets the account of a person who can open nothing any more: a deletion by handle, and then a new key.
 * `Vault` documents these calls.
 */
import { fail, type Id, isoSeconds, toHex, withoutInvisible } from '#protocol/base';
import { failInDoubt, isAtMost } from '#protocol/client';
import { ALL_METHODS, KEY_HISTORY, PASSCODE } from '#protocol/registration';
import { choosePasscode } from '../../passcode/passcode.ts';
import { type Account, type BackupKey, inAllFleets, requireDeposited } from '../account/account.ts';
import {
  controlsAccount,
  deleteSlot,
  isMadeWith,
  isOccupied,
  readSlot,
  type Slot,
} from '../account/slots.ts';
import { forgetChange } from '../interrupted.ts';
import { requireRoom } from '../move/admission.ts';
import type { FinishStartOverOptions, ResetHandleOptions, StartOverWithHandle } from '../results.ts';
import { store } from '../store.ts';
import { makeHandle, plannerFor } from './by-handle.ts';
import { runDeletion } from './execute.ts';
import { encodeHandle, parseHandle } from './handle.ts';
import { inDeletionOrder, readAccount, waitSecondsOf } from './plan.ts';
import { type Announcement, review } from './review.ts';
import { loadReset, type SavedReset, saveReset } from './saved-reset.ts';

export async function startOver(account: Account): Promise<StartOverWithHandle> {
  const saved = await loadReset(account);
  const seen = saved && (await review(account, saved.handle));
  const left = seen?.kind === 'unchanged' ? seen.left : undefined;
  if (saved?.untilMs !== undefined && left?.every(isUnderWay))
    return confirm(account, saved, dateOf(saved, left, account.clock()));
  // An announcement that was interrupted or has lapsed goes on. After any other end, this is a new request.
  const handle = saved && left ? saved.handle : await newHandle(account);
  await saveReset(account, { handle });
  const state = await runDeletion(account, plannerFor(account, handle, { mayAnnounce: true }));
  if (state.kind !== 'waiting') return refuseAsCancelled();
  return confirm(account, { handle }, account.clock() + 1000 * state.secondsLeft);
}

async function newHandle(account: Account): Promise<SavedReset['handle']> {
  const slots = (await readAccount(inAllFleets(account))).filter(controlsAccount);
  return makeHandle(account, 'reset', toHex(account.tools.random(32)), inDeletionOrder(slots));
}

async function confirm(
  account: Account,
  { handle }: SavedReset,
  untilMs: number,
): Promise<StartOverWithHandle> {
  await saveReset(account, { handle, untilMs });
  return { untilMs, handle: encodeHandle(handle) };
}

/** Returns the saved date, unless that is too late: the device's clock was ahead, or a node that was down is back. */
function dateOf({ untilMs }: SavedReset, left: readonly Announcement[], nowMs: number): number {
  const dueMs = Math.max(0, ...left.map((announcement) => announcement.dueMs));
  if (untilMs === undefined) return dueMs || nowMs;
  if (dueMs > 0 && dueMs <= nowMs && untilMs > nowMs) return dueMs;
  return Math.min(untilMs, nowMs + 1000 * Math.max(0, ...left.map(({ slot }) => waitSecondsOf(slot))));
}

/** A node that does not answer has not lost the announcement. */
const isUnderWay = ({ state }: Announcement): boolean => state === 'listed' || state === 'undecided';

/** @returns the reset of the given handle, or else the one that this device has announced */
async function findReset(account: Account, { handle }: ResetHandleOptions): Promise<SavedReset | undefined> {
  if (handle !== undefined) return { handle: parseHandle(account, 'reset', handle) };
  const saved = await loadReset(account);
  return saved?.untilMs === undefined ? undefined : saved;
}

/** As `pendingStartOver`, with the digests of the announcements that still wait. */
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

export async function finishStartOver(
  account: Account,
  passcode: string,
  key: BackupKey,
  { about = [], isStandIn = false, ...options }: FinishStartOverOptions,
): Promise<{ readonly fleet: Id }> {
  // What can keep the new key out must fail before the old one is gone.
  await choosePasscode(withoutInvisible(passcode), about, account.policy.pinDigits);
  const home = await account.home();
  home.client.requireRegistering();

  // An interrupted call may have stored the new key already.
  const isOld = (slot: Slot): boolean => controlsAccount(slot) && !isMadeWith(slot.registration, key);
  if ((await readAccount(inAllFleets(account))).some(isOld)) {
    await requireRoom(home, key);
    await deleteOldKey(account, options);
  }
  try {
    // An old device may have added a recovery method during the deletions, or hold the votes for one.
    for (const slot of await readAccount(inAllFleets(account))) {
      if (isOld(slot)) refuseAsCancelled();
      if (hasVotesForMethod(slot)) await deleteSlot(slot, key);
    }
    // The old passcode, whose waiting time the tenant allowed, is gone by now.
    await store(home, passcode, key, { about, isStandIn, replace: false, adaptsPolicy: true });
    // An earlier call may have stored the key from another device, which has the note of this history.
    const history = await readSlot(home, KEY_HISTORY);
    if (isOccupied(history) && !isMadeWith(history.registration, key))
      requireDeposited(await deleteSlot(history, key));
    await saveReset(account, undefined);
  } catch (error) {
    failInDoubt(error);
  }
  return { fleet: home.fleet.id };
}

async function deleteOldKey(account: Account, options: ResetHandleOptions): Promise<void> {
  const reset =
    (await findReset(account, options)) ??
    fail(
      'not-allowed',
      'this device has not announced that the account starts over, and was given no handle',
    );
  const seen = await review(account, reset.handle);
  if (seen.kind !== 'unchanged') refuseAsCancelled();
  else if (seen.left.some(({ state }) => state === 'unknown'))
    fail('not-allowed', 'the nodes no longer have the announcement, as after a repair: start over again');
  // What this device began with the old account must not go on in the new one.
  for (const at of inAllFleets(account)) for (const method of ALL_METHODS) await forgetChange(at, method);
  const plan = plannerFor(account, reset.handle, { mayDelete: true });
  // The errors are thrown inside the plan, so that they say whether anything is deleted.
  await runDeletion(account, async (results) => {
    const next = await plan(results);
    if (!('result' in next) || next.result.kind === 'done') return next;
    if (next.result.kind !== 'waiting') return refuseAsCancelled();
    const { secondsLeft } = next.result;
    const untilMs = account.clock() + 1000 * secondsLeft;
    // Nodes do not count the time while they are down, so the date can move.
    if (options.handle === undefined) await saveReset(account, { ...reset, untilMs });
    return fail('cooling-off', `the owner can object until ${isoSeconds(untilMs)}`, { secondsLeft, untilMs });
  });
}

const hasVotesForMethod = (slot: Slot): boolean =>
  !isOccupied(slot) &&
  slot.method !== PASSCODE &&
  slot.method !== KEY_HISTORY &&
  slot.reports.length > 0 &&
  !isAtMost(slot.at, slot, 'voted', slot.generation);

const refuseAsCancelled = (): never =>
  fail('cancelled', 'the owner has cancelled the reset, or has changed the account: start over again');
