/** Defines the result of `AccountManager.read`. A reading is plain JSON, so that a device can save it. */
import type { Id } from '#protocol/base';
import type { Conflict, FromSnapshot } from '#protocol/client';
import type { Registration } from '#protocol/registration';
import { hash } from '#protocol/statements';
import type { PendingKind } from '../low-level/pending-changes.ts';

/** The kinds of recovery methods. */
export type MethodKind = 'passcode' | 'recovery-code' | 'passkey' | 'contacts';

/** A recovery method that opens the account's current key now. */
export interface AccountMethod {
  /** The id to pass to `removeMethod`. It stays the same when the account moves to another fleet. */
  readonly id: string;
  /** The type of the recovery method. */
  readonly kind: MethodKind;
  /** The name of a passkey. Show it as plain text: a thief may have chosen it. */
  readonly name?: string;
  /** The domain whose pages and apps can use a passkey. */
  readonly relyingParty?: string;
}

export const methodIdOf = ({ core }: Registration): string => hash(core.unlockKey);

/** The slot of a recovery method that the account has or had. */
export interface MethodSlot {
  /** The id of the slot, which is the same in every fleet. */
  readonly slot: Id;
  /** The current key's method in the slot, even a locked passcode. Absent if removed, or if it has another key. */
  readonly method?: AccountMethod;
  /** Set if the nodes have lost the slot's record, so that its method is unknown. */
  readonly isLost?: true;
  /** Whether this device has stored or removed the method. */
  readonly isWrittenHere: boolean;
}

/** A recovery by contacts that the nodes answered. If the requester had the right codes, they have the key. */
export interface ContactRecovery {
  /** An opaque id that distinguishes recoveries. */
  readonly id: string;
  /** False if the contacts have changed since, so that the recovery may concern an earlier key. */
  readonly isOfCurrentContacts: boolean;
}

/** The passcode of an account. */
export interface PasscodeReading {
  /**
   * Whether the passcode can be used. `last-guess`: no guess is left, and the nodes have not decided yet whether
   * the last one was right. `lost`: the nodes have lost its record, or it does not open the key that it names.
   * `stand-in`: a random passcode that nobody knows, stored because the person chose none.
   */
  readonly state: 'usable' | 'last-guess' | 'locked' | 'lost' | 'stand-in';
  /** Set if the nodes have lost the passcode's record. */
  readonly isRecordLost?: true;
  /** Guesses that are certainly left. */
  readonly guessesLeft: number;
  /** Wrong guesses since the last right one. */
  readonly guessesUsed: number;
  /** Set if at least half of the guesses are gone. */
  readonly isLow?: true;
  /** An opaque value that changes with each right guess and each new passcode. */
  readonly guessRun: string;
  /** When the latest guess was made, in milliseconds since 1970, if the nodes know. */
  readonly lastGuessAtMs?: number;
  /** When the next guess is allowed. Absent if there is no delay. */
  readonly retryAtMs?: number;
  /** Set if the passcode comes from the snapshot that the fleet was restored from. */
  readonly fromSnapshot?: FromSnapshot;
}

/** An announced request that the owner can still cancel. */
export interface RequestReading {
  /** The digests of the request's announcements. */
  readonly digests: readonly Id[];
  /** The kind of change that was requested. */
  readonly change: PendingKind;
  /** The recovery methods that the request concerns. Empty for an app's secrets. */
  readonly methods: readonly MethodKind[];
  /** When the request was made, in milliseconds since 1970. */
  readonly requestedAtMs: number;
  /** When the request can take effect at the earliest. */
  readonly effectiveAtMs: number;
  /** Whether this device made the request. */
  readonly isOwn: boolean;
}

/** What the storage adds to a reading. Only an account with `remote`, or one that was unlocked during an outage, has it. */
export interface StorageReading {
  /** Who decides which key is current. */
  readonly source?: 'storage' | 'fleet';
  /** Whether a printed key opens the backups. It is a recovery method that `methods` does not list. */
  readonly hasPrintedKey?: boolean;
  /** A digest of the ids of other keys in the storage. Absent if there are none. */
  readonly otherKeys?: string;
  /** What the fleet has, while the storage decides in an app with a profile. */
  readonly fleetHas?: 'nothing' | 'other-key' | 'unknown';
  /** Set in an app without a profile, if the key is deposited in a fleet. */
  readonly isDeposited?: true;
  /** Set if the key was unlocked while the fleet was down, and the fleet has not answered since. */
  readonly isUnconfirmed?: true;
}

/** @internal What the nodes answered to a poll, just before the account was read. */
export interface PollBaseline {
  /** When that was, in milliseconds since 1970. */
  readonly atMs: number;
  /** A digest of the device's own inputs to the reading. */
  readonly inputs: string;
  /** The digest of the account's state at each node, by node id. Absent if a node does not support polls. */
  readonly states?: Readonly<Record<string, string>>;
}

/** An account as its fleets, or its storage, showed it at one time. */
export interface AccountReading extends StorageReading {
  /** The id of the account. */
  readonly account: Id;
  /** When the account was read, in milliseconds since 1970. */
  readonly readAtMs: number;
  /** Lets the next read detect that nothing has changed. Absent unless one active fleet has the whole account. */
  readonly fingerprint?: string;
  /** @internal Lets the next routine read detect with one request that nothing has changed. */
  readonly poll?: PollBaseline;
  /** The owner keys of the backup keys with which the recovery methods were checked. */
  readonly checkedWith?: readonly string[];
  /** An opaque value that changes with each write to the passcode's slot, including its deletion. */
  readonly version: string;
  /** False if a fleet that may have a part of the account did not answer. */
  readonly isComplete: boolean;
  /** True if no fleet has a key for this account. */
  readonly isEmpty: boolean;
  /**
   * The public owner key of the current backup key, in hex. Absent if there is none, or it cannot be
   * determined.
   */
  readonly owner?: string;
  /** The state of the passcode. Absent if the account has none. */
  readonly passcode?: PasscodeReading;
  /** The recovery methods that open the current key now, the passcode first. */
  readonly methods: readonly AccountMethod[];
  /** The recovery method slots that were ever written. They are used to detect changes by other devices. */
  readonly slots: readonly MethodSlot[];
  /** The recoveries by contacts that the account's events still show. */
  readonly contactRecoveries: readonly ContactRecovery[];
  /** The fleet with the passcode. `isSoftware` means that the disks of its software HSMs could reveal the key. */
  readonly home: { readonly fleet: Id; readonly isSoftware: boolean };
  /** Whether an app keeps secrets under the current key. */
  readonly hasSecrets?: boolean;
  /** Whether the account has a recovery code, even one of another key. A new code would replace it. */
  readonly hasRecoveryCode: boolean;
  /** The id of the account's recovery code, as in `methods`. Absent if its record is lost. */
  readonly recoveryCodeId?: string;
  /**
   * The owner keys of recovery methods and secrets that were not made with the current key. These keys also control
   * the account.
   */
  readonly otherOwners: readonly string[];
  /** Whether a rotation made the current key, and whether another key still has a part of the account. */
  readonly rotation: 'none' | 'interrupted' | 'rotated';
  /**
   * Which of the current key's slots are still in retiring fleets. `passcode` means that the move has not
   * begun.
   */
  readonly unmoved: 'nothing' | 'rest' | 'passcode';
  /** The shortest time that a change without the key must wait, in milliseconds. Absent if the account is empty. */
  readonly waitingTimeMs?: number;
  /** The announced requests, most urgent first. */
  readonly requests: readonly RequestReading[];
  /** The time from which this device can finish the account reset that it requested. */
  readonly resetAtMs?: number;
  /** When the tenant ordered a reset of the account. Set only while that order is pending. */
  readonly resetOrderedAtMs?: number;
  /** Changes that this device knows of, and that a restored fleet lacks. */
  readonly conflicts: readonly Conflict[];
}
