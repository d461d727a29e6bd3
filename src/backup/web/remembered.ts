/** Stores what this browser remembers for each backup key. None of it opens a backup. */

import { ownerOf, type Vault } from '#client';
import { fromBase64url, Secret, toBase64url } from '#protocol/base';
import { hash } from '../../backup/format/hashes.ts';
import { depositAt } from '../device/account/account.ts';
import type { Deposit } from '../format/header.ts';
import { type BackupKey, recipientOf } from '../format/key.ts';
import { type RecordKey, recordKeyOf } from '../format/record.ts';
import type { AccountDetails } from './details.ts';

type Item = '' | '-records' | '-last' | '-unchecked';

export interface LastBackup {
  readonly atMs: number;
  readonly files: number;
  readonly bytes: number;
}

/** Each backup key has its own owner key. So nothing is found once the vault has got another backup key. */
function nameOf(of: AccountDetails | BackupKey, item: Item): string {
  const ownerKey = of instanceof Secret ? ownerOf(of).publicKey : of.registration?.core.ownerKey;
  return `backup-${ownerKey && hash(ownerKey)}${item}`;
}

const load = (account: AccountDetails, item: Item): string | undefined =>
  localStorage.getItem(nameOf(account, item)) ?? undefined;

const parse = <T>(text: string | undefined): T | undefined => (text ? (JSON.parse(text) as T) : undefined);

/** Returns what the next backup needs. It is undefined until the vault was opened in this browser. */
export const rememberedBackup = (account: AccountDetails): Deposit | undefined => parse(load(account, ''));

/** Returns the key with which this browser vouches for its backups. Earlier releases did not store it. */
export function rememberedRecordKey(account: AccountDetails): RecordKey | undefined {
  const text = load(account, '-records');
  return text ? new Secret(fromBase64url(text)) : undefined;
}

/**
 * New backups in this browser are encrypted for this key.
 * @returns undefined if the vault's keys may be out of date: whoever held newer ones back might know the key
 *   that came over them
 */
export async function rememberBackup(vault: Vault, key: BackupKey): Promise<Deposit | undefined> {
  if (vault.learned?.stale.length) return undefined;
  const backup = depositAt(vault, await recipientOf(key));
  localStorage.setItem(nameOf(key, ''), JSON.stringify(backup));
  localStorage.setItem(nameOf(key, '-records'), toBase64url(recordKeyOf(key).reveal()));
  return backup;
}

/** No more backups are made here for the key that this account had when it was read. */
export const forgetBackup = (account: AccountDetails): void => localStorage.removeItem(nameOf(account, ''));

export const lastBackup = (account: AccountDetails): LastBackup | undefined => parse(load(account, '-last'));

export const rememberLastBackup = (account: AccountDetails, last: LastBackup): void =>
  localStorage.setItem(nameOf(account, '-last'), JSON.stringify(last));

/** Whether a recovery code was made here, and the person has not shown that they wrote it down. */
export const isCodeUnchecked = (account: AccountDetails): boolean => load(account, '-unchecked') === 'true';

export const setCodeUnchecked = (of: AccountDetails | BackupKey, isUnchecked: boolean): void =>
  localStorage.setItem(nameOf(of, '-unchecked'), String(isUnchecked));
