/**
 * Keeps one account's `Backups` away from the data of another, as after a login that ended without `signOut`.
 * The record names the folder's owner. A database outside the folder names its own, because it can outlive the folder.
 */

import { Epoch, keyIdOf } from '../../history/format/epoch.ts';
import { secretOf } from '../../vault/account.ts';
import type { Call } from '../call.ts';
import { refuseForeign } from '../state/problems.ts';
import { asOwnedBy, clearedFor, isForeign } from '../state/record.ts';
import { hasAnything, hasData } from './app-data.ts';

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
 * Makes sure that the folder and the database are this account's. Call it before anything of them is uploaded.
 * @param isAdopted whether the person has said that the database is theirs, whichever owner it names
 * @throws the result `refused` if either is another's; as `Database.markAndCopy` if the database cannot be read
 */
export async function claimData(call: Call, isAdopted = false): Promise<void> {
  const { layout, database, owner } = call;
  // Check the folder again, because the key that shows the owner of a folder of release 0.8 may have just arrived.
  await claimFolder(call);
  if (isForeign(call.record, owner)) refuseForeign();
  let hasForeignDatabase: true | undefined;
  try {
    const hasOutside = database && layout.isMainOutside && (await hasData(call));
    if (hasOutside && !(await database.claim(owner, isAdopted))) hasForeignDatabase = true;
  } finally {
    await call.update(() => ({ hasForeignDatabase }), true);
  }
  if (hasForeignDatabase) refuseForeign();
}
