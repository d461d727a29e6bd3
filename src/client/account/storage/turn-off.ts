/** Turns backups off by a marker in the storage. */
import { requireCurrentKey, requireFleet } from '../actions/guards.ts';
import { requireStopAccepted, turnOff as turnOffInFleet } from '../actions/turn-off.ts';
import type { StorageContext } from '../context.ts';
import { keeperOf, lastKeyIn, ownerKeyOf, withKey } from '../device/key-list.ts';
import type { ConfirmOptions } from '../options.ts';
import type { RequirePerson } from '../person-check.ts';
import { type ActionResult, NEEDS_FLEET } from '../results.ts';
import { requireListing } from './guards.ts';
import { withoutPendingKeys } from './key-rules.ts';

const TURNED_OFF: ActionResult = { kind: 'done', message: 'Backups are off.' };

/** Ends the key in the storage, and on this device. */
async function markOff({ device, sources }: StorageContext, key: string, givesUpAll: boolean): Promise<void> {
  const listing = requireListing(sources);
  // Save this first, so that the device shows `off` even if the call is interrupted after the marker.
  const abandonedIfOff = givesUpAll ? listing.keyIds : undefined;
  await device.updateKeys((keys) => withKey(keys, key, { abandonedIfOff }));
  await sources.storage.mark(key, 'off');
  // No alert must blame another device. Note this only now, or a failed call would silence somebody else's marker.
  await device.note({ dismissed: [...(device.notes.dismissed ?? []), `key-deleted ${ownerKeyOf(key)}`] });
  await device.updateKeys((keys) => withKey(withoutPendingKeys(keys), key, { endedBy: 'off' }));
  await sources.storage.removePasskeys(key, listing.of(key).passkeys);
}

export async function turnOff(
  context: StorageContext,
  options: ConfirmOptions,
  requirePerson: RequirePerson,
  givesUpAll: boolean,
): Promise<ActionResult> {
  const { device, reading, vault } = context;
  const last = lastKeyIn(device.requireKeys());
  const isRepeated = last?.endedBy === 'off' && last.status === 'replaced' && keeperOf(last) === 'storage';
  if (reading.isEmpty && !isRepeated) {
    // The record of an unfinished setup may still arrive, and must not turn backups on.
    await device.updateKeys(withoutPendingKeys);
    return vault === undefined ? TURNED_OFF : turnOffInFleet(requireFleet(context), options, requirePerson);
  }
  if (reading.isDeposited) return NEEDS_FLEET;
  const key = (isRepeated && last.key) || requireCurrentKey(context);
  if (!isRepeated) requireStopAccepted(context, options.accept);
  requirePerson();
  // Mark the key before the fleet deletes it. After an interruption, apps without a profile would otherwise go on.
  await markOff(context, key, givesUpAll);
  if (vault !== undefined) return turnOffInFleet(requireFleet(context), options, requirePerson);
  await device.updateKeys((keys) => withKey(keys, key, { status: 'replaced' }));
  await device.note({ backedUpAtMs: undefined, report: undefined });
  return TURNED_OFF;
}
