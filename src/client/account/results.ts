/** Defines the results of a `BackupAccount`'s actions, and maps the errors of `Vault` to them. Pure. */
import { type Code, HoldfastError, isOutOfDate, sentence } from '#protocol/base';
import { type MissingNodes, RefusedInput } from '#protocol/client';
import type { SnapshotInfo } from '../history/types.ts';
import { waitIn, withoutDoubt } from '../vault/causes.ts';
import type { CancelResult } from '../vault/changes/announcements.ts';
import type { Contacts } from '../vault/changes/contacts.ts';
import type { Deletion } from '../vault/deletion/delete.ts';
import type { Moved } from '../vault/move/move.ts';
import type { AccountItem } from '../vault/reading/items.ts';
import type { UnfinishedFleet } from '../vault/results.ts';
import { formatTime } from './state/messages.ts';
import type { AccountProblem } from './state/types.ts';

/** The data or access that an action would lose, and that the person must confirm. */
export type Loss = KeyLoss | DataLoss;

/** The data that an action of `Backups` would lose. */
export type DataLoss =
  /** The data on this device, which stays in the backups for 30 days. */
  | 'device-data'
  /** Data on this device that is in no backup. */
  | 'unsaved-data'
  /** The snapshots or files that the message names. */
  | 'backed-up-data'
  /** The backups that were made with another key, as before a reset. */
  | 'other-key-backups'
  /** The backups of the devices that the message names, which this device's data was restored from. */
  | 'other-device-backups'
  /** Data that only the other backups have. A restore uses the backup that the message names first. */
  | 'several-backups'
  /** The privacy of another account's data, which would be included in this account's backups. */
  | 'other-account-data';

/** The keys, codes or secrets that an action of a `BackupAccount` would lose. */
export type KeyLoss =
  /** The account's key, and so the backups on every device that lacks it. */
  | 'backups'
  /** The recovery code that the person has now. */
  | 'recovery-code'
  /** Keys that may be on this device alone. */
  | 'keys-on-device'
  /** Recovery methods or secrets of a key that this device lacks. */
  | 'other-key'
  /** The earlier keys beyond the latest 150. */
  | 'oldest-keys'
  /** The code that a recovery contact has now. */
  | 'contact'
  /** The value that one of the app's secrets has now. */
  | 'secret';

/** Optional details of an action's result. They may be present even if the action did not finish. */
export interface ResultDetails {
  /** The error behind a failure, if there was one. It is not enumerable, and so not in the result's JSON. */
  readonly cause?: HoldfastError;
  /** For `unlock` and `cancelPendingChanges`: the outcome for each announced change. */
  readonly cancellations?: readonly CancelResult[];
  /** For `unlock`: how many nodes gave false answers. Tell the operator if there are any. */
  readonly liars?: number;
  /** For `unlock` with too few contacts: how many different contacts of the account the codes are from. */
  readonly acceptedCodes?: number;
  /** For `turnOff` and `requestDeletion`: each recovery method, with the time that it must still wait. */
  readonly deletions?: readonly Deletion[];
  /** For a rotation that has activated its key: the recovery methods that no longer work. */
  readonly ended?: readonly AccountItem[];
  /** For a rotation that has activated its key: the fleets in which the old key may still control the account. */
  readonly unfinished?: readonly UnfinishedFleet[];
}

/** The result of an action. `message` is for the person, in English. Times are milliseconds since 1970. */
export type ActionResult = { readonly message: string } & ResultDetails &
  (
    | {
        readonly kind: 'done';
        /** For `unlock` and `cancelPendingChanges`: how many requests were cancelled. */
        readonly cancelled?: number;
        /** For `requestReset`: a secret that lets another device finish the reset. */
        readonly handle?: string;
        /** For the actions on contacts: the account's contacts now. */
        readonly contacts?: Contacts;
        /** For `secrets`: the app's secrets by their names. */
        readonly secrets?: ReadonlyMap<string, Uint8Array>;
        /** For `move`: the items that have moved, and those that stay in a retiring fleet. */
        readonly moved?: Moved;
      }
    /** The passcode, code or passkey does not open the key. */
    | { readonly kind: 'wrong'; readonly guessesLeft?: number }
    /** All guesses at the passcode are used up. With `unsettled`, the nodes have not decided yet whether the last one was right. */
    | {
        readonly kind: 'locked';
        /** Set if this call has made the last guess, and it was wrong. */
        readonly wasLastGuess?: true;
        readonly unsettled?: { readonly waitMs: number; readonly awaits?: MissingNodes };
      }
    /** It is too early. Nothing continues by itself: call again at `untilMs`. */
    | {
        readonly kind: 'wait';
        readonly untilMs: number;
        /** Set if the account takes no changes for now, as after a restore of the fleet. Nothing was announced. */
        readonly onHold?: true;
      }
    /** The input cannot be used, so the person must choose or enter another. With the reason `needs-unlock`, unlock first. */
    | { readonly kind: 'refused'; readonly reason: string }
    /**
     * Nothing was done. Ask the person, and call again with `accept: losses`. For `other-key`, `unopened` lists the
     * items that would be deleted.
     */
    | {
        readonly kind: 'confirm';
        readonly losses: readonly Loss[];
        readonly unopened?: readonly AccountItem['kind'][];
        /** For a restore: the backup that it will take. */
        readonly proposal?: SnapshotInfo;
        /** For `several-backups`: all backups that the person can choose from. Pass `restore` the `id` of one. */
        readonly choices?: readonly SnapshotInfo[];
      }
    /** The recovered key is not the current one. The device keeps it to open earlier backups. */
    | { readonly kind: 'earlier-key' /** Its public owner key, in hex. */; readonly owner?: string }
    /** The account has changed since the screen was shown. Show the new state. */
    | { readonly kind: 'state-changed' }
    /** The fleet or the device's storage fails. The action may have taken effect, and it is safe to repeat. */
    | ({ readonly kind: 'unavailable' } & AccountProblem)
  );

/** Ends an action early with this result. */
export class EarlyResult extends Error {
  readonly result: ActionResult;

  constructor(result: ActionResult) {
    super(result.message);
    this.result = result;
  }
}

export const STATE_CHANGED: ActionResult = {
  kind: 'state-changed',
  message: 'Your backup settings have changed meanwhile. Check them, and try again.',
};

export type Refusal = ActionResult & { readonly kind: 'refused' };

export const NEEDS_UNLOCK: Refusal = {
  kind: 'refused',
  reason: 'needs-unlock',
  message: 'Unlock your backups first.',
};

export const NEEDS_FLEET: Refusal = {
  kind: 'refused',
  reason: 'needs-fleet',
  message: 'This version of the app cannot do that. It works with your printed key and passkeys.',
};

export const NEEDS_PASSCODE: Refusal = {
  kind: 'refused',
  reason: 'needs-passcode',
  message: 'Choose a passcode first.',
};

export const NEEDS_PRINTED_KEY: Refusal = {
  kind: 'refused',
  reason: 'needs-printed-key',
  message: 'Make a new printed key for this, and write it down.',
};

export const waitUntil = (untilMs: number): ActionResult & { kind: 'wait' } => ({
  kind: 'wait',
  untilMs: Math.ceil(untilMs),
  message: `Try again on ${formatTime(Math.ceil(untilMs / 60_000) * 60_000)}.`,
});

const LOSS_MESSAGES: Readonly<Record<KeyLoss, string>> = {
  backups: 'Your key will be deleted. Without a copy of it, nobody can open the backups made so far.',
  'recovery-code': 'Your current recovery code will stop working.',
  'keys-on-device':
    'This device may have the only copy of a key. Backups that were made with it could be lost for good.',
  'other-key':
    'A recovery method or secrets of an earlier key will be deleted, and the backups of that key could be lost for good. To keep them, first enter that recovery code or key, or use that passkey.',
  'oldest-keys': 'Your account has no room for more keys. Your oldest backups will no longer open.',
  contact: 'The code that this contact has now will stop working.',
  secret: 'The secret of this name will be lost.',
};

export const askFor = (
  loss: KeyLoss,
  accepted: readonly Loss[] = [],
): ActionResult & { kind: 'confirm' } => ({
  kind: 'confirm',
  losses: [...accepted, loss],
  message: LOSS_MESSAGES[loss],
});

/**
 * Stops an action.
 * @throws the result `confirm` unless the person has accepted this loss
 */
export function requireAccepted(loss: KeyLoss, accepted: readonly Loss[] | undefined): void {
  if (!accepted?.includes(loss)) throw new EarlyResult(askFor(loss, accepted));
}

const PROBLEM_MESSAGES: Readonly<Partial<Record<Code, string>>> = {
  'device-storage':
    'This device’s storage cannot be used. Unlock the device or free some space, and try again.',
  'device-storage-damaged': 'What this device has stored is damaged. Sign out, and sign in again.',
  unrecognised: 'Update this app to continue.',
  'pass-refused': 'Sign in again to continue.',
  'request-expired': 'Set the date and time of this device, and try again.',
  'untrusted-bundle': 'The backup service cannot be verified. Try again later.',
};

export function problemOf(error: unknown): AccountProblem {
  const code = error instanceof HoldfastError ? error.code : 'system';
  const problem = {
    code,
    message: isOutOfDate(error)
      ? 'The backup service is out of date. Try again later.'
      : (PROBLEM_MESSAGES[code] ?? 'The backup service is unavailable. Try again later.'),
    detail: error instanceof Error ? error.message : String(error),
  };
  return withCause(problem, error);
}

export const withCause = <T extends object>(value: T, cause: unknown): T =>
  Object.defineProperty({ ...value }, 'cause', { value: cause });

/** Tells whether an error is for the app's developer, because the user cannot act on it. */
export const isForDeveloper = (error: unknown): boolean =>
  !(error instanceof HoldfastError) || ['configuration', 'aborted', 'alarm'].includes(error.code);

const INPUT_CODES: readonly Code[] = [
  'malformed',
  'too-large',
  'weak-passcode',
  'passkey-refused',
  'passkey-unsuitable',
];
const CONFLICT_CODES: readonly Code[] = [
  'cancelled',
  'held-elsewhere',
  'not-allowed',
  'not-found',
  'stale-generation',
  'superseded',
  'wrong-passcode',
];

/**
 * Converts an error into an action's result.
 * @throws the error if it is for the developer
 */
export function resultOf(error: unknown, nowMs: number): ActionResult {
  if (error instanceof EarlyResult) return error.result;
  if (isForDeveloper(error)) throw error;
  return withCause(describeFailure(error as HoldfastError, nowMs), error);
}

function describeFailure(error: HoldfastError, nowMs: number): ActionResult {
  const { code, message } = error;
  const cause = withoutDoubt(error);
  const reason = cause instanceof RefusedInput ? cause.reason : undefined;
  if (reason !== undefined || INPUT_CODES.includes(code))
    return { kind: 'refused', reason: reason ?? code, message: sentence(message) };
  const wait = waitIn(error);
  if (wait) return { ...waitUntil(nowMs + 1000 * wait.secondsLeft), ...(wait.onHold && { onHold: true }) };
  return CONFLICT_CODES.includes(code) ? STATE_CHANGED : { kind: 'unavailable', ...problemOf(error) };
}
