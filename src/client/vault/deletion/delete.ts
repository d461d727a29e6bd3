/** Deletes an account with its key, or announces that with a login. `Vault` and `AccountManager` document these calls. */

import { type AboutMethod, equalBytes, fail, type Id, unlessLost, withOldMethodName } from '#protocol/base';
import { hasOpenVote, isSettled, type Owner, ownerOf } from '#protocol/client';
import {
  KEY_HISTORY,
  PASSCODE,
  type RecoveryMethodId,
  type ResetOrder,
  TYPED_METHODS,
} from '#protocol/registration';
import { withResetOrder } from '../../old-names.ts';
import {
  type Account,
  type BackupKey,
  inAllFleets,
  refuseKey,
  requireDeposited,
} from '../account/account.ts';
import { currentPasscodeAmong, isOccupied, type Slot } from '../account/slots.ts';
import { settle } from '../interrupted.ts';
import type { CallOptions, ReplacedKeyOptions } from '../results.ts';
import { type Plan, runDeletion, type Step, type StepResult } from './execute.ts';
import {
  controlsAccount,
  inDeletionOrder,
  isSameSlot,
  namesOwner,
  ownerIdOf,
  readAccount,
  withLast,
} from './plan.ts';

/** Options of `AccountManager.delete`. */
export interface DeleteOptions extends CallOptions, ReplacedKeyOptions {
  /**
   * Owner keys. They count only if one of them is the passcode's. In a fleet where none of them controls the
   * account, the deletion is announced and waits.
   */
  readonly owners?: readonly Owner[];
  /** The tenant's order to reset the account. It names the first of `owners`. */
  readonly resetOrder?: ResetOrder;
  /** @deprecated Use `resetOrder`. */
  readonly freed?: ResetOrder;
  /** Leaves the passcode in this fleet, for a `store` that replaces it. Other fleets are left alone too. */
  readonly keepPasscode?: boolean;
}

/** What became of one slot. */
export interface Deletion extends AboutMethod<RecoveryMethodId> {
  readonly fleet: Id;
  /** Set if the deletion must wait. Call again after this time. */
  readonly secondsLeft?: number;
  /** Set if it waits without being announced, as after a restore. Only a new call carries it out. */
  readonly onHold?: true;
}

export async function deleteWithKey(account: Account, key: BackupKey): Promise<void> {
  const owner = ownerOf(key);
  const first = await readFirst(inAllFleets(account));
  const current = currentPasscodeAmong(first);
  const deciding = (current?.registration ? [current] : first).filter(
    (slot) => controlsAccount(slot) && !slot.isLost,
  );
  if (deciding.length > 0 && !deciding.some((slot) => namesOwner(slot, owner))) refuseKey();
  for (const { secondsLeft, onHold } of await deleteAll(account, first, { owners: [owner] }))
    if (secondsLeft !== undefined)
      requireDeposited({ kind: 'waiting', secondsLeft, ...(onHold && { onHold }) });
}

export async function deleteAccount(account: Account, given: DeleteOptions): Promise<readonly Deletion[]> {
  const { owners = [], ...options } = withResetOrder(given);
  const first = await readFirst(options.keepPasscode ? [account] : inAllFleets(account));
  // Nodes also obey a replaced key that has a method left.
  const current = currentPasscodeAmong(first);
  const isCurrent = current?.registration === undefined || owners.some((owner) => namesOwner(current, owner));
  const mayApprove = isCurrent || options.allowReplacedKey || options.resetOrder;
  return deleteAll(account, first, { ...options, owners: mayApprove ? owners : [] });
}

async function readFirst(fleets: readonly Account[]): Promise<readonly Slot[]> {
  for (const at of fleets) for (const method of TYPED_METHODS) await settle(at, method).catch(unlessLost);
  return readAccount(fleets);
}

/** Deletes until the account is empty or all waits. Another device may add a recovery method meanwhile. */
function deleteAll(
  account: Account,
  first: readonly Slot[],
  options: DeleteOptions,
): Promise<readonly Deletion[]> {
  const fleets = [...new Set(first.map(({ at }) => at))].reverse();
  const isByKey = Boolean(options.owners?.length) && !options.keepPasscode && !options.resetOrder;
  let previous: readonly Slot[] | undefined;
  return runDeletion(account, async (results): Promise<Plan<readonly Deletion[]>> => {
    const before = previous;
    const slots = before === undefined ? first : await readAccount(fleets);
    previous = slots;
    requireNoNewPasscode(first, slots, results);
    const steps = planSteps(slots, results, options, isByKey);
    const unsent = steps.filter(({ slot }) => waitOf(slot, results) === undefined);
    if (unsent.length > 0) return { steps: unsent };

    const deletions = deletionsOf(results, steps);
    const isFinal =
      !isByKey ||
      deletions.some(({ secondsLeft }) => secondsLeft !== undefined) ||
      (before !== undefined && fleets.every((at) => staysEmpty(at, before, slots, results)));
    return isFinal ? { result: deletions } : { steps: [] };
  });
}

/** @throws `stale-generation` at a passcode that is neither of the first reading, nor its copy, nor our placeholder */
function requireNoNewPasscode(
  first: readonly Slot[],
  slots: readonly Slot[],
  results: readonly StepResult[],
): void {
  for (const slot of slots) {
    const { method, registration, generation } = slot;
    if (method !== PASSCODE || registration === undefined) continue;
    const { unlockKey } = registration.core;
    const wasSeen = first.some(
      (seen) => seen.registration && equalBytes(seen.registration.core.unlockKey, unlockKey),
    );
    const isOurs = results.some(
      (result) => result.kind === 'done' && isSameSlot(result.slot, slot) && result.generation === generation,
    );
    if (!wasSeen && !isOurs)
      fail('stale-generation', 'another device has stored a passcode meanwhile, so the deletion has stopped');
  }
}

/** The current passcode goes last: while it is active, the status shows that the deletion is not done. */
function planSteps(
  slots: readonly Slot[],
  results: readonly StepResult[],
  { owners = [], resetOrder, keepPasscode }: DeleteOptions,
  isByKey: boolean,
): readonly Step[] {
  const inFleetOf = ({ at }: Slot): readonly Slot[] => slots.filter((slot) => slot.at === at);
  const stepFor = (slot: Slot, action: Step['action']): Step => {
    const controlling = inFleetOf(slot).filter(controlsAccount).reverse();
    const [named] = controlling.flatMap((other) => owners.filter((owner) => namesOwner(other, owner)));
    const order = resetOrder?.statementsFor(slot.at.fleet.id);
    const owner = order ? owners[0] : (named ?? owners[0]);
    const by = { ...(owner && { owner }), ...(order && { resetOrder: order }) };
    return { slot, action, by, isApproved: named !== undefined && !order };
  };

  const closing = slots
    .filter((slot) => isByKey && mustCloseVotes(slot, inFleetOf(slot), results))
    .map((slot) => stepFor(slot, 'close-votes'))
    .filter(({ slot, isApproved }) => isApproved || !inFleetOf(slot).some(controlsAccount));
  if (closing.length > 0) return closing;

  // Nodes give an account to another key only if no votes are open.
  const isTarget = (slot: Slot): boolean =>
    slot.method !== KEY_HISTORY &&
    !(keepPasscode && slot.method === PASSCODE) &&
    (isOccupied(slot) || (Boolean(resetOrder || keepPasscode) && hasOpenVote(slot)));
  const current = currentPasscodeAmong(slots);
  const targets = inDeletionOrder(slots.filter(isTarget), (slot) => slot === current);
  // A key approves only while a registration names it. The earlier keys need an approval, so they go first.
  const givesApproval = (slot: Slot): boolean => {
    const { isApproved, by } = stepFor(slot, 'delete');
    return isApproved === true && namesOwner(slot, by?.owner);
  };
  const histories = slots.filter(
    (slot) =>
      slot.method === KEY_HISTORY &&
      isOccupied(slot) &&
      targets.some((target) => target.at === slot.at && givesApproval(target)),
  );
  return [...histories, ...withLast(targets, givesApproval)].map((slot) => stepFor(slot, 'delete'));
}

/**
 * Tells whether the open votes of a slot need a write of their own. In an empty slot they could bring the key back.
 * In an occupied one, they keep the nodes from deleting the last method of another key.
 */
function mustCloseVotes(slot: Slot, here: readonly Slot[], results: readonly StepResult[]): boolean {
  if (slot.method === KEY_HISTORY || !hasOpenVote(slot)) return false;
  const wasTried = results.some(
    (result) => isSameSlot(result.slot, slot) && (result.kind === 'refused' || result.kind === 'waiting'),
  );
  if (wasTried || waitOf(slot, results) !== undefined) return false;
  if (isOccupied(slot)) return new Set(here.filter(controlsAccount).map(ownerIdOf)).size > 1;
  const counted = here.filter(({ method, reports }) => method !== KEY_HISTORY && reports.length > 0);
  // The votes of a minority activate nothing.
  return !isSettled(slot.at.fleet, counted, counted);
}

/** Tells whether nobody can activate anything in an empty fleet, by two readings in a row. */
function staysEmpty(
  at: Account,
  before: readonly Slot[],
  slots: readonly Slot[],
  results: readonly StepResult[],
): boolean {
  // Those votes are for a tombstone, or for the first passcode of another key.
  const hasHarmlessVotes = (slot: Slot): boolean =>
    results.some(
      (result) =>
        isSameSlot(result.slot, slot) &&
        (result.kind === 'waiting' || (result.kind === 'refused' && result.code === 'not-found')),
    );
  // A fleet of an earlier release has no reports for the slots that it lacks.
  const counted = slots.filter(
    (slot) =>
      slot.at === at && slot.method !== KEY_HISTORY && slot.reports.length > 0 && !hasHarmlessVotes(slot),
  );
  const earlier = before.filter((slot) => counted.some((other) => isSameSlot(slot, other)));
  return isSettled(at.fleet, earlier, counted);
}

/** Finds the answer that this slot must wait. A hold concerns all slots of its fleet. */
function waitOf(
  slot: Slot,
  results: readonly StepResult[],
): Pick<Deletion, 'secondsLeft' | 'onHold'> | undefined {
  for (const result of results) {
    if (result.kind !== 'waiting' || result.slot.at !== slot.at) continue;
    const { secondsLeft, onHold } = result;
    if (onHold) return { secondsLeft, onHold };
    if (result.action === 'delete' && result.slot.method === slot.method) return { secondsLeft };
  }
  return undefined;
}

/** Lists what this call has deleted, and then what is left and waits. */
function deletionsOf(results: readonly StepResult[], left: readonly Step[]): readonly Deletion[] {
  const bySlot = new Map<string, Deletion>();
  for (const step of [...results, ...left]) {
    const { at, method } = step.slot;
    if (step.action !== 'delete' || method === KEY_HISTORY) continue;
    const wait = left.includes(step) && waitOf(step.slot, results);
    bySlot.set(
      `${at.fleet.id} ${at.client.slot(method)}`,
      withOldMethodName({ method, fleet: at.fleet.id, ...wait }),
    );
  }
  return [...bySlot.values()];
}
