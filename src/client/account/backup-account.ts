/**
 * Provides `BackupAccount`, which manages one person's backup key on one device: one state to show, and a few
 * actions.
 */
import { systemClock, systemRandom } from '#protocol/base';
import { generateRecoveryCode } from '#protocol/client';
import { connect } from '../vault/connect.ts';
import type { CallOptions, ResetHandleOptions } from '../vault/results.ts';
import { generateKey } from '../vault/vault.ts';
import * as actions from './actions/by-source.ts';
import { explainUnchecked } from './actions/check-passcode.ts';
import { dismiss } from './actions/dismiss.ts';
import { keysForRestore, type PreparedBackup, prepareBackup } from './actions/prepare-backup.ts';
import { signOut } from './actions/sign-out.ts';
import { printedKeyOf } from './actions/typed-key.ts';
import { requireUnlockMethod } from './actions/unlock.ts';
import { AdvancedActions } from './advanced-actions.ts';
import { checkOptions } from './check-options.ts';
import type {
  BackupAccountOptions,
  ConfirmOptions,
  ExtraMethod,
  FinishResetOptions,
  FirstMethod,
  LostDeviceOptions,
  NewPrintedKey,
  PrepareOptions,
  RotationOptions,
  TurnOnOptions,
  UnlockInput,
} from './options.ts';
import { PersonCheck } from './person-check.ts';
import type { ActionResult } from './results.ts';
import { AccountRunner, betweenReadings } from './runner.ts';
import { type AccountPlatform, AccountSession } from './session.ts';
import type { AccountState } from './state/types.ts';

/**
 * Opens the account of the person who is signed in. It does nothing until the first call or subscription.
 * @param options the person's id; and `remote`, or a fleet's `profile` and `login`, or all three. Outside Node and browsers also `storage` and `keyStore`.
 * @returns the account; keep it while this person is signed in
 * @throws `configuration` without a `userId`
 * @group Start here
 * @example
 * const account = openBackupAccount({ profile, userId: name, login: () => login() });
 */
export function openBackupAccount(options: BackupAccountOptions): BackupAccount {
  const { profile } = options;
  return new BackupAccount(options, async () => ({
    profile,
    storage: undefined,
    keyStore: undefined,
    connect,
  }));
}

/**
 * Keeps a person's backup key, and says which screen to show. Each action reads the account afresh, and is safe to
 * repeat. It returns expected failures as results, and throws only `configuration`, `aborted`, `alarm`, and what your
 * `login` or `verifyPerson` throws. An action that calls `verifyPerson` returns `refused` if that says no.
 * @group Start here
 * @example
 * const account = openBackupAccount({ profile, userId: name, login: () => login() });
 * account.subscribe(({ screen }) => console.log(screen));
 */
export class BackupAccount extends AdvancedActions {
  readonly #runner: AccountRunner;

  /** @internal Applications call `openBackupAccount`. */
  constructor(options: BackupAccountOptions, platform: () => Promise<AccountPlatform>) {
    checkOptions(options);
    const { clock = systemClock, verifyPerson } = options;
    const open = async (): Promise<AccountSession> =>
      AccountSession.open(options, await platform(), runner.backups);
    const runner: AccountRunner = new AccountRunner(
      open,
      clock,
      new PersonCheck(verifyPerson, clock),
      options,
    );
    super(runner);
    this.#runner = runner;
  }

  /** @internal Returns the runner for `Backups`, which watches the account without triggering refreshes. */
  static runnerOf(account: BackupAccount): AccountRunner {
    return account.#runner;
  }

  /** The latest state. It is the same object until something changes. */
  get state(): AccountState {
    return this.#runner.publisher.state;
  }

  /**
   * Calls the listener now, and with each new state. While there are listeners, the account refreshes when that is
   * due. It returns a function that ends the subscription, and needs no `this`, as `useSyncExternalStore` expects.
   */
  readonly subscribe = (listener: (state: AccountState) => void): (() => void) =>
    this.#runner.publisher.subscribe(listener);

  /**
   * Asks the fleet now. Call it when a settings screen opens, and after a push message.
   * @returns the state. It is fresh unless it has a `problem`.
   * @example
   * const { screen } = await account.refresh();
   */
  async refresh({ signal }: CallOptions = {}): Promise<AccountState> {
    await this.#runner.refresh(signal, 'always');
    return this.state;
  }

  /**
   * Asks the fleet only if the last answer is too old, or the last try failed. Call it when the app starts.
   * @returns the state
   * @example
   * const { alerts } = await account.refreshIfDue();
   */
  async refreshIfDue({ signal }: CallOptions = {}): Promise<AccountState> {
    await this.#runner.refresh(signal, 'if due');
    return this.state;
  }

  /**
   * Refreshes the state if that is due, and returns the key for a new backup. While the fleet is down, it
   * uses the last answer.
   * @returns the key if backups may be made, and what the person must see
   * @example
   * const { key: backupKey, urgentAlerts } = await account.prepareBackup();
   */
  prepareBackup(options: PrepareOptions = {}): Promise<PreparedBackup> {
    return prepareBackup(this.#runner, options);
  }

  /**
   * Lists all keys that this device has, to open backups with. It sends no request.
   * @returns the current key first
   * @throws `device-storage` or `device-storage-damaged` if the key store cannot be read
   * @example
   * const keys = await account.keysForRestore();
   */
  async keysForRestore(): Promise<readonly string[]> {
    return keysForRestore(await this.#runner.peek());
  }

  /**
   * Returns the current key, to print or to show as a QR code. Whoever has it opens the backups without the
   * fleet, so it calls `verifyPerson` first. It sends no request.
   * @returns 64 hex digits; undefined unless `state.canBackUp`, and the person is verified
   * @example
   * const printed = (await account.exportKey())?.replace(/.{4}(?!$)/g, '$& ');
   */
  async exportKey(): Promise<string | undefined> {
    return (await this.#runner.person.verify('exportKey')) ? this.#runner.keyForBackups() : undefined;
  }

  /**
   * Makes a recovery code to show. It opens nothing until you pass it to `turnOn`, `addMethod` or `finishReset`.
   * @returns groups of letters and digits
   * @example
   * const recoveryCode = account.newRecoveryCode();
   */
  newRecoveryCode(): string {
    return generateRecoveryCode(systemRandom).reveal();
  }

  /**
   * Makes a key to show, for an account without a fleet. Nothing uses it until you pass it to `turnOn`, `finishReset`
   * or `reportLostDevice`, so let the person write it down and type it back first.
   * @returns two lines of six groups
   * @example
   * const printedKey = account.newPrintedKey();
   */
  newPrintedKey(): string {
    return printedKeyOf(generateKey());
  }

  /**
   * Turns backups on with a new key. It calls `verifyPerson`, if the app has that option.
   * @param method a passcode, best with a recovery code; or only a recovery code or a passkey, and then the account has no passcode to remember. Without a fleet, a printed key.
   * @returns `done`; `refused` for a weak passcode; `state-changed` if another device was faster
   * @example
   * const { message } = await account.turnOn({ passcode: typed, recoveryCode: account.newRecoveryCode() });
   */
  turnOn(method: FirstMethod | NewPrintedKey, options: TurnOnOptions = {}): Promise<ActionResult> {
    return this.#setUp('turnOn', method, options);
  }

  #setUp(
    action: 'turnOn' | 'finishReset',
    method: FirstMethod | NewPrintedKey,
    options: FinishResetOptions,
  ): Promise<ActionResult> {
    const { signal, ...callIdentity } = options;
    return this.#runner
      .setUp([action, method, callIdentity], signal, (context, verifier) =>
        actions.setUp(action, context, method, options, verifier),
      )
      .then((result) => actions.adviseToKeep(method, result));
  }

  /**
   * Gets the key onto this device, and cancels all pending changes. Only a passcode uses a guess, and the right one
   * restores all guesses. On a device that has another key or data, it calls `verifyPerson` unless a fleet confirms the key.
   * @param method the recovery method or printed key that the person has
   * @returns `done` with the number of cancelled requests; `wrong`, `wait`, `locked`, `refused` or `earlier-key`
   * @example
   * const { kind, message } = await account.unlock({ passcode: typed });
   */
  async unlock(method: UnlockInput, { signal }: CallOptions = {}): Promise<ActionResult> {
    requireUnlockMethod(method);
    const kept = { signal, person: this.#runner.person, recovered: new Map() };
    return this.#runner.runVerifying(['switchKey', method], signal, (device, verifier) =>
      actions.unlock(device, method, { ...kept, verifier }),
    );
  }

  /**
   * Checks that the person still knows the passcode, as the alert `passcode-reminder` asks. It uses no guess.
   * @param passcode what the person has typed
   * @returns `done`; `wrong`; `wait` after ten wrong ones; `unavailable` if it cannot tell which passcode is current
   * @example
   * const { message } = await account.checkPasscode(typed);
   */
  async checkPasscode(passcode: string, { signal }: CallOptions = {}): Promise<ActionResult> {
    const result = await this.#runner.act(['check passcode', passcode], signal, (context) =>
      actions.checkPasscode(context, passcode),
    );
    if (result.kind === 'done') this.#runner.person.noteProof('check');
    return explainUnchecked(result);
  }

  /**
   * Sets a new passcode, also in place of a forgotten or locked one, or in an account that has none.
   * @param passcode at least 6 digits, or 8 characters
   * @returns `done`; `refused` for a weak one, and without a fleet; `confirm` if a newly added fleet has another key
   * @example
   * await account.changePasscode(typed);
   */
  changePasscode(passcode: string, { accept, signal }: ConfirmOptions = {}): Promise<ActionResult> {
    return this.#runner.runGuarded(
      ['changePasscode', passcode, accept],
      signal,
      async (device, requirePerson) => {
        requirePerson();
        return betweenReadings(device, signal, (context) =>
          actions.changePasscode(context, passcode, { accept }),
        );
      },
    );
  }

  /**
   * Adds a recovery code or a passkey.
   * @param method a code that the person has saved, or a name for the passkey
   * @returns `done`; `confirm` if it replaces a recovery code; `refused`
   * @example
   * await account.addMethod({ passkeyName: 'Work laptop' });
   */
  addMethod(method: ExtraMethod, options: ConfirmOptions = {}): Promise<ActionResult> {
    return this.#runner.runGuarded(
      ['addMethod', method, options.accept],
      options.signal,
      (device, requirePerson) =>
        betweenReadings(device, options.signal, (context) =>
          actions.addMethod(context, method, options, requirePerson),
        ),
    );
  }

  /**
   * Removes a recovery code, a passkey or the contacts.
   * @param id the id of one of `state.methods`
   * @returns `done`, also if it is gone already; `refused` for the passcode, and for the last method
   * @example
   * const lost = account.state.methods.find(({ name }) => name === 'Work laptop');
   * if (lost !== undefined) await account.removeMethod(lost.id);
   */
  removeMethod(id: string, { signal }: CallOptions = {}): Promise<ActionResult> {
    return this.#runner.runGuarded(['removeMethod', id], signal, async (device, requirePerson) => {
      requirePerson();
      return betweenReadings(device, signal, (context) => actions.removeMethod(context, id));
    });
  }

  /**
   * Cancels every reset, deletion, replacement and recovery that was requested without the key.
   * @returns `done` with their number
   * @example
   * await account.cancelPendingChanges();
   */
  cancelPendingChanges({ signal }: CallOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['cancel'], signal, actions.cancelPendingChanges);
  }

  /**
   * Requests a reset, for a person who can open nothing any more. It deletes nothing, and any device with the key can
   * cancel it during the waiting time. Without a fleet there is no waiting time, and no handle.
   * @param options the handle of another device's request, to continue that one here
   * @returns `done` with the handle. Offer it to the person wherever the device may lose its storage, as Safari does.
   * @example
   * await account.requestReset();
   */
  requestReset({ handle, signal }: ResetHandleOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['request reset', handle], signal, (context) =>
      actions.requestReset(context, handle),
    );
  }

  /**
   * Deletes the old key after the waiting time, and turns backups on with a new one. It calls `verifyPerson`, if the app
   * has that option.
   * @param method as for `turnOn`
   * @returns `confirm` first; then `done`, or as `turnOn`
   * @example
   * await account.finishReset({ passcode: typed }, { accept: ['backups'] });
   */
  finishReset(method: FirstMethod | NewPrintedKey, options: FinishResetOptions = {}): Promise<ActionResult> {
    return this.#setUp('finishReset', method, options);
  }

  /**
   * Replaces the key, so that a lost device neither reads new backups nor controls the account. End that device's login
   * first. Earlier backups still open. All other recovery methods end.
   * @param next a passcode that the account has never had. If `state.source` is `storage`, a new printed key instead.
   * @param options a new recovery code, which you should always pass
   * @returns `done` with the methods that ended; `refused` for a weak or an old passcode; `confirm`. After `unavailable`,
   *   backups pause until the alert `unfinished-rotation` is resolved.
   * @example
   * await account.reportLostDevice(typed, { recoveryCode: account.newRecoveryCode() });
   */
  reportLostDevice(next: string | NewPrintedKey, options: LostDeviceOptions = {}): Promise<ActionResult> {
    const { accept, recoveryCode, signal } = options;
    return this.#runner
      .runGuarded(['reportLostDevice', next, accept, recoveryCode], signal, (device, requirePerson) =>
        actions.reportLostDevice(device, next, options, requirePerson),
      )
      .then((result) => actions.adviseToKeep(next, result));
  }

  /**
   * Finishes an interrupted rotation, if the alert `unfinished-rotation` offers that. It makes no new key.
   * @param passcode the account's current one, which that rotation has set. It uses no guess.
   * @returns `wrong` for another passcode; otherwise as `reportLostDevice`
   * @example
   * await account.finishRotation(typed);
   */
  finishRotation(passcode: string, options: RotationOptions = {}): Promise<ActionResult> {
    return this.#runner.act(['finish rotation', passcode, options.accept], options.signal, (context) =>
      actions.finishRotation(context, passcode, options),
    );
  }

  /**
   * Turns backups off on all devices: it deletes the key from the fleet, or marks it in the storage. Devices that have it still open the backups.
   * @returns `confirm` first; then `done`
   * @example
   * await account.turnOff({ accept: ['backups'] });
   */
  turnOff(options: ConfirmOptions = {}): Promise<ActionResult> {
    return this.#runner
      .runGuarded(['turnOff', options.accept], options.signal, (device, requirePerson) =>
        betweenReadings(device, options.signal, (context) =>
          actions.turnOff(context, options, requirePerson),
        ),
      )
      .then((result) => this.#runner.backups.afterTurnOff(result));
  }

  /**
   * Hides an alert whose `actions` allow it. A reminder comes back later. Dismissing the conflicts after a fleet
   * restore accepts the restored account as it is.
   * @param id the id of one of `state.alerts`
   * @returns `done`
   * @example
   * for (const { id, actions } of account.state.alerts) if (actions.includes('dismiss')) await account.dismiss(id);
   */
  dismiss(id: string, { signal }: CallOptions = {}): Promise<ActionResult> {
    return this.#runner.run(['dismiss', id], signal, (device) => dismiss(device, id, signal));
  }

  /**
   * Makes a backup with each open `Backups` object, removes this person's keys from the device, and ends this object.
   * Call it before you end their login. To switch accounts and keep the keys, just stop using the object.
   * @returns `done`; `confirm` if data stays unsaved; `confirm` unless the fleet shows that the person can get each
   *   key back, and they have used a passcode, a recovery code or a passkey here in the last four weeks
   * @example
   * const { kind } = await account.signOut();
   */
  async signOut(options: ConfirmOptions = {}): Promise<ActionResult> {
    const question = await this.#runner.backups.beforeSignOut(options);
    if (question !== undefined) return question;
    return this.#runner.run(['sign out', options.accept], options.signal, async (device) => {
      const result = await signOut(device, options);
      this.#runner.end();
      return result;
    });
  }
}
