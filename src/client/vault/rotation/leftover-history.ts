/**
 * Deletes the earlier keys that a deleted account has left behind. A deletion without the key cannot remove
 * them, because only an owner key changes that slot. In the next account, a rotation would mistake them for
 * data that it must preserve.
 */
import { KEY_HISTORY } from '#protocol/registration';
import { type Account, type BackupKey, requireDeposited } from '../account.ts';
import { loadNote, saveNote } from '../changes/interrupted.ts';
import { deleteSlot, isEmpty, isMadeWith, isOccupied, readSlot } from '../reading/slots.ts';

/**
 * Notes a leftover key history before the first passcode is stored. Afterwards it would look like the history
 * of a replaced key.
 */
export async function noteLeftoverHistory(account: Account): Promise<void> {
  const history = await readSlot(account, KEY_HISTORY);
  if (isOccupied(history) && (await isEmpty(account)))
    await saveNote(account, KEY_HISTORY, { begun: { before: history.generation } });
}

/**
 * Deletes the noted key history, unless it has changed or belongs to this key.
 * @param key the key of the current passcode
 */
export async function deleteLeftoverHistory(account: Account, key: BackupKey): Promise<void> {
  const { begun } = await loadNote(account, KEY_HISTORY);
  if (begun === undefined) return;
  const history = await readSlot(account, KEY_HISTORY);
  if (isOccupied(history) && history.generation === begun.before && !isMadeWith(history.registration, key))
    requireDeposited(await deleteSlot(history, key));
  await saveNote(account, KEY_HISTORY, {});
}
