/** Turns backups off for all devices. `BackupAccount` documents these actions. */
import type { Deletion } from '../../vault/deletion/delete.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import type { ActionContext, FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { activate, canApprove, ownerIn, withKey } from '../device/key-list.ts';
import type { ConfirmOptions, DeletionOptions } from '../options.ts';
import type { RequirePerson } from '../person-check.ts';
import { type ActionResult, askFor, EarlyResult, waitUntil } from '../results.ts';
import { dropCancelKey } from './cancel-key.ts';
import { requireApprover } from './guards.ts';
import { claimantOf } from './reset-order.ts';

/** Says where backups stop. Nothing that this device can write stops a device with another key. */
export const describeStop = (reading: AccountReading | undefined): string =>
  reading?.otherKeys === undefined
    ? 'Backups will stop on all your devices.'
    : 'Backups will stop on all your devices, except those that use another key.';

/** @throws the result `confirm` unless the person has accepted that backups stop */
export function requireStopAccepted(
  { reading, vault }: ActionContext,
  accept: ConfirmOptions['accept'],
): void {
  if (accept?.includes('backups')) return;
  const question = askFor('backups', accept);
  const aboutKey = vault ? question.message : 'Only your printed key will open the backups made so far.';
  throw new EarlyResult({ ...question, message: `${describeStop(reading)} ${aboutKey}` });
}

export async function turnOff(
  context: FleetContext,
  { accept }: ConfirmOptions,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  const { device, vault, reading, signal } = context;
  if (reading.isEmpty) return finishDeletion(device, []);
  const current = requireApprover(context);
  requireStopAccepted(context, accept);
  requirePerson();
  await device.noteBeforeChange({ isInDoubt: true });
  // An earlier key may still own part of the account. Its approval lets that part be deleted immediately too.
  const others = device
    .requireKeys()
    .filter((stored) => reading.otherOwners.length > 0 && stored !== current && canApprove(stored));
  const owners = [current, ...others].map(ownerIn);
  await dropCancelKey(device);
  const deletions = await vault.account.delete({ owners, requiresOwner: true, signal });
  // Mark the key as an earlier one. It may never have been active, and a later `turnOn` must not reuse it.
  if (deletions.every(isDeleted))
    await device.updateKeys((keys) => withKey(keys, current, { status: 'earlier' }));
  return finishDeletion(device, deletions);
}

/** Announces the deletion of the account, or carries it out after its waiting time. No key of the device approves it. */
export async function requestDeletion(
  context: FleetContext,
  { accept, resetOrder }: DeletionOptions,
): Promise<ActionResult> {
  const { device, vault, reading, signal } = context;
  if (!reading.isEmpty) requireStopAccepted(context, accept);
  const approval = resetOrder && { resetOrder, owners: [claimantOf(context, resetOrder)] };
  await device.noteBeforeChange({ isInDoubt: true });
  return finishDeletion(device, await vault.account.delete({ ...approval, signal }));
}

const isDeleted = ({ secondsLeft }: Deletion): boolean => secondsLeft === undefined;

async function finishDeletion(device: Device, deletions: readonly Deletion[]): Promise<ActionResult> {
  const details = deletions.length > 0 && { deletions };
  const secondsLeft = Math.max(...deletions.map((deletion) => deletion.secondsLeft ?? 0));
  if (!deletions.every(isDeleted))
    return { ...waitUntil(device.session.clock() + 1000 * secondsLeft), ...details };
  await noteTurnedOff(device);
  return { kind: 'done', message: 'Backups are off.', ...details };
}

/** Records that this device deleted the account's key, so that no alert blames another device. */
export async function noteTurnedOff(device: Device): Promise<void> {
  // The fleet has deleted another key than this device's, which was never deposited.
  if (device.followsStorage) return;
  await device.updateKeys((keys) => activate(keys, undefined));
  await device.note({ interrupted: [], backedUpAtMs: undefined, report: undefined });
}
