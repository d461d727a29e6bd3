/** Defines the options and arguments that an app passes to a `BackupAccount`. */
import type { TextStorage } from '../device-state/versioned-json.ts';
import type { NewPasskey } from '../passkeys/passkey-client.ts';
import type { ConnectOptions } from '../vault/connect.ts';
import type { CallOptions } from '../vault/results.ts';
import type { Loss } from './results.ts';

/** Options of `openBackupAccount`. */
export interface BackupAccountOptions
  extends Omit<ConnectOptions, 'stores' | 'fleet' | 'keptKeys' | 'signal'> {
  /** Your app's id of the person who is signed in. The device keeps keys under it, and finds them without a network. */
  readonly userId: string;
  /**
   * Where the device keeps backup keys. Node and browsers have a default. A store that cannot be read must throw, and
   * never report that it is empty. With `memoryTexts()`, the keys are gone when the program ends.
   */
  readonly keyStore?: TextStorage;
  /**
   * Strings that an attacker knows about the person, such as the name. A passcode based on them is refused as
   * weak.
   */
  readonly about?: readonly string[];
  /** Your domain, and the person's name. Adding a passkey needs them. */
  readonly passkeys?: Pick<NewPasskey, 'relyingParty' | 'user' | 'origins' | 'authenticators'>;
}

/** A recovery method other than the passcode. */
export type ExtraMethod =
  /** A code from `newRecoveryCode`. Pass it only after the person has confirmed that they saved it. */
  | { readonly recoveryCode: string }
  /** The person's name for a new passkey, such as "Work laptop". */
  | { readonly passkeyName: string };

/** The first recovery method of a new key. */
export type FirstMethod = { readonly passcode: string } | ExtraMethod;

/** What a person unlocks with. */
export type UnlockMethod =
  | { readonly passcode: string }
  | { readonly recoveryCode: string }
  | { readonly passkey: true }
  /** The key from `exportKey`, typed or scanned. Spaces and dashes do not matter. */
  | { readonly key: string }
  /** The codes of recovery contacts. The first call begins a waiting time. */
  | { readonly contactCodes: readonly string[] };

/** Options of the actions that can lose something. */
export interface ConfirmOptions extends CallOptions {
  /** The `losses` that a `confirm` result listed. Pass them once the person has agreed to its message. */
  readonly accept?: readonly Loss[] | undefined;
}

/** Options of the actions that replace the key. */
export interface RotationOptions extends ConfirmOptions {
  /** The old passcode, if the person has typed it. Then the new one may not be another spelling of it. */
  readonly oldPasscode?: string | undefined;
  /**
   * Called with both keys before the new one is used; if it throws, nothing is sent. With a key store in memory, save the
   * new key here: after an interruption, a thief can lock the only passcode that opens it.
   */
  readonly saveKey?: ((newKey: string, oldKey: string) => Promise<void>) | undefined;
}
