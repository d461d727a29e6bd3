/**
 * Creates an account in a new fleet, safely against a concurrent deletion. A deletion empties the old fleet,
 * and then invalidates the open votes in the new one. This code collects its votes, and then checks the old
 * fleet. So at least one of the two operations detects the other.
 */
import { fail } from '#protocol/base';
import type { Deposited } from '#protocol/client';
import { PASSCODE, type Registration } from '#protocol/registration';
import type { Account, BackupKey } from '../account.ts';
import { forgetChange } from '../changes/interrupted.ts';
import type { SwapOptions } from '../low-level/options.ts';
import { copyWithinLimits, deleteSlot, isOccupied, readSlot, type Slot, swapOf } from '../reading/slots.ts';
import { ignoreFleetFailure } from '../transport/fleet-failure.ts';

const COPY_NOTE = 'copy of ';

/**
 * Writes the account's first passcode in a new fleet, but only if the source slot is unchanged.
 * @param target the passcode's slot in the new fleet
 * @param source a slot of this key, as it was read before
 * @throws `stale-generation` if the source slot has changed
 */
export async function beginFrom(
  target: Slot,
  source: Slot,
  key: BackupKey,
  write: (options: SwapOptions) => Promise<Deposited>,
): Promise<Deposited> {
  let latest = source;
  const isUnchanged = async (): Promise<boolean> => {
    latest = await readSlot(source.at, source.method);
    return latest.version === source.version;
  };
  const done = await write({ ...swapOf(target), precondition: isUnchanged });
  if (latest.version === source.version) return done;
  // If the account was deleted, invalidate the votes that this call collected. They would keep a new key
  // waiting for an hour.
  const written = await readSlot(target.at, PASSCODE);
  if (latest.isRemoved && !isOccupied(written)) await deleteSlot(written, key).catch(ignoreFleetFailure);
  return fail('stale-generation', 'another device has changed or deleted the account meanwhile');
}

/**
 * Creates the account in a new fleet with a copy of its passcode. If another first deposit has votes, the
 * copy must wait an hour. That time counts only for identical bytes, so the device then saves the copy.
 */
export function beginWithCopy(target: Slot, source: Slot, key: BackupKey): Promise<Deposited> {
  const { client, pendingStore } = target.at;
  const registration = source.registration as Registration;
  const note = COPY_NOTE + registration.digest;
  return beginFrom(target, source, key, async (options) => {
    const copy = (isTransient: boolean): Promise<Deposited> =>
      copyWithinLimits(registration, (old) =>
        client.depositAgain(PASSCODE, old, key, isTransient ? undefined : note, { ...options, isTransient }),
      );
    if ((await pendingStore.load(client.slot(PASSCODE))).deposit?.note !== note) {
      const done = await copy(true);
      if (done.kind !== 'waiting') return done;
      await forgetChange(target.at, PASSCODE);
    }
    return copy(false);
  });
}

/**
 * Returns the precondition for finishing a saved copy of a passcode: a retiring fleet must still have the
 * original.
 * @returns undefined for any other deposit
 */
export function preconditionOf(account: Account, note: string | undefined): SwapOptions['precondition'] {
  if (!note?.startsWith(COPY_NOTE)) return undefined;
  return async () => {
    for (const at of account.elsewhere('retiring'))
      if (COPY_NOTE + (await readSlot(at, PASSCODE)).version === note) return true;
    return false;
  };
}
