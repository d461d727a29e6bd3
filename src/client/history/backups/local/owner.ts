/** Keeps one account's `Backups` away from the folder of another, as after a login that ended without `signOut`. */

import { secretOf } from '../../../account/vault/account.ts';
import { Epoch, keyIdOf } from '../../format/epoch.ts';
import type { Call } from '../call.ts';
import { hasCode } from '../state/problems.ts';
import { asOwnedBy, clearedFor, isForeign } from '../state/record.ts';
import { hasAnything, hasData, hasFiles } from './app-data.ts';

/**
 * Finds the owner of a folder whose record names none. Release 0.8 wrote no owner, but the key of its last backup
 * tells.
 * @returns undefined while this account has no key to compare
 */
async function ownerByKey({ record: { last }, account, owner }: Call): Promise<string | undefined> {
  if (last === undefined) return owner;
  const keyIds = (await account.keysForRestore()).map((key) => Epoch.of(secretOf(key)).keyId);
  if (keyIds.length === 0) return undefined;
  return keyIds.includes(keyIdOf(last.id)) ? owner : 'another account';
}

/** Reads the record, and notes the folder's owner. An empty folder passes to this account. */
export async function claimFolder(call: Call): Promise<void> {
  await call.update(() => ({}));
  const { owner } = call.record;
  if (owner === call.owner) return;
  if (owner !== undefined) {
    if (!(await hasAnything(call))) await call.update((record) => clearedFor(record, call.owner));
    return;
  }
  const found = await ownerByKey(call);
  if (found === undefined) return;
  await call.update((record) => asOwnedBy(record, found), true);
  await claimFolder(call);
}

/**
 * Takes back an empty folder whose database is outside it and names this account. The `status` of another account
 * claims such a folder, because it does not open the database.
 */
export async function reclaimFolder(call: Call): Promise<void> {
  const { record, layout, owner } = call;
  if (!isForeign(record, owner) || !layout.isMainOutside || record.aside.length > 0) return;
  if ((await hasData(call)) && !(await hasFiles(call)) && (await call.database?.owner()) === owner)
    await call.update((current) => clearedFor(current, owner));
}

/**
 * Notes the owner in a database that is outside the folder, because the app may delete the folder and its record, and
 * keep that database. If the database names another account, the folder counts as that account's.
 * @param takesOver whether the data is this account's whatever it says, because it was restored or adopted
 */
export async function claimDatabase(call: Call, takesOver: boolean): Promise<void> {
  call.claimFailure = undefined;
  // A folder of release 0.8 has no owner until a key has shown whose it is.
  if (!call.layout.isMainOutside || call.record.owner === undefined || !(await hasData(call))) return;
  try {
    const owner = await call.database?.claim(call.owner, takesOver);
    if (owner !== call.owner) await call.update(() => ({ owner }), true);
  } catch (error) {
    if (!hasCode(error, 'store-unavailable', 'store-damaged')) throw error;
    // Let a restore replace a database that does not open.
    call.claimFailure = error;
  }
}
