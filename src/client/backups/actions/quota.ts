/** Backs up as much as fits into the quota: the database first, and then new files. */
import { fail } from '#protocol/base';
import { keyIdOf } from '../../history/format/epoch.ts';
import type { SizedItem } from '../../history/format/record.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import { ancestorsOf } from '../../history/lineage/marks.ts';
import { foreignManifests } from '../../history/prune/shared-packs.ts';
import type { BackupsContext } from '../context.ts';
import { contentOf, type PreparedData, sizesOfFiles } from '../local/app-data.ts';
import { lossSinceReset } from '../remote/comparisons.ts';
import { knownBackupOf, otherDevicesBackups } from '../remote/devices.ts';
import { holdersIn } from '../remote/holders.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import { StorageSpace } from '../remote/space.ts';
import { hasCode } from '../state/problems.ts';
import type { FullQuota } from '../state/record.ts';
import { prune, WEEK_MS } from './maintenance.ts';
import { noteOtherBackup } from './other-devices.ts';
import {
  isGoneOnPurpose,
  noteLoss,
  noteVanished,
  type SavedSnapshot,
  type SnapshotOptions,
  saveSnapshot,
} from './snapshot.ts';

/**
 * An attempt that exceeds the quota wastes everything it has uploaded. If more than this could be wasted, it is
 * made only once a week.
 */
const WASTED_BYTES_MAX = 16e6;
/** The room that a snapshot needs for its manifest, its record, and the padding of packs. */
const OVERHEAD_BYTES = 150e3;
/** The space that is kept free for the coming days' messages when new files are added. */
const RESERVE = { bytes: 1e6, partOfDatabase: 1 / 4 };

const WITHOUT_NEW_FILES: SnapshotOptions = { mayUpload: () => false };
const NOTHING_NEEDED = { leftOut: [], neededBytes: 0, otherKeyBytes: 0 };

/** Makes a snapshot. If it exceeds the quota, records the failure, deletes its uploads, and returns undefined. */
export async function trySnapshot(
  context: BackupsContext,
  remote: RemoteHistory,
  data: PreparedData,
  options: SnapshotOptions,
): Promise<SavedSnapshot | undefined> {
  try {
    return await saveSnapshot(context, remote, data, options);
  } catch (error) {
    if (!hasCode(error, 'disk-full')) throw error;
  }
  const limitBytes = await remote.usedBytes();
  await context.update(({ full = NOTHING_NEEDED }) => ({
    full: { ...full, limitBytes, refusedAtMs: context.clock() },
  }));
  await prune(context, remote, { dropUnfinished: true });
  return undefined;
}

export const roomIn = async (context: BackupsContext, remote: RemoteHistory): Promise<number> =>
  Math.max(0, (context.record.full?.limitBytes ?? 0) - (await remote.usedBytes()));

/** Chooses the files that fit into the room, the smallest first. */
function filesThatFit(files: readonly SizedItem[], roomBytes: number): Set<string> {
  const chosen = new Set<string>();
  let leftBytes = roomBytes;
  for (const { name, bytes } of [...files].sort((first, second) => first.bytes - second.bytes)) {
    leftBytes -= bytes;
    if (leftBytes >= 0) chosen.add(name);
  }
  return chosen;
}

/**
 * Adds as many of the omitted files to a partial snapshot as the quota allows.
 * @param mayProbe whether to try a complete backup, to find out if the quota has grown
 */
async function addFiles(
  context: BackupsContext,
  remote: RemoteHistory,
  data: PreparedData,
  partial: SavedSnapshot,
  mayProbe: boolean,
): Promise<SavedSnapshot> {
  const files = sizesOfFiles(context, partial.leftOut);
  const roomBytes = await roomIn(context, remote);
  const isProbeDue =
    roomBytes <= WASTED_BYTES_MAX ||
    Math.abs(context.clock() - (context.record.full?.refusedAtMs ?? 0)) >= WEEK_MS;
  if (bytesOf(files) <= roomBytes || (mayProbe && isProbeDue)) {
    const complete = await trySnapshot(context, remote, data, {});
    if (complete) return complete;
  }
  const reserveBytes = RESERVE.bytes + RESERVE.partOfDatabase * data.usedBytes;
  const chosen = filesThatFit(files, (await roomIn(context, remote)) - reserveBytes);
  if (chosen.size === 0) return partial;
  return (await trySnapshot(context, remote, data, { mayUpload: (name) => chosen.has(name) })) ?? partial;
}

/** Lists the earlier snapshots that no unanswered alert needs. */
export async function earlierSnapshots(
  { record }: BackupsContext,
  space: StorageSpace,
  withPinned: boolean,
): Promise<string[]> {
  const open = [...record.losses, ...record.vanished, ...record.awaited];
  const needed = new Set([record.chosen, ...open.map(({ snapshot }) => snapshot)]);
  return (await space.earlierSnapshots(withPinned)).filter((id) => !needed.has(id));
}

/**
 * Tells whether deleting the earlier snapshots frees enough room. Pinned ones are added only if the others
 * are not enough.
 */
async function findEarlier(
  context: BackupsContext,
  space: StorageSpace,
  lackingBytes: number,
): Promise<FullQuota['earlier']> {
  for (const withPinned of [false, true]) {
    const freedBytes = await space.bytesFreedBy(await earlierSnapshots(context, space, withPinned));
    if (freedBytes >= Math.max(1, lackingBytes)) return { withPinned };
  }
  return undefined;
}

/** Estimates the upload of what has changed in the databases since the last backup. */
async function bytesOfChanges(
  context: BackupsContext,
  space: StorageSpace,
  data: PreparedData,
): Promise<number> {
  let total = 0;
  for (const copy of data.copies)
    total += await space.bytesToUpdate(context.record.last?.id, copy.database.name, contentOf(context, copy));
  return total;
}

/**
 * Records the details of the alert `storage-full`.
 * @param partial undefined if not even the database fits
 */
async function noteShortage(
  context: BackupsContext,
  remote: RemoteHistory,
  data: PreparedData,
  partial: SavedSnapshot | undefined,
): Promise<void> {
  const catalogue = await remote.catalogue();
  const space = new StorageSpace(await remote.session(), catalogue);
  const leftOut = partial?.leftOut ?? [];
  const contentBytes = partial
    ? bytesOf(sizesOfFiles(context, leftOut))
    : await bytesOfChanges(context, space, data);
  const neededBytes = contentBytes + OVERHEAD_BYTES;
  const earlier = await findEarlier(context, space, neededBytes - (await roomIn(context, remote)));
  const { bytes: otherKeyBytes } = await remote.otherKeys();
  const holders = await holdersIn(catalogue, space, context.record, otherKeyBytes);
  const others = otherDevicesBackups(
    catalogue,
    ancestorsOf(catalogue, data.marks).map(({ id }) => id),
  );
  const [largest] = [...holders]
    .sort((first, second) => second.ownBytes - first.ownBytes)
    .flatMap(({ snapshotId, ownBytes }) => others.filter(({ id }) => id === snapshotId && ownBytes > 0))
    .map((entry) => knownBackupOf(catalogue, entry));
  await context.update(({ full }) => ({
    full: full && { ...full, leftOut, neededBytes, earlier, otherKeyBytes, holders, largest },
  }));
}

/** Prepares this device's first snapshot under a key. There is work to do only after a reset. */
async function beginUnderKey(
  context: BackupsContext,
  remote: RemoteHistory,
  data: PreparedData,
): Promise<void> {
  const catalogue = await remote.catalogue();
  const previous = context.record.last?.id ?? context.record.restoredFrom;
  if (previous !== undefined && !catalogue.keys.epochOf(previous)) {
    const found = await lossSinceReset(context, previous, data, (name) => isGoneOnPurpose(context, name));
    await noteVanished(context, found?.vanished ?? []);
    if (found?.loss) await noteLoss(context, found.loss);
  }
  // If all snapshots belong to another key, write a small first snapshot. Otherwise no prune could delete an upload
  // that exceeded the quota: prunes keep packs that are older than this key's first record.
  if (catalogue.entries.length === 0 && foreignManifests(catalogue).length > 0)
    await trySnapshot(context, remote, data, { ...WITHOUT_NEW_FILES, isPreliminary: true });
}

/**
 * Saves a snapshot. If the quota is full, it falls back to the database and the files that fit.
 * @param sweepBytes for the first try, as in `SnapshotOptions`
 * @throws `disk-full` if not even the database fits
 */
export async function saveWithinQuota(
  context: BackupsContext,
  remote: RemoteHistory,
  data: PreparedData,
  sweepBytes = 0,
): Promise<SavedSnapshot> {
  await noteOtherBackup(context, remote, data.marks);
  if (keyIdOf(context.record.last?.id ?? '') !== remote.keyId) await beginUnderKey(context, remote, data);
  const wasFull = context.record.full !== undefined;
  let saved = wasFull ? undefined : await trySnapshot(context, remote, data, { sweepBytes });
  // Try twice, because the leftovers of an interrupted backup may block the first try.
  for (let tries = 0; tries < 2; tries += 1)
    saved ??= await trySnapshot(context, remote, data, WITHOUT_NEW_FILES);
  if (saved?.leftOut.length) {
    const { hasMetDamage } = saved;
    saved = await addFiles(context, remote, data, saved, wasFull);
    saved = { ...saved, hasMetDamage: hasMetDamage || saved.hasMetDamage };
  }
  if (saved?.leftOut.length === 0) await context.update(() => ({ full: undefined }));
  else await noteShortage(context, remote, data, saved);
  return saved ?? fail('disk-full', 'the quota has no room for the changes in the database');
}
