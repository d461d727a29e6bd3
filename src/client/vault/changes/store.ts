/** Stores a key under a passcode, a recovery code or a passkey. `Vault` documents these calls. */

import { equalBytes, fail, HoldfastError, Secret, toHex, unlessLost, withoutInvisible } from '#protocol/base';
import {
  credibleMax,
  type Deposited,
  failInDoubt,
  type Input,
  type Owner,
  ownerFrom,
  ownerOf,
  ownerScalar,
  readRecoveryCode,
  type UnreportedOwner,
} from '#protocol/client';
import {
  KDF_MIN,
  PASSCODE,
  PASSKEYS,
  type Policy,
  RECOVERY_CODE,
  type Registration,
  UNLIMITED_GUESSES,
} from '#protocol/registration';
import { type Account, type BackupKey, keeps, refuseKey, requireDeposited, skipFleet } from '../account.ts';
import { waitIn } from '../causes.ts';
import { deleteAccount } from '../deletion/delete.ts';
import { loadOwnWrites } from '../device-state/own-writes.ts';
import { DEFAULT_POLICY } from '../low-level/options.ts';
import { withinLimits } from '../low-level/tenant-limits.ts';
import { choosePasscode, PIN_DIGITS_MIN } from '../passcode/passcode.ts';
import type { NewPasskey } from '../passkeys/passkey-client.ts';
import { methodIdOf } from '../reading/reading.ts';
import { isCurrentOwner, isOccupied, readSlot, type Slot } from '../reading/slots.ts';
import type { StoreOptions } from '../results.ts';
import { deleteLeftoverHistory, noteLeftoverHistory } from '../rotation/leftover-history.ts';
import { ignoreFleetFailure } from '../transport/fleet-failure.ts';
import { endRecovery } from './contacts.ts';
import { deleteOriginals } from './data-slots.ts';
import { change, changeMethod, forgetChange, loadNote, settle } from './interrupted.ts';
import { requireNoKeyChange } from './key-change.ts';
import { requireKey } from './require-key.ts';
import { finishSavedDeposit } from './saved-changes.ts';

interface Storing extends StoreOptions {
  /** Uses the nearest waiting time that the tenant allows, instead of failing. */
  readonly adaptsPolicy?: boolean;
}

/** Returns an error handler that ignores a lost record if the caller wants to replace it. */
const toleratingLost =
  ({ replace }: Storing) =>
  (error: unknown): undefined => {
    if (!replace) throw error;
    return unlessLost(error);
  };

export async function store(account: Account, passcode: string, key: BackupKey, how: Storing): Promise<void> {
  const input = await choosePasscode(withoutInvisible(passcode), how.about, account.policy.pinDigits);
  account.client.requireRegistering();
  await settle(account, PASSCODE).catch(toleratingLost(how));
  const hasDeleted = await deleteOtherMethods(account, key, how);
  await depositPasscode(account, input, key, how).catch((error: unknown) => {
    if (hasDeleted) failInDoubt(error, 'The reset order has deleted other recovery methods already');
    throw error;
  });
}

/**
 * With a reset order, deletes the other recovery methods, or announces their deletion. Otherwise the previous
 * owner's methods would still control the account.
 * @returns whether any method was deleted
 */
async function deleteOtherMethods(
  account: Account,
  key: BackupKey,
  { resetOrder, owner = ownerOf(key) }: Storing,
): Promise<boolean> {
  if (!resetOrder?.statementsFor(account.fleet.id)) return false;
  const deletions = await deleteAccount(account, { resetOrder, owners: [owner], keepPasscode: true });
  return deletions.some(({ secondsLeft }) => secondsLeft === undefined);
}

async function depositPasscode(account: Account, input: Input, key: BackupKey, how: Storing): Promise<void> {
  const { client } = account;
  const { pinDigits = PIN_DIGITS_MIN, ...asked } = account.policy;
  const replace = Boolean(how.replace);
  const resetOrder = how.resetOrder?.statementsFor(account.fleet.id);
  const unreported = (await loadNote(account, PASSCODE)).begun?.owners ?? [];
  const note = toHex(account.tools.random(16));
  const isStored = async (): Promise<boolean> => {
    const slot = await readSlot(account, PASSCODE);
    // If the latest record is lost, use the record of an earlier passcode, if the nodes still show one.
    const { registration, reports = [] } =
      (slot.isLost ? await client.status(PASSCODE).catch(toleratingLost(how)) : slot) ?? {};
    const core = registration?.core.tombstone === false ? registration.core : undefined;
    if (how.isStandIn && core !== undefined && keeps(registration, key)) return true;
    const owner = (resetOrder && how.owner) ?? approver(account, core, reports, key, unreported);
    const isNew = !keeps(registration, key);
    if (isNew && !resetOrder)
      await requireNoKeyChange(slot, key, {
        shown: registration,
        isUnreported: owner !== undefined,
        replace,
      });
    const signer = owner ?? (slot.isLost ? how.owner : undefined) ?? ownerOf(key);
    const current = isOccupied(slot) ? slot : await passcodeInRetiringFleet(account);
    if (current === undefined && slot.generation > 0) await noteLeftoverHistory(account);
    const mayApprove = resetOrder || isCurrentOwner(current, signer);
    const options = {
      ...(mayApprove ? { owner: signer } : { withoutApproval: true }),
      ...(resetOrder && { resetOrder }),
      replaces: slot.version,
      note,
      pinDigits,
      ...(how.isStandIn && { isStandIn: true, kdf: KDF_MIN }),
      // Keep the credential of the same key. After a rotation, it holds the latest earlier keys.
      ...(!isNew && core && { credential: core.credential }),
    };
    const generation = Math.max(0, ...reports.map(({ voted }) => voted)) + 1;
    const what = {
      before: slot.generation,
      owner: isNew ? { scalar: ownerScalar(key).reveal(), generation } : undefined,
      savesOwner: how.savesOwner,
      continues: replace || resetOrder !== undefined || core === undefined,
    };
    const deposit = (policy: Policy) => client.deposit(PASSCODE, key, input, { ...options, policy });
    const policy = { ...DEFAULT_POLICY, ...core?.policy, ...asked, ...how.policy };
    const done = await change(account, PASSCODE, what, () =>
      how.adaptsPolicy ? withinLimits(policy, deposit) : deposit(policy),
    );
    return done.note === note;
  };
  // Try twice, because the client first finishes any announced deposit, or one that no `Vault` made. That
  // deposit may have this very key.
  if (!(await isStored()) && !(await isStored().catch(failInDoubt)))
    fail('stale-generation', 'another call stores a key at the same time');
  await deleteLeftoverHistory(account, key).catch(failInDoubt);
  await endRecovery(account, key);
}

/**
 * Finds the passcode of an account that is still in a retiring fleet. If that fleet is unreachable, this fleet's
 * nodes accept no key for the account.
 */
async function passcodeInRetiringFleet(account: Account): Promise<Slot | undefined> {
  for (const at of account.elsewhere('retiring')) {
    const slot = await readSlot(at, PASSCODE).catch(ignoreFleetFailure);
    if (slot && isOccupied(slot)) return slot;
  }
  return undefined;
}

/**
 * Finds the owner key that can approve this change. It may be the key of an earlier `store` that threw,
 * because an app may make a new key for each try. Replacing such a key is safe: no call reported it and
 * nobody tried to recover it, so no backup uses it.
 */
function approver(
  { fleet }: Account,
  core: Registration['core'] | undefined,
  reports: Slot['reports'],
  key: BackupKey,
  unreported: readonly UnreportedOwner[],
): Owner | undefined {
  const ownersOf = (some: readonly UnreportedOwner[]) =>
    some.map(({ scalar }) => ownerFrom(new Secret(scalar)));
  if (core === undefined) {
    // Without a passcode, the owner is the key of the first deposit that nodes voted for, although that never
    // became active.
    const voted = credibleMax(
      reports.map((report) => report.voted),
      fleet,
    );
    return ownersOf(unreported.filter(({ generation }) => generation <= voted)).pop();
  }
  const isUnused = reports.every(({ tried }) => tried === 0);
  const known = [ownerOf(key), ...(isUnused ? ownersOf(unreported) : [])];
  return known.find(({ publicKey }) => equalBytes(publicKey, core.ownerKey));
}

/** Refuses to overwrite a code that another device has stored, unless it is the expected one. */
async function requireExpectedCode({ at, registration }: Slot, expected: string | undefined): Promise<void> {
  if (expected === undefined || registration === undefined || methodIdOf(registration) === expected) return;
  if (!(await loadOwnWrites(at.pendingStore, registration.slot)).includes(registration.digest))
    fail('stale-generation', 'another device has added a recovery code meanwhile');
}

/** @param expected the id of the recovery code that may be replaced, like `replaces` in `CodeOptions` */
export async function storeCode(
  account: Account,
  key: BackupKey,
  code: string,
  expected?: string,
): Promise<void> {
  const { client } = account;
  await requireKey(account, key);
  const deposit = async (): Promise<Deposited> => {
    // Finish any saved deposit first. Otherwise the client would finish that one instead of making this one.
    await finishSavedDeposit(account, RECOVERY_CODE);
    const slot = await readSlot(account, RECOVERY_CODE);
    await requireExpectedCode(slot, expected);
    // Check the key again after reading the slot. Otherwise this could overwrite the code of a newer key.
    const policy = { ...(await requireKey(account, key)), guesses: UNLIMITED_GUESSES };
    const options = { policy, kdf: { kind: 'none' }, replaces: slot.version } as const;
    return client.deposit(RECOVERY_CODE, key, readRecoveryCode(code), options);
  };
  await changeMethod(account, RECOVERY_CODE, deposit).catch(async (error: unknown) => {
    const isAnnounced =
      error instanceof HoldfastError && error.code === 'cooling-off' && !waitIn(error)?.onHold;
    if (!isAnnounced || keeps(await client.registration(PASSCODE), key)) throw error;
    // This key has been replaced meanwhile. Drop the announced code, which would give the account back to
    // this key a week later.
    await forgetChange(account, RECOVERY_CODE);
    refuseKey();
  });
  const retiring = account.elsewhere('retiring');
  if (retiring.length === 0) return;
  try {
    await deleteOriginals(await readSlot(account, RECOVERY_CODE), key);
  } catch (error) {
    // Report the retiring fleets as skipped instead of failing, because the new code is active. A later move
    // reports the old code.
    for (const at of retiring) skipFleet(at)(error);
  }
}

export async function addPasskey(account: Account, key: BackupKey, options: NewPasskey): Promise<void> {
  const { client } = account;
  const approver = options.owner ?? options.authority?.opened.owner ?? ownerOf(key);
  if (!isCurrentOwner(await readSlot(account, PASSCODE), approver))
    fail('not-allowed', 'only the backup key of this account adds a passkey: recover it first');
  for (const method of PASSKEYS) {
    if ((await finishSavedDeposit(account, method))?.kind !== 'deposited' || options.created) continue;
    // Stop if the finished deposit was this passkey, from an earlier call that was interrupted.
    if (
      (await client.passkeys()).some((passkey) => passkey.method === method && passkey.name === options.name)
    )
      return;
  }
  requireDeposited(await client.addPasskey(key, { ...options, skipsUnfinished: true }));
}
