/** Deposits that the command and the web client make alike. It uses no Node API. */
import {
  type Deposited,
  type DepositOptions,
  type Policy,
  RECOVERY_CODE,
  readRecoveryCode,
  UNLIMITED_GUESSES,
  type VaultClient,
  type WayIn,
} from '#client';
import type { Secret } from '#protocol/base';
import { type BackupKey, recipientOf } from '../../format/key.ts';
import { expectDeposited, makeNote } from './deposit-outcome.ts';

/** Throws unless the deposit with this note, or the deletion, is active. The page has its own words for that. */
export type ExpectDeposited = (outcome: Deposited, note?: string) => unknown;

/** Deposits the key under a new note, and returns only if that deposit is active. */
export async function depositKey(
  client: VaultClient,
  way: WayIn,
  key: BackupKey,
  input: Secret<Uint8Array>,
  options: DepositOptions = {},
  expect: ExpectDeposited = expectDeposited,
): Promise<void> {
  const note = makeNote(await recipientOf(key));
  expect(await client.deposit(way, key, input, { ...options, note }), note);
}

/** @param policy gives the waiting times that the owner chose. Guesses at a code have no limit. */
export function depositRecoveryCode(
  client: VaultClient,
  key: BackupKey,
  code: string,
  policy: Policy,
  expect?: ExpectDeposited,
): Promise<void> {
  const options = { policy: { ...policy, guesses: UNLIMITED_GUESSES }, kdf: { kind: 'none' } } as const;
  return depositKey(client, RECOVERY_CODE, key, readRecoveryCode(code), options, expect);
}
