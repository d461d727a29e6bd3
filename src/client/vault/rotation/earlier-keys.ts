/** Reads and writes the earlier backup keys of an account (docs/spec/rotation.md). */
import { fail, RECORD_LOST } from '#protocol/base';
import type { Deposited } from '#protocol/client';
import { KEY_HISTORY, PASSCODE, type Policy, type Registration } from '#protocol/registration';
import {
  type Account,
  type BackupKey,
  inAllFleets,
  refuseKey,
  requireDeposited,
  skipFleet,
} from '../account.ts';
import {
  distinctKeys,
  EARLIER_KEYS_MAX,
  sealKeyHistory,
  withEarlierKeys,
} from '../attachments/key-history.ts';
import { requireKey } from '../changes/require-key.ts';
import { isMadeWith, readSlot, registrationsOf, type Slot, unlessFull, writeData } from '../reading/slots.ts';

/**
 * Reads the keys that this key has replaced, newest first.
 * @throws `not-allowed` unless this key has a passcode or a history
 */
export async function readEarlierKeys(account: Account, key: BackupKey): Promise<readonly BackupKey[]> {
  const slots: Slot[] = [];
  const isOwn = ({ registration }: Slot): boolean => isMadeWith(registration, key);
  for (const at of inAllFleets(account)) {
    try {
      slots.push(await readSlot(at, PASSCODE), await readSlot(at, KEY_HISTORY));
    } catch (error) {
      if (!slots.some(isOwn)) throw error;
      skipFleet(at)(error);
    }
    // Stop at this key's history, which lists all earlier keys.
    if (slots.some((slot) => slot.method === KEY_HISTORY && isOwn(slot))) break;
  }
  const earlier = withEarlierKeys([key], registrationsOf(slots)).slice(1);
  if (earlier.length > 0) return earlier;
  if (slots.some(({ isLost }) => isLost)) fail('record-lost', RECORD_LOST);
  return slots.some(isOwn) ? [] : refuseKey();
}

/**
 * Checks that the nodes run a release that has the slot for the key history.
 * @throws `not-allowed` unless the nodes know the slot
 */
export function requireKeyHistory({ reports, isLost }: Slot): void {
  if (reports.length === 0 && !isLost)
    fail(
      'not-allowed',
      'these nodes run a release before 0.5, which keeps no earlier keys: tell the operator',
    );
}

/**
 * Adds earlier keys to this key's key history.
 * @param earlier the keys to add, newest first
 * @returns undefined if the key history already has them
 */
export function addEarlierKeys(
  slot: Slot,
  key: BackupKey,
  earlier: readonly BackupKey[],
  policy: Policy,
): Promise<Deposited> | undefined {
  const own: Registration[] = isMadeWith(slot.registration, key) ? [slot.registration] : [];
  const stored = withEarlierKeys([key], own);
  const wanted = distinctKeys([...stored, ...earlier]).slice(1, 1 + EARLIER_KEYS_MAX);
  if (wanted.length === stored.length - 1) return undefined;
  return writeHistory(slot, key, wanted, policy);
}

/**
 * Adds keys that were replaced without a fleet to the key history, so that later rotations carry them on.
 * @throws `not-allowed` unless this key is stored under a passcode
 */
export async function keepEarlierKeys(
  account: Account,
  key: BackupKey,
  earlier: readonly BackupKey[],
): Promise<void> {
  const policy = await requireKey(account, key);
  const done = await addEarlierKeys(await readSlot(account, KEY_HISTORY), key, earlier, policy);
  if (done !== undefined) requireDeposited(done);
}

function writeHistory(
  slot: Slot,
  key: BackupKey,
  earlier: readonly BackupKey[],
  policy: Policy,
): Promise<Deposited> {
  requireKeyHistory(slot);
  const { client, tools } = slot.at;
  return writeData(slot, key, sealKeyHistory(key, client.slot(KEY_HISTORY), earlier, tools.random), policy);
}

/**
 * Tells whether the passcode's registration contains all of these earlier keys, so that the account needs no
 * key history.
 */
export function carriesAll(passcode: Registration, key: BackupKey, keys: readonly BackupKey[]): boolean {
  const carried = withEarlierKeys([key], [passcode]);
  return distinctKeys([...carried, ...keys]).length === carried.length;
}

/**
 * Writes the key history under the key that is about to be replaced. The next passcode cannot carry all
 * earlier keys, and the current passcode may be the only place that has the oldest.
 * @param slots the slots to collect earlier keys from. The history gets only keys that this key can already
 *   decrypt, because a thief has this key.
 * @returns false if the HSM tokens have no room for it
 */
export async function beginHistory(
  history: Slot,
  key: BackupKey,
  slots: readonly Slot[],
  policy: Policy,
): Promise<boolean> {
  const earlier = withEarlierKeys([key], registrationsOf(slots)).slice(1, 1 + EARLIER_KEYS_MAX);
  const done = await unlessFull(writeHistory(history, key, earlier, policy));
  if (done !== undefined) requireDeposited(done);
  return done !== undefined;
}
