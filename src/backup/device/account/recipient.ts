/** Converts between the keys of a `BackupAccount` and those of the archive format. */
import type { BackupAccount, OwnerKey } from '#client';
import { ownerOf } from '#client/internal';
import { type Id, idToBytes, Secret, toHex } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { type BackupKey, decodeKey, encodeKey, recipientOf, x25519RecipientOf } from '../../format/key.ts';
import { type RecordKey, recordKeyOf, recordKeyOfOwner } from '../../format/record.ts';

/** The age recipients of a key, and its record key in base64url. A migrated key also has the place of its last backup. */
export type Recipients = Partial<Deposit> & {
  readonly recipient: string;
  readonly x25519?: string;
  readonly records?: string;
};

/** Converts a key from the 64 hex digits that the SDK uses. */
export const keyOfDigits = (digits: string): BackupKey => new Secret(idToBytes(digits as Id));

export const ownerNameOf = (key: BackupKey): string => toHex(ownerOf(key).publicKey);

/** Returns what the account saves with an owner key, so that this device can back up without the backup key. */
export async function describeRecipient(digits: string): Promise<string> {
  const key = keyOfDigits(digits);
  return JSON.stringify({
    recipient: await recipientOf(key),
    x25519: await x25519RecipientOf(key),
    records: encodeKey(recordKeyOf(key)),
  });
}

export const recipientsIn = (key: OwnerKey | undefined): Recipients | undefined =>
  key?.recipient === undefined ? undefined : (JSON.parse(key.recipient) as Recipients);

/** Returns the key of the backups' records. Before release 0.10, a device saved only the owner key to derive it from. */
export function recordKeyIn(key: OwnerKey): RecordKey {
  const records = recipientsIn(key)?.records;
  return records === undefined ? recordKeyOfOwner(keyOfDigits(key.ownerScalar)) : decodeKey(records);
}

/** Returns the backup keys that are at hand, the current one first. */
export const keysAtHand = async (account: BackupAccount): Promise<readonly BackupKey[]> =>
  (await account.keysForRestore()).map(keyOfDigits);

/** Returns the backup key of this public owner key, if it is at hand. */
export const keyOfOwner = async (
  account: BackupAccount,
  owner: string | undefined,
): Promise<BackupKey | undefined> => (await keysAtHand(account)).find((key) => ownerNameOf(key) === owner);

/** Returns the key with which this device backs up, or did until another device replaced it. It sends no request. */
export const usedKey = async (account: BackupAccount): Promise<OwnerKey | undefined> =>
  (await account.ownerKeys()).find(({ status }) => status === 'active' || status === 'replaced');
