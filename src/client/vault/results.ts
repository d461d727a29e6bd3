/** The options and results of the calls of a `Vault`. */
import type { Code, Id } from '#protocol/base';
import type { Conflict, FromSnapshot, Owner } from '#protocol/client';
import type { Policy, ResetOrder } from '#protocol/registration';
import type { Key } from './account.ts';
import type { ContactRules } from './changes/contacts.ts';
import type { Interrupted } from './changes/interrupted.ts';
import type { OwnerOrKey } from './low-level/owner-or-key.ts';
import type { AccountItem } from './reading/items.ts';

/** Whether a passcode opens the vault. */
export type VaultStatus = (
  | { readonly kind: 'nothing' }
  /** `waitMs`: time until the next guess is counted. */
  | { readonly kind: 'stored'; readonly guessesLeft: number; readonly waitMs: number }
  /** All guesses are used. With `isUnsettled`, another device may still confirm that the last one was right. */
  | { readonly kind: 'locked'; readonly isUnsettled?: true }
) & {
  /**
   * The outcome of this device's last change of the passcode, if that was interrupted. `took-effect` is
   * reported once.
   */
  readonly interrupted?: Interrupted;
  /** The outcome of an interrupted change of the recovery code, like `interrupted`. */
  readonly interruptedCode?: Interrupted;
  /** Set if the passcode is from before the fleet was restored. Say so before you ask for it. */
  readonly fromSnapshot?: FromSnapshot;
  /** Set if this device knows of changes that a restored fleet lacks. While it is set, do not discard any key. */
  readonly conflicts?: readonly Conflict[];
};

/**
 * The result of a recovery. If it is `opened`, `key` has 64 hex digits. `stale` says that the fleet's keys may be
 * outdated: the key then opens your backups, but must not encrypt new ones. The same holds if `replaced` is set:
 * the key came from a recovery code, a passkey or contacts, but the passcode now opens another key.
 */
export type WithKey<T> = T extends { readonly kind: 'opened' }
  ? T & { readonly key: string; readonly stale: boolean; readonly replaced?: true }
  : T;

/** Which key the account's passcode opens: this key, another one, or none because there is no passcode. */
export type KeyState = 'current' | 'replaced' | 'nothing';

/** Whether a rotation made the account's key, and whether an earlier key still has a part of the account. */
export type RotationState = 'none' | 'interrupted' | 'rotated';

/** Options of every call. */
export interface CallOptions {
  /** Ends the call with the error `aborted`, as a lost connection would. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `AccountManager.remove`. */
export interface RemoveMethodOptions extends CallOptions {
  /** @internal Refuses the removal unless another recovery method that opens this key remains. */
  readonly keepsOneOf?: OwnerOrKey;
}

/** Options of `Vault.store`. */
export interface StoreOptions extends CallOptions {
  /**
   * Strings that an attacker knows about the person, such as the name. A passcode based on them is refused as
   * weak.
   */
  readonly about?: readonly string[];
  /**
   * Overwrites a passcode whose record the nodes have lost. If the key differs from that passcode's, the change is
   * announced and must wait. It also finishes a replacement that this device announced with an earlier release.
   */
  readonly replace?: boolean;
  /** The owner key that `resetOrder` names, or that of a lost record. By default that of the stored key. */
  readonly owner?: Owner;
  /** The tenant's order to reset the account. After its waiting time, the account has only the stored key. */
  readonly resetOrder?: ResetOrder;
  /**
   * @internal The passcode is random, and nobody sees it. It never replaces an existing passcode of this key.
   */
  readonly isStandIn?: boolean;
  /**
   * @internal Saves the owner key on the device first. Set it if the backup key would not survive a crash: storing
   * the next key then needs this owner key's approval.
   */
  readonly savesOwner?: boolean;
  /** The policy for this passcode, instead of the app's policy. */
  readonly policy?: Partial<Policy>;
}

/** A reset of the account that this device has announced. */
export interface StartOver {
  /**
   * The end of the time in which the owner can cancel, in milliseconds since 1970. Afterwards
   * `finishStartOver` works.
   */
  readonly untilMs: number;
}

/** A `StartOver`, with the handle that finishes it on any device. */
export interface StartOverWithHandle extends StartOver {
  /**
   * The handle, for the person to keep, for example in a link, in case this device loses its storage. It is a
   * secret: with the login, it resets the account at once when the wait is over.
   */
  readonly handle: string;
}

/** Options of `Vault.pendingStartOver`. */
export interface ResetHandleOptions extends CallOptions {
  /** The handle that `startOver` returned on any device. Default: the one that this device has saved. */
  readonly handle?: string | undefined;
}

/** Options of `Vault.finishStartOver`. */
export interface FinishStartOverOptions extends ResetHandleOptions, Pick<StoreOptions, 'about'> {
  /** @internal As for `store`. */
  readonly isStandIn?: boolean;
  /** @internal As for `store`. */
  readonly savesOwner?: boolean;
}

/** Options of `Vault.move`. */
export interface MoveOptions extends CallOptions {
  /** The person agrees to delete the methods that an earlier call listed in `superseded`. */
  readonly endSuperseded?: boolean | undefined;
  /**
   * Called before each deletion in a retiring fleet. Everything is copied by then. It must not call the
   * vault.
   */
  readonly beforeDeletion?: (kind: AccountItem['kind']) => unknown;
}

/** Options of `Vault.rotate`. */
export interface RotateOptions extends CallOptions, Pick<StoreOptions, 'about'> {
  /**
   * The new key, from `generateKey`, for an app that saves it before the call. A repeated call then needs no
   * guess, and works also if somebody has locked the new passcode meanwhile.
   */
  readonly newKey?: Key;
  /**
   * The old passcode, if the person has typed it. It is then refused as the new passcode in every spelling, not
   * only in the common ones.
   */
  readonly oldPasscode?: string | undefined;
  /** Further keys to keep, such as the one that `recoverWithCode` gave for a code from before a replacement. */
  readonly earlierKeys?: readonly Key[];
  /** The person agrees to lose the parts of the account that belong to a key which they no longer have. */
  readonly deleteUnopened?: boolean;
  /** The person agrees to lose the earlier keys beyond the latest 150, or 50 if the fleet is full. */
  readonly dropOldestKeys?: boolean;
}

/** A fleet that `Vault.rotate` could not empty, with the error. */
export interface UnfinishedFleet {
  readonly fleet: Id;
  readonly code: Code;
  readonly message: string;
  /** Set if the deletion there must wait. Repeat the call on this device after this time. */
  readonly secondsLeft?: number;
}

/** Options of `Vault.addRecoveryCode`. */
export interface CodeOptions extends CallOptions {
  /**
   * Shows the code to the person. The code is stored only after this callback resolves, so an unseen code never
   * becomes active.
   */
  readonly show?: (code: string) => unknown;
  /** A recovery code that the person has seen already, in place of a new one. */
  readonly code?: string;
  /**
   * @internal The id of the code that may be replaced, or `none`. The call throws `stale-generation` if another
   * device has stored a different one.
   */
  readonly replaces?: string;
}

/** Options of `Vault.addContact`. */
export interface ContactOptions
  extends Required<Pick<CodeOptions, 'show'>>,
    Pick<CodeOptions, 'code'>,
    ContactRules,
    CallOptions {}

/** Options of `Vault.removeContact`. */
export interface RemoveContactOptions extends ContactRules, CallOptions {
  /** Called if no contact has this name. This is not an error, because a repeated call finds no such contact. */
  readonly onUnknown?: () => void;
}

/** Options of `Vault.checkKey`. */
export interface CheckKeyOptions extends CallOptions {
  /**
   * Called with the guesses left if the key is current. It costs no further request. 0 means that the
   * passcode is locked.
   */
  readonly onGuessesLeft?: (guessesLeft: number) => void;
}
