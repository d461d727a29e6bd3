/** Stores what this browser remembers of a user besides the `BackupAccount`. None of it opens a backup by itself. */

import type { AccountReading, BackupAccount } from '#client';
import { type Id, idToBytes } from '#protocol/base';
import { isObsolete, newOwnerOf } from '../device/rotation/obsolete-keys.ts';
import type { PendingKey } from '../device/rotation/pending-keys.ts';
import { hash } from '../format/hashes.ts';
import { now } from './clock.ts';

/** The signed-in user. */
interface Person {
  readonly name: string;
}

const load = <T>(item: string): T | undefined =>
  JSON.parse(localStorage.getItem(item) ?? 'null') ?? undefined;

function note<T>(name: string) {
  const itemOf = (person: Person): string => `${name}-${person.name}`;
  return {
    read: (person: Person): T | undefined => load(itemOf(person)),
    save: (person: Person, value: T): void => localStorage.setItem(itemOf(person), JSON.stringify(value)),
    clear: (person: Person): void => localStorage.removeItem(itemOf(person)),
  };
}

export interface LastBackup {
  readonly atMs: number;
  readonly files: number;
  readonly bytes: number;
  /** The public owner key of the backup's key, as in the account's state. */
  readonly owner: string;
  /** Set for a download, until the person says that they have the file. */
  readonly isUnconfirmed?: boolean;
}

export const lastBackup = note<LastBackup>('last-backup');
/** The name of a contact whose code was shown and not stored. */
export const unsavedContact = note<string>('invitation');
/** A random value that changes with each sign-out, so that the other tabs follow. */
export const lastSignOut = note<string>('sign-out');
/** The handle of the reset that was last requested here. */
export const resetHandle = note<string>('reset-handle');

/** Releases up to 0.8 noted an unfinished rotation here, and saved its new key under the new passcode. */
const oldReport = note<true>('rotation');
const oldSavedKeys = note<readonly PendingKey[]>('rotation-keys');

/** Returns the copies of the account's key that a release up to 0.8 has saved. */
export const savedKeysOf = (person: Person, owner: string | undefined): readonly PendingKey[] =>
  (oldSavedKeys.read(person) ?? []).filter((saved) => newOwnerOf(saved) === owner);

export const forgetSavedKeys = oldSavedKeys.clear;

/** Takes over what releases up to 0.8 have stored. */
export async function migrateNotes(
  person: Person & { readonly account: Pick<BackupAccount, 'noteLostDevice'> },
  reading: AccountReading,
): Promise<void> {
  const { owner } = reading;
  const last = owner && load<LastBackup>(`backup-${hash(idToBytes(owner as Id))}-last`);
  if (last && lastBackup.read(person) === undefined) lastBackup.save(person, { ...last, owner });
  if (oldReport.read(person) && savedKeysOf(person, owner).length === 0)
    await person.account.noteLostDevice();
  oldReport.clear(person);
  if (oldSavedKeys.read(person)?.every((saved) => isObsolete(saved, reading, now()))) forgetSavedKeys(person);
}
