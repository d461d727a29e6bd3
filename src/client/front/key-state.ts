/** Tells which keys an account has. `Vault` documents these calls. */
import { fail, RECORD_LOST } from '#protocol/base';
import { KEY_HISTORY, PASSCODE } from '#protocol/formats';
import { type Account, type BackupKey, inAllFleets } from './account.ts';
import { type AccountItem, itemsOf } from './items.ts';
import type { KeyState } from './results.ts';
import { isMadeWith, isOccupied, readSlot, readSlots, type Slot } from './slots.ts';

/** The passcode in an active fleet decides: what a retiring one still has is older. */
export async function checkKey(account: Account, key: BackupKey): Promise<KeyState> {
  for (const at of inAllFleets(await account.home())) {
    const { registration, isLost } = await readSlot(at, PASSCODE);
    if (isLost) fail('record-lost', RECORD_LOST);
    if (registration !== undefined) return isMadeWith(registration, key) ? 'current' : 'replaced';
  }
  return 'nothing';
}

export async function residualAccess(account: Account, key: BackupKey): Promise<readonly AccountItem[]> {
  const slots: Slot[] = [];
  for (const at of inAllFleets(account)) slots.push(...(await readSlots(at)));
  const owning = slots.filter((slot) => slot.way !== KEY_HISTORY && isOccupied(slot));
  return itemsOf(
    owning.filter(({ registration }) => !isMadeWith(registration, key)),
    [],
  );
}
