/** Makes one snapshot of the app's data, and records any findings that need the person's decision. */
import { assert, fail } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import { union } from '../../history/device-state.ts';
import { itemOfFile } from '../../history/files/file-item.ts';
import { LIMITS } from '../../history/format/manifest.ts';
import type { SizedItem } from '../../history/format/record.ts';
import type { Contents, Published } from '../../history/lineage/descent.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import { isVanishedItem, type VanishedFile, vanishedIn } from '../../history/lineage/vanished.ts';
import { KEEP_DAYS } from '../../history/prune/days.ts';
import { unlessDamaged } from '../../history/session.ts';
import type { BackedUp, Item } from '../../history/types.ts';
import type { BackupPolicy, ReportedLoss } from '../../history/writer/policy.ts';
import type { BackupsContext } from '../context.ts';
import {
  contentOf,
  listFiles,
  otherDatabasesIn,
  type PreparedData,
  type ReadableCopy,
  sizesOfFiles,
} from '../local/app-data.ts';
import { isSameFile, isSystemFile } from '../local/layout.ts';
import { isSidecar, withoutOpenDatabases } from '../local/open-databases.ts';
import { itemOfLink, namesOfSkipped, type SkippedFiles, sortSkipped } from '../local/skipped.ts';
import { databaseIn, lossSince } from '../remote/comparisons.ts';
import type { RemoteHistory } from '../remote/remote-history.ts';
import { withUnreadable } from '../state/alerts.ts';
import { awaitedNames, withVanished } from '../state/record.ts';
import { withOtherDevices } from './other-devices.ts';

export interface SnapshotOptions {
  /**
   * Tells whether a file may be uploaded. Other files are included only if the storage already has their
   * content.
   */
  readonly mayUpload?: (name: string) => boolean;
  /** Uploads everything anew. */
  readonly repack?: boolean;
  /** The snapshot does not count as the last backup. */
  readonly isPreliminary?: boolean;
  /** About how many bytes the sweep may upload again. By default none. */
  readonly sweepBytes?: number;
}

export interface SavedSnapshot extends SkippedFiles {
  readonly id: string;
  /** The findings of the database's integrity check. */
  readonly findings: readonly string[];
  /** True if a pack of the previous snapshot was missing from the storage's listing. */
  readonly hasMetDamage: boolean;
  /** True if packs with deleted data are due, which the sweep's budget did not cover. */
  readonly isSweepDue: boolean;
}

export function noteLoss(context: BackupsContext, loss: ReportedLoss): Promise<void> {
  return context.update(({ losses, unpinned, replaced }) => {
    const open = losses.find(({ snapshot }) => snapshot === loss.snapshot);
    return {
      losses: [
        ...losses.filter((other) => other !== open),
        { ...loss, held: union(open?.held ?? [], loss.held) },
      ],
      unpinned: union(unpinned, [loss.snapshot]),
      replaced: replaced.filter(({ id }) => !loss.held.includes(id)),
    };
  });
}

export async function noteVanished(context: BackupsContext, files: readonly VanishedFile[]): Promise<void> {
  if (files.length > 0) await context.update((record) => withVanished(record, files));
}

/** Tells whether a file's absence is no loss. */
export const isGoneOnPurpose = (context: BackupsContext, name: string): boolean =>
  context.isDeleted(name) ||
  (!isVanishedItem(name) &&
    (context.layout.isExcluded(name) || isSystemFile(name) || isSidecar(context, name)));

const isLinkToDatabase = ({ files, layout }: BackupsContext, name: string): boolean =>
  layout.databases.some(({ path }) => isSameFile(files, path, layout.pathOf(name)));

function itemOfCopy(context: BackupsContext, copy: ReadableCopy): Item {
  const item = itemOfFile(context.files, copy.database.name, copy.path);
  if (context.database === undefined) return item;
  return copy.changes?.item() ?? { ...item, inPlace: true, data: () => contentOf(context, copy) };
}

/** @param mayUpload as in `SnapshotOptions` */
export async function itemsOfFolder(context: BackupsContext, mayUpload: SnapshotOptions['mayUpload']) {
  await context.files.refresh?.(context.layout.folder);
  const list = listFiles(context, mayUpload);
  const items: Item[] = [];
  for await (const item of list.itemsIn(context.layout.folder, {
    compress: context.options.compressFiles ?? true,
  }))
    items.push(item);
  const links = list.irregular.filter((name) => !isLinkToDatabase(context, name));
  return {
    items: [...(await withoutOpenDatabases(context, items)), ...links.map(itemOfLink)],
    emptyFolders: list.emptyFolders.slice(0, LIMITS.folders),
    misnamed: list.misnamed.map(({ name }) => name),
  };
}

interface KnownDatabase {
  readonly usedBytes?: number | undefined;
  readonly otherDatabases?: readonly SizedItem[] | undefined;
  readonly hasRows?: boolean | undefined;
  readonly key?: string | undefined;
  readonly damage?: number | Promise<number> | undefined;
}

/**
 * Returns the backup policy that is common to replaced data and the device's current data. It changes nothing in
 * the record.
 * @param data the known facts about the database
 */
export function policyOf(context: BackupsContext, remote: RemoteHistory, data: KnownDatabase): BackupPolicy {
  const { usedBytes, otherDatabases = [], hasRows = true, key: databaseKey, damage = 0 } = data;
  const { database, layout, record, control } = context;
  const { name: mainName } = layout.main;
  return {
    databaseKey,
    damage: Promise.resolve(damage),
    mainName,
    hasRows,
    appVersion: context.options.appVersion,
    keepDays: context.options.keepDays ?? KEEP_DAYS,
    awaited: awaitedNames(record),
    held: [],
    vanished: [],
    sweepBytes: 0,
    onOffer: [],
    change: undefined,
    replacedBy: undefined,
    restoredFrom: undefined,
    database: database && usedBytes !== undefined ? { name: mainName, bytes: usedBytes } : undefined,
    otherDatabases,
    emptyFolders: [],
    isDeleted: (name) => isGoneOnPurpose(context, name),
    isRewritten: (name) => layout.isRewritten(name),
    databaseIn: async (id) => database && databaseIn(remote, id, mainName, control).catch(unlessDamaged),
    onLoss: async () => undefined,
    onVanished: async () => undefined,
    onMissingPacks: () => undefined,
    onPublished: () => undefined,
    yieldToEventLoop: () => context.files.yieldToEventLoop(),
  };
}

/** The results that a backup reports through its policy's callbacks. */
interface PolicyReports {
  hasMetDamage: boolean;
  published?: Published & Pick<Contents, 'manifest' | 'vanished'>;
}

function ownPolicyOf(
  context: BackupsContext,
  remote: RemoteHistory,
  data: PreparedData,
  reports: PolicyReports,
): BackupPolicy {
  const { losses, vanished, restoredFrom, onOffer, change, vacuumed } = context.record;
  const damage = inBackground(data.integrity.then((found) => found.damage));
  return {
    ...policyOf(context, remote, { ...data, damage, otherDatabases: otherDatabasesIn(data) }),
    restoredFrom,
    onOffer,
    change,
    vacuumed,
    held: losses.flatMap(({ held }) => held),
    vanished,
    onVanished: (files) => noteVanished(context, files),
    onLoss: (loss) => noteLoss(context, loss),
    onMissingPacks() {
      reports.hasMetDamage = true;
    },
    onPublished(published, { manifest, vanished: found }) {
      reports.published = { ...published, manifest, vanished: found };
    },
  };
}

export async function saveSnapshot(
  context: BackupsContext,
  remote: RemoteHistory,
  data: PreparedData,
  { mayUpload, repack = false, isPreliminary, sweepBytes = 0 }: SnapshotOptions = {},
): Promise<SavedSnapshot> {
  const { replaced } = context.record;
  // Keep the app's reported deletions after a preliminary backup, because the next backup compares with the same
  // earlier snapshot.
  const deleted = isPreliminary ? [] : context.record.deleted;
  const replaces = replaced.filter(({ mark }) => data.marks.includes(mark)).map(({ id }) => id);
  const { items, emptyFolders, misnamed } = await itemsOfFolder(context, mayUpload);
  items.unshift(...data.copies.map((copy) => itemOfCopy(context, copy)));
  const reports: PolicyReports = { hasMetDamage: false };
  const policy: BackupPolicy = {
    ...ownPolicyOf(context, remote, data, reports),
    emptyFolders,
    sweepBytes,
    countSkipped: (skipped) => namesOfSkipped(sortSkipped(context, items, skipped, misnamed)).length,
  };
  const result = await remote.backUp(items, {
    ...context.during(repack ? 'repack' : 'backup'),
    marks: data.marks,
    replaces,
    policy,
    repack,
    skipUnreadable: true,
  });
  for (const { database, path } of data.copies) {
    const unread = result.skipped.find(({ name }) => name === database.name);
    if (unread !== undefined) fail('device-storage', `${path} cannot be read: ${unread.why}`);
  }
  const { published, hasMetDamage } = reports;
  assert(published !== undefined, 'a backup that returns has published its snapshot');
  for (const { changes } of data.copies) await changes?.noteStored(published.manifest);

  const skipped = sortSkipped(context, items, result.skipped, misnamed);
  await noteResult(context, result, { ...published, ...skipped, deleted });
  const { damage, findings } = await data.integrity;
  if (!isPreliminary) await noteLastBackup(context, result.id, published, damage > 0);
  const { sweptDays = 0, dayCount = 0 } = published.lineage;
  return { ...skipped, id: result.id, findings, hasMetDamage, isSweepDue: sweptDays <= dayCount };
}

function noteLastBackup(
  context: BackupsContext,
  id: string,
  published: Published,
  isCorrupt: boolean,
): Promise<void> {
  const nowMs = context.clock();
  return context.update((record) => ({
    last: { id, timeMs: nowMs },
    change: published.lineage.change,
    restoredFrom: undefined,
    lastBeforeRestore: record.awaited.some(({ hasEnded }) => !hasEnded)
      ? record.lastBeforeRestore
      : undefined,
    onOffer: [],
    corruptSince: isCorrupt ? (record.corruptSince ?? id) : undefined,
    wasIntact: record.corruptSince ? record.wasIntact : record.last !== undefined,
    ...withOtherDevices(record, published, nowMs),
  }));
}

interface NewSnapshot extends Published, SkippedFiles, Pick<Contents, 'manifest' | 'vanished'> {
  /** The deletions that the app had reported before the files were listed. */
  readonly deleted: readonly string[];
}

async function noteResult(context: BackupsContext, result: BackedUp, made: NewSnapshot): Promise<void> {
  const { id, held, missing, checkDue } = result;
  const { losses, replaced } = context.record;
  const explained = new Set([
    ...losses.flatMap((loss) => loss.held),
    ...replaced.map((other) => other.id),
    ...(made.lineage.onOffer ?? []),
  ]);
  const inherited = held.filter((other) => !explained.has(other)).map((other) => lossSince(made, other));
  const { uncarried } = made.vanished;
  const vanished = [...vanishedIn(id, [...made.manifest.items.values()]), ...uncarried];
  const neededBytes = bytesOf(sizesOfFiles(context, made.leftOut));
  await context.update((record) => {
    const deleted = record.deleted.slice(made.deleted.length);
    return {
      deleted,
      losses: [...record.losses, ...inherited],
      ...withVanished({ ...record, deleted }, vanished, []),
      unpinned: union(
        record.unpinned,
        uncarried.map(({ snapshot }) => snapshot),
      ),
      ...withUnreadable(record, made),
      // Record the omitted files immediately, because the rest of this backup may fail every time.
      ...(record.full && neededBytes > 0 && { full: { ...record.full, leftOut: made.leftOut, neededBytes } }),
      damaged: union(record.damaged, missing),
      isCheckDue: checkDue,
    };
  });
}
