/** Defines the options and arguments that an app passes to a `BackupAccount`. */
import type { Secret } from '#protocol/base';
import type { ResetOrder } from '#protocol/registration';
import type { HistoryStorage } from '../history/storage/storage.ts';
import type { ContactRules } from '../vault/changes/contacts.ts';
import type { ConnectOptions } from '../vault/connect.ts';
import type { TextStorage } from '../vault/device-state/versioned-json.ts';
import type { NewPasskey } from '../vault/passkeys/passkey-client.ts';
import type { CallOptions } from '../vault/results.ts';
import type { Loss } from './results.ts';

/** Options of `openBackupAccount`. */
export interface BackupAccountOptions
  extends Omit<ConnectOptions, 'profile' | 'login' | 'stores' | 'fleet' | 'keptKeys' | 'signal'> {
  /** Which fleet to trust: a JSON string or a parsed object. On Node also the path of its file. Without a fleet, leave it out. */
  readonly profile?: ConnectOptions['profile'];
  /** Returns the token of your app's login for the fleet, a JWT. Pass it together with `profile`. */
  readonly login?: ConnectOptions['login'];
  /**
   * Where the backups are, such as `serverStorage({ url, headers })`. With it, the account needs no fleet. Keep passing it
   * after you have added one.
   */
  readonly remote?: HistoryStorage;
  /**
   * In Node: the folder for all of this device's state, including its keys. It must never be copied to another device.
   * Without a profile it is required, unless you pass `keyStore` and `storage`.
   */
  readonly stateFolder?: string;
  /** Your app's id of the person who is signed in. The device keeps keys under it, and finds them without a network. */
  readonly userId: string;
  /**
   * Where the device keeps backup keys. Node and browsers have a default. A store that cannot be read must throw, and
   * never report that it is empty. With `memoryTexts()`, the keys are gone when the program ends.
   */
  readonly keyStore?: TextStorage;
  /**
   * Which key the device saves. With `owner-key`, the backup key stays only in this object's memory, from an unlock
   * until `lock`, and the account moves to another fleet only when you call `move`. `cancel-key` is like that, but once
   * the account has a recovery code, it replaces the owner key with one that can only cancel. Default: `backup-key`.
   */
  readonly keep?: 'backup-key' | 'owner-key' | 'cancel-key';
  /**
   * Derives a public encryption key (a recipient) from a backup key, so that a device can encrypt backups without
   * the backup key. The result is saved before the key is used, and `prepareBackup` returns it.
   */
  readonly recipientOf?: (key: string) => string | Promise<string>;
  /**
   * Verifies that the owner holds the device, by its screen lock or a fresh sign-in, and returns true only then.
   * The actions of `GuardedAction` call it, unless this object was unlocked or set up in the last five minutes.
   * Without it, `turnOn` and `finishReset` do not ask, `restore` and `openBackup` need an unlock, `switchKey` is
   * refused on a device that has a key, and the others throw `configuration`.
   */
  readonly verifyPerson?: (request: { readonly action: GuardedAction }) => boolean | Promise<boolean>;
  /**
   * Strings that an attacker knows about the person, such as the name. A passcode based on them is refused as
   * weak.
   */
  readonly about?: readonly string[];
  /** Your domain, and the person's name. Adding a passkey needs them. */
  readonly passkeys?: Pick<NewPasskey, 'relyingParty' | 'user' | 'origins' | 'authenticators'> | undefined;
}

/**
 * An action that needs a verified person. `deleteBackups` stands for `Backups.erase`, and for any answer to an
 * alert that discards data. `restore` includes the answers that restore, and `openBackup` is `Backups.open`.
 * `switchKey` is an `unlock` with another key than the device's, unless a fleet confirms that key.
 */
export type GuardedAction =
  | 'turnOn'
  | 'finishReset'
  | 'switchKey'
  | 'restore'
  | 'openBackup'
  | 'changePasscode'
  | 'addMethod'
  | 'removeMethod'
  | 'exportKey'
  | 'reportLostDevice'
  | 'turnOff'
  | 'deleteBackups';

/** A recovery method other than the passcode. */
export type ExtraMethod =
  /** A code from `newRecoveryCode`. Pass it only after the person has confirmed that they saved it. */
  | { readonly recoveryCode: string }
  /** The person's name for a new passkey, such as "Work laptop". */
  | { readonly passkeyName: string };

/** One recovery method to store. */
export type NewMethod = { readonly passcode: string } | ExtraMethod;

/** The first recovery methods of a new key. A passcode together with a recovery code is recommended. */
export type FirstMethod = NewMethod | { readonly passcode: string; readonly recoveryCode: string };

/** A new key that the person keeps on paper. An account without a fleet begins with one. */
export interface NewPrintedKey {
  /** A key from `newPrintedKey`, as the person has typed it back. */
  readonly printedKey: string;
  /** The person's name for a new passkey, which then opens the key too. */
  readonly passkeyName?: string | undefined;
}

/** A recovery method or printed key with which a person unlocks. */
export type UnlockMethod =
  | { readonly passcode: string }
  | { readonly recoveryCode: string }
  | { readonly passkey: true }
  /** The printed key, or the 64 digits from `exportKey`, typed or scanned. Spaces and dashes do not matter. */
  | { readonly key: string }
  /** The codes of recovery contacts. The first call begins a waiting time. */
  | { readonly contactCodes: readonly string[] };

/** The input of `unlock`. The CLI passes a passcode that it has read as bytes in a `Secret`. */
export type UnlockInput = UnlockMethod | { readonly passcode: Secret<Uint8Array> };

/** Options of the actions that can lose data or access, and so ask for confirmation. */
export interface ConfirmOptions extends CallOptions {
  /** The `losses` that a `confirm` result listed. Pass them once the person has agreed to its message. */
  readonly accept?: readonly Loss[] | undefined;
}

/** Options of `turnOn`. */
export interface TurnOnOptions extends CallOptions {
  /** A backup key that the person has, instead of a new one, as 64 hex digits. */
  readonly key?: string | undefined;
}

/** Options of `finishReset`. */
export interface FinishResetOptions extends ConfirmOptions, TurnOnOptions {
  /**
   * Your organisation's reset order, which names this device's `resetClaim`. It replaces `requestReset`: the first
   * call starts the waiting time, and nobody can cancel it.
   */
  readonly resetOrder?: ResetOrder | undefined;
  /**
   * Replaces a passcode whose record the nodes have lost, without `requestReset`. A waiting time applies unless
   * this device or `key` has that passcode's owner key.
   */
  readonly replaceLostRecord?: boolean | undefined;
}

/** Options of `requestDeletion`. */
export interface DeletionOptions extends ConfirmOptions, Pick<FinishResetOptions, 'resetOrder'> {}

/** Options of `removeContact`. */
export interface ContactChangeOptions extends ConfirmOptions, ContactRules {}

/** Options of `addContact`. Pass `code` or `show`, so that a code never becomes active unseen. */
export interface NewContactOptions extends ContactChangeOptions {
  /** A code from `newRecoveryCode` that the contact already has. */
  readonly code?: string | undefined;
  /** Gives a new code to the contact. All other calls wait until it returns. */
  readonly show?: ((code: string) => unknown) | undefined;
}

/** Options of `prepareBackup`. */
export interface PrepareOptions extends CallOptions {
  /** Sends no request, for an app that has just called `refresh`. */
  readonly skipRefresh?: boolean | undefined;
}

/** Options of the actions that replace the key. */
export interface RotationOptions extends ConfirmOptions {
  /** The old passcode, if the person has typed it. Then the new one may not be another spelling of it. */
  readonly oldPasscode?: string | undefined;
  /**
   * Called with both keys before the new one is used; if it throws, nothing is sent. With a key store of
   * `memoryTexts()`, save the new key here: after an interruption, a thief can lock the only passcode that opens it.
   */
  readonly saveKey?: ((newKey: string, oldKey: string) => Promise<void>) | undefined;
}

/** Options of `reportLostDevice`. */
export interface LostDeviceOptions extends RotationOptions {
  /**
   * A code from `newRecoveryCode` that the person has saved. Without it, the new passcode is the only recovery
   * method, and a thief who still has the login can lock it.
   */
  readonly recoveryCode?: string | undefined;
}
