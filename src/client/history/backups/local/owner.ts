/**
 * Keeps one account's `Backups` away from the data of another, as after a login that ended without `signOut`.
 * The record names the folder's owner. A database outside the folder names its own, because it can outlive the folder.
 */
import { secretOf } from '../../../account/vault/account.ts';
import { Epoch, keyIdOf } from '../../format/epoch.ts';
import type { Call } from '../call.ts';
import { refuseForeign } from '../state/problems.ts';
import { asOwnedBy, clearedFor } from '../state/record.ts';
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

/** Notes the owner in a database that is outside the folder. @returns false if it names another account */
async function ownsDatabase(call: Call, isAdopted: boolean): Promise<boolean> {
  const { layout, database, record } = call;
  // A folder of release 0.8 has no owner until a key has shown whose it is.
  if (!database || !layout.isMainOutside || record.owner === undefined || !(await hasData(call))) return true;
  // A database that this account has just restored may name the person's former user id.
  const restoredMark = record.restoredFrom && record.mark;
  return database.claim(call.owner, (marks) => isAdopted || marks.some((mark) => mark === restoredMark));
}

/**
 * Makes sure that the database is this account's. Call it before anything of the database is uploaded.
 * @param isAdopted whether the person has said that it is theirs
 * @throws the result `refused` if it is another's; as `Database.markAndCopy` if its owner cannot be read
 */
export async function claimDatabase(call: Call, isAdopted = false): Promise<void> {
  const isOwn = await ownsDatabase(call, isAdopted);
  await call.update(() => ({ hasForeignDatabase: isOwn ? undefined : true }), true);
  if (!isOwn) refuseForeign();
}
