/** Caches the fleet restore that enough nodes have confirmed, so that a session asks them only once. */
import {
  confirmRestore,
  isSameRestore,
  type KeptRecord,
  type Restore,
  readRestored,
  type SlotStatus,
} from '#protocol/client';
import type { Fleet } from '#protocol/fleet';
import { PASSCODE } from '#protocol/registration';
import { sideOfRestore } from '#protocol/votes';
import type { Reader } from './records.ts';

const confirmed = new WeakMap<Fleet, Restore>();

/**
 * Checks whether the fleet was restored after this record was saved.
 * @returns the restore that a status names, if it came after this record
 */
export async function restoreAfter(
  { client, run }: Reader,
  record: KeptRecord,
  status: SlotStatus,
): Promise<Restore | undefined> {
  const claim = readRestored(client, status);
  if (claim === undefined || sideOfRestore(claim, record) !== 'before') return undefined;
  const cached = confirmed.get(client.fleet);
  const lacksDate = claim.takenMs !== undefined && cached?.takenMs === undefined;
  if (cached !== undefined && isSameRestore(cached, claim) && !lacksDate) return cached;
  const restore = await run(PASSCODE, (asking) => confirmRestore(asking, claim));
  if (restore !== undefined) confirmed.set(client.fleet, restore);
  return restore;
}
