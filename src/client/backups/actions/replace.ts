/**
 * Replaces the app's database with a downloaded one. The device's data is backed up first, up to its last
 * write.
 */
import { fail } from '#protocol/base';
import type { Loss } from '../../backup-account/results.ts';
import { union } from '../../history/device-state.ts';
import { hasLog } from '../../history/files/list-files.ts';
import { parentOf } from '../../history/files/restore-files.ts';
import { unlessFailed } from '../../history/session.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import { isRetryable } from '../../transport/retryable.ts';
import type { Call } from '../call.ts';
import { hasData, type PreparedData, withPreparedData } from '../local/app-data.ts';
import { SIDECAR_SUFFIXES } from '../local/layout.ts';
import { lend } from '../local/lend.ts';
import { settleCommit } from '../local/settle.ts';
import type { Remote } from '../remote/remote.ts';
import { backupOf, filesOf } from '../state/messages.ts';
import { backupProblemOf, hasCode, requireConsent } from '../state/problems.ts';
import type { AwaitedFile } from '../state/record.ts';
import { plainFilesOf } from './deliver.ts';
import { writePins } from './maintenance.ts';
import { saveWithinQuota } from './quota.ts';
import type { Saved } from './snapshot.ts';

interface Fetched {
  readonly snapshot: Snapshot;
  /** The main file, if the snapshot has one. */
  readonly staged: string | undefined;
  readonly mark: string | undefined;
}

interface Backup {
  readonly remote: Remote;
  readonly data: PreparedData;
}

export function requireReplacement(timeMs: number | undefined, accept: readonly Loss[] | undefined): void {
  const message = `The data on this device will be replaced with ${backupOf(timeMs)}. The replaced data stays in your backups for 30 days, and is then lost.`;
  requireConsent('device-data', message, accept);
}

/**
 * Returns an error handler that asks the person before losing data that cannot be backed up. An outage is
 * rethrown, because it is temporary.
 */
function unlessUnsavable(accept: readonly Loss[] | undefined): (error: unknown) => undefined {
  return (error) => {
    const isLasting =
      hasCode(error, 'store-damaged', 'disk-full', 'not-found', 'superseded', 'too-large') &&
      !isRetryable(error);
    if (!isLasting && !hasCode(error, 'store-unavailable')) throw error;
    const cause = backupProblemOf(error).message;
    requireConsent(
      'unsaved-data',
      `${cause} If you restore now, all that is only on this device is lost for good.`,
      accept,
    );
  };
}

/** Backs up while the app still runs. So the database is closed only for the little that changes meanwhile. */
async function saveWhileOpen(call: Call): Promise<Backup> {
  const remote = await call.remoteForBackup();
  return withPreparedData(call, async (data) => {
    await saveWithinQuota(call, remote, data);
    return { remote, data };
  });
}

function withStamps({ files, layout }: Call, awaited: readonly AwaitedFile[]): AwaitedFile[] {
  return awaited.map((file) => {
    try {
      return { ...file, overwrites: files.find(layout.pathOf(file.name))?.stamp };
    } catch {
      return file;
    }
  });
}

async function saveWhileClosed(
  call: Call,
  { remote, data }: Backup,
  accept: readonly Loss[] | undefined,
): Promise<Saved | undefined> {
  const { path } = call.layout.main;
  if (await hasLog(call.files, path))
    fail('store-unavailable', `${path} still has a log: close every connection in "whileClosed"`);
  const saved = await saveWithinQuota(call, remote, { ...data, file: path }).catch(unlessUnsavable(accept));
  if (saved === undefined) return undefined;
  await call.update(({ unpinned }) => ({ unpinned: union(unpinned, [saved.id]) }));
  await writePins(call, remote).catch(unlessFailed);
  return saved;
}

function requireSaved(
  awaited: readonly AwaitedFile[],
  saved: Saved,
  accept: readonly Loss[] | undefined,
): void {
  const unsaved = new Set([...saved.leftOut, ...saved.unreadable]);
  const lost = awaited
    .filter(({ name, overwrites }) => overwrites && unsaved.has(name))
    .map(({ name }) => name);
  if (lost.length > 0)
    requireConsent(
      'unsaved-data',
      `${filesOf(lost)} on this device cannot be backed up first, and will be overwritten.`,
      accept,
    );
}

async function commit(
  call: Call,
  { snapshot, staged, mark }: Fetched,
  awaited: readonly AwaitedFile[],
  saved: Saved | undefined,
): Promise<void> {
  const { files, layout } = call;
  const { path } = layout.main;
  const { id, items } = snapshot.info;
  const replaced = saved && mark ? [{ id: saved.id, mark }] : [];
  await call.update(({ damaged }) => ({
    commit: { awaited: { snapshot: id, files: awaited }, staged, replaced, mark },
    damaged: union(damaged, snapshot.items.length === items ? [] : [id]),
  }));
  if (staged !== undefined) {
    files.makeFolders(parentOf(path));
    // Remove the old logs, which SQLite would apply to the restored file.
    for (const suffix of SIDECAR_SUFFIXES) files.remove(path + suffix);
    files.rename(staged, path);
    await files.syncFolder(parentOf(path));
  }
  await settleCommit(call);
}

export async function replaceData(
  call: Call,
  fetched: Fetched,
  accept: readonly Loss[] | undefined,
): Promise<void> {
  const { snapshot } = fetched;
  // The app may have made a database during the download.
  const isOverData = await hasData(call);
  if (isOverData) requireReplacement(snapshot.info.timeMs, accept);
  const backup = isOverData ? await saveWhileOpen(call).catch(unlessUnsavable(accept)) : undefined;

  async function replace(): Promise<boolean> {
    if (!isOverData && (await hasData(call))) return false;
    const files = plainFilesOf(call, snapshot);
    // Take the stamps before the last backup, so that only a file which that backup has can be overwritten.
    const awaited = isOverData ? withStamps(call, files) : files;
    const saved = backup && (await saveWhileClosed(call, backup, accept));
    if (saved) requireSaved(awaited, saved, accept);
    await commit(call, fetched, awaited, saved);
    return true;
  }
  const { database } = call.options;
  const isReplaced = await (database
    ? lend<void, boolean>('whileClosed', (use) => database.whileClosed(use), replace)
    : replace());
  if (!isReplaced) await replaceData(call, fetched, accept);
}
