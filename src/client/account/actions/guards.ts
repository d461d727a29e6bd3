/** Checks and preparations that the actions share before they change an account. */
import { HoldfastError } from '#protocol/base';
import { InDoubt, RefusedInput } from '#protocol/client';
import type { MethodKind } from '../../vault/reading/reading.ts';
import { ConsentNeeded } from '../../vault/rotation/consent.ts';
import { generateKey } from '../../vault/vault.ts';
import type { ActionContext, FleetContext } from '../context.ts';
import { backupKeysIn, canApprove, isUnused, ownerKeyOf, type StoredKey } from '../device/key-list.ts';
import type { Notes } from '../device/records.ts';
import {
  type ActionResult,
  EarlyResult,
  NEEDS_FLEET,
  NEEDS_PASSCODE,
  NEEDS_UNLOCK,
  STATE_CHANGED,
} from '../results.ts';
import { dropCancelKey } from './cancel-key.ts';

const MUST_MOVE: ActionResult = {
  kind: 'refused',
  reason: 'must-move',
  message: 'Your key is on servers that will be shut down. Move it first.',
};

/**
 * Narrows the context for an action that only a fleet can carry out.
 * @throws the result `refused` while the storage decides about the key
 */
export function requireFleet(context: ActionContext): FleetContext {
  const { vault, device } = context;
  if (vault === undefined) throw new EarlyResult(device.session.hasFleet ? NEEDS_PASSCODE : NEEDS_FLEET);
  return { ...context, vault };
}

/**
 * Returns this device's entry for the account's current key.
 * @throws the result `state-changed` unless this device has at least its owner key
 */
export function requireCurrent({ device }: ActionContext): StoredKey {
  device.requireKeys();
  const current = device.currentKey;
  if (current === undefined) throw new EarlyResult(STATE_CHANGED);
  return current;
}

/**
 * Returns the current key's entry, to approve a change with its owner key.
 * @throws the result `refused` if the device has only a cancel key; otherwise as `requireCurrent`
 */
export function requireApprover(context: ActionContext): StoredKey {
  const current = requireCurrent(context);
  if (!canApprove(current)) throw new EarlyResult(NEEDS_UNLOCK);
  return current;
}

/**
 * Returns the account's current backup key.
 * @throws the result `refused` if the device has only its owner key; otherwise as `requireCurrent`
 */
export function requireCurrentKey(context: ActionContext): string {
  const { key } = requireCurrent(context);
  if (key === undefined) throw new EarlyResult(NEEDS_UNLOCK);
  return key;
}

/**
 * Returns the current key like `requireCurrentKey`, after moving the account out of a retiring fleet, which would
 * refuse the change. It throws if the move fails, or if the device saves only owner keys and so never moves
 * automatically.
 */
export async function requireMoved(context: FleetContext): Promise<string> {
  const { device, vault, reading, signal } = context;
  const key = requireCurrentKey(context);
  if (reading.unmoved !== 'passcode') return key;
  if (device.session.memory !== undefined) throw new EarlyResult(MUST_MOVE);
  await vault.move(key, { signal });
  return key;
}

/**
 * Returns a key for the account's next passcode. It reuses the key of an interrupted try, because the nodes
 * may hold votes for it. It never reuses a key that may have been in use, and so may have been stolen.
 */
export function nextKey({ device, reading }: ActionContext): string {
  const unused = device.requireKeys().filter((stored) => isUnused(stored, reading));
  return backupKeysIn(unused)[0] ?? generateKey();
}

/** If a device was reported lost, returns a note that marks this new key as safe: that device cannot have it. */
export const safeFromReport = ({ device }: ActionContext, key: string): Pick<Notes, 'report'> => ({
  report: device.notes.report && { safeOwner: ownerKeyOf(key) },
});

/** Tells whether the `Vault` layer rejected an input before it wrote anything. */
export const isRefusedInput = (error: unknown): boolean =>
  error instanceof RefusedInput || error instanceof ConsentNeeded;

/**
 * Runs a change of one recovery method. If its outcome is uncertain, the alert `interrupted-change` remains.
 */
export async function changeMethod(
  context: ActionContext,
  method: MethodKind,
  change: () => Promise<unknown>,
): Promise<void> {
  const { device } = context;
  const before = device.notes.interrupted ?? [];
  const others = before.filter((kind) => kind !== method);
  const { proof } = device.notes;
  // A new passcode or code invalidates the person's proof of the old one, even if the change's outcome is unknown.
  const endsProof = method === proof?.method && method !== 'passkey';
  await device.noteBeforeChange({ interrupted: [...others, method], ...(endsProof && { proof: undefined }) });
  if (method === 'recovery-code') await dropCancelKey(device);
  try {
    await change();
  } catch (error) {
    const hasNoEffect =
      error instanceof HoldfastError &&
      ['cooling-off', 'passkey-refused', 'passkey-unsuitable'].includes(error.code) &&
      !(error instanceof InDoubt);
    if (hasNoEffect || isRefusedInput(error)) await device.note({ interrupted: before, proof });
    throw error;
  }
  await device.note({ interrupted: others });
}
