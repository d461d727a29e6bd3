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
import type { Call } from '../call.ts';
import { hasData, markFolder, newMark } from '../local/app-data.ts';
import { removeEmptyAside, swapMainFile } from '../local/aside.ts';
import type { MarkedData } from '../local/database.ts';
import { handOverKey, readKey, requireKeyOption, requireWayToKey, sealKey } from '../local/database-key.ts';
import { lend } from '../local/lend.ts';
import { claimData } from '../local/owner.ts';
import type { Source } from '../remote/sources.ts';
import { nameOf } from '../state/messages.ts';
import { requireConsent, unlessUnavailable } from '../state/problems.ts';
import { type Aside, afterCommit, type Commit } from '../state/record.ts';
import { plainFilesOf } from './deliver.ts';

export interface Fetched {
  readonly source: Source;
  readonly snapshot: Snapshot;
  /** The main file, if the snapshot has one. */
  readonly staged: string | undefined;
  /** The stamps that the device's files had when the person accepted. Only those files are replaced. */
  readonly stamps: ReadonlyMap<string, string>;
}

export function requireReplacement(info: SnapshotInfo, accept: readonly Loss[] | undefined): void {
  const message = `The data on this device will be replaced with ${nameOf(info)}. The replaced data stays in your backups for 30 days, and is then lost.`;
  requireConsent('device-data', message, accept);
}

/**
 * Refuses to replace another account's database, because replaced data is uploaded. Only the person can tell whose
 * an unreadable one is.
 */
export function requireOwnDatabase(call: Call, accept: readonly Loss[] | undefined): Promise<void> {
  return claimData(call).catch((error) => {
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
export function asideOf({ record, clock }: Call, marked?: MarkedData, restoredMark?: string): Aside {
  const { marks = [newMark()], usedBytes, damage } = marked ?? {};
  const { restoredFrom, deleted } = record;
  return { id: newMark(), timeMs: clock(), marks, usedBytes, damage, restoredFrom, deleted, restoredMark };
}

/** Marks the present data. @returns undefined for a database that is damaged or does not open */
function markPresentData(call: Call): Promise<MarkedData | undefined> {
  return (call.database?.mark() ?? markFolder(call)).catch(unlessUnavailable);
}

function commitOf(call: Call, { source, snapshot, staged, stamps }: Fetched, asideId: string): Commit {
  const mark = markOf(source.entry);
  const files = plainFilesOf(call, snapshot).map((file) => ({ ...file, overwrites: stamps.get(file.name) }));
  // Release 0.8 noted no change, so the snapshot itself stands for one.
  const change =
    lineageOf(source.entry)?.change ??
    (mark === undefined ? undefined : { timeMs: source.info.timeMs ?? 0, mark });
  const logs = LOG_SUFFIXES.filter((suffix) => staged && call.files.find(staged + suffix));
  const { id, isDefault, isRival } = source.info;
  const isOfOtherDevice = (isDefault || isRival) && id !== call.record.last?.id;
  const staysOnOffer = isOfOtherDevice && snapshot.items.some(({ name }) => call.layout.isExcluded(name));
  return { awaited: { snapshot: id, files, asideId }, staged, logs, mark, change, staysOnOffer };
}

/** SQLite rebuilds this file only for the first connection to a database. */
const sharedMemoryOf = ({ files, layout }: Call): FileInfo | undefined =>
  files.find(`${layout.main.path}-shm`);

/**
 * Gives the app the restored database's key, and puts that database in place.
 * @param oldKey the app gets it back if its database stays
 */
async function swap(call: Call, fetched: Fetched, commit: Commit, oldKey: string | undefined) {
  const { staged, source } = fetched;
  if (staged === undefined) return;
  const newKey = lineageOf(source.entry)?.databaseKey;
  try {
    if (newKey !== undefined) await handOverKey(call, newKey);
    await swapMainFile(call, staged, commit);
  } catch (error) {
    const isUnchanged = call.files.find(staged) && call.files.find(call.layout.main.path);
    if (newKey && oldKey && isUnchanged) await handOverKey(call, oldKey);
    throw error;
  }
}

interface NextTry {
  /** The stamp of the shared memory, if the last try has found a log while the database was closed. */
  readonly leftStamp?: string;
}

export async function replaceData(
  call: Call,
  fetched: Fetched,
  accept: readonly Loss[] | undefined,
  { leftStamp }: NextTry = {},
): Promise<void> {
  const { source, snapshot, staged } = fetched;
  const { database } = call.options;
  const { path } = call.layout.main;
  if (lineageOf(source.entry)?.databaseKey) requireKeyOption(call);
  // The app may have made a database during the download.
  const isOverData = await hasData(call);
  if (isOverData) requireReplacement(source.info, accept);
  await requireOwnDatabase(call, accept);
  const replacesMain = isOverData && staged !== undefined;
  const marked = replacesMain ? await markPresentData(call) : undefined;
  // A log also stays if a read-only connection is closed last. Then the app has opened the database anew since.
  const closesAll = leftStamp !== undefined && leftStamp !== (sharedMemoryOf(call)?.stamp ?? '');
  const aside = asideOf(call, marked, markOf(source.entry));
  const commit = { ...commitOf(call, fetched, aside.id), asideId: isOverData ? aside.id : undefined };

  /** @returns undefined once it is done, and else what the next try needs */
  async function replace(): Promise<NextTry | undefined> {
    if (call.control.signal?.aborted) fail('aborted', 'the call was aborted');
    if (!isOverData && (await hasData(call))) return {};
    if (marked && !closesAll && (await hasLog(call.files, path))) {
      if (leftStamp !== undefined)
        fail('store-unavailable', `${path} still has a log: close every connection in "whileClosed"`);
      const { stamp = '', changedMs = 0 } = sharedMemoryOf(call) ?? {};
      await waitForNextTick(changedMs);
      return { leftStamp: stamp };
    }
    const oldKey = database && replacesMain ? await readKey(call) : undefined;
    if (database && marked) await requireWayToKey(call, path, marked.hasCipher, oldKey);
    const sealedKey = oldKey && (await sealKey(call, oldKey, aside.id));
    await call.update((record) => ({
      commit,
      aside: [...record.aside, { ...aside, sealedKey }],
      damaged: union(record.damaged, snapshot.items.length === snapshot.info.items ? [] : [source.entry.id]),
    }));
    await swap(call, fetched, commit, oldKey);
    await call.update((record) =>
      afterCommit(record, commit, staged && call.database?.stamp(), call.clock()),
    );
    return undefined;
  }
  const next = await (database
    ? lend<void, NextTry | undefined>('whileClosed', (use) => database.whileClosed(use), replace)
    : replace());
  await (next ? replaceData(call, fetched, accept, next) : removeEmptyAside(call));
}
