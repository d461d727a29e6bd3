/** Collects the keys for a printed sheet. */
import type { BackupAccount } from '#client';
import { HoldfastError } from '#protocol/base';
import { recipientOf } from '../format/key.ts';
import { now } from './clock.ts';
import { secretOf } from './files/keys.ts';

export interface NamedKey {
  readonly digits: string;
  /** The key's recipient, whose start is its name. A backup's header has it too, so a restore can name its key. */
  readonly recipient: string;
}

export interface Sheet {
  readonly current: NamedKey;
  readonly earlier: readonly NamedKey[];
  /** False if the vault has lost a record that may have held earlier keys. */
  readonly isComplete: boolean;
  readonly atMs: number;
}

/** @throws if the vault does not answer: a sheet without the earlier keys would not open the earlier backups */
export async function sheetFor(account: BackupAccount, key: string): Promise<Sheet> {
  const earlier = await earlierKeysOf(account, key);
  return {
    current: await named(key),
    earlier: await Promise.all((earlier ?? []).map(named)),
    isComplete: earlier !== undefined,
    atMs: now(),
  };
}

/** @returns undefined if the vault has lost them. The person then needs a copy of the current key all the more. */
async function earlierKeysOf(account: BackupAccount, key: string): Promise<readonly string[] | undefined> {
  const { rotation, passcode } = (await account.lastReading()) ?? {};
  // Only the passcode's record says whether there was a rotation.
  if (rotation === 'none' && !passcode?.isRecordLost) return [];
  try {
    return await (await account.vault()).earlierKeys(key);
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'record-lost') return undefined;
    throw error;
  }
}

async function named(digits: string): Promise<NamedKey> {
  return { digits, recipient: await recipientOf(secretOf(digits)) };
}
