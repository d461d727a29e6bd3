/** Turns backups off for all devices, or signs this one out. `BackupAccount` documents these actions. */
import type { Deletion } from '../../vault/deletion/delete.ts';
import type { Device } from '../device/device.ts';
import { activate, isUnused, ownerIn, withKey } from '../device/key-list.ts';
import type { ConfirmOptions, DeletionOptions } from '../options.ts';
import type { RequirePerson } from '../person-check.ts';
import { type Look, refresh } from '../refresh.ts';
import {
  type ActionResult,
  askFor,
  isForDeveloper,
  Outcome,
  requireAccepted,
  waitUntil,
} from '../results.ts';
import { isRecent } from '../state/facts.ts';
import { requireCurrent } from './guards.ts';
import { claimantOf } from './reset-order.ts';

export async function turnOff(
  look: Look,
  { accept }: ConfirmOptions,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  const { device, vault, reading, signal } = look;
  if (reading.isEmpty) return finishDeletion(device, []);
  const current = requireCurrent(look);
  requireAccepted('backups', accept);
  requirePerson();
  await device.noteBeforeChange({ isInDoubt: true });
  // An earlier key may still own part of the account. Its approval lets that part be deleted immediately too.
  const others = device
    .requireKeys()
    .filter((stored) => reading.otherOwners.length > 0 && stored !== current);
  const owners = [current, ...others].map(ownerIn);
  const deletions = await vault.account.delete({ owners, requiresOwner: true, signal });
  // Mark the key as an earlier one. It may never have been active, and a later `turnOn` must not reuse it.
  if (deletions.every(isDeleted))
    await device.updateKeys((keys) => withKey(keys, current, { status: 'earlier' }));
  return finishDeletion(device, deletions);
}

/** Announces the deletion of the account, or carries it out after its waiting time. No key of the device approves it. */
export async function requestDeletion(
  look: Look,
  { accept, resetOrder }: DeletionOptions,
): Promise<ActionResult> {
  const { device, vault, reading, signal } = look;
  if (!reading.isEmpty) requireAccepted('backups', accept);
  const approval = resetOrder && { resetOrder, owners: [claimantOf(look, resetOrder)] };
  await device.noteBeforeChange({ isInDoubt: true });
  return finishDeletion(device, await vault.account.delete({ ...approval, signal }));
}

const isDeleted = ({ secondsLeft }: Deletion): boolean => secondsLeft === undefined;

async function finishDeletion(device: Device, deletions: readonly Deletion[]): Promise<ActionResult> {
  const details = deletions.length > 0 && { deletions };
  const secondsLeft = Math.max(...deletions.map((deletion) => deletion.secondsLeft ?? 0));
  if (!deletions.every(isDeleted))
    return { ...waitUntil(device.context.clock() + 1000 * secondsLeft), ...details };
  await noteTurnedOff(device);
  return { kind: 'done', message: 'Backups are off.', ...details };
}

/** Records that this device deleted the account's key, so that no alert blames another device. */
export async function noteTurnedOff(device: Device): Promise<void> {
  await device.updateKeys((keys) => activate(keys, undefined));
  await device.note({ interrupted: [], backedUpAtMs: undefined, report: undefined });
}

export const HAS_SIGNED_OUT: ActionResult = { kind: 'done', message: 'You are signed out.' };

const UNPROVEN =
  'You have not used your passcode, recovery code or passkey here for four weeks. Try one before you sign out: without them, your backups could be lost for good.';

/** Tells whether the person has recently proved that they have a recovery method that still opens the key. */
function hasRecentProof({ notes: { proof, reading }, context }: Device): boolean {
  if (proof === undefined || proof.owner !== reading?.owner) return false;
  return isRecent(proof.atMs, context.clock()) && reading.methods.some(({ kind }) => kind === proof.method);
}

/**
 * Tells whether the key list that release 0.8 shared between services still has keys. Only a read of the account
 * shows whether one of them belongs to it.
 */
const hasUnassignedKeys = async ({ context }: Device): Promise<boolean> =>
  Boolean((await context.shared?.unassignedKeys())?.length);

export async function signOut(device: Device, { accept, signal }: ConfirmOptions): Promise<ActionResult> {
  // Owner keys cannot decrypt backups, so the person loses nothing when they are removed.
  const hasOnlyOwnerKeys =
    device.context.memory && device.keys?.every(({ key, sealedKey }) => !key && !sealedKey);
  if (!accept?.includes('keys-on-device') && !hasOnlyOwnerKeys) {
    if (!(await areKeysRecoverable(device, signal))) requireAccepted('keys-on-device', accept);
    if (device.currentKey !== undefined && !hasRecentProof(device))
      throw new Outcome({ ...askFor('keys-on-device', accept), message: UNPROVEN });
  } else if (await hasUnassignedKeys(device)) await refresh(device, { signal }).catch(() => undefined);
  // Clear the notes before the keys. Otherwise an interruption could leave notes that report the keys as
  // lost.
  const error = await device.context.notes.save({});
  if (error && device.keys === undefined) throw error;
  await device.context.keys.save([]);
  device.context.memory?.clear();
  return HAS_SIGNED_OUT;
}

/** Tells whether the fleet shows now that the person can get each of this device's keys back. */
async function areKeysRecoverable(device: Device, signal: AbortSignal | undefined): Promise<boolean> {
  if (device.keys?.length === 0 && !(await hasUnassignedKeys(device))) return true;
  try {
    const { vault, reading } = await refresh(device, { signal, isThorough: true });
    const { methods, requests, conflicts, resetOrderedAtMs, isComplete, rotation } = reading;
    const { key, isExposed, isUnfinished } = device.currentKey ?? {};
    const isChanging = requests.length > 0 || conflicts.length > 0 || resetOrderedAtMs !== undefined;
    const isInRotation = isExposed || isUnfinished;
    const current = isComplete && methods.length > 0 && !isChanging && !isInRotation ? key : undefined;
    // Count the earlier keys only if the rotation is finished. Until then, an earlier key can still delete
    // the key history.
    const earlier =
      current !== undefined && rotation === 'rotated' ? await vault.earlierKeys(current, { signal }) : [];
    return device
      .requireKeys()
      .every(
        (stored) =>
          (stored.key === undefined ? !stored.sealedKey : [current, ...earlier].includes(stored.key)) ||
          isUnused(stored, reading),
      );
  } catch (error) {
    if (signal?.aborted && isForDeveloper(error)) throw error;
    // Treat any other failure as "not sure": the app may have ended the login already.
    return false;
  }
}
