/** What `AccountManager.read` takes and gives. A reading is plain JSON, so that a device can save it. */
import type { Id } from '#protocol/base';
import type { Conflict, FromSnapshot } from '#protocol/client';
import type { Registration } from '#protocol/registration';
import { hash } from '#protocol/statements';
import type { PendingKind } from '../../low-level/pending-changes.ts';
import type { CallOptions } from '../results.ts';
import type { Key } from './account.ts';

/** The ways to get a key back. */
export type MethodKind = 'passcode' | 'recovery-code' | 'passkey' | 'contacts';

/** A recovery method that opens the account's current key now. */
export interface AccountMethod {
  /** For `removeMethod`. It stays the same when the account moves to another fleet. */
  readonly id: string;
  /** Which way it is. */
  readonly kind: MethodKind;
  /** Of a passkey. Show it as text: a thief may have chosen it. */
  readonly name?: string;
  /** Of a passkey: the domain whose pages and apps can use it. */
  readonly relyingParty?: string;
}

export const methodIdOf = ({ core }: Registration): string => hash(core.unlockKey);

/** The passcode of an account. */
export interface PasscodeReading {
  /**
   * `last-guess`: no guess is left, and the nodes have not decided yet whether the last one was right. `lost`: the
   * nodes have lost its record, or it does not open the key that it names. `stand-in`: nobody knows it.
   */
  readonly state: 'usable' | 'last-guess' | 'locked' | 'lost' | 'stand-in';
  /** Set if the nodes have lost its record. */
  readonly isRecordLost?: true;
  /** Guesses that are certainly left. */
  readonly guessesLeft: number;
  /** Wrong guesses since the last right one. */
  readonly guessesUsed: number;
  /** Changes with each right guess and each new passcode. */
  readonly guessRun: string;
  /** When the latest guess was made, in milliseconds since 1970, if the nodes know. */
  readonly lastGuessAtMs?: number;
  /** When the next guess is counted, if it must wait. */
  readonly retryAtMs?: number;
  /** Set if it is from before the fleet was restored. */
  readonly fromSnapshot?: FromSnapshot;
}

/** A request that waits for the owner's objection. */
export interface RequestReading {
  /** The digests of its announcements. */
  readonly digests: readonly Id[];
  /** What it does. */
  readonly change: PendingKind;
  /** The recovery methods that it concerns. It is empty for an app's secrets. */
  readonly methods: readonly MethodKind[];
  /** When it was made, in milliseconds since 1970. */
  readonly requestedAtMs: number;
  /** When it can take effect at the earliest. */
  readonly effectiveAtMs: number;
  /** Whether this device made it. */
  readonly isOwn: boolean;
}

/** An account as its fleets showed it at one time. */
export interface AccountReading {
  /** The id of the account. */
  readonly account: Id;
  /** When it was read, in milliseconds since 1970. */
  readonly readAtMs: number;
  /** Lets the next reading tell that nothing has changed. Absent unless one active fleet has the whole account. */
  readonly fingerprint?: string;
  /** Changes with each write of the passcode's slot, also with its deletion. */
  readonly version: string;
  /** False if a fleet that may have a part of the account did not answer. */
  readonly isComplete: boolean;
  /** True if no fleet has a key for this account. */
  readonly isEmpty: boolean;
  /** The public owner key of the current backup key, in hex. Absent if there is none, or nothing tells. */
  readonly owner?: string;
  /** Absent if there is none. */
  readonly passcode?: PasscodeReading;
  /** What opens the current key now, the passcode first. */
  readonly methods: readonly AccountMethod[];
  /** Whether there is a recovery code, also one of another key. A new one takes its place. */
  readonly hasRecoveryCode: boolean;
  /** The owner keys of recovery methods and secrets that the current key has not made. They control the account too. */
  readonly otherOwners: readonly string[];
  /** Whether a rotation made the current key, and whether another key still has a part of the account. */
  readonly rotation: 'none' | 'interrupted' | 'rotated';
  /** What retiring fleets have of the current key: `passcode` if the move has not begun. */
  readonly unmoved: 'nothing' | 'rest' | 'passcode';
  /** The shortest time that a change without the key must wait, in milliseconds. Absent if the account is empty. */
  readonly waitingTimeMs?: number;
  /** The most urgent first. */
  readonly requests: readonly RequestReading[];
  /** From when this device can finish its reset. */
  readonly resetAtMs?: number;
  /** When the tenant ordered a reset of the account, while that order waits. */
  readonly resetOrderedAtMs?: number;
  /** Changes that this device knows of, and that a restored fleet lacks. */
  readonly conflicts: readonly Conflict[];
}

/** Options of `AccountManager.read`. */
export interface ReadOptions extends CallOptions {
  /** The last reading. Its details are reused if the account is unchanged. */
  readonly previous?: AccountReading | undefined;
  /** Reads each recovery method, also if the account is unchanged. */
  readonly isThorough?: boolean | undefined;
  /** The keys that this device may back up with. What only names one of them, and does not open it, is found out. */
  readonly keys?: readonly Key[] | undefined;
  /** The digests of announcements that this device has made, besides those of its reset. */
  readonly ownChanges?: readonly Id[] | undefined;
  /** The handle of a reset that another device has requested, and this one is to finish. */
  readonly resetHandle?: string | undefined;
}
