/** Replaces the app's database with a downloaded one, and moves the old one aside. It sends no request. */
import { fail } from '#protocol/base';
import type { Loss } from '../../account/results.ts';
import { union } from '../../history/device-state.ts';
import { lineageOf, markOf } from '../../history/entry.ts';
import { waitForNextTick } from '../../history/files/file-item.ts';
import type { FileInfo } from '../../history/files/file-system.ts';
import { hasLog } from '../../history/files/list-files.ts';
import { LOG_SUFFIXES } from '../../history/files/restore-files.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { SnapshotInfo } from '../../history/types.ts';
import { throwIfAborted } from '../../vault/transport/abort.ts';
import type { BackupsContext } from '../context.ts';
import { whileDatabaseClosed } from '../local/app-callback.ts';
import { hasData, markFolder, newMark } from '../local/app-data.ts';
import { removeEmptyAside, swapMainFile } from '../local/aside.ts';
import type { MarkedData } from '../local/database.ts';
import { handOverKey, readKey, requireKeyOption, requireWayToKey, sealKey } from '../local/database-key.ts';
import { claimData, claimRestored } from '../local/owner.ts';
import type { SnapshotSource } from '../remote/sources.ts';
import { describeBackup } from '../state/messages.ts';
import { requireConsent, unlessUnavailable } from '../state/problems.ts';
import { afterCommit, type DatabaseSwap, type ReplacedData } from '../state/record.ts';
import { plainFilesOf } from './deliver.ts';

export interface DownloadedSnapshot {
  readonly source: SnapshotSource;
  readonly snapshot: Snapshot;
  /** The main file, if the snapshot has one. */
  readonly staged: string | undefined;
  /** The stamps that the device's files had when the person accepted. Only those files are replaced. */
  readonly stamps: ReadonlyMap<string, string>;
}

export function requireReplacement(info: SnapshotInfo, accept: readonly Loss[] | undefined): void {
  const message = `The data on this device will be replaced with ${describeBackup(info)}. The replaced data stays in your backups for 30 days, and is then lost.`;
  requireConsent('device-data', message, accept);
}

/**
 * Refuses to replace another account's database, because replaced data is uploaded. Only the person can tell whose
 * an unreadable one is.
 */
export function requireOwnDatabase(
  context: BackupsContext,
  accept: readonly Loss[] | undefined,
): Promise<void> {
  return claimData(context).catch((error) => {
    unlessUnavailable(error);
    const message =
      'The data on this device cannot be read, and may be another account’s. It will stay in your backups for 30 days. Continue only if it is your own.';
    requireConsent('other-account-data', message, accept);
  });
}

/**
 * Describes the data that is about to be replaced.
 * @param marked undefined if the marks are unknown, or the main file stays
 */
export function asideOf(
  { record, clock }: BackupsContext,
  marked?: MarkedData,
  restoredMark?: string,
): ReplacedData {
  const { marks = [newMark()], usedBytes, damage } = marked ?? {};
  const { restoredFrom, deleted } = record;
  return { id: newMark(), timeMs: clock(), marks, usedBytes, damage, restoredFrom, deleted, restoredMark };
}

/** Marks the present data. @returns undefined for a database that is damaged or does not open */
function markPresentData(context: BackupsContext): Promise<MarkedData | undefined> {
  return (context.database?.mark() ?? markFolder(context)).catch(unlessUnavailable);
}

function planSwap(
  context: BackupsContext,
  { source, snapshot, staged, stamps }: DownloadedSnapshot,
  asideId: string,
): DatabaseSwap {
  const mark = markOf(source.entry);
  const files = plainFilesOf(context, snapshot).map((file) => ({
    ...file,
    overwrites: stamps.get(file.name),
  }));
  // Release 0.8 noted no change, so the snapshot itself stands for one.
  const change =
    lineageOf(source.entry)?.change ??
    (mark === undefined ? undefined : { timeMs: source.info.timeMs ?? 0, mark });
  const logs = LOG_SUFFIXES.filter((suffix) => staged && context.files.find(staged + suffix));
  const { id, isDefault, isRival } = source.info;
  const isOfOtherDevice = (isDefault || isRival) && id !== context.record.last?.id;
  const staysOnOffer =
    isOfOtherDevice && snapshot.items.some(({ name }) => context.layout.matchesExclude(name));
  return { awaited: { snapshot: id, files, asideId }, staged, logs, mark, change, staysOnOffer };
}

/** SQLite rebuilds this file only for the first connection to a database. */
const sharedMemoryOf = ({ files, layout }: BackupsContext): FileInfo | undefined =>
  files.find(`${layout.main.path}-shm`);

/**
 * Gives the app the restored database's key, and puts that database in place.
 * @param oldKey the app gets it back if its database stays
 */
async function swapDatabaseAndKey(
  context: BackupsContext,
  downloaded: DownloadedSnapshot,
  commit: DatabaseSwap,
  oldKey: string | undefined,
): Promise<void> {
  const { staged, source } = downloaded;
  if (staged === undefined) return;
  const newKey = lineageOf(source.entry)?.databaseKey;
  try {
    if (newKey !== undefined) await handOverKey(context, newKey);
    await swapMainFile(context, staged, commit);
  } catch (error) {
    const isUnchanged = context.files.find(staged) && context.files.find(context.layout.main.path);
    if (newKey && oldKey && isUnchanged) await handOverKey(context, oldKey);
    throw error;
  }
}

/** What one try to replace the data has found out before the app closes its database. */
interface Replacement {
  readonly downloaded: DownloadedSnapshot;
  readonly hadData: boolean;
  /** Undefined if the main file stays, or if the present database cannot be read. */
  readonly marked: MarkedData | undefined;
  readonly replaced: ReplacedData;
  readonly swap: DatabaseSwap;
  /** Whether a log that stays while the database is closed is known not to belong to an open connection. */
  readonly isLogHarmless: boolean;
}

/** Why a replacement must begin again. */
interface Retry {
  /** The stamp of the shared memory, if the try has found a log while the database was closed. */
  readonly sharedMemoryStamp?: string;
}

export async function replaceData(
  context: BackupsContext,
  downloaded: DownloadedSnapshot,
  accept: readonly Loss[] | undefined,
): Promise<void> {
  let retry: Retry | undefined = {};
  while (retry !== undefined) {
    const earlier: Retry = retry;
    const replacement = await prepareReplacement(context, downloaded, accept, earlier);
    retry = await whileDatabaseClosed(context, () => replaceWhileClosed(context, replacement, earlier));
  }
  if (downloaded.staged !== undefined) await claimRestored(context).catch(unlessUnavailable);
  await removeEmptyAside(context);
}

async function prepareReplacement(
  context: BackupsContext,
  downloaded: DownloadedSnapshot,
  accept: readonly Loss[] | undefined,
  { sharedMemoryStamp }: Retry,
): Promise<Replacement> {
  const { source, staged } = downloaded;
  if (lineageOf(source.entry)?.databaseKey) requireKeyOption(context);
  // The app may have made a database during the download.
  const hadData = await hasData(context);
  if (hadData) requireReplacement(source.info, accept);
  await requireOwnDatabase(context, accept);

  const marked = hadData && staged !== undefined ? await markPresentData(context) : undefined;
  // A log also stays if a read-only connection is closed last. Then the app has opened the database anew since.
  const isLogHarmless =
    sharedMemoryStamp !== undefined && sharedMemoryStamp !== (sharedMemoryOf(context)?.stamp ?? '');
  const replaced = asideOf(context, marked, markOf(source.entry));
  const swap = { ...planSwap(context, downloaded, replaced.id), asideId: hadData ? replaced.id : undefined };
  return { downloaded, hadData, marked, replaced, swap, isLogHarmless };
}

/** @returns undefined once the data is replaced */
async function replaceWhileClosed(
  context: BackupsContext,
  replacement: Replacement,
  earlier: Retry,
): Promise<Retry | undefined> {
  const { downloaded, hadData, marked, swap, isLogHarmless } = replacement;
  throwIfAborted(context.control.signal);
  if (!hadData && (await hasData(context))) return {};
  if (marked && !isLogHarmless && (await hasLog(context.files, context.layout.main.path)))
    return retryBecauseOfLog(context, earlier);

  const oldKey = await readOldKey(context, replacement);
  await noteSwapBegun(context, replacement, oldKey);
  await swapDatabaseAndKey(context, downloaded, swap, oldKey);
  await context.update((record) =>
    afterCommit(record, swap, downloaded.staged && context.database?.stamp(), context.clock()),
  );
  return undefined;
}

/** @throws `store-unavailable` if the earlier try has found a log too, so that a connection must still be open */
async function retryBecauseOfLog(context: BackupsContext, earlier: Retry): Promise<Retry> {
  const { path } = context.layout.main;
  if (earlier.sharedMemoryStamp !== undefined)
    fail('store-unavailable', `${path} still has a log: close every connection in "whileClosed"`);
  const { stamp = '', changedMs = 0 } = sharedMemoryOf(context) ?? {};
  await waitForNextTick(changedMs);
  return { sharedMemoryStamp: stamp };
}

/** Returns the key of the database that is about to be replaced, if it is encrypted. */
async function readOldKey(
  context: BackupsContext,
  { downloaded, hadData, marked }: Replacement,
): Promise<string | undefined> {
  if (context.database === undefined || !hadData || downloaded.staged === undefined) return undefined;
  const key = await readKey(context);
  if (marked) await requireWayToKey(context, context.layout.main.path, marked.hasCipher, key);
  return key;
}

/** Saves all that the next start needs to finish or undo the swap. */
async function noteSwapBegun(
  context: BackupsContext,
  { downloaded, replaced, swap }: Replacement,
  oldKey: string | undefined,
): Promise<void> {
  const { snapshot, source } = downloaded;
  const sealedKey = oldKey && (await sealKey(context, oldKey, replaced.id));
  const isComplete = snapshot.items.length === snapshot.info.items;
  await context.update((record) => ({
    commit: swap,
    aside: [...record.aside, { ...replaced, sealedKey }],
    damaged: union(record.damaged, isComplete ? [] : [source.entry.id]),
  }));
}
