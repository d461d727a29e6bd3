/** Checks that the storage's actions share. */
import { fail } from '#protocol/base';
import type { Sources } from '../context.ts';
import type { Device } from '../device/device.ts';
import { isSameKey } from '../device/key-list.ts';
import type { KeyListing } from './key-listing.ts';

/** @throws the error of the storage */
export function requireListing({ listing, storageError }: Sources): KeyListing {
  if (listing === undefined) throw storageError;
  return listing;
}

/** @throws unless all that an action has written was read back */
export function requireSettled(sources: Sources | undefined): void {
  if (!sources?.isSettled) fail('unreachable', 'the storage or the fleet does not show the change yet');
}

/** Tells whether whoever holds this device could gain anything but the backups of this key. */
export async function hasOtherKeysOrData(device: Device, key: string): Promise<boolean> {
  const { folders = [], signedOutOf } = device.notes;
  if (folders.length > 0 || signedOutOf !== undefined) return true;
  return (
    device.requireKeys().some((stored) => !isSameKey(stored, { key })) || device.session.backups.hasData()
  );
}
