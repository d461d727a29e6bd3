/**
 * Moves ways in to another fleet. This takes the backup key, and not the passcode or code. The command and
 * the web client use it.
 */

import { type ActiveWay, ownerOf, PASSCODE, type PasskeyClient, type VaultClient, type WayIn } from '#client';
import { fail } from '#protocol/base';
import { type BackupKey, recipientOf } from '../../format/key.ts';
import { opensKeyOf } from '../account/account.ts';
import type { ExpectDeposited } from '../account/deposit.ts';
import { expectDeposited, makeNote } from '../account/deposit-outcome.ts';
import { wayName } from '../format.ts';
import type { Log } from '../ui.ts';

interface KeyWithRecipient {
  readonly key: BackupKey;
  readonly recipient: string;
}

interface CopyResult {
  readonly copied: readonly WayIn[];
  /** Ways in that open another backup key, such as a recovery code from before `passcode set --new-key`. */
  readonly others: readonly WayIn[];
}

/**
 * Moves every way in that opens this backup key. If it is interrupted, the next call continues it.
 * @param onCopied lets the device use the new fleet, before anything is deleted in the old one
 * @throws as `copyAll`
 */
export async function moveAll(
  source: PasskeyClient,
  target: VaultClient,
  key: BackupKey,
  onCopied: (recipient: string) => Promise<unknown>,
  log: Log,
  expect: ExpectDeposited = expectDeposited,
): Promise<CopyResult> {
  const recipient = await recipientOf(key);
  const result = await copyAll(source, target, { key, recipient }, log);
  if (result.copied.length > 0) await onCopied(recipient);
  for (const way of result.copied.toReversed()) {
    log(`deleting the backup key under your ${wayName(way)} in the old fleet`);
    expect(await source.remove(way, { owner: ownerOf(key), movedTo: target.fleet }));
  }
  return result;
}

/**
 * Copies every way in that opens this backup key.
 * @throws `not-allowed` if the account has another one now
 */
async function copyAll(
  source: PasskeyClient,
  target: VaultClient,
  opened: KeyWithRecipient,
  log: Log,
): Promise<CopyResult> {
  const { publicKey } = ownerOf(opened.key);
  const held = await source.activeWays();
  const isOwn = ({ registration }: ActiveWay) => opensKeyOf(registration, publicKey);
  if (held.length === 0) return { copied: [], others: [] };
  const there = await target.registration(PASSCODE);
  const passcode =
    there === undefined ? held.find(({ way }) => way === PASSCODE) : { way: PASSCODE, registration: there };
  if (!(passcode === undefined ? held.some(isOwn) : isOwn(passcode)))
    fail('not-allowed', 'this account has another backup key: nothing was moved, and nothing was deleted');
  const own = held.filter(isOwn);
  // The passcode comes first, because nodes take no recovery code before it.
  for (const one of own) await copyOne(target, one, opened, log);
  return {
    copied: own.map(({ way }) => way),
    others: held.filter((one) => !isOwn(one)).map(({ way }) => way),
  };
}

/**
 * Copies one way in. Keeps what an interrupted move has deposited: the same backup key, and maybe a passcode
 * that was changed since.
 */
export async function copyOne(
  target: VaultClient,
  { way, registration }: ActiveWay,
  { key, recipient }: KeyWithRecipient,
  log: Log,
): Promise<void> {
  const there = await target.registration(way);
  if (there !== undefined) {
    if (opensKeyOf(there, ownerOf(key).publicKey)) return;
    fail(
      'not-allowed',
      `the new fleet holds something else under your ${wayName(way)}: nothing was moved, and nothing was deleted`,
    );
  }
  log(`depositing the backup key with the new fleet under the same ${wayName(way)}`);
  const note = makeNote(recipient);
  const outcome = await target.depositAgain(way, registration, key, note);
  expectDeposited(outcome, outcome.kind === 'deposited' ? outcome.note : note);
}
