/** Deposits the key in a fleet that the app has added, by setting its first passcode. Backups go on meanwhile. */
import { noteProof } from '../actions/check-passcode.ts';
import { changeMethod, requireCurrent, requireCurrentKey } from '../actions/guards.ts';
import { storeMethod } from '../actions/methods.ts';
import type { FleetContext, StorageContext } from '../context.ts';
import { ownerIn } from '../device/key-list.ts';
import { keysReplacedBy } from '../device/replaced-keys.ts';
import type { ConfirmOptions } from '../options.ts';
import { fleetIn, refresh, refreshFleet } from '../refresh.ts';
import { type ActionResult, askFor, EarlyResult, NEEDS_FLEET, STATE_CHANGED, waitUntil } from '../results.ts';
import { requireSettled } from './guards.ts';

/**
 * Deletes what somebody else has registered. Only this key and those that it has replaced approve that. Any other key
 * may be the owner's on another device, so its deletion waits, and that device can cancel it.
 */
async function deleteOtherKey(
  { device, vault, signal }: FleetContext,
  key: string,
  { accept }: ConfirmOptions,
): Promise<FleetContext> {
  if (!accept?.includes('other-key')) {
    const message =
      'The passcode and the other recovery methods of another key will be deleted. If that key is yours, unlock with it first.';
    throw new EarlyResult({ ...askFor('other-key', accept), message });
  }
  const owners = [key, ...keysReplacedBy(device.requireKeys(), key)].map((known) => ownerIn({ key: known }));
  const deletions = await vault.account.delete({ owners, signal });
  const waits = deletions.flatMap(({ secondsLeft }) => secondsLeft ?? []);
  if (waits.length > 0) throw new EarlyResult(waitUntil(device.session.clock() + 1000 * Math.max(...waits)));
  const after = await refreshFleet(device, { signal });
  if (!after.reading.isEmpty) throw new EarlyResult(STATE_CHANGED);
  return after;
}

export async function deposit(
  context: StorageContext,
  passcode: string,
  options: ConfirmOptions,
): Promise<ActionResult> {
  const { device, signal } = context;
  if (!device.session.hasFleet) return NEEDS_FLEET;
  const key = requireCurrentKey(context);
  if (requireCurrent(context).isExposed) return STATE_CHANGED;
  const found = fleetIn(context);
  const fleet = found.reading.isEmpty ? found : await deleteOtherKey(found, key, options);
  await changeMethod(fleet, 'passcode', () => storeMethod(fleet, key, { passcode }));
  // The refresh stores the note, and gives the fleet the earlier keys.
  const after = await refresh(device, { signal });
  fleetIn(after);
  if (after.reading.source !== 'fleet' || device.currentKey?.key !== key || device.currentKey.isExposed)
    return STATE_CHANGED;
  requireSettled(after.sources);
  await noteProof(device, 'passcode', key);
  return { kind: 'done', message: 'Your passcode is saved.' };
}
