/**
 * Deletes an account with its key, or announces the deletion with only a login. `Vault` and `AccountManager`
 * document these calls.
 */

import { fail, type Id, toHex } from '#protocol/base';
import { failInDoubt, hasOpenVote, isSettled, type Owner, ownerOf } from '#protocol/client';
import { KEY_HISTORY, PASSCODE, type RecoveryMethodId, type ResetOrder } from '#protocol/registration';
import { type Account, type BackupKey, inAllFleets, refuseKey, requireDeposited } from '../account.ts';
import { settleAll } from '../changes/interrupted.ts';
import { asOwner, type OwnerOrKey } from '../low-level/owner-or-key.ts';
import {
  controlsAccount,
  currentPasscodeAmong,
  isCurrentOwner,
  isOccupied,
  namesOwner,
  requireKnownFleets,
  type Slot,
} from '../reading/slots.ts';
import type { CallOptions } from '../results.ts';
import { runDeletion, type Step, type StepResult } from './execute.ts';
import { inDeletionOrder, isSameSlot, mayReceiveMove, ownerIdOf, readAccount, withLast } from './plan.ts';

/** Options of `AccountManager.delete`. */
export interface DeleteOptions extends CallOptions {
  /**
   * Backup keys, or their owner keys. They count only if one of them is the passcode's. In a fleet where none of
   * them controls the account, the deletion is announced and waits.
   */
  readonly owners?: readonly OwnerOrKey[];
  /** The tenant's order to reset the account. The order names the first of `owners`. */
  readonly resetOrder?: ResetOrder;
  /** Keeps the passcode in this fleet, for a `store` that replaces it. Nothing is deleted in other fleets. */
  readonly keepPasscode?: boolean;
  /** @internal Throws `not-allowed` instead of announcing the deletion, unless `owners[0]` is the current key. */
  readonly requiresOwner?: boolean;
}

type Approval = Omit<DeleteOptions, 'owners'> & { readonly owners: readonly Owner[] };

/** The outcome of the deletion of one slot. */
export interface Deletion {
  /** The recovery method. */
  readonly method: RecoveryMethodId;
  readonly fleet: Id;
  /** Set if the deletion must wait. Call again after this time. */
  readonly secondsLeft?: number;
  /**
   * Set if the deletion waits without being announced, as after a fleet restore. Only a new call carries it
   * out.
   */
  readonly onHold?: true;
}

export async function deleteWithKey(account: Account, key: BackupKey): Promise<void> {
  const deletions = await deleteAccount(account, { owners: [ownerOf(key)], requiresOwner: true });
  const { secondsLeft, onHold } = deletions.find((deletion) => deletion.secondsLeft !== undefined) ?? {};
  try {
    if (secondsLeft !== undefined)
      requireDeposited({ kind: 'waiting', secondsLeft, ...(onHold && { onHold }) });
  } catch (error) {
    if (deletions.every((deletion) => deletion.secondsLeft !== undefined)) throw error;
    failInDoubt(error, 'The rest is deleted. If this key is refused then, finish with account.delete()');
  }
}

export async function deleteAccount(account: Account, given: DeleteOptions): Promise<readonly Deletion[]> {
  const { owners: keys = [], ...options } = given;
  const owners = keys.map(asOwner);
  const fleets = options.keepPasscode ? [account] : inAllFleets(account);
  await settleAll(fleets);
  const first = await readAccount(fleets);
  if (options.requiresOwner) requireOwner(first, owners[0] as Owner);
  const isCurrent = owners.some((owner) => isCurrentOwner(currentPasscodeAmong(first), owner));
  const mayApprove = isCurrent || options.resetOrder;
  return deleteAll(account, first, { ...options, owners: mayApprove ? owners : [] });
}

function requireOwner(slots: readonly Slot[], owner: Owner): void {
  const known = slots.filter((slot) => controlsAccount(slot) && !slot.isLost);
  const isOwner = known.length === 0 || known.some((slot) => namesOwner(slot, owner));
  if (!isOwner || !isCurrentOwner(currentPasscodeAmong(slots), owner)) refuseKey();
}

/**
 * Deletes the account's slots in one fleet, using only the login.
 * @throws `cooling-off` while a deletion waits. A later call on this device continues it.
 */
export async function deleteByLoginIn(at: Account): Promise<void> {
  await settleAll([at]);
  const deletions = await deleteAll(at, await readAccount([at]), { owners: [] });
  const waits = deletions.flatMap(({ secondsLeft }) => secondsLeft ?? []);
  if (waits.length > 0) requireDeposited({ kind: 'waiting', secondsLeft: Math.max(...waits) });
}

/**
 * Deletes slots until two consecutive reads of the account find nothing to delete, because another device may
 * add a method meanwhile.
 */
function deleteAll(
  account: Account,
  first: readonly Slot[],
  options: Approval,
): Promise<readonly Deletion[]> {
  const fleets = [...new Set(first.map(({ at }) => at))].reverse();
  const closesVotes = Boolean(options.owners?.length) && !options.keepPasscode && !options.resetOrder;
  let readings = 0;
  let wasFinal = false;
  return runDeletion(account, async (results) => {
    const slots = readings++ === 0 ? first : await readAccount(fleets);
    if (slots.some((slot) => isNewPasscode(slot, first, results)))
      fail('stale-generation', 'another device has stored a passcode meanwhile, so the deletion has stopped');
    if (!options.resetOrder && !options.keepPasscode) requireKnownFleets(slots);
    const unsettled = closesVotes ? fleets.flatMap((at) => unsettledIn(at, slots, results)) : [];
    const planned = planSteps(slots, unsettled.filter(hasOpenVote), options, results);
    const steps = planned.filter(({ slot }) => waitOf(slot, results) === undefined);
    const isWaiting = planned.some(({ action }) => action === 'delete');
    const isFinal = steps.length === 0 && (isWaiting || unsettled.length === 0);
    if (isFinal && (wasFinal || isWaiting)) return { result: deletionsOf(planned, results) };
    wasFinal = isFinal;
    return steps;
  });
}

/**
 * Tells whether a slot has a passcode that was stored during the deletion. The passcodes of the first
 * reading, their copies in another fleet, and this call's placeholder do not count.
 */
function isNewPasscode(slot: Slot, first: readonly Slot[], results: readonly StepResult[]): boolean {
  const unlockKeyOf = ({ registration }: Slot) => registration && toHex(registration.core.unlockKey);
  const isOurs = (result: StepResult): boolean =>
    result.kind === 'done' && isSameSlot(result.slot, slot) && result.generation === slot.generation;
  const unlockKey = slot.method === PASSCODE && unlockKeyOf(slot);
  return (
    Boolean(unlockKey) && !first.some((seen) => unlockKeyOf(seen) === unlockKey) && !results.some(isOurs)
  );
}

/**
 * Returns the slots of a fleet that still need checking. The list is empty once a single quorum reports all
 * slots as they were read, with no later votes.
 * @returns all slots that were checked, or an empty list
 */
function unsettledIn(at: Account, slots: readonly Slot[], results: readonly StepResult[]): readonly Slot[] {
  // Skip slots whose open votes this key could not invalidate. Those votes are for a tombstone, or for another
  // key's first passcode.
  const answered = results.filter(({ kind }) => kind === 'not-found' || kind === 'waiting');
  const counted = slots
    .filter((slot) => slot.at === at && slot.method !== KEY_HISTORY && slot.reports.length > 0)
    .filter((slot) => !answered.some((result) => isSameSlot(result.slot, slot)));
  return isSettled(at.fleet, counted, counted) ? [] : counted;
}

/**
 * Plans one round: first invalidate open votes, then delete the slots. The current passcode goes last, so that the
 * status shows an unfinished deletion as long as anything is left.
 */
function planSteps(
  slots: readonly Slot[],
  withVotes: readonly Slot[],
  { owners, resetOrder, keepPasscode }: Approval,
  results: readonly StepResult[],
): readonly Step[] {
  const heldBeside = ({ at }: Slot) => slots.filter((slot) => slot.at === at && controlsAccount(slot));
  const approverAt = (slot: Slot): Owner | undefined =>
    heldBeside(slot)
      .flatMap((held) => owners.filter((owner) => namesOwner(held, owner)))
      .pop();
  const stepFor = (slot: Slot, action: Step['action']): Step => {
    const order = resetOrder?.statementsFor(slot.at.fleet.id);
    const owner = (order ? undefined : approverAt(slot)) ?? owners[0];
    return { slot, action, by: { ...(owner && { owner }), ...(order && { resetOrder: order }) } };
  };
  // Choose the slots whose open (not yet activated) votes must be invalidated. In an empty slot such votes
  // could bring the key back. In an occupied slot they block the removal of another key's last method.
  const toClose = withVotes
    .filter((slot) => approverAt(slot) !== undefined || heldBeside(slot).length === 0)
    .filter((slot) => !isOccupied(slot) || new Set(heldBeside(slot).map(ownerIdOf)).size > 1);
  // Also delete empty slots with open votes where needed: nodes give an account to another key only if none
  // are open.
  const hasVotesToWaitFor = (slot: Slot): boolean =>
    resetOrder || keepPasscode ? hasOpenVote(slot) : owners.length === 0 && mayReceiveMove(slot, results);
  const targets = slots
    .filter(({ method }) => method !== KEY_HISTORY && !(keepPasscode && method === PASSCODE))
    .filter((slot) => isOccupied(slot) || hasVotesToWaitFor(slot));
  // Find the slots that name the approving key. They are deleted last, because a key can approve only while a
  // registration names it. Deleting the key history needs an approval, so it goes first.
  const approving = targets.filter((slot) => {
    const approver = resetOrder?.statementsFor(slot.at.fleet.id) ? undefined : approverAt(slot);
    return approver !== undefined && namesOwner(slot, approver);
  });
  const histories = slots.filter(
    (slot) => slot.method === KEY_HISTORY && isOccupied(slot) && approving.some(({ at }) => at === slot.at),
  );
  // Nodes accept a tenant's reset order for the passcode only after all other methods are deleted.
  const ordered = inDeletionOrder(targets, (slot) =>
    resetOrder ? slot.method === PASSCODE : slot === currentPasscodeAmong(slots),
  );
  const toDelete = [...histories, ...withLast(ordered, (slot) => approving.includes(slot))];
  return [
    ...toClose.map((slot) => stepFor(slot, 'close-votes')),
    ...toDelete.map((slot) => stepFor(slot, 'delete')),
  ];
}

/**
 * Returns how long the nodes said that this slot must wait, if they did. An unannounced wait (`onHold`)
 * applies to all slots of its fleet.
 */
function waitOf(
  slot: Slot,
  results: readonly StepResult[],
): Pick<Deletion, 'secondsLeft' | 'onHold'> | undefined {
  const waits = results.flatMap((result) =>
    result.kind === 'waiting' && result.slot.at === slot.at ? result : [],
  );
  const wait = waits.find(({ onHold, slot: { method } }) => onHold || method === slot.method);
  return wait && { secondsLeft: wait.secondsLeft, ...(wait.onHold && { onHold: true }) };
}

/** Lists the slots that this call has deleted, and those whose deletion must still wait. */
function deletionsOf(left: readonly Step[], results: readonly StepResult[]): readonly Deletion[] {
  const steps = [...results, ...left].filter(
    ({ action, slot }) => action === 'delete' && slot.method !== KEY_HISTORY,
  );
  return steps
    .filter((step, i) => !steps.slice(i + 1).some((later) => isSameSlot(later.slot, step.slot)))
    .map((step) => {
      const wait = left.includes(step) && waitOf(step.slot, results);
      return { method: step.slot.method, fleet: step.slot.at.fleet.id, ...wait };
    });
}
