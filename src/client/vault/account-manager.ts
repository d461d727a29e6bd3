/**
 * Provides `AccountManager`: the calls behind a full settings screen, such as those of the CLI and the web
 * client.
 */

import { type Id, toHex } from '#protocol/base';
import type { Conflict, Owner } from '#protocol/client';
import type { KeyOrSecret, RecoveryMethodId, Registration } from '#protocol/registration';
import { secretOf } from './account.ts';
import type { CancelResult } from './changes/announcements.ts';
import { type Resumed, type ResumeOptions, resume } from './changes/resume.ts';
import { type Connection, changes } from './connection.ts';
import type { AnnouncedDeletion, DeletionState } from './deletion/by-handle.ts';
import type { DeleteOptions, Deletion } from './deletion/delete.ts';
import { loadReconciled } from './fleet-restore/conflicts.ts';
import { asOwner, type OwnerOrKey } from './low-level/owner-or-key.ts';
import type { MovePlan } from './move/move-plan.ts';
import type { ActiveMethod } from './passkeys/passkey-client.ts';
import type { AccountHealth } from './reading/health.ts';
import type { Overview, RecoveryMethod } from './reading/overview.ts';
import type { ReadOptions } from './reading/read-options.ts';
import type { AccountReading } from './reading/reading.ts';
import type { CallOptions, KeyState, RemoveMethodOptions, RotationState } from './results.ts';

/**
 * Shows and manages a whole account with a login, and with the backup key or only its owner key. Its calls
 * share one queue with those of the vault, and throw the same errors.
 * @example
 * const { methods, waiting } = await vault.account.overview();
 */
export class AccountManager {
  /**
   * The account's id, which is the same in all fleets. It is the id of the passcode's slot. Store it with a
   * backup.
   */
  readonly id: Id;
  readonly #connection: Connection;

  /** @internal Applications use `Vault.account`. */
  constructor(connection: Connection, id: Id) {
    this.id = id;
    this.#connection = connection;
  }

  /**
   * Reads the state and the history of the account. It uses no guess.
   * @returns the guesses, the recovery methods, what is announced, and the events. If the nodes have lost the
   *   passcode's record, `passcode.lost` is set: do not treat the account as empty then.
   * @throws only the errors common to all calls
   * @example
   * const isAttacked = (await vault.account.overview()).waiting.length > 0;
   */
  overview(options: CallOptions = {}): Promise<Overview> {
    return this.#connection.inTurn(options, async (account) => (await changes()).readOverview(account));
  }

  /**
   * Reads all that a `BackupAccount` computes its state from. It uses no guess.
   * @param options this device's local knowledge, and the previous result, with which an unchanged account needs
   *   only two requests
   * @returns plain JSON without secrets
   * @throws `no-quorum` unless it is certain whether the account has a passcode
   * @example
   * const { methods, requests } = await vault.account.read();
   */
  read(options: ReadOptions = {}): Promise<AccountReading> {
    return this.#connection.inTurn(options, async (account) =>
      (await changes()).takeReading(account, options),
    );
  }

  /** @internal Encrypts a key under a passcode, to save it on this device. It sends no request. */
  sealKey(key: string, passcode: string): Promise<string> {
    return this.#connection.inTurnHere({}, async (at) =>
      (await changes()).sealKey(at, secretOf(key), passcode),
    );
  }

  /** @internal Decrypts the result of `sealKey`. @returns undefined if this passcode does not open it */
  unsealKey(sealed: string, passcode: string): Promise<string | undefined> {
    return this.#connection.inTurnHere({}, async (at) => {
      const key = await (await changes()).unsealKey(at, sealed, passcode);
      return key && toHex(key.reveal());
    });
  }

  /**
   * Lists the recovery methods and the secrets, also those in retiring fleets that answer.
   * @returns this fleet's methods first, beginning with the passcode
   * @throws only the errors common to all calls
   * @example
   * const passkeys = (await vault.account.methods()).flatMap(({ passkey }) => passkey ?? []);
   */
  methods(options: CallOptions = {}): Promise<readonly RecoveryMethod[]> {
    return this.#connection.inTurn(options, async (account) => (await changes()).readMethods(account));
  }

  /**
   * Reads one recovery method in this vault's fleet, with a single request.
   * @param method the `method` of an item of `methods`
   * @returns the active registration, locked or not; undefined if there is none
   * @throws `record-lost`
   * @example
   * for (const { method } of await vault.account.methods()) await vault.account.registration(method);
   */
  registration(method: RecoveryMethodId, options: CallOptions = {}): Promise<Registration | undefined> {
    return this.#connection.inTurnHere(options, ({ client }) => client.registration(method));
  }

  /**
   * Checks that the account's fleet accepts new passcodes and recovery codes. Call it before you ask the
   * person for one.
   * @throws `not-allowed` if the account must move first; `untrusted-bundle`
   * @example
   * await vault.account.requireWritable();
   */
  requireWritable(options: CallOptions = {}): Promise<void> {
    return this.#connection.inTurn(options, async ({ client }) => client.requireRegistering());
  }

  /**
   * Checks whether the owner could recover the backup key. Call it before an unattended backup. It uses no
   * guess.
   * @param owner as for `checkOwner`. Without one, only a rotation counts as a replacement of the key.
   * @returns how the key can be recovered, and the announced changes
   * @throws only the errors common to all calls
   * @example
   * const isLocked = (await vault.account.health(key)).access.kind === 'locked';
   */
  health(
    owner: Pick<Owner, 'publicKey'> | KeyOrSecret | undefined,
    options: CallOptions = {},
  ): Promise<AccountHealth> {
    return this.#connection.inTurnHere(options, async (at) =>
      (await changes()).readHealth(at, asOwner(owner)?.publicKey),
    );
  }

  /**
   * Finds which parts of the account are still in retiring fleets, so that the person types a passcode only
   * if there is something to move.
   * @returns the items left in retiring fleets, and the recovery methods that give the key for `Vault.move`
   * @throws `no-quorum` also if a retiring fleet is unreachable; `not-allowed` if no fleet takes registrations
   * @example
   * const shouldMove = (await vault.account.planMove()).unlockWith.length > 0;
   */
  planMove(options: CallOptions = {}): Promise<MovePlan> {
    return this.#connection.inTurnHere(options, async (account) => (await changes()).planMove(account));
  }

  /**
   * Checks whether the passcode's registration names this owner key, for a device that keeps no backup key.
   * Prefer `Vault.checkKey`: during an unfinished rotation, a thief can name any owner key.
   * @param owner the backup key, or the public part of its owner key
   * @returns as `Vault.checkKey`
   * @throws `record-lost`
   * @example
   * const mayBackUp = (await vault.account.checkOwner(key)) === 'current';
   */
  checkOwner(owner: Pick<Owner, 'publicKey'> | KeyOrSecret, options: CallOptions = {}): Promise<KeyState> {
    return this.#connection.inTurnHere(options, async (at) =>
      (await changes()).checkOwner(at, asOwner(owner).publicKey),
    );
  }

  /**
   * Asks whether any part of the account still belongs to the given key. Ask before you discard a saved
   * `newKey`.
   * @param owner the backup key, or the public part of its owner key
   * @returns true if a slot in any fleet names it, or has lost its record
   * @throws `no-quorum` if any fleet is unreachable
   * @example
   * const mustKeep = await vault.account.usesOwner(key);
   */
  usesOwner(owner: Pick<Owner, 'publicKey'> | KeyOrSecret, options: CallOptions = {}): Promise<boolean> {
    return this.#connection.inTurnHere(options, async (at) =>
      (await changes()).usesOwner(at, asOwner(owner).publicKey),
    );
  }

  /**
   * Asks whether a rotation was interrupted. It is a hint: only `rotate` verifies that the old key has lost
   * control.
   * @returns `none` unless a rotation made the key; `interrupted` while another key has a part of the account
   * @throws `record-lost`
   * @example
   * const mustFinish = (await vault.account.lastRotation()) === 'interrupted';
   */
  lastRotation(options: CallOptions = {}): Promise<RotationState> {
    return this.#connection.inTurn(options, async (account) => (await changes()).lastRotation(account));
  }

  /**
   * Lists the changes that this device knows of, and that a restored fleet lacks. It sends no request.
   * @returns the conflicts that earlier calls found. While there are any, do not discard any key.
   * @throws `device-storage`, `device-storage-damaged`
   * @example
   * const mustKeepKeys = (await vault.account.conflicts()).length > 0;
   */
  conflicts(options: CallOptions = {}): Promise<readonly Conflict[]> {
    return this.#connection.inTurnHere(
      options,
      async ({ pendingStore }) => (await loadReconciled(pendingStore, this.id)).conflicts,
    );
  }

  /**
   * Accepts the account's state in the restored fleet. This device discards the records that it could not
   * re-upload.
   * @throws only the errors common to all calls
   * @example
   * await vault.account.dismissConflicts();
   */
  dismissConflicts(options: CallOptions = {}): Promise<void> {
    return this.#connection.inTurnHere(options, async ({ pendingStore }) =>
      (await changes()).dismissConflicts(pendingStore, this.id),
    );
  }

  /**
   * Removes one recovery method. Some browsers remove a passkey from its authenticator too.
   * @param method from `methods`
   * @param owner the backup key, or its owner key
   * @throws `cooling-off` for another key than the passcode's: the removal is then announced
   * @example
   * const lost = (await vault.account.methods()).find(({ passkey }) => passkey?.name === 'blue YubiKey');
   * if (lost !== undefined) await vault.account.remove(lost, key);
   */
  remove(method: ActiveMethod, owner: OwnerOrKey, options: RemoveMethodOptions = {}): Promise<void> {
    return this.#connection.inTurn(options, async (at) =>
      (await changes()).removeMethod(at, method, asOwner(owner), options),
    );
  }

  /**
   * Cancels all announced changes, in all fleets that answer.
   * @param owner the backup key, or its owner key
   * @param options earlier keys, for fleets in which the account does not have this key
   * @returns the outcome of each cancellation. Unlike `Vault.cancel`, it does not throw just because one was
   *   late.
   * @throws `not-allowed` for another owner key
   * @example
   * const done = await vault.account.cancel(key);
   */
  cancel(
    owner: OwnerOrKey,
    options: CallOptions & { readonly earlierOwners?: readonly OwnerOrKey[] } = {},
  ): Promise<readonly CancelResult[]> {
    return this.#connection.inTurn(options, async (account) =>
      (await changes()).cancelAll(
        account,
        asOwner(owner),
        async () => options.earlierOwners?.map(asOwner) ?? [],
      ),
    );
  }

  /**
   * Deletes the account in all fleets, or announces the deletion. If it throws or a part must wait, call it
   * again.
   * @param options the keys or the reset order that approve the deletion
   * @returns one item for each recovery method, and one for the secrets
   * @throws `cancelled` if the owner has cancelled the deletion; `stale-generation` if a passcode was stored
   *   during the call
   * @example
   * const isGone = (await vault.account.delete()).every(({ secondsLeft }) => secondsLeft === undefined);
   */
  delete(options: DeleteOptions = {}): Promise<readonly Deletion[]> {
    return this.#connection.inTurn(options, async (account) =>
      (await changes()).deleteAccount(account, options),
    );
  }

  /**
   * Announces the deletion of everything that is in the account now, for a backend that signs logins. The
   * owner can cancel it.
   * @param requestId a random string that you save first, and keep as secret as the handle. If the call throws, repeat
   *   it with the same id: while nothing changes, that acts as `finishDeletion`. After `cancelled` or `changed`, a new request needs a new id.
   * @returns a handle for `finishDeletion`, and the state; `nothing` if no fleet has a key for this login
   * @throws `no-quorum` if any fleet is unreachable
   * @example
   * const requestId = crypto.randomUUID();
   * await database.put('request', requestId);
   * const announced = await vault.account.announceDeletion(requestId);
   * if (announced.kind === 'waiting') await database.put('handle', announced.handle);
   */
  announceDeletion(requestId: string, options: CallOptions = {}): Promise<AnnouncedDeletion> {
    return this.#connection.inTurn(options, async (at) => (await changes()).announceDeletion(at, requestId));
  }

  /**
   * Carries out an announced deletion if its waiting time is over. Any process can call it, with a login for the account.
   * @param handle from `announceDeletion`
   * @returns `waiting`; or `done`, `cancelled` or `changed`, which are final: store the result, and stop calling
   * @throws `not-allowed` for the handle of another account; `no-quorum` if any fleet is unreachable
   * @example
   * const isGone = (await vault.account.finishDeletion(text)).kind === 'done';
   */
  finishDeletion(handle: string, options: CallOptions = {}): Promise<DeletionState> {
    return this.#connection.inTurn(options, async (at) => (await changes()).finishDeletion(at, handle));
  }

  /**
   * Continues the changes that this device began in this fleet, also those whose call threw. A vault never resumes
   * them automatically. Call it after `connect` if your app tells people that an interrupted change goes on.
   * @returns the outcome of each change. If there are none, no request is sent.
   * @throws nothing for a change that fails again: its error is in the result
   * @example
   * const isWaiting = (await vault.account.resume()).some(({ outcome }) => outcome.kind === 'waiting');
   */
  resume(options: ResumeOptions = {}): Promise<readonly Resumed[]> {
    return this.#connection.inTurnHere(options, (account) => resume(account, options));
  }
}
