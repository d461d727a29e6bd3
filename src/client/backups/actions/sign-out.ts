/** Backs up before a sign-out, after which the app deletes its data. */
import type { Loss } from '../../account/results.ts';
import { formatTime } from '../../account/state/messages.ts';
import type { BackupsContext } from '../context.ts';
import { hasAnything, stampOfDatabases, stampOfFile, stampsOfFiles } from '../local/app-data.ts';
import { describeFiles } from '../state/messages.ts';
import { ask } from '../state/problems.ts';
import { backUp } from './back-up.ts';

/** The maximum number of backups that a sign-out makes, if the app writes during each one. */
const TRIES = 3;

export function askToLoseUnsaved(cause: string, accept: readonly Loss[] | undefined): never {
  return ask(
    'unsaved-data',
    `${cause} If you sign out now, all that is only on this device is lost for good.`,
    accept,
  );
}

/** Lists the stamps of the files as one string. */
const filesNow = async (context: BackupsContext): Promise<string> =>
  JSON.stringify([...(await stampsOfFiles(context))]);

/**
 * Asks for confirmation if there are unrestored files that no new snapshot includes: damaged ones, and those whose
 * path another file occupies. Only this device's pins keep them from being pruned.
 */
function requireNoneUnrestored(context: BackupsContext, accept: readonly Loss[] | undefined): undefined {
  const names = context.record.awaited.flatMap(({ files, hasEnded }) =>
    files.flatMap(({ name }) => (hasEnded || stampOfFile(context, name) ? name : [])),
  );
  if (names.length > 0)
    askToLoseUnsaved(`${describeFiles(names)} could not be restored, and will leave your backups.`, accept);
}

/** @throws the result `confirm` if any data is left without a backup */
export async function saveBeforeSignOut(
  context: BackupsContext,
  accept: readonly Loss[] | undefined,
): Promise<undefined> {
  if (!(await hasAnything(context))) return;
  for (let tries = 0; tries < TRIES; tries += 1) {
    const files = await filesNow(context);
    const { kind, message } = await backUp(context, false);
    const { last, databaseStamp } = context.record;
    const since = last
      ? `Your last backup is from ${formatTime(last.timeMs)}.`
      : 'This device has not made a backup.';
    if (kind !== 'done') askToLoseUnsaved(kind === 'partial' ? message : `${message} ${since}`, accept);
    if (files === (await filesNow(context)) && (await stampOfDatabases(context)) === databaseStamp)
      return requireNoneUnrestored(context, accept);
  }
  askToLoseUnsaved('The app keeps changing its data, so the latest changes are not backed up.', accept);
}
