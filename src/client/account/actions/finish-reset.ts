/** Replaces the account's key at the end of a reset. `BackupAccount` documents this action. */
import { fail } from '#protocol/base';
import type { StoreOptions } from '../../vault/results.ts';
import type { FleetContext } from '../context.ts';
import { canApprove, ownerIn } from '../device/key-list.ts';
import type { FinishResetOptions, FirstMethod } from '../options.ts';
import type { PersonVerifier } from '../person-check.ts';
import { type ActionResult, requireAccepted, waitUntil } from '../results.ts';
import { beginWithNewKey, parseFirstMethods } from './new-key.ts';
import { claimantOf } from './reset-order.ts';
import { turnOn } from './turn-on.ts';
import { parseKey } from './typed-key.ts';

export async function finishReset(
  context: FleetContext,
  method: FirstMethod,
  options: FinishResetOptions,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const { reading } = context;
  const replacesLostRecord = options.replaceLostRecord && reading.passcode?.isRecordLost;
  const needsRequest = reading.isEmpty || (options.resetOrder === undefined && !replacesLostRecord);
  if (needsRequest) return finishRequestedReset(context, method, options, verifier);
  return resetWithoutRequest(context, method, options, verifier);
}

/** Finishes the reset that `requestReset` began. Without one, an earlier try has already deleted the old key. */
async function finishRequestedReset(
  context: FleetContext,
  method: FirstMethod,
  options: FinishResetOptions,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const { screen, resetAtMs } = context.device.state;
  if (resetAtMs === undefined) return turnOn(context, method, options, verifier);
  if (screen === 'reset-pending') return waitUntil(resetAtMs);
  const methods = parseFirstMethods(method);
  requireAccepted('backups', options.accept);
  return beginWithNewKey(context, methods, options, verifier);
}

/** Resets the account by a reset order, or over a passcode whose record the nodes have lost. */
async function resetWithoutRequest(
  context: FleetContext,
  method: FirstMethod,
  options: FinishResetOptions,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const { device, reading } = context;
  const methods = parseFirstMethods(method);
  // A backup key that is held only in memory may be gone after the waiting time, and no further method could then
  // be stored.
  const isOnlyPasscode = methods.length === 1 && 'passcode' in methods[0];
  if (device.session.memory && !isOnlyPasscode)
    fail(
      'configuration',
      'with keep "owner-key", such a reset takes only { passcode }: add other methods afterwards',
    );
  const wasStoredByEarlierTry = device.currentKey && device.notes.settingUp === reading.owner;
  if (wasStoredByEarlierTry) return turnOn(context, method, options, verifier);
  requireAccepted('backups', options.accept);
  // Verify the person. Otherwise whoever holds a device with the owner key could replace the key immediately.
  if (device.currentKey) verifier.requireOwner();
  return beginWithNewKey(context, methods, options, verifier, replacementOptions(context, options));
}

/** Returns the options with which `Vault.store` replaces a passcode of another key. */
function replacementOptions(context: FleetContext, { resetOrder, key }: FinishResetOptions): StoreOptions {
  if (resetOrder) {
    const owner = claimantOf(context, resetOrder, key && parseKey(key));
    return { replace: true, resetOrder, owner };
  }
  const { currentKey } = context.device;
  if (key === undefined && currentKey !== undefined && canApprove(currentKey))
    return { replace: true, owner: ownerIn(currentKey) };
  return { replace: true };
}
