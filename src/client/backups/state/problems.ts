/** Converts the errors of a backup or a restore into messages and results for the person. Pure. */
import { type Code, HoldfastError } from '#protocol/base';
import type { ConfirmOptions } from '../../account/options.ts';
import type { RequirePerson } from '../../account/person-check.ts';
import {
  type ActionResult,
  type DataLoss,
  EarlyResult,
  type Loss,
  problemOf,
} from '../../account/results.ts';
import type { AccountProblem } from '../../account/state/types.ts';
import { NoRoom } from '../../history/files/room.ts';
import { isRetryable } from '../../vault/transport/retryable.ts';
import { formatBytes } from './messages.ts';
import type { BackupRecord } from './record.ts';

const NO_KEY = 'This device lacks your current key. Open your backup settings to continue.';

const MESSAGES: Readonly<Partial<Record<Code, string>>> = {
  aborted: 'The last try was interrupted. Keep the app open until it has finished.',
  'disk-full': 'Your backup storage is full.',
  missing: 'This device has no data to back up.',
  'not-found': NO_KEY,
  superseded: NO_KEY,
  'store-damaged': 'The data on this device is damaged.',
  'store-unavailable': 'The app’s database is busy, or cannot be opened. Restart the app, and try again.',
  'storage-refused': 'The backup storage refuses this app’s requests. Try again later.',
  'storage-unfaithful': 'The backup storage is damaged.',
  'too-large': 'This device has more data than a backup can hold.',
};

export const OTHER_ACCOUNT = 'The data on this device belongs to another account.';

export const hasCode = (error: unknown, ...codes: readonly Code[]): error is HoldfastError =>
  error instanceof HoldfastError && codes.includes(error.code);

/** Turns the failure of a database connection into undefined. Pass it to `catch`. */
export function unlessUnavailable(error: unknown): undefined {
  if (!hasCode(error, 'store-unavailable', 'store-damaged')) throw error;
}

export function backupProblemOf(error: unknown): AccountProblem {
  // Report an outage, and not a replaced key: the fleet did not answer, so the key may well be current.
  if (hasCode(error, 'superseded') && isRetryable(error))
    return problemOf(new HoldfastError('unreachable', error.message));
  const problem = problemOf(error);
  if (error instanceof NoRoom)
    return {
      ...problem,
      message: `This device has too little space. Free ${formatBytes(error.neededBytes)}.`,
    };
  return { ...problem, message: MESSAGES[problem.code] ?? problem.message };
}

/** Tells the developer what to pass, because these databases are open and not listed. */
export const unlistedProblemOf = (names: readonly string[]): AccountProblem => ({
  code: 'configuration',
  message: 'The app keeps some data in a database that it cannot back up or restore. Update the app.',
  detail: `pass openBackups a list as "database" that also has ${names.map((name) => JSON.stringify(name)).join(', ')}, or use "exclude"`,
});

/** Ends an action with the result `refused`. */
export function refuse(reason: string, message: string): never {
  throw new EarlyResult({ kind: 'refused', reason, message });
}

export const refuseForeign = (): never => refuse('other-account', OTHER_ACCOUNT);

/** Refuses to delete a snapshot that a restore still needs. */
export function refuseIfRestoring(
  { chosen, awaited }: BackupRecord,
  isDeleted: (id: string) => boolean,
): void {
  if ([chosen, ...awaited.map(({ snapshot }) => snapshot)].some((id) => id && isDeleted(id)))
    refuse('open-alerts', 'A restore still needs that backup. Finish or cancel it first.');
}

/** The permission that an action needs to restore or delete backups: the accepted losses, and verification of the person. */
export interface Permission extends Pick<ConfirmOptions, 'accept'> {
  readonly requirePerson: RequirePerson;
}

/** The backups that a question is about. */
type Subject = Pick<ActionResult & { kind: 'confirm' }, 'proposal' | 'choices'>;

/** Ends an action with the result `confirm`, unless the person has accepted this loss. */
export function requireConsent(
  loss: DataLoss,
  message: string,
  accepted: readonly Loss[] = [],
  subject: Subject = {},
): void {
  if (!accepted.includes(loss)) ask(loss, message, accepted, subject);
}

/** Ends an action with the result `confirm`. */
export function ask(
  loss: DataLoss,
  message: string,
  accepted: readonly Loss[] = [],
  subject: Subject = {},
): never {
  throw new EarlyResult({ kind: 'confirm', losses: [...new Set([...accepted, loss])], message, ...subject });
}

/**
 * Converts an error into an action's result.
 * @throws `aborted` and `configuration`, which are for the developer
 */
export function actionResultOf(error: unknown): ActionResult {
  if (error instanceof EarlyResult) return error.result;
  if (hasCode(error, 'aborted', 'configuration')) throw error;
  return { kind: 'unavailable', ...backupProblemOf(error) };
}
