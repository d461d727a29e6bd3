/**
 * Revokes the old keys once the new key is active: steps 4 to 8 of docs/spec/rotation.md.
 *
 * Limits with full HSM tokens: if only some are full and a node is down, the final verification can fail
 * although the old key has no slot left. A client of release 0.7 reports a rotation that has no `key-history`
 * as `interrupted`.
 */
import { fail, type HoldfastError, type Id } from '#protocol/base';
import { type Deposited, hasOpenVote, isSettled, ownerOf } from '#protocol/client';
import { isDataSlot, KEY_HISTORY, PASSCODE, SECRETS, TYPED_METHODS } from '#protocol/registration';
import { type Account, type BackupKey, inAllFleets, keeps, requireDeposited } from '../account.ts';
import type { AppSecrets } from '../attachments/app-secrets.ts';
import { waitIn } from '../causes.ts';
import { forgetChange } from '../changes/interrupted.ts';
import { addSecrets } from '../changes/secrets.ts';
import { deleteByLoginIn } from '../deletion/delete.ts';
import { cancelChanges, pendingChanges } from '../low-level/pending-changes.ts';
import { copyAccount } from '../move/move.ts';
import { type AccountItem, itemsOf } from '../reading/items.ts';
import {
  controlsAccount,
  deleteSlot,
  isMadeWith,
  isOccupied,
  overwriteVotes,
  readSlot,
  readSlots,
  type Slot,
  slotOf,
  unlessFull,
} from '../reading/slots.ts';
import type { UnfinishedFleet } from '../results.ts';
import { sleep } from '../transport/abort.ts';
import { requireConsent, unopenedAmong } from './consent.ts';
import { addEarlierKeys, carriesAll } from './earlier-keys.ts';

export interface Revocation {
  readonly home: Account;
  readonly old: BackupKey;
  /** The new key. */
  readonly key: BackupKey;
  /** The new key, and then the earlier ones. */
  readonly keys: readonly BackupKey[];
  /** The secrets before the rotation, in case the thief deletes them meanwhile. */
  readonly secrets: AppSecrets;
  readonly deleteUnopened: boolean;
  readonly dropOldestKeys: boolean;
}

const ROUNDS_MAX = 12;
/**
 * The pause that lets a node catch up. The pauses grow, and add up to more than a node's longest catch-up
 * interval.
 */
const PAUSE_MS = 400;

/** Another device wrote first, so the account must be read again. */
class Overtaken extends Error {}

/** Awaits one write, if there is any, and throws `Overtaken` if another device wrote first. */
type Write = (writing: Promise<Deposited | undefined> | Deposited | undefined) => Promise<void>;

/**
 * Drops this device's unfinished changes, so that it never resumes a change begun with the old key. It skips fleets
 * that no known key controls, because the deletion that `emptyFleet` announced there would restart its waiting
 * time.
 * @param slots the slots of all reachable fleets
 */
export async function forgetChanges(slots: readonly Slot[], revocation: Revocation): Promise<void> {
  for (const at of inAllFleets(revocation.home)) {
    const owning = slots.filter((slot) => slot.at.fleet.id === at.fleet.id && controlsAccount(slot));
    if (approverAmong(owning, revocation) === undefined) continue;
    for (const method of TYPED_METHODS) await forgetChange(at, method);
  }
}

/**
 * Revokes the old keys in the home fleet: saves the key history, invalidates open votes, deletes the old keys'
 * methods, re-encrypts the secrets, and cancels announced changes. It works even if the HSMs have no free slot.
 * (Attack: the thief fills the HSMs with new accounts, so that the old key keeps control.)
 * @returns the recovery methods that it ended
 */
export async function revokeAtHome(revocation: Revocation): Promise<readonly AccountItem[]> {
  const { home, key, keys, secrets } = revocation;
  const ended: AccountItem[] = [];
  let hasCancelled = false;
  let isFull = false;
  let mustRepeat = false;
  await repeatUntilSettled(home, revocation, async (slots, write) => {
    const { registration } = slotOf(slots, PASSCODE);
    if (!isMadeWith(registration, key))
      fail(
        'stale-generation',
        'another device has changed the passcode or the key of this account meanwhile',
      );
    const { policy } = registration.core;
    ended.push(...itemsToEnd(slots, unopenedAmong(slots, keys), revocation));
    const history = slotOf(slots, KEY_HISTORY);
    const adding = isFull ? undefined : addEarlierKeys(history, key, keys, policy);
    if (adding !== undefined) {
      const done = await unlessFull(adding);
      if (done !== undefined) return write(done);
      isFull = true;
      mustRepeat =
        history.version !== 'unused' || !(revocation.dropOldestKeys || carriesAll(registration, key, keys));
    }
    // Keep a key history that could not be replaced. It may be the only copy of the oldest keys, and gives no
    // authority.
    const mayChange = (slot: Slot): boolean => !(isFull && slot === history);

    const open = openVotes(home, slots, revocation).filter(mayChange);
    for (const slot of open) await write(overwriteVotes(slot, keys, key));
    if (open.length > 0) return;

    const foreign = slots.filter(
      (slot) => mayChange(slot) && isOccupied(slot) && !isMadeWith(slot.registration, key),
    );
    const slot = slotOf(slots, SECRETS);
    for (const foreignSlot of foreign) if (foreignSlot !== slot) await write(deleteSlot(foreignSlot, key));
    // Name the home fleet in the tombstone, so that it does not count as a removal: an unreachable fleet may
    // have more secrets.
    if (foreign.includes(slot))
      await write(addSecrets(slot, key, keys, secrets, policy) ?? deleteSlot(slot, key, home.fleet.id));
    // If the home fleet has no room, the secrets stay in their old fleet, and `emptyFleet` cannot finish
    // there.
    else if (slot.version === 'unused') await write(unlessFull(addSecrets(slot, key, keys, secrets, policy)));
    else if (!isOccupied(slot)) await write(addSecrets(slot, key, keys, secrets, policy));
    if (foreign.length > 0 || hasCancelled) return;

    // Cancel only once. Whatever is announced later was announced with a login alone, and not with the old
    // key.
    const { client } = home;
    const waiting = await pendingChanges(client, (await client.events(PASSCODE)).events);
    await cancelChanges(client, waiting, { registration, owner: ownerOf(key) });
    hasCancelled = true;
  });
  if (mustRepeat)
    fail(
      'token-full',
      'the old key has no power in this fleet any more, but it has no room for some earlier keys',
    );
  return ended;
}

/**
 * Copies what must be kept to the home fleet, and then deletes the account in another fleet. Where no known
 * key controls the account, the deletion is announced.
 * @returns the recovery methods that it ended
 * @throws `cooling-off` while that deletion waits
 */
export async function emptyFleet(at: Account, revocation: Revocation): Promise<readonly AccountItem[]> {
  const { home, key, keys } = revocation;
  const ended: AccountItem[] = [];
  await repeatUntilSettled(at, revocation, async (slots, write) => {
    const owning = slots.filter(controlsAccount);
    const approver = approverAmong(owning, revocation);
    if (owning.length > 0) {
      const unopened = unopenedAmong([await readSlot(home, SECRETS), ...slots], keys);
      ended.push(...itemsToEnd(slots, unopened, revocation));
      await copyAccount(slots, home, key);
    }
    if (approver === undefined) return deleteByLoginIn(at);
    const open = openVotes(at, slots, revocation);
    for (const slot of open) await write(overwriteVotes(slot, keys, approver));
    if (open.length > 0 || owning.length === 0) return;

    // Delete the approving key's slot last: the key can approve only while a slot names it.
    const last = owning.find(({ registration }) => keeps(registration, approver)) as Slot;
    const others = slots.filter((slot) => slot !== last && isOccupied(slot));
    for (const slot of [...others, last]) await write(deleteSlot(slot, approver, home.fleet.id));
  });
  // Confirm that the account is gone. (Attack: nodes claim, unsigned, that their release has no slot for
  // contacts. The old key would stay there.)
  if ((await at.client.hasOwner()) !== false)
    fail('no-quorum', 'too few nodes confirm that the account is gone from this fleet');
  return ended;
}

/** Describes a fleet that did not answer, or in which `emptyFleet` threw. */
export function describeUnfinished(fleet: Id, error: HoldfastError): UnfinishedFleet {
  const wait = waitIn(error);
  return { fleet, code: error.code, message: error.message, ...(wait && { secondsLeft: wait.secondsLeft }) };
}

/**
 * Picks a known key that owns one of these slots. For an empty account it picks the old key, which may have
 * begun a deposit there.
 * @returns undefined if only unknown keys own them, as when a move has left a replaced key's method behind
 */
function approverAmong(owning: readonly Slot[], { old, keys }: Revocation): BackupKey | undefined {
  if (owning.length === 0) return old;
  return keys.find((key) => owning.some(({ registration }) => keeps(registration, key)));
}

/**
 * Lists the items that the rotation ends, after checking that the person agreed to lose those in `unopened`, which
 * cannot be carried over.
 * @throws as `requireConsent`
 */
function itemsToEnd(
  slots: readonly Slot[],
  unopened: readonly Slot[],
  { key, keys, deleteUnopened }: Revocation,
): readonly AccountItem[] {
  requireConsent(unopened, deleteUnopened);
  const ends = (slot: Slot): boolean =>
    slot.method === PASSCODE || isDataSlot(slot.method)
      ? unopened.includes(slot)
      : isOccupied(slot) && !isMadeWith(slot.registration, key);
  return itemsOf(slots.filter(ends), keys);
}

/**
 * Returns the slots that must be free of open votes before the rotation is complete. Outside the home fleet
 * it skips the key history, which no longer counts, and slots that a fleet of release 0.1 lacks.
 */
function decisive(slots: readonly Slot[], { home }: Revocation): readonly Slot[] {
  return slots.filter(
    ({ at, method, reports }) => at === home || (method !== KEY_HISTORY && reports.length > 0),
  );
}

/**
 * Returns the slots whose votes must be overwritten. Votes that only a minority reports can stay, and may be
 * false reports.
 */
export function openVotes(
  { fleet }: Account,
  slots: readonly Slot[],
  revocation: Revocation,
): readonly Slot[] {
  const counted = decisive(slots, revocation);
  return isSettled(fleet, counted, counted) ? [] : counted.filter(hasOpenVote);
}

/** Reads the account and calls `correct`, until two consecutive reads need no write and show a settled state. */
async function repeatUntilSettled(
  at: Account,
  revocation: Revocation,
  correct: (slots: readonly Slot[], write: Write) => Promise<void>,
): Promise<void> {
  let before: readonly Slot[] | undefined;
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const slots = await readSlots(at);
    let hasWritten = false;
    try {
      await correct(slots, async (writing) => {
        const done = await writing;
        if (done === undefined) return;
        hasWritten = true;
        if (done.kind === 'superseded') throw new Overtaken();
        requireDeposited(done);
      });
    } catch (error) {
      if (!(error instanceof Overtaken)) throw error;
    }
    if (before !== undefined && !hasWritten) {
      if (isSettled(at.fleet, decisive(before, revocation), decisive(slots, revocation))) return;
      await sleep(PAUSE_MS * round, at.signal);
    }
    before = hasWritten ? undefined : slots;
  }
  fail('stale-generation', 'another device keeps changing this account, or too few nodes are up to date');
}
