/** Opens backups with the keys of the `BackupAccount`. */
import type { BackupAccount } from '#client';
import { ownerOf } from '#client/internal';
import { type Id, idToBytes, Secret, toHex } from '#protocol/base';
import {
  type OpenedBackup,
  selectEarlierVersion,
  selectVersion,
} from '../../device/backups/select-version.ts';
import type { Version } from '../../storage/versions.ts';

/** @param digits a key as the `BackupAccount` gives it */
export const secretOf = (digits: string): Secret<Uint8Array> => new Secret(idToBytes(digits as Id));

/** Selects the version that the unlocked keys open. It prefers the backups of the account's current key. */
export async function selectWith(
  account: BackupAccount,
  versions: readonly Version[],
): Promise<OpenedBackup | undefined> {
  const keys = (await account.keysForRestore()).map(secretOf);
  const current = keys.find((key) => toHex(ownerOf(key).publicKey) === account.state.owner);
  const earlier = keys.filter((key) => key !== current);
  return (current && (await selectVersion(versions, current))) ?? selectEarlierVersion(versions, earlier);
}
