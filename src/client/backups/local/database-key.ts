/**
 * Gets the key of an encrypted database from the app, and hands it back for a restore. On the disk it is only ever
 * encrypted under the backup key.
 */
import { fail, fromBase64url, fromUtf8, toBase64url, utf8 } from '#protocol/base';
import { ObjectCipher } from '../../history/format/cipher.ts';
import { Epoch } from '../../history/format/epoch.ts';
import { DATABASE_KEY_LENGTH_MAX } from '../../history/format/record.ts';
import { secretOf } from '../../vault/account.ts';
import type { BackupsContext } from '../context.ts';
import type { DatabaseKey } from '../options.ts';
import type { ReplacedData } from '../state/record.ts';
import type { MarkedData } from './database.ts';
import { readStart, SQLITE_HEADER } from './sqlite-files.ts';

const NO_WAY_TO_KEY =
  'the database is encrypted, so a backup without its key would be useless: pass "databaseKey" to openBackups';

const accessorOf = ({ options: { databaseKey } }: BackupsContext): DatabaseKey | undefined =>
  typeof databaseKey === 'object' ? databaseKey : undefined;

async function askApp<T>(name: string, ask: () => T): Promise<Awaited<T>> {
  try {
    return await ask();
  } catch (error) {
    // Leave out the app's message, which might quote the key.
    return fail('store-unavailable', `the app's "databaseKey.${name}" has failed`, {}, error);
  }
}

/** @returns undefined if the app has not passed the key, or its database has none now */
export async function readKey(context: BackupsContext): Promise<string | undefined> {
  const key = (await askApp('get', () => accessorOf(context)?.get())) ?? undefined;
  if (key !== undefined && (typeof key !== 'string' || key.length > DATABASE_KEY_LENGTH_MAX))
    fail(
      'configuration',
      `"databaseKey.get" must return a string of up to ${DATABASE_KEY_LENGTH_MAX} characters`,
    );
  return key || undefined;
}

export const handOverKey = (context: BackupsContext, key: string): Promise<unknown> =>
  askApp('set', () => accessorOf(context)?.set(key));

/** @throws `configuration` unless the app has said where an encrypted database's key is */
export function requireKeyOption({ options }: BackupsContext): void {
  if (options.databaseKey === undefined) fail('configuration', NO_WAY_TO_KEY);
}

/**
 * Refuses an encrypted database whose key would be lost with this device.
 * @param file a copy of the database, or the database while it is closed
 */
export async function requireWayToKey(
  context: BackupsContext,
  file: string,
  { hasCipher, isExport }: Pick<MarkedData, 'hasCipher' | 'isExport'>,
  key: string | undefined,
): Promise<void> {
  if (isExport || key !== undefined || context.options.databaseKey === 'kept-elsewhere') return;
  const start = await readStart(context.files, file);
  if (!hasCipher && (start === '' || start === SQLITE_HEADER)) return;
  requireKeyOption(context);
  fail('store-unavailable', 'the database is encrypted, and "databaseKey.get" has returned no key');
}

/** Returns the cipher for a restore's database key. Each key has a new id, so a cipher encrypts only once. */
const cipherOf = ({ platform }: BackupsContext, backupKey: string, id: string): ObjectCipher =>
  new ObjectCipher(platform.primitives, Epoch.of(secretOf(backupKey)), `database keys/${id}`);

/** Encrypts the key of a database that a restore is about to move. @param id used for no other key */
export async function sealKey(context: BackupsContext, key: string, id: string): Promise<string> {
  const [backupKey = fail('not-found', 'this device has no key')] = await context.account.keysForRestore();
  return toBase64url(await cipherOf(context, backupKey, id).seal(0, utf8(key)));
}

/** Decrypts what `sealKey` has returned, if anything. */
export async function unsealKey(
  context: BackupsContext,
  { id, sealedKey }: Pick<ReplacedData, 'id' | 'sealedKey'>,
): Promise<string | undefined> {
  if (sealedKey === undefined) return undefined;
  for (const backupKey of await context.account.keysForRestore()) {
    const opened = await cipherOf(context, backupKey, id).open(0, fromBase64url(sealedKey));
    if (opened !== undefined) return fromUtf8(opened);
  }
  return fail('not-found', 'no key of this device opens the key of the replaced database');
}
