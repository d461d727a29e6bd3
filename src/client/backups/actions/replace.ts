/** Replaces the app's databases with downloaded ones, and moves the old ones aside. It sends no request. */
import { fail, type HoldfastError } from '#protocol/base';
import { EarlyResult, type Loss, withCause } from '../../account/results.ts';
import { union } from '../../history/device-state.ts';
import { lineageOf, markOf } from '../../history/entry.ts';
import { waitForNextTick } from '../../history/files/file-item.ts';
import type { FileInfo } from '../../history/files/file-system.ts';
import { hasLog } from '../../history/files/list-files.ts';
import { LOG_SUFFIXES } from '../../history/files/restore-files.ts';
import type { SizedItem } from '../../history/format/record.ts';
import { fileNameOf, vanishedIn } from '../../history/lineage/vanished.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { ItemInfo, SnapshotInfo } from '../../history/types.ts';
import { throwIfAborted } from '../../vault/transport/abort.ts';
import type { BackupsContext } from '../context.ts';
import { whileDatabasesClosed } from '../local/app-callback.ts';
import { hasData, hasDataToReplace, markFolder, newMark, presentDatabases } from '../local/app-data.ts';
import { removeEmptyAside } from '../local/aside.ts';
import type { MarkedData } from '../local/database.ts';
import { readKey, requireKeyOption, requireWayToKey, sealKey } from '../local/database-key.ts';
import { incomingAt } from '../local/exchange.ts';
import type { DatabaseFile } from '../local/layout.ts';
import { claimData } from '../local/owner.ts';
import { removeLeftovers } from '../local/settle.ts';
import { concludeSwap, restoredKeyId, swapIn } from '../local/swap.ts';
import type { SnapshotSource } from '../remote/sources.ts';
import { describeBackup } from '../state/messages.ts';
import { requireConsent, unlessUnavailable } from '../state/problems.ts';
import type { DatabaseSwap, ReplacedData } from '../state/record.ts';
import { plainFilesOf } from './deliver.ts';

export interface DownloadedSnapshot {
  readonly source: SnapshotSource;
  readonly snapshot: Snapshot;
  /** The paths of the downloaded databases. It is empty if the snapshot has no main file. */
  readonly staged: ReadonlyMap<DatabaseFile, string>;
  /** The stamps that the device's files had when the person accepted. Only those files are replaced. */
  readonly stamps: ReadonlyMap<string, string>;
}

/**
 * Lists a database's items in a snapshot. Its logs belong to it unless it was copied through a connection, as replaced
 * data and a database that the app did not list were not.
 */
export function itemsOfDatabase(
  { layout }: BackupsContext,
  snapshot: Snapshot,
  file: DatabaseFile,
): ItemInfo[] {
  const name = layout.nameIn(snapshot, file);
  const suffixes = snapshot.info.isReplaced || file !== layout.main ? ['', ...LOG_SUFFIXES] : [''];
  const items = snapshot.items.filter((item) => suffixes.some((suffix) => item.name === name + suffix));
  return items.some((item) => item.name === name) ? items : [];
}

export function requireReplacement(info: SnapshotInfo, accept: readonly Loss[] | undefined): void {
  const message = `The data on this device will be replaced with ${describeBackup(info)}. The replaced data stays in your backups for 30 days, and is then lost.`;
  requireConsent('device-data', message, accept, { proposal: info });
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

/** The present databases that can be read, after each has been checked and the main file marked. */
type MarkedFiles = ReadonlyMap<DatabaseFile, MarkedData>;

/** Describes the data that is about to be replaced. */
export function asideOf(
  { record, layout, clock }: BackupsContext,
  marked: MarkedFiles = new Map(),
  restoredMark?: string,
): ReplacedData {
  const { marks = [newMark()], usedBytes, damage } = marked.get(layout.main) ?? {};
  const otherDatabases: SizedItem[] = [];
  for (const [file, data] of marked)
    if (file !== layout.main) otherDatabases.push({ name: file.name, bytes: data.usedBytes });
  const { restoredFrom, deleted } = record;
  return {
    id: newMark(),
    timeMs: clock(),
    marks,
    usedBytes,
    otherDatabases,
    damage,
    restoredFrom,
    deleted,
    restoredMark,
  };
}

/** Marks the present data. It leaves out a database that is damaged or does not open. */
async function markPresentData(context: BackupsContext): Promise<MarkedFiles> {
  if (context.database === undefined) return new Map([[context.layout.main, await markFolder(context)]]);
  const marked = new Map<DatabaseFile, MarkedData>();
  for (const database of await presentDatabases(context)) {
    const data = await database.mark().catch(unlessUnavailable);
    if (data !== undefined) marked.set(database.file, data);
  }
  return marked;
}

/** @param changesKey if so, a database that the snapshot lacks must go aside too, because the app could not open it */
function planSwap(
  context: BackupsContext,
  { source, snapshot, staged, stamps }: DownloadedSnapshot,
  asideId: string,
  changesKey: boolean,
): DatabaseSwap {
  const { layout, record } = context;
  const mark = markOf(source.entry);
  const files = plainFilesOf(context, snapshot).map((file) => ({
    ...file,
    overwrites: stamps.get(file.name),
  }));
  // Release 0.8 noted no change, so the snapshot itself stands for one.
  const change =
    lineageOf(source.entry)?.change ??
    (mark === undefined ? undefined : { timeMs: source.info.timeMs ?? 0, mark });
  const { id, isDefault, isRival } = source.info;
  const isOfOtherDevice = (isDefault || isRival) && id !== record.last?.id;
  const others = layout.databases.slice(1).filter((file) => staged.has(file) || changesKey);
  return {
    ...incomingAt(context, staged.get(layout.main)),
    others: others.map((file) => ({ ...incomingAt(context, staged.get(file)), name: file.name })),
    awaited: { snapshot: id, files, asideId },
    databaseItems: [...staged.keys()]
      .flatMap((file) => itemsOfDatabase(context, snapshot, file))
      .map(({ name }) => name),
    emptyFolders: snapshot.emptyFolders,
    vanished: vanishedIn(id, snapshot.items),
    earlierDeletions: record.deleted.length,
    mark,
    change,
    staysOnOffer:
      isOfOtherDevice && snapshot.items.some(({ name }) => layout.matchesExclude(fileNameOf(name))),
  };
}

/** SQLite rebuilds this file only for the first connection to a database. */
const sharedMemoryOf = ({ files }: BackupsContext, { path }: DatabaseFile): FileInfo | undefined =>
  files.find(`${path}-shm`);

/** What one try to replace the data has found out before the app closes its databases. */
interface Replacement {
  readonly downloaded: DownloadedSnapshot;
  readonly hadData: boolean;
  /** Empty if the main file stays. */
  readonly marked: MarkedFiles;
  /** The databases whose log, if it stays while they are closed, is known not to belong to an open connection. */
  readonly reopened: readonly DatabaseFile[];
}

/** Why a replacement must begin again. */
interface Retry {
  /** The stamps of the shared memories, if the try has found a log while the databases were closed. */
  readonly sharedMemoryStamps?: ReadonlyMap<DatabaseFile, string>;
}

/** @throws the result `refused` if the app cannot open the restored databases. It then has its own back. */
export async function replaceData(
  context: BackupsContext,
  downloaded: DownloadedSnapshot,
  accept: readonly Loss[] | undefined,
): Promise<void> {
  let earlier: Retry = {};
  for (;;) {
    const replacement = await prepareReplacement(context, downloaded, accept, earlier);
    const closed = await whileDatabasesClosed(context, () =>
      replaceWhileClosed(context, replacement, earlier),
    );
    if (closed.result === undefined) return conclude(context, closed.reopenError);
    if (closed.reopenError) throw closed.reopenError;
    earlier = closed.result;
  }
}

async function conclude(context: BackupsContext, reopenError: HoldfastError | undefined): Promise<void> {
  const cause = await concludeSwap(context, reopenError);
  await removeEmptyAside(context);
  removeLeftovers(context);
  if (cause === undefined) return;
  const refusal = {
    kind: 'refused',
    reason: 'cannot-open',
    message: context.record.problem?.message ?? '',
  } as const;
  throw new EarlyResult(withCause(refusal, cause));
}

async function prepareReplacement(
  context: BackupsContext,
  downloaded: DownloadedSnapshot,
  accept: readonly Loss[] | undefined,
  { sharedMemoryStamps = new Map() }: Retry,
): Promise<Replacement> {
  const { source, staged } = downloaded;
  if (lineageOf(source.entry)?.databaseKey) requireKeyOption(context);
  // The app may have made a database during the download.
  const hadData = await hasDataToReplace(context);
  if (hadData) requireReplacement(source.info, accept);
  await requireOwnDatabase(context, accept);

  const marked = hadData && staged.size > 0 ? await markPresentData(context) : new Map();
  // A log also stays if a read-only connection is closed last. Then the app has opened the database anew since.
  const reopened = [...sharedMemoryStamps]
    .filter(([file, stamp]) => stamp !== (sharedMemoryOf(context, file)?.stamp ?? ''))
    .map(([file]) => file);
  return { downloaded, hadData, marked, reopened };
}

function refuseOpenConnection({ path }: DatabaseFile): never {
  return fail('store-unavailable', `${path} is still open: close every connection in "whileClosed"`);
}

/** @returns undefined once the downloaded databases are in place */
async function replaceWhileClosed(
  context: BackupsContext,
  replacement: Replacement,
  earlier: Retry,
): Promise<Retry | undefined> {
  const { files, control } = context;
  const { hadData, marked, reopened } = replacement;
  throwIfAborted(control.signal);
  if (!hadData && (await hasDataToReplace(context))) return {};
  const openInodes = files.openInodes();
  for (const file of marked.keys()) {
    if (openInodes?.has(files.find(file.path)?.inode ?? -1)) refuseOpenConnection(file);
    if (reopened.includes(file) || !(await hasLog(files, file.path))) continue;
    // If the earlier try has found a log too, a connection must still be open.
    if (earlier.sharedMemoryStamps !== undefined) refuseOpenConnection(file);
    return retryBecauseOfLog(context);
  }

  const swap = await noteSwapBegun(context, replacement);
  if (swap.staged !== undefined) await swapIn(context, swap);
  return undefined;
}

async function retryBecauseOfLog(context: BackupsContext): Promise<Retry> {
  const sharedMemoryStamps = new Map<DatabaseFile, string>();
  for (const file of context.layout.databases) {
    const { stamp = '', changedMs = 0 } = sharedMemoryOf(context, file) ?? {};
    await waitForNextTick(changedMs);
    sharedMemoryStamps.set(file, stamp);
  }
  return { sharedMemoryStamps };
}

/** Returns the key of the databases that are about to be replaced, if they are encrypted. */
async function readOldKey(
  context: BackupsContext,
  { downloaded, hadData, marked }: Replacement,
): Promise<string | undefined> {
  if (context.database === undefined || !hadData || downloaded.staged.size === 0) return undefined;
  const key = await readKey(context);
  for (const [{ path }, data] of marked) await requireWayToKey(context, path, data, key);
  return key;
}

/** Saves all that the next start needs to finish or undo the swap. */
async function noteSwapBegun(context: BackupsContext, replacement: Replacement): Promise<DatabaseSwap> {
  const { downloaded, marked } = replacement;
  const { snapshot, source, staged } = downloaded;
  for (const path of staged.values())
    if (!context.files.find(path)) fail('device-storage', `the downloaded ${path} has vanished`);
  const replaced = asideOf(context, marked, markOf(source.entry));
  const oldKey = await readOldKey(context, replacement);
  const newKey = staged.size > 0 ? lineageOf(source.entry)?.databaseKey : undefined;
  const sealedKey = oldKey && (await sealKey(context, oldKey, replaced.id));
  const swap = {
    ...planSwap(context, downloaded, replaced.id, newKey !== undefined && newKey !== oldKey),
    asideId: (await hasData(context)) ? replaced.id : undefined,
    sealedKey: newKey && (await sealKey(context, newKey, restoredKeyId(replaced.id))),
  };
  const isComplete = snapshot.items.length === snapshot.info.items;
  await context.update((record) => ({
    commit: swap,
    aside: [...record.aside, { ...replaced, sealedKey }],
    damaged: union(record.damaged, isComplete ? [] : [source.entry.id]),
  }));
  return swap;
}
