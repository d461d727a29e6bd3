/**
 * Moves a whole account out of retiring fleets (docs/spec/protocol.md, "Moving without the passcode"). It
 * copies everything before it deletes anything, and keeps no state: after an interruption, the next call sees
 * what is left.
 */

import { equalBytes, fail, HoldfastError, type Id, RECORD_LOST } from '#protocol/base';
import { type Deposited, failInDoubt } from '#protocol/client';
import { isDataSlot, KEY_HISTORY, PASSCODE, type Registration, SECRETS } from '#protocol/registration';
import { type Account, type BackupKey, requireDeposited } from '../account.ts';
import { withEarlierKeys } from '../attachments/key-history.ts';
import { addSecrets, secretsIn } from '../changes/secrets.ts';
import { type AccountItem, itemsOf } from '../reading/items.ts';
import {
  deleteSlot,
  endsOriginals,
  isCodeSlot,
  isMadeWith,
  isOccupied,
  readSlot,
  readSlots,
  registrationsOf,
  type Slot,
  slotOf,
  unlessFull,
  writeCopy,
} from '../reading/slots.ts';
import type { MoveOptions } from '../results.ts';
import { unopenedAmong } from '../rotation/consent.ts';
import { addEarlierKeys, carriesAll } from '../rotation/earlier-keys.ts';
import { claimOlderFleets, isClaim } from './admission.ts';
import { beginWithCopy } from './first-copy.ts';

/** The result of `Vault.move`. */
export interface Moved {
  /** The id of the fleet that has the account now. */
  readonly fleet: Id;
  /** The items that this call moved, each with the fleet that it came from. */
  readonly moved: readonly AccountItem[];
  /** The items that this call deleted without copying them, because of `endSuperseded`. */
  readonly ended: readonly AccountItem[];
  /**
   * The items that stay in a retiring fleet, and are lost when it is retired. They belong to another key, or
   * conflict with items in the new fleet.
   */
  readonly left: readonly AccountItem[];
  /**
   * The recovery code and contacts among `left` that a newer fleet has removed or replaced. They still work, because
   * the fleets cannot tell which came last. Ask the person, and call again with `endSuperseded`.
   */
  readonly superseded: readonly AccountItem[];
}

export async function move(account: Account, key: BackupKey, options: MoveOptions): Promise<Moved> {
  return moveTo(await account.home(), key, options).catch((error: unknown) => {
    const isRefusal = error instanceof HoldfastError && ['not-allowed', 'record-lost'].includes(error.code);
    if (isRefusal) throw error;
    return failInDoubt(error);
  });
}

async function moveTo(
  home: Account,
  key: BackupKey,
  { beforeDeletion, endSuperseded }: MoveOptions,
): Promise<Moved> {
  await prepareAdmission(home, key);
  const deletable: Slot[] = [];
  const left: Slot[] = [];
  const superseded: Slot[] = [];
  const sources: (readonly Slot[])[] = [];
  for (const from of home.elsewhere('retiring')) {
    const source = await readSlots(from);
    sources.push(source);
    const occupied = source.filter(isOccupied);
    const isOwned = occupied.some(({ method }) => method !== KEY_HISTORY);
    // Skip a fleet that the account has left, unless it still has this key's key history, which clients of release
    // 0.4 leave behind.
    if (!isOwned && !isMadeWith(slotOf(source, KEY_HISTORY).registration, key)) continue;
    if (occupied.some(({ isLost }) => isLost)) fail('record-lost', RECORD_LOST);
    const done = await copyAccount(source, home, key, sources.slice(0, -1));
    const mayGo = endSuperseded ? [...done.copied, ...done.superseded] : done.copied;
    const unneeded = occupied.filter((slot) => mayGo.includes(slot) || isClaim(slot, key));
    if (unneeded.some(({ method }) => method !== KEY_HISTORY)) deletable.push(...unneeded);
    superseded.push(...done.superseded);
    left.push(...occupied.filter((slot) => !unneeded.includes(slot)));
  }
  // Delete the key history first and the passcode last: the key can approve only while another slot names it.
  for (const slot of [...deletable].reverse()) {
    await beforeDeletion?.(slot.method.kind);
    requireDeposited(await deleteSlot(slot, key, home.fleet.id));
  }
  const moved = deletable.filter((slot) => !superseded.includes(slot) && !isClaim(slot, key));
  return {
    fleet: home.fleet.id,
    moved: itemsOf(moved, [key]),
    ended: endSuperseded ? itemsOf(superseded, [key]) : [],
    superseded: endSuperseded ? [] : itemsOf(superseded, [key]),
    left: itemsOf(left, [key]),
  };
}

async function prepareAdmission(home: Account, key: BackupKey): Promise<void> {
  const retiring = home.elsewhere('retiring');
  if (retiring.length < 2 || isOccupied(await readSlot(home, PASSCODE))) return;
  const slots: Slot[] = [];
  for (const at of retiring) slots.push(...(await readSlots(at)));
  await claimOlderFleets(slots, key, withEarlierKeys([key], registrationsOf(slots)));
}

/**
 * Copies this key's slots from one fleet to the home fleet. If the key already has the same slot in the home fleet,
 * that version is newer and is kept.
 * @param source the source fleet's slots, from `readSlots`
 * @param between the slots of each retiring fleet that is newer than the source
 * @returns the source slots that the home fleet now has, and those that a newer fleet has removed or replaced
 * @throws `not-allowed` unless the account's passcode has this key
 */
export async function copyAccount(
  source: readonly Slot[],
  home: Account,
  key: BackupKey,
  between: readonly (readonly Slot[])[] = [],
): Promise<{ copied: readonly Slot[]; superseded: readonly Slot[] }> {
  let target = await readSlots(home);
  const passcode = slotOf(target, PASSCODE).registration ?? slotOf(source, PASSCODE).registration;
  if (passcode === undefined)
    fail('not-allowed', 'an account begins with a passcode: store this key under one in the new fleet first');
  if (!isMadeWith(passcode, key))
    fail('not-allowed', 'this account has another backup key: nothing was moved, and nothing was deleted');
  const { policy } = passcode.core;
  const keys = withEarlierKeys([key], registrationsOf([...target, ...source]));
  const write = async (slot: Slot, writing: Promise<Deposited | undefined> | undefined): Promise<void> => {
    const done = await writing;
    if (done === undefined) return;
    requireDeposited(done);
    const written = await readSlot(home, slot.method);
    target = target.map((other) => (other === slot ? written : other));
  };

  // Ignore fleets where the account was deleted: their tombstones belong to an earlier account.
  const newer = [target, ...between].filter((slots) => !slotOf(slots, PASSCODE).isRemoved).flat();
  const successorsOf = ({ method }: Slot): readonly Slot[] => newer.filter((slot) => slot.method === method);
  const made = source.filter(({ registration }) => isMadeWith(registration, key));
  const superseded = made.filter(
    (slot) => successorsOf(slot).some(endsOriginals) || isReplacedBy(slot, slotOf(target, slot.method), key),
  );
  const own = made.filter((slot) => !superseded.includes(slot));
  const stay: Slot[] = [];
  for (const slot of own.filter(({ method }) => !isDataSlot(method))) {
    const registration = slot.registration as Registration;
    const place = placeFor(registration, slotOf(target, slot.method), target, successorsOf(slot));
    if (place !== undefined && !isOccupied(place))
      await write(
        place,
        slot.method === PASSCODE ? beginWithCopy(place, slot, key) : writeCopy(place, registration, key),
      );
    else if (!isMadeWith(place?.registration, key)) stay.push(slot);
  }

  const history = slotOf(target, KEY_HISTORY);
  const adding = addEarlierKeys(history, key, keys, policy);
  await write(history, carriesAll(passcode, key, keys) ? unlessFull(adding) : adding);

  const from = slotOf(source, SECRETS);
  const to = slotOf(target, SECRETS);
  const secrets = secretsIn(from, keys);
  if (unopenedAmong([to, from], keys).length > 0) stay.push(from);
  const isWritable = !isOccupied(to) || secretsIn(to, keys) !== undefined;
  if (secrets !== undefined && isWritable) await write(to, addSecrets(to, key, keys, secrets, policy));
  return { copied: own.filter((slot) => !stay.includes(slot)), superseded };
}

/**
 * Tells whether this key has stored a newer code or contact list in the other slot. A mere copy has the same
 * unlock key as its original.
 */
function isReplacedBy(
  { method, registration }: Slot,
  { registration: other }: Slot,
  key: BackupKey,
): boolean {
  if (!isCodeSlot(method) || registration === undefined || !isMadeWith(other, key)) return false;
  return !equalBytes(registration.core.unlockKey, other.core.unlockKey);
}

/**
 * Chooses the slot for a copy in the new fleet. A passkey may need a different slot, because a passkey added in the
 * new fleet may occupy its original one.
 */
function placeFor(
  { core }: Registration,
  same: Slot,
  target: readonly Slot[],
  successors: readonly Slot[],
): Slot | undefined {
  if (same.method.kind !== 'passkey') return same;
  const places = [same, ...target.filter(({ method }) => method.kind === 'passkey')];
  const copy = places.find(
    ({ registration }) => registration && equalBytes(registration.core.unlockKey, core.unlockKey),
  );
  // Do not copy a passkey that the owner may have removed: a deletion does not say which passkey it was. An
  // occupied slot may have had a deletion if its generation is 3 or more (copy, deletion, another passkey).
  const mayBeRemoved = successors.some((slot) => (isOccupied(slot) ? slot.generation >= 3 : slot.isRemoved));
  return copy ?? (mayBeRemoved ? undefined : places.find((slot) => !isOccupied(slot)));
}
