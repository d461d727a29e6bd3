/** Provides the calls of a `BackupAccount` that few apps need. backup-account.ts adds the common ones. */

import type { Resumed } from '../vault/changes/resume.ts';
import type { Overview } from '../vault/reading/overview.ts';
import type { AccountReading } from '../vault/reading/reading.ts';
import type { CallOptions, MoveOptions } from '../vault/results.ts';
import type { Vault } from '../vault/vault.ts';
import { withdrawReset } from './actions/by-source.ts';
import { dropCancelKey } from './actions/cancel-key.ts';
import { openSealedKey } from './actions/check-passcode.ts';
import { addContact, listContacts, removeContact } from './actions/contacts.ts';
import { requireCurrentKey, requireFleet } from './actions/guards.ts';
import { noteEarlyReport } from './actions/loss-report.ts';
import {
  describeKey,
  forgetKeys,
  importKeys,
  lock,
  type OwnerKey,
  resumeChanges,
} from './actions/owner-keys.ts';
import { resetClaim } from './actions/reset-order.ts';
import { readSecrets, setSecret } from './actions/secrets.ts';
import { requestDeletion } from './actions/turn-off.ts';
import type { ActionContext } from './context.ts';
import type { KeyList } from './device/key-list.ts';
import type { ConfirmOptions, ContactChangeOptions, DeletionOptions, NewContactOptions } from './options.ts';
import { fleetIn, refreshFleet } from './refresh.ts';
import type { ActionResult } from './results.ts';
import { type AccountRunner, betweenReadings } from './runner.ts';

/** The result of `BackupAccount.overview`. */
export type AccountOverview = Overview & Pick<Vault, 'fleet' | 'learned' | 'safetyNumber'>;

export abstract class AdvancedActions {
  readonly #runner: AccountRunner;

  /** @internal */
  constructor(runner: AccountRunner) {
    this.#runner = runner;
  }

  /**
   * Refreshes the state, and returns further details from the same responses: each node's counters, the account's
   * events, and the recovery methods of earlier keys.
   * @returns the overview, and the fleet that it is about
   * @throws as `connect` and `AccountManager.read`
   * @example
   * const { events } = await account.overview();
   */
  overview({ signal }: CallOptions = {}): Promise<AccountOverview> {
    return this.#runner.inTurn(async (device) => {
      const found: Overview[] = [];
      const { vault } = await refreshFleet(device, {
        signal,
        isThorough: true,
        onOverview: (one) => found.push(one),
      });
      const { fleet, learned, safetyNumber } = vault;
      return { ...(found.pop() as Overview), fleet, safetyNumber, ...(learned && { learned }) };
    }, signal);
  }

  /**
   * Returns what the fleet last reported, from which the state is computed. It sends no request.
   * @returns undefined if this device has never read the account
   * @example
   * const wasRotated = (await account.lastReading())?.rotation === 'rotated';
   */
  async lastReading(): Promise<AccountReading | undefined> {
    return (await this.#runner.load()).notes.reading;
  }

  /**
   * Lists the recovery contacts.
   * @returns `done` with `contacts`
   * @example
   * const listed = await account.contacts();
   */
  contacts({ signal }: CallOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['contacts'], signal, (context) => listContacts(requireFleet(context)));
  }

  /**
   * Adds a recovery contact, who keeps a code. It calls `verifyPerson` for `addMethod`.
   * @param name what the person calls the contact, at most 64 bytes
   * @param options the code or how to hand it over, how many contacts must help, and the waiting time
   * @returns `done` with `contacts`; `confirm` if a contact has this name, or the contacts open an earlier key
   * @example
   * await account.addContact('Bob', { show: (code) => console.log(code) });
   */
  addContact(name: string, options: NewContactOptions): Promise<ActionResult> {
    const { signal, ...callIdentity } = options;
    return this.#runner.runGuarded(['addMethod', name, callIdentity], signal, (device, requirePerson) =>
      betweenReadings(device, signal, (context) =>
        addContact(requireFleet(context), name, options, requirePerson),
      ),
    );
  }

  /**
   * Removes a recovery contact. The others keep their codes. It calls `verifyPerson` for `removeMethod`.
   * @param name as `contacts` lists it
   * @param options how many of the remaining contacts must help in a recovery
   * @returns `confirm` first; then `done` with `contacts`; `refused` for the last recovery method
   * @example
   * await account.removeContact('Bob', { accept: ['contact'] });
   */
  removeContact(name: string, options: ContactChangeOptions = {}): Promise<ActionResult> {
    const { signal, ...callIdentity } = options;
    return this.#runner.runGuarded(['removeMethod', name, callIdentity], signal, (device, requirePerson) =>
      betweenReadings(device, signal, (context) =>
        removeContact(requireFleet(context), name, options, requirePerson),
      ),
    );
  }

  /**
   * Reads your app's own secrets, which follow the key through rotations and moves.
   * @returns `done` with `secrets`
   * @example
   * const read = await account.secrets();
   */
  secrets({ signal }: CallOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['secrets'], signal, (context) => readSecrets(requireFleet(context)));
  }

  /**
   * Keeps a secret of your app under the key, or removes one.
   * @param name at most 32 bytes. An account has at most 16 secrets, with 4,096 bytes in all.
   * @param value the secret; `null` removes it
   * @returns `done`; `confirm` if the name has another value
   * @example
   * await account.setSecret('seed', crypto.getRandomValues(new Uint8Array(64)));
   */
  setSecret(name: string, value: Uint8Array | null, options: ConfirmOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['set secret', name, value, options.accept], options.signal, (context) =>
      setSecret(requireFleet(context), name, value, options),
    );
  }

  /**
   * Moves the account out of retiring fleets. With the default `keep`, a refresh does that automatically.
   * @param options the person's consent to end the methods that an earlier call listed in `moved.superseded`. With
   *   that, it calls `verifyPerson` for `removeMethod`.
   * @returns `done` with `moved`
   * @example
   * await account.move();
   */
  move({ endSuperseded, signal }: Omit<MoveOptions, 'beforeDeletion'> = {}): Promise<ActionResult> {
    const move = async (context: ActionContext): Promise<ActionResult> => {
      await dropCancelKey(context.device);
      const moved = await requireFleet(context).vault.move(requireCurrentKey(context), {
        endSuperseded,
        signal,
      });
      context.device.session.disconnect();
      return { kind: 'done', moved, message: 'Your key is on the newest servers.' };
    };
    if (!endSuperseded) return this.#runner.act(['move'], signal, move);
    return this.#runner.runGuarded(['removeMethod', 'superseded'], signal, async (device, requirePerson) => {
      requirePerson();
      return betweenReadings(device, signal, move);
    });
  }

  /**
   * Announces the deletion of the account with only the login, even on a device that has the key. Any device with the
   * key can cancel it. After the waiting time, the same call or `resumeChanges` carries it out.
   * @param options your organisation's order, which nobody can cancel
   * @returns `confirm` first; then `wait`, and at last `done`, each with `deletions`
   * @example
   * const { kind } = await account.requestDeletion();
   */
  requestDeletion(options: DeletionOptions = {}): Promise<ActionResult> {
    return this.#runner.act(
      ['request deletion', options.accept, !options.resetOrder],
      options.signal,
      (context) => requestDeletion(fleetIn(context), options),
    );
  }

  /**
   * Withdraws the reset that this device has requested, without the key: the device forgets its handle. A copy of the
   * handle can still finish it, until a device with the key cancels the request, or it expires.
   * @returns `done`; `state-changed` if this device has no pending reset
   * @example
   * await account.withdrawReset();
   */
  withdrawReset({ signal }: CallOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['withdraw reset'], signal, withdrawReset);
  }

  /**
   * Returns the claim that your staff name in a reset order for this device. It sends no request.
   * @returns `claim1...`, the same each time
   * @throws `device-storage` or `device-storage-damaged` if the key store fails
   * @example
   * console.log(await account.resetClaim());
   */
  resetClaim(): Promise<string> {
    return this.#runner.inTurn(resetClaim, undefined);
  }

  /**
   * Resumes the changes that this device has announced, or that were interrupted. With `keep: 'owner-key'`, call it
   * at each start: the backup key is gone after a restart, so the changes cannot simply be repeated.
   * @returns the outcome of each change
   * @throws as `connect`
   * @example
   * const resumed = await account.resumeChanges();
   */
  resumeChanges({ signal }: CallOptions = {}): Promise<readonly Resumed[]> {
    return this.#runner.inTurn((device) => resumeChanges(device, signal), signal);
  }

  /**
   * Pauses backups as `reportLostDevice` does, for a person who must unlock first. An outage or a crash during the unlock
   * then leaves the alert `unfinished-rotation`.
   * @returns a function that takes the report back, unless a rotation has begun since
   * @example
   * const takeBack = await account.noteLostDevice();
   * await takeBack();
   */
  async noteLostDevice(): Promise<() => Promise<void>> {
    const takeBack = await this.#runner.inTurn(noteEarlyReport, undefined);
    return () => this.#runner.inTurn(takeBack, undefined);
  }

  /**
   * Opens the copy of a key that an interrupted rotation has saved on this device. It uses no guess. `finishRotation` does
   * that by itself, and so does `unlock` if the passcode is locked.
   * @param passcode the new passcode that was chosen for that rotation
   * @returns `done`, and `keysForRestore` then has the key; `wrong` if no copy opens; `wait` as `checkPasscode`
   * @example
   * const { kind } = await account.openSealedKey(typed);
   */
  openSealedKey(passcode: string, { signal }: CallOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['open sealed key', passcode], signal, async (context) =>
      (await openSealedKey(requireFleet(context), passcode))
        ? { kind: 'done', message: 'The saved key is open.' }
        : { kind: 'wrong', message: 'This passcode opens no key that is saved on this device.' },
    );
  }

  /**
   * Drops the backup keys from memory, with `keep: 'owner-key'`. The current key stays while no recovery method opens it.
   * @example
   * await account.lock();
   */
  lock(): Promise<void> {
    return this.#runner.inTurn(lock, undefined);
  }

  /**
   * Removes the backup keys that were saved in the key store before the app switched to `keep: 'owner-key'`. It
   * sends no request.
   * @returns `confirm` if there are any; then `done`
   * @example
   * const { kind } = await account.forgetKeys();
   */
  forgetKeys(options: ConfirmOptions = {}): Promise<ActionResult> {
    return this.#runner.run(['forget keys', options.accept], options.signal, (device) =>
      forgetKeys(device, options),
    );
  }

  /**
   * Lists the owner keys of all keys that this device has had. It sends no request.
   * @returns the owner keys and their status, but never a backup key
   * @throws `device-storage` or `device-storage-damaged` if the key store cannot be read
   * @example
   * const active = (await account.ownerKeys()).find(({ status }) => status === 'active');
   */
  async ownerKeys(): Promise<readonly OwnerKey[]> {
    const keys = (await this.#runner.load()).requireKeys();
    return keys.filter(({ isClaim }) => !isClaim).map(describeKey);
  }

  /**
   * Returns the lower-level `Vault`, for example to open a history. Call `refresh` after you change the account
   * through it.
   * @returns the vault. Call this again for each task, because the account may move to another fleet.
   * @throws as `connect`
   * @example
   * const { safetyNumber } = await account.vault();
   */
  async vault({ signal }: CallOptions = {}): Promise<Vault> {
    return (await this.#runner.peek()).session.vault(signal);
  }

  /** @internal Adds the keys that the CLI has kept in an earlier format. */
  importKeys(keys: KeyList): Promise<void> {
    return this.#runner.inTurn((device) => importKeys(device, keys), undefined);
  }
}
