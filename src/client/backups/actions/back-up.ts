/**
 * Runs a scheduled backup with its maintenance. It never prompts, and notes whatever needs the person's
 * decision.
 */
import { HoldfastError } from '#protocol/base';
import { Outcome } from '../../backup-account/results.ts';
import { explainFileError } from '../../history/files/file-system.ts';
import { isRetryable } from '../../transport/retryable.ts';
import type { Call } from '../call.ts';
import { hasData, withPreparedData } from '../local/app-data.ts';
import { removeLeftovers } from '../local/settle.ts';
import { filesOf } from '../state/messages.ts';
import { backupProblemOf, hasCode } from '../state/problems.ts';
import type { BackupResult } from '../state/types.ts';
import { deliverAwaited } from './deliver.ts';
import { checkIfDue, markKey, prune } from './maintenance.ts';
import { adoptOldNote } from './old-restore-note.ts';
import { saveWithinQuota } from './quota.ts';
import type { Saved } from './snapshot.ts';

export type RunResult = Omit<BackupResult, 'urgentAlerts'>;

const INTERRUPTED = backupProblemOf(new HoldfastError('aborted', 'the process ended during a backup'));

const mayPass = (error: unknown): boolean => isRetryable(error) || hasCode(error, 'aborted');

/**
 * Saves a snapshot, and then prunes and checks.
 * @param onSaved gets each snapshot as soon as it is complete
 */
async function saveAndMaintain(call: Call, onSaved: (saved: Saved) => void): Promise<void> {
  const remote = await call.remoteForBackup();
  await markKey(call, remote);
  await adoptOldNote(call);
  if (await hasData(call)) {
    // Drop an unfinished restore of the database, because the person has carried on without it. Note the
    // backup as interrupted until it ends.
    await call.update(({ problem = INTERRUPTED }) => ({ problem, chosen: undefined }));
    removeLeftovers(call);
  }
  const save = async (): Promise<Saved> => {
    const saved = await withPreparedData(call, (data) => saveWithinQuota(call, remote, data));
    onSaved(saved);
    return saved;
  };
  const { id, hasMetDamage } = await save();
  await prune(call, remote);
  // If the check finds the new snapshot damaged, back up again. That replaces the damage, so the person need
  // not wait a day for a usable backup.
  if ((await checkIfDue(call, remote, hasMetDamage)).includes(id)) await save();
}

/** Describes a backup that has ended with these errors. @throws `configuration` */
export function resultOf(saved: Saved | undefined, errors: readonly unknown[]): RunResult {
  for (const error of errors) if (hasCode(error, 'configuration')) throw error;
  const [error] = errors;
  const problem = errors.length > 0 ? backupProblemOf(error) : undefined;
  const failure = { ...(problem && { problem }), isRetryable: errors.some(mayPass) };
  if (saved === undefined) {
    const isSkipped = hasCode(error, 'missing', 'not-found', 'superseded') && !mayPass(error);
    return { kind: isSkipped ? 'skipped' : 'failed', message: problem?.message ?? '', ...failure };
  }
  const lacking = [...saved.leftOut, ...saved.unreadable];
  if (lacking.length === 0) return { kind: 'done', message: 'Your data is backed up.', ...failure };
  return { kind: 'partial', message: `Your data is backed up, except for ${filesOf(lacking)}.`, ...failure };
}

/** Rewords a missing key for an account whose backups are off: no other device has a key either. */
function asTurnedOff(result: RunResult): RunResult {
  if (result.problem?.code !== 'not-found') return result;
  const message = 'Backups are off.';
  return { ...result, message, problem: { ...result.problem, message } };
}

export async function backUp(call: Call): Promise<RunResult> {
  let saved: Saved | undefined;
  const errors: unknown[] = [];
  const attempt = (work: Promise<unknown>): Promise<unknown> =>
    work.catch(explainFileError).catch((error) => error instanceof Outcome || errors.push(error));
  await attempt(
    saveAndMaintain(call, (latest) => {
      saved = latest;
    }),
  );
  // Fetch awaited files only after the backup, because a long restore must not keep new messages out of the
  // storage.
  if (!errors.some(mayPass)) await attempt(deliverAwaited(call));
  const described = resultOf(saved, errors);
  const result = call.account.state.screen === 'off' ? asTurnedOff(described) : described;
  await call.update(() => ({ problem: result.problem }), true).catch(() => undefined);
  return result;
}
