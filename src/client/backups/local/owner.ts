/**
 * Keeps one account's `Backups` away from the data of another, as after a login that ended without `signOut`.
 * The record names the folder's owner. Each database names its own too. That counts if it is outside the folder,
 * because it can then outlive the folder.
 */

import { Epoch, keyIdOf } from '../../history/format/epoch.ts';
import { secretOf } from '../../vault/account.ts';
import type { BackupsContext } from '../context.ts';
import { refuseForeign } from '../state/problems.ts';
import { clearedFor, isForeign } from '../state/record.ts';
import { hasAnything, presentDatabases } from './app-data.ts';
import type { LocalDatabase } from './database.ts';

/**
 * Finds the owner of a folder whose record names none. Release 0.8 wrote no owner, but the key of its last backup
 * tells.
 * @returns undefined while this account has no key to compare
 */
async function ownerByKey({ record: { last }, account, owner }: BackupsContext): Promise<string | undefined> {
  if (last === undefined) return owner;
  const keyIds = (await account.keysForRestore()).map((key) => Epoch.of(secretOf(key)).keyId);
  if (keyIds.length === 0) return undefined;
  return keyIds.includes(keyIdOf(last.id)) ? owner : 'another account';
}

/** Reads the record, and notes the folder's owner. An empty folder passes to this account. */
export async function claimFolder(context: BackupsContext): Promise<void> {
  await context.update(() => ({}));
  const { owner } = context.record;
  if (owner === context.owner) return;
  if (owner !== undefined) {
    if (!(await hasAnything(context))) await context.update((record) => clearedFor(record, context.owner));
    return;
  }
  const found = await ownerByKey(context);
  if (found === undefined) return;
  await context.update(() => ({ owner: found }), true);
  await claimFolder(context);
}

const databasesOutside = async (context: BackupsContext): Promise<LocalDatabase[]> =>
  (await presentDatabases(context)).filter(
    ({ file }) => file.isOutside || context.platform.keepsDatabasesApart,
  );

/**
 * Makes sure that the folder and the database are this account's. Call it before anything of them is uploaded.
 * @param isAdopted whether the person has said that the database is theirs, whichever owner it names
 * @throws the result `refused` if either is another's; as `Database.markAndCopy` if the database cannot be read
 */
export async function claimData(context: BackupsContext, isAdopted = false): Promise<void> {
  const { owner } = context;
  // Check the folder again, because the key that shows the owner of a folder of release 0.8 may have just arrived.
  await claimFolder(context);
  if (isForeign(context.record, owner)) refuseForeign();
  let hasForeignDatabase: true | undefined;
  try {
    for (const database of await databasesOutside(context))
      if (!(await database.claim(isAdopted))) hasForeignDatabase = true;
  } finally {
    await context.update(() => ({ hasForeignDatabase }), true);
  }
  if (hasForeignDatabase) refuseForeign();
}

/** Names this account in the databases that it has just restored. An older snapshot names no owner, or a former `userId`. */
export async function claimRestored(context: BackupsContext): Promise<void> {
  for (const database of await databasesOutside(context)) await database.claim(true);
}
