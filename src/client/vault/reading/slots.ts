/** Reads and writes the slots of a whole account, for a move, a rotation or a deletion. Each write is a compare-and-swap. */
import { equalBytes, fail, type Id, RECORD_LOST, Secret, toHex, unlessLost } from '#protocol/base';
import {
  type Deposited,
  type FromSnapshot,
  isSettled,
  type Owner,
  openKept,
  ownerOf,
  type SlotStatus,
  type SlotVersion,
  type Status,
  versionOf,
} from '#protocol/client';
import {
  ALL_METHODS,
  isRemoval,
  KEY_HISTORY,
  PASSCODE,
  type Policy,
  type RecoveryMethodId,
  type Registration,
  UNLIMITED_GUESSES,
} from '#protocol/registration';
import { publicKeyOf } from '#protocol/statements';
import { type Account, type BackupKey, inAllFleets, keeps, skipFleet } from '../account.ts';
import type { SwapOptions } from '../low-level/options.ts';
import { withinLimits } from '../low-level/tenant-limits.ts';
import { fleetForClosing } from '../move/tombstones.ts';
import { sleep } from '../transport/abort.ts';
import { readAll } from '../transport/read-all.ts';

/** One slot of an account in one fleet. */
export interface Slot {
  readonly at: Account;
  readonly method: RecoveryMethodId;
  /** Undefined if the slot is empty, or its record is lost. */
  readonly registration: Registration | undefined;
  /** The active generation, which may be that of a deletion. */
  readonly generation: number;
  /** The version that a compare-and-swap on this slot must name. */
  readonly version: SlotVersion;
  /** True if the nodes' counters show a registration, but they have lost its record. */
  readonly isLost: boolean;
  /** Set if the nodes have agreed that the slot is locked. */
  readonly isLocked?: boolean;
  /** Set for a passcode from before the fleet was restored. */
  readonly fromSnapshot?: FromSnapshot | undefined;
  /**
   * True if the method was removed: the slot has a tombstone that was not written by a move, or merely to
   * invalidate open votes.
   */
  readonly isRemoved: boolean;
  /** The id of the fleet that the account has moved to, according to the slot's tombstone. */
  readonly movedTo?: string | undefined;
  /** The status from each node. Empty if the record is lost, or the nodes run a release without this slot. */
  readonly reports: readonly Status[];
  /** The status response from which the other fields are derived. */
  readonly status: SlotStatus;
}

const LOST: SlotStatus = { reports: [], locked: false, lost: true };

/**
 * Pauses between tries to read a slot whose coordinator missed the latest registration. Each try uses the
 * next node.
 */
const CATCH_UP_PAUSES_MS = [0, 0, 500, 2000];

/**
 * Reads one slot, and retries through other nodes while their answers disagree.
 * @throws `no-quorum` unless a quorum signs that no later registration is active
 */
export function readSlot(at: Account, method: RecoveryMethodId): Promise<Slot> {
  return slotFrom(at, method, at.client.status(method), CATCH_UP_PAUSES_MS);
}

/** Like `readSlot`, but only for detecting changes: the result may have the reports of just a quorum of nodes. */
export function readSlotFromQuorum(at: Account, method: RecoveryMethodId): Promise<Slot> {
  return slotFrom(at, method, at.client.quorumStatus(method), CATCH_UP_PAUSES_MS);
}

async function slotFrom(
  at: Account,
  method: RecoveryMethodId,
  reading: Promise<SlotStatus>,
  pausesMs: readonly number[],
): Promise<Slot> {
  const status = await reading.catch(unlessLost);
  const generation = status?.registration?.generation ?? 0;
  // Nodes of release 0.1 give no reports for a slot that they lack.
  const version = status?.reports.length === 0 ? 'unused' : status && versionOf(at, status);
  if (status === undefined || version === 'lost') {
    const lost = { registration: undefined, version: 'lost', isLost: true, isRemoved: false } as const;
    return { at, method, generation, ...lost, reports: [], status: status ?? LOST };
  }
  if (version !== undefined) {
    const registration = status.registration?.core.tombstone ? undefined : status.registration;
    const isRemoved = isRemoval(status.registration);
    const { reports, locked: isLocked, fromSnapshot } = status;
    const tombstone = registration || isRemoved ? undefined : status.registration;
    const movedTo = tombstone && toHex(tombstone.core.credential);
    return {
      at,
      method,
      registration,
      generation,
      version,
      isLost: false,
      isLocked,
      fromSnapshot,
      isRemoved,
      movedTo,
      reports,
      status,
    };
  }
  const [pauseMs, ...later] = pausesMs;
  if (pauseMs === undefined)
    fail('no-quorum', `the nodes that answer disagree about the latest ${method.kind}`);
  at.client.switchCoordinator();
  await sleep(pauseMs, at.signal);
  return slotFrom(at, method, at.client.status(method), later);
}

/** Reads a slot like `readSlot`, but throws `record-lost` if its record is lost. */
export async function readRecord(at: Account, method: RecoveryMethodId): Promise<Slot> {
  const slot = await readSlot(at, method);
  return slot.isLost ? fail('record-lost', RECORD_LOST) : slot;
}

/**
 * Reads all slots of an account in one fleet. It reads the passcode last: a rotation changes that first, so
 * no other slot of the result can belong to a later key.
 * @returns all slots, the passcode first
 */
export async function readSlots(at: Account): Promise<readonly Slot[]> {
  const others = await readAll([...OTHER_METHODS, KEY_HISTORY], (method) => readSlot(at, method));
  return [await readSlot(at, PASSCODE), ...others];
}

export const OTHER_METHODS = ALL_METHODS.filter((method) => method !== PASSCODE);

/**
 * Picks one method's slot from the result of `readSlots`.
 * @param slots all slots of one fleet
 */
export const slotOf = (slots: readonly Slot[], method: RecoveryMethodId): Slot =>
  slots.find((slot) => slot.method === method) as Slot;

export const isOccupied = ({ registration, isLost }: Slot): boolean => registration !== undefined || isLost;

/**
 * Tells whether a slot has a recovery method or secrets. The slot of the earlier keys gives no control over
 * the account.
 */
export const controlsAccount = (slot: Slot): boolean => isOccupied(slot) && slot.method !== KEY_HISTORY;

/**
 * Tells whether a rotation is complete although the account has no key history, as happens when the HSMs are
 * full. No slot may have open votes. (Attack: the thief gets votes before the new passcode is active, and the
 * rotation is interrupted right after that.)
 * @param slots of one fleet, from `readSlots`
 */
export function isSettledWithoutHistory(slots: readonly Slot[]): boolean {
  const history = slotOf(slots, KEY_HISTORY);
  const others = slots.filter((slot) => slot !== history);
  return history.version === 'unused' && isSettled(history.at.fleet, others, others);
}

export const namesOwner = ({ registration }: Slot, { publicKey }: Owner): boolean =>
  registration !== undefined && equalBytes(registration.core.ownerKey, publicKey);

/**
 * Tells whether an owner key is that of the current passcode. Without a passcode, it is true for every key. The
 * client must check this, because nodes also accept the approvals of a replaced key.
 */
export const isCurrentOwner = (current: Slot | undefined, owner: Owner): boolean =>
  current?.registration === undefined || namesOwner(current, owner);

/**
 * Returns the slot of the current passcode, which determines the current key. A passcode in a retiring fleet
 * is older than one in an active fleet.
 */
export function currentPasscodeAmong(slots: readonly Slot[]): Slot | undefined {
  const passcodes = slots.filter((slot) => slot.method === PASSCODE && isOccupied(slot));
  return passcodes.sort((a, b) => byAge(a.at, b.at))[0];
}

/**
 * Reads the slot that `currentPasscodeAmong` would pick. It asks an older fleet only if the newer ones have
 * no passcode, or do not answer.
 */
export async function readCurrentPasscode(account: Account): Promise<Slot | undefined> {
  for (const at of [...inAllFleets(account)].sort(byAge)) {
    const reading = readSlot(at, PASSCODE);
    const slot = await (at === account ? reading : reading.catch(skipFleet(at)));
    if (slot && isOccupied(slot)) return slot;
  }
  return undefined;
}

/**
 * Checks that the account has not moved to a fleet that this vault's entry lacks. Such an account would
 * wrongly look empty here.
 * @throws `unreachable` if it has
 */
export function requireKnownFleets(slots: readonly Slot[]): void {
  const hasLeft = ({ at, method, movedTo }: Slot): boolean =>
    method === PASSCODE &&
    movedTo !== undefined &&
    !inAllFleets(at).some(({ fleet }) => fleet.id === movedTo);
  if (currentPasscodeAmong(slots) === undefined && slots.some(hasLeft))
    fail('unreachable', 'the account has moved to a fleet that this connection does not know: connect again');
}

/** Sorts the active fleets first, and then the retiring ones, starting with the one that began to retire last. */
const byAge = (a: Account, b: Account): number =>
  a.isActive || b.isActive ? Number(b.isActive) - Number(a.isActive) : b.listed.since - a.listed.since;

/**
 * Tells whether the account has no recovery method or secrets in this fleet. Reading the slots also
 * re-uploads records that a restored fleet lacks.
 * @throws `no-quorum` if the nodes cannot tell
 */
export async function isEmpty(account: Account): Promise<boolean> {
  for (const method of ALL_METHODS) if (isOccupied(await readSlot(account, method))) return false;
  return true;
}

export const isCodeSlot = ({ kind }: RecoveryMethodId): boolean =>
  kind === 'recovery-code' || kind === 'contacts';

/**
 * Tells whether the owner has removed the recovery code or the contacts, which supersedes those in older
 * fleets. This does not apply to secrets, which are never dropped unread, or to passkeys, which have no fixed
 * slot.
 *
 * Limits: a client of release 0.4 that overwrites open votes leaves a tombstone that looks like a removal. If
 * an account was deleted and then gets a new passcode in the same fleet, its earlier removals there apply
 * again.
 */
export const endsOriginals = (slot: Slot): boolean => isCodeSlot(slot.method) && slot.isRemoved;

export const registrationsOf = (slots: readonly Slot[]): readonly Registration[] =>
  slots.flatMap(({ registration }) => registration ?? []);

/**
 * Tells whether a registration was made by somebody who has this key. The owner key alone proves nothing,
 * because anybody can name a public key.
 */
export function isMadeWith(
  registration: Registration | undefined,
  key: BackupKey,
): registration is Registration {
  return registration !== undefined && unlockScalarOf(registration, key) !== undefined;
}

/** Decrypts the private unlock key of a registration. @returns undefined unless it was made with this key */
export function unlockScalarOf(registration: Registration, key: BackupKey): Secret<Uint8Array> | undefined {
  const { unlockKey, kdf, secret, kept } = registration.core;
  const opened = openKept(key, { slot: registration.slot, unlockKey, salt: kdf.salt, secret }, kept);
  if (opened === undefined || !keeps(registration, key)) return undefined;
  // Check that the decrypted bytes are valid scalars. A thief may have stored others, and every later use
  // would throw.
  const [unlock, oprf] = [opened.unlock, opened.oprfKey].map(pointOf);
  const isValid = oprf !== undefined && unlock !== undefined && equalBytes(unlock, unlockKey);
  return isValid ? opened.unlock : undefined;
}

function pointOf(scalar: Secret<Uint8Array>): Uint8Array | undefined {
  try {
    return publicKeyOf(scalar);
  } catch {
    return undefined;
  }
}

export function copyWithinLimits(
  old: Registration,
  deposit: (old: Registration) => Promise<Deposited>,
): Promise<Deposited> {
  return withinLimits(old.core.policy, (policy) => deposit({ ...old, core: { ...old.core, policy } }));
}

type Target = Pick<Slot, 'at' | 'method' | 'version'>;

/**
 * Returns the options for a compare-and-swap that is one step of a longer call. The write is not saved for
 * resuming: only that call can repeat it.
 */
export const swapOf = ({ version }: Target): SwapOptions => ({ replaces: version, isTransient: true });

/**
 * Writes a slot that only carries data. Its input is random and is discarded, so the slot cannot recover the
 * key.
 */
export function writeData(
  slot: Target,
  key: BackupKey,
  credential: Uint8Array,
  policy: Policy,
): Promise<Deposited> {
  const { client, tools } = slot.at;
  const options = { kdf: { kind: 'none' }, credential, ...swapOf(slot) } as const;
  return withinLimits({ ...policy, guesses: UNLIMITED_GUESSES }, (allowed) =>
    client.deposit(slot.method, key, new Secret(tools.random(32)), { ...options, policy: allowed }),
  );
}

/**
 * Awaits an optional write, and tolerates a full HSM. One node's `token-full` refusal is enough, because the
 * other nodes may be down.
 * @returns undefined if the write has failed, and a node had no room for the slot
 */
export async function unlessFull(writing: Promise<Deposited> | undefined): Promise<Deposited | undefined> {
  const done = await writing;
  const refusals = done !== undefined && 'refusals' in done ? done.refusals : [];
  return refusals.some(({ refusal }) => refusal.refused === 'token-full') ? undefined : done;
}

/**
 * Writes a copy of a registration into this slot, with new shares. The same passcode or code opens the copy.
 */
export function writeCopy(slot: Target, registration: Registration, key: BackupKey): Promise<Deposited> {
  return copyWithinLimits(registration, (old) =>
    slot.at.client.depositAgain(slot.method, old, key, undefined, swapOf(slot)),
  );
}

export function deleteSlot(slot: Target, approver: BackupKey, movedTo?: Id): Promise<Deposited> {
  const options = { owner: ownerOf(approver), ...swapOf(slot), ...(movedTo && { movedTo }) };
  return slot.at.client.remove(slot.method, options);
}

/**
 * Overwrites a slot so that its open votes can no longer be activated. The account's owner keys stay the
 * same, because nodes remove no owner key while another slot has open votes. The recovery method keeps
 * working only if one of `keys` made it, and the fleet is active.
 */
export function overwriteVotes(
  slot: Slot,
  keys: readonly BackupKey[],
  approver: BackupKey,
): Promise<Deposited> {
  if (slot.registration === undefined)
    return deleteSlot(slot, approver, fleetForClosing(slot.at.fleet.id, slot.isRemoved));
  const { at, registration } = slot;
  const maker = keys.find((key) => isMadeWith(registration, key));
  if (maker !== undefined && at.isActive) return writeCopy(slot, registration, maker);
  return writePlaceholder(slot, registration, ownerOf(approver));
}

/** Writes a placeholder: a registration that names the same owner key, but that no input opens. */
export function writePlaceholder(slot: Target, registration: Registration, owner: Owner): Promise<Deposited> {
  return copyWithinLimits(registration, (old) =>
    slot.at.client.depositPlaceholder(old, { owner, ...swapOf(slot) }),
  );
}
