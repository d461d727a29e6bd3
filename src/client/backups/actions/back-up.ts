/**
 * Runs a scheduled backup with its maintenance. It never prompts, and notes whatever needs the person's
 * decision.
 */
import { HoldfastError } from '#protocol/base';
import { EarlyResult } from '../../account/results.ts';
import type { AccountProblem } from '../../account/state/types.ts';
import { explainFileError } from '../../history/files/file-system.ts';
import { unlessFailed } from '../../history/session.ts';
import { BEYOND_LIMITS } from '../../history/writer/limits.ts';
import { isRetryable } from '../../vault/transport/retryable.ts';
import type { BackupsContext } from '../context.ts';
import { hasData, withPreparedData } from '../local/app-data.ts';
import { claimData } from '../local/owner.ts';
import { namesOfSkipped } from '../local/skipped.ts';
import { describeFiles } from '../state/messages.ts';
import {
  backupProblemOf,
  hasCode,
  OTHER_ACCOUNT,
  unlessUnavailable,
  unlistedProblemOf,
} from '../state/problems.ts';
import { isForeign } from '../state/record.ts';
import type { BackupResult } from '../state/types.ts';
import { dropUnfinishedUploads } from './delete.ts';
import { deliverAwaited, expectAwaited } from './deliver.ts';
import { checkIfDue, markKey, markTurnedOff, prune } from './maintenance.ts';
import { adoptOldNote } from './old-restore-note.ts';
import { checkOverwritten } from './overwritten.ts';
import { saveWithinQuota } from './quota.ts';
import { expectReplaced, saveReplaced } from './replaced-data.ts';
import type { SavedSnapshot } from './snapshot.ts';
import { finishSweep, sweepBytesFor } from './sweep.ts';

export type BackupOutcome = Omit<BackupResult, 'urgentAlerts'>;

const INTERRUPTED = backupProblemOf(new HoldfastError('aborted', 'the process ended during a backup'));

const TOO_LARGE = backupProblemOf(new HoldfastError('too-large', BEYOND_LIMITS));

export const FOREIGN_RESULT: BackupOutcome = {
  kind: 'skipped',
  message: OTHER_ACCOUNT,
  problem: {
    code: 'not-allowed',
    message: OTHER_ACCOUNT,
    detail: 'the folder’s record, or the database, names another "userId"',
  },
  isRetryable: false,
};

const isTemporary = (error: unknown): boolean => isRetryable(error) || hasCode(error, 'aborted');

/**
 * Saves a snapshot.
 * @param onSaved gets each snapshot as soon as it is complete
 * @param maintains whether to prune and check afterwards
 */
async function save(
  context: BackupsContext,
  onSaved: (saved: SavedSnapshot) => void,
  maintains: boolean,
): Promise<void> {
  if (await hasData(context)) await context.noteInUse();
  // Ask the fleet each time, because nothing else shows that the CLI has replaced or deleted the key.
  const remote = await context.remoteForBackup('always').catch(async (error) => {
    // Note the database's owner even without a key, because the next account on this device may have one. In a folder
    // of release 0.8, only a key can show who that is.
    if (context.record.owner !== undefined) await claimData(context).catch(unlessUnavailable);
    throw error;
  });
  await markKey(context, remote);
  await adoptOldNote(context);
  await claimData(context);
  // Note the backup as interrupted until it ends.
  if (await hasData(context)) await context.update(({ problem = INTERRUPTED }) => ({ problem }));
  const snapshot = (): Promise<SavedSnapshot> =>
    withPreparedData(context, (data) =>
      saveWithinQuota(context, remote, data, maintains ? sweepBytesFor(data) : 0),
    );
  let saved = await snapshot();
  // A snapshot counts only once nothing that it reuses is known to be overwritten.
  if ((await checkOverwritten(context, remote)).includes(saved.id)) saved = await snapshot();
  onSaved(saved);
  if (!maintains) return;
  await prune(context, remote);
  // If the check finds the new snapshot damaged, back up again. That replaces the damage, so the person need
  // not wait a day for a usable backup.
  if ((await checkIfDue(context, remote, saved.hasMetDamage)).includes(saved.id)) onSaved(await snapshot());
  await finishSweep(context, remote, saved);
}

/** Says why a snapshot lacks files, if the developer can mend that. */
function problemIn({ isTooLarge, openDatabases }: SavedSnapshot): AccountProblem | undefined {
  if (isTooLarge) return TOO_LARGE;
  return openDatabases.length > 0 ? unlistedProblemOf(openDatabases) : undefined;
}

/** Describes a backup that has ended with these errors. @throws `configuration` */
export function resultOf(
  saved: SavedSnapshot | undefined,
  errors: readonly unknown[],
  hasAside = false,
): BackupOutcome {
  for (const error of errors) if (hasCode(error, 'configuration')) throw error;
  const [error] = errors;
  const problem = errors.length > 0 ? backupProblemOf(error) : undefined;
  const failure = { ...(problem && { problem }), isRetryable: errors.some(isTemporary) };
  if (saved === undefined) {
    const isSkipped = hasCode(error, 'missing', 'not-found', 'superseded') && !isTemporary(error);
    return { kind: isSkipped ? 'skipped' : 'failed', message: problem?.message ?? '', ...failure };
  }
  const names = namesOfSkipped(saved);
  const lacking: string[] = [];
  if (names.length > 0) lacking.push(describeFiles(names));
  if (hasAside) lacking.push('what a restore has replaced');
  const advice = problemIn(saved);
  const rest = {
    ...(advice && { problem: advice }),
    ...failure,
    ...(saved.findings.length > 0 && { databaseFindings: saved.findings }),
  };
  if (lacking.length === 0) return { kind: 'done', message: 'Your data is backed up.', ...rest };
  return {
    kind: 'partial',
    message: `Your data is backed up, except for ${lacking.join(', and ')}.`,
    ...rest,
  };
}

/** Rewords a missing key for an account whose backups are off: no other device has a key either. */
function asTurnedOff(result: BackupOutcome): BackupOutcome {
  if (result.problem?.code !== 'not-found') return result;
  const message = 'Backups are off.';
  return { ...result, message, problem: { ...result.problem, message } };
}

/** @param isScheduled if not, it only saves what is on the device, so that the person need not wait for more */
export async function backUp(context: BackupsContext, isScheduled = true): Promise<BackupOutcome> {
  let saved: SavedSnapshot | undefined;
  const errors: unknown[] = [];
  const attempt = async (work: Promise<unknown>): Promise<void> => {
    try {
      await work.catch(explainFileError);
    } catch (error) {
      if (!(error instanceof EarlyResult)) errors.push(error);
    }
  };
  const onSaved = (latest: SavedSnapshot): void => {
    saved = latest;
  };
  expectReplaced(context);
  if (isScheduled) expectAwaited(context);
  await attempt(save(context, onSaved, isScheduled));
  const isRefused = context.record.hasForeignDatabase || isForeign(context.record, context.owner);
  if (isRefused && errors.length === 0) return FOREIGN_RESULT;
  // Replaced data and awaited files come after the backup, because they must not keep new messages out of the
  // storage.
  if (!errors.some(isTemporary)) await attempt(saveReplaced(context));
  context.progress.finish('replaced-data');
  if (isScheduled && !errors.some(isTemporary)) await attempt(deliverAwaited(context));
  const isOff = context.account.state.screen === 'off';
  if (isOff)
    await dropUnfinishedUploads(context)
      .then(() => markTurnedOff(context))
      .catch(unlessFailed);
  const described = resultOf(saved, errors, context.record.aside.length > 0);
  const result = isOff ? asTurnedOff(described) : described;
  await context.update(() => ({ problem: result.problem }), true).catch(() => undefined);
  return result;
}
