/** The state that tells an app which screen to show. A later release may add kinds of alerts, and members. */
import type { Code, HoldfastError } from '#protocol/base';
import type { Conflict, FromSnapshot } from '#protocol/client';
import type { PendingKind } from '../../vault/low-level/pending-changes.ts';
import type { Reminder } from '../../vault/passcode/reminders.ts';
import type { AccountMethod, MethodKind } from '../../vault/reading/reading.ts';

/** The screen that the app should show. */
export type AccountScreen =
  /** Nothing is known yet. */
  | 'loading'
  /** The fleet or the key store fails, and there is no usable earlier answer. `problem` says why. */
  | 'unavailable'
  /** Backups are not set up. */
  | 'off'
  /** This device has the current key. */
  | 'on'
  /** Backups are set up, and this device needs the key. `methods` lists what opens it. */
  | 'needs-unlock'
  /** Like `needs-unlock`, but the passcode no longer opens the key. `methods` may be empty. */
  | 'locked'
  /** This device has requested a reset, which waits until `resetAtMs`. Unlocking still works. */
  | 'reset-pending'
  /** The reset's waiting time is over, so it can be finished. */
  | 'reset-ready'
  /** `signOut` has ended this object. */
  | 'signed-out';

/** The name of a method of `BackupAccount`. */
export type AccountAction =
  | 'turnOn'
  | 'unlock'
  | 'checkPasscode'
  | 'changePasscode'
  | 'addMethod'
  | 'removeMethod'
  | 'cancelPendingChanges'
  | 'requestReset'
  | 'finishReset'
  | 'reportLostDevice'
  | 'finishRotation'
  | 'turnOff'
  | 'dismiss'
  | 'refresh'
  | 'signOut';

/** A change of a recovery method. */
export interface MethodChange {
  /** An opaque id that distinguishes changes. */
  readonly id: string;
  readonly change: 'added' | 'changed' | 'removed';
  readonly method: MethodKind;
  /** The name of a passkey. Show it as plain text: a thief may have chosen it. */
  readonly name?: string;
  /** When this device learned of the change, in milliseconds since 1970. */
  readonly noticedAtMs: number;
}

/** The kind and details of an alert. Times are milliseconds since 1970. */
export type AlertDetails =
  /** Somebody has requested a change without the key. Unless it is cancelled, it can take effect at `effectiveAtMs`. */
  | {
      readonly kind: 'pending-change';
      readonly change: PendingKind;
      readonly methods: readonly MethodKind[];
      readonly requestedAtMs: number;
      readonly effectiveAtMs: number;
      readonly isOwn: boolean;
    }
  /** The reset that this device requested has ended unfinished: another device has cancelled it, or it has expired. */
  | { readonly kind: 'reset-cancelled' }
  /** Your organisation has ordered a reset of the account. The key cannot cancel that. */
  | { readonly kind: 'reset-order'; readonly requestedAtMs: number }
  /** The fleet was restored from a snapshot. It lacks the changes in `conflicts`, or has that old passcode. */
  | {
      readonly kind: 'fleet-restored';
      readonly conflicts: readonly Conflict[];
      readonly snapshot?: FromSnapshot;
    }
  /** The account's key differs from this device's key, so this device makes no backups. */
  | { readonly kind: 'key-replaced' }
  /** Another device has turned backups off. */
  | { readonly kind: 'key-deleted' }
  /** This device has made backups, and its key store is now empty or damaged, or has failed for days. */
  | { readonly kind: 'key-missing' }
  /**
   * A key that was to be replaced may still control the account. With `needsNewKey`, this may be the current key.
   * With `isLeftover`, no rotation has begun, but an earlier key still owns a recovery method or secrets.
   */
  | { readonly kind: 'unfinished-rotation'; readonly needsNewKey: boolean; readonly isLeftover?: true }
  /** The nodes have answered another device's recovery by contacts, so whoever asked may have the key. */
  | { readonly kind: 'key-given-out' }
  /** Another device has added, changed or removed a recovery method. */
  | {
      readonly kind: 'method-added' | 'method-changed' | 'method-removed';
      readonly method: MethodKind;
      readonly name?: string;
      readonly noticedAtMs: number;
    }
  /** The account has left a fleet of software HSMs. Their disks can still reveal the key until it is replaced. */
  | { readonly kind: 'left-software-fleet' }
  /** It is time for the person to show that they remember the passcode. */
  | { readonly kind: 'passcode-reminder' }
  /** It is time for the person to show that they still have the printed key. */
  | { readonly kind: 'printed-key-reminder' }
  /** The storage has backups of another key, as after two devices were turned on at once. Both keys go on. */
  | { readonly kind: 'other-key' }
  /** The app has got a fleet, so the person can set a passcode. */
  | { readonly kind: 'passcode-available' }
  /** The fleet has another key than this device, whose own key is not deposited yet. Backups go on. */
  | { readonly kind: 'fleet-has-other-key' }
  /** The passcode can no longer recover the key. */
  | { readonly kind: 'passcode-locked' }
  /** The account has neither a passcode that the person chose nor another method, so backups are paused. */
  | { readonly kind: 'no-recovery-method' }
  /** Wrong passcodes were entered on other devices since the last right one. */
  | { readonly kind: 'wrong-guesses'; readonly count: number; readonly lastGuessAtMs?: number }
  /** A change of this method was interrupted on this device, so it may or may not have been saved. */
  | { readonly kind: 'interrupted-change'; readonly method: MethodKind }
  /** The fleet's keys may be outdated. Restores work, but backups wait until a refresh confirms the key. */
  | { readonly kind: 'outdated-fleet-keys' }
  /** The account is in a fleet that will be shut down. A device with the key moves it. */
  | { readonly kind: 'fleet-retiring' }
  /**
   * The account has only this recovery method. A forgotten passcode or a lost passkey would lose the backups. The
   * alert comes back four weeks after it was dismissed.
   */
  | { readonly kind: 'no-second-method'; readonly method: MethodKind };

/** Something that needs the person's attention. */
export type AccountAlert = AlertDetails & {
  /** An id that stays the same while the cause does. Use it to notify only once, and for `dismiss`. */
  readonly id: string;
  /** Backups have stopped, or the key is at risk. Show it as a system notification too. */
  readonly isUrgent: boolean;
  /** The message for the person: in English, with dates in the device's time zone. */
  readonly message: string;
  /** The actions that resolve the alert, the best one first. */
  readonly actions: readonly AccountAction[];
};

/** The reason why the account cannot be read or changed now. */
export interface AccountProblem {
  /** The code of the error. */
  readonly code: Code;
  /** The message for the person, in English. */
  readonly message: string;
  /** The technical message, for your logs. */
  readonly detail: string;
  /** The error. It is not enumerable, and so not in the state's JSON. */
  readonly cause?: HoldfastError;
}

/** The state of a `BackupAccount`. Times are milliseconds since 1970. */
export interface AccountState {
  /** The screen that the app should show. */
  readonly screen: AccountScreen;
  /** The alerts, most urgent first. Show them on every screen. */
  readonly alerts: readonly AccountAlert[];
  /** The actions that are available on this screen. */
  readonly actions: readonly AccountAction[];
  /** Whether this device may back up. If the screen is `on` and this is false, an alert says why. */
  readonly canBackUp: boolean;
  /**
   * Set if the device has only the owner key of the current key. It can then back up, cancel, remove a method and turn
   * backups off. Other changes need `unlock`, and a reset is possible too.
   */
  readonly needsUnlock?: true;
  /** The public owner key of the account's backup key, in hex. It identifies the key, and decrypts nothing. */
  readonly owner?: string;
  /** The recovery methods that open the current key now. A locked passcode is not among them. */
  readonly methods: readonly AccountMethod[];
  /** Whether a printed key opens the backups. It is a recovery method that `methods` does not list. */
  readonly hasPrintedKey?: boolean;
  /**
   * Who decides which key is current. With `storage`, a new key is a printed key. With `fleet`, it gets a passcode.
   * If it is absent, the fleet decides.
   */
  readonly source?: 'storage' | 'fleet';
  /** The guesses left at the passcode, at least 1. Set exactly if `methods` has a passcode. */
  readonly guessesLeft?: number;
  /** When the next guess at the passcode is allowed. Set only while it must wait. */
  readonly retryAtMs?: number;
  /** When the reset can be finished. Set on the screens `reset-pending` and `reset-ready`. */
  readonly resetAtMs?: number;
  /** When the fleet last answered, or the storage in an account without one. */
  readonly checkedAtMs?: number;
  /** Set if the last try to reach the fleet or the key store failed. Other fields date from `checkedAtMs`. */
  readonly problem?: AccountProblem;
  /** True while an action or `refresh` runs. */
  readonly isBusy: boolean;
}

/** The public information that a device has about one of its keys. */
export interface DeviceKey {
  /** The key's public owner key, in hex. */
  readonly owner: string;
  /**
   * `pending`: the device has made or recovered the key, and has not yet seen that the person can get it
   * back. `active`: the device backs up with it. `replaced`: it was active until the device saw that the
   * account has another key or none.
   */
  readonly status: 'pending' | 'active' | 'replaced';
  /** The person has reported a lost device that has this key. */
  readonly isExposed?: boolean | undefined;
  /** This device has made the key in a rotation that it has not finished. */
  readonly isUnfinished?: boolean | undefined;
  /** The device has only the owner key. */
  readonly needsUnlock?: boolean | undefined;
  /** The device has the backup key only until the program ends. */
  readonly isInMemory?: boolean | undefined;
  /** The device can encrypt for this key without having it. */
  readonly hasRecipient?: boolean | undefined;
}

/** The device's local knowledge, which `accountState` combines with the fleet's answer. */
export interface DeviceFacts {
  /** The device's keys. Undefined if the key store cannot be read. */
  readonly keys: readonly DeviceKey[] | undefined;
  /** The device can look into the storage, so a printed key unlocks without the fleet. */
  readonly hasStorage?: boolean | undefined;
  /** A change of the key began after the reading, so the reading no longer says which key is current. */
  readonly isInDoubt?: boolean | undefined;
  /** The person reported a lost device here, and this device has not generated the account's key since then. */
  readonly isLossReported?: boolean | undefined;
  /** When this device's reset was due, unless the device has finished or cancelled it. */
  readonly ownResetAtMs?: number | undefined;
  /** The owner key of a backup key that the nodes released to a recovery by contacts on another device. */
  readonly givenOut?: string | undefined;
  /** Other devices' changes to the current key's recovery methods that the person has not dismissed. */
  readonly methodChanges?: readonly MethodChange[] | undefined;
  /** Whether the current key was stored in a fleet of software HSMs that the account has since left. */
  readonly hasLeftSoftware?: boolean | undefined;
  /** When to ask for the passcode. */
  readonly reminder?: Reminder | undefined;
  /** When the person last dismissed `no-second-method`. */
  readonly secondMethodPutOffAtMs?: number | undefined;
  /** When the device last made a backup, unless the person has turned backups off here since. */
  readonly backedUpAtMs?: number | undefined;
  /** How many of the wrong guesses were made on this device. */
  readonly ownGuesses?: number | undefined;
  /** The methods whose last change on this device was interrupted. */
  readonly interrupted?: readonly MethodKind[] | undefined;
  /** The ids of dismissed alerts. */
  readonly dismissed?: readonly string[] | undefined;
  /** Why the last try to read the account failed. */
  readonly problem?: AccountProblem | undefined;
}
