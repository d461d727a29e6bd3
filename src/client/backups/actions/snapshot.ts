/** Makes one snapshot of the app's data, and records any findings that need the person's decision. */
import { assert, fail } from '#protocol/base';
import { inBackground } from '../../history/concurrency.ts';
import { union } from '../../history/device-state.ts';
import { itemOfFile } from '../../history/files/file-item.ts';
import type { Manifest } from '../../history/format/manifest.ts';
import type { SizedItem } from '../../history/format/record.ts';
import type { Published } from '../../history/lineage/descent.ts';
import { bytesOf } from '../../history/lineage/gone.ts';
import { unlessDamaged } from '../../history/session.ts';
import type { BackedUp, Item } from '../../history/types.ts';
import type { BackupPolicy, ReportedLoss } from '../../history/writer/policy.ts';
import type { Call } from '../call.ts';
import { listFiles, type PreparedData, sizeOfFile, sizesOfFiles } from '../local/app-data.ts';
import { itemOfLink, namesOfSkipped, type Skipped, sortSkipped } from '../local/skipped.ts';
import { databaseIn, lossSince } from '../remote/comparisons.ts';
import type { Remote } from '../remote/remote.ts';
import { withUnreadable } from '../state/alerts.ts';
import { awaitedNames, withoutLostFiles } from '../state/record.ts';
import { withOthers } from './other-devices.ts';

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
}

export interface Saved extends Skipped {
  readonly id: string;
  /** The findings of the database's integrity check. */
  readonly findings: readonly string[];
  /** True if a pack of the previous snapshot was missing from the storage's listing. */
  readonly hasMetDamage: boolean;
}

export function noteLoss(call: Call, loss: ReportedLoss): Promise<void> {
  return call.update(({ losses, unpinned, replaced }) => {
    const files = loss.files.filter(({ name }) => !call.isDeleted(name));
    if (files.length === 0 && !loss.needsRollback && loss.held.length === 0) return {};
    // Keep the data loss alert from an interrupted backup, even if the database has grown again since.
    const open = losses.find(({ snapshot, needsRollback }) => needsRollback && snapshot === loss.snapshot);
    const noted = { ...loss, files, ...(open && { needsRollback: true, held: union(open.held, loss.held) }) };
    return {
      losses: [...losses.filter(({ snapshot }) => snapshot !== loss.snapshot), noted],
      unpinned: union(unpinned, [loss.snapshot]),
      replaced: replaced.filter(({ id }) => !loss.held.includes(id)),
    };
  });
}

/** @param mayUpload as in `SnapshotOptions` */
export async function itemsOfFolder(call: Call, mayUpload: SnapshotOptions['mayUpload']) {
  const list = listFiles(call, mayUpload);
  const items: Item[] = [];
  for await (const item of list.itemsIn(call.layout.folder, { compress: call.options.compressFiles ?? true }))
    items.push(item);
  return {
    items: [...items, ...list.irregular.map(itemOfLink)],
    misnamed: list.misnamed.map(({ name }) => name),
  };
}

interface KnownDatabase {
  readonly usedBytes?: number | undefined;
  readonly key?: string | undefined;
  readonly damage?: number | Promise<number> | undefined;
}

/**
 * Returns the backup policy that is common to replaced data and the device's current data. It changes nothing in
 * the record.
 * @param data the known facts about the database
 */
export function policyOf(call: Call, remote: Remote, data: KnownDatabase): BackupPolicy {
  const { usedBytes, key: databaseKey, damage = 0 } = data;
  const { database, layout, record, control } = call;
  const { name: mainName } = layout.main;
  return {
    ...{ databaseKey, damage: Promise.resolve(damage) },
    ...{ mainName, appVersion: call.options.appVersion, awaited: awaitedNames(record) },
    ...{
      held: [],
      heldForRollback: [],
      onOffer: [],
      change: undefined,
      replacedBy: undefined,
      restoredFrom: undefined,
    },
    database: database && usedBytes !== undefined ? { name: mainName, bytes: usedBytes } : undefined,
    isDeleted: (name) => call.isDeleted(name) || layout.isExcluded(name),
    databaseIn: async (id) => database && databaseIn(remote, id, mainName, control).catch(unlessDamaged),
    onLoss: async () => undefined,
    onMissingPacks: () => undefined,
    onPublished: () => undefined,
    yieldToEventLoop: () => call.files.yieldToEventLoop(),
  };
}

/** The results that a backup reports through its policy's callbacks. */
interface Reports {
  hasMetDamage: boolean;
  published?: Published & { readonly manifest: Manifest };
}

function ownPolicyOf(call: Call, remote: Remote, data: PreparedData, reports: Reports): BackupPolicy {
  const { losses, restoredFrom, onOffer, change, vacuumed } = call.record;
  const damage = inBackground(data.integrity.then((found) => found.damage));
  return {
    ...{ ...policyOf(call, remote, { ...data, damage }), restoredFrom, onOffer, change, vacuumed },
    held: losses.flatMap(({ held }) => held),
    heldForRollback: losses.flatMap(({ held, needsRollback }) => (needsRollback ? held : [])),
    onLoss: (loss) => noteLoss(call, loss),
    onMissingPacks() {
      reports.hasMetDamage = true;
    },
    onPublished(published, manifest) {
      reports.published = { ...published, manifest };
    },
  };
}

export async function saveSnapshot(
  call: Call,
  remote: Remote,
  data: PreparedData,
  { mayUpload, repack = false, isPreliminary }: SnapshotOptions = {},
): Promise<Saved> {
  const { name: mainName } = call.layout.main;
  const { replaced } = call.record;
  // Keep the app's reported deletions after a preliminary backup, because the next backup compares with the same
  // earlier snapshot.
  const deleted = isPreliminary ? [] : call.record.deleted;
  const replaces = replaced.filter(({ mark }) => data.marks.includes(mark)).map(({ id }) => id);
  const { items, misnamed } = await itemsOfFolder(call, mayUpload);
  items.unshift(
    data.changes?.item() ?? {
      ...itemOfFile(call.files, mainName, data.file),
      inPlace: call.database !== undefined,
    },
  );
  const reports: Reports = { hasMetDamage: false };
  const policy: BackupPolicy = {
    ...ownPolicyOf(call, remote, data, reports),
    countSkipped: (skipped) => namesOfSkipped(sortSkipped(call, items, skipped, misnamed)).length,
  };
  const result = await remote.backUp(items, {
    ...call.during(repack ? 'repack' : 'backup'),
    ...{ marks: data.marks, replaces, policy, repack, skipUnreadable: true },
  });
  const main = result.skipped.find(({ name }) => name === mainName);
  if (main !== undefined) fail('device-storage', `${data.file} cannot be read: ${main.why}`);
  const { published, hasMetDamage } = reports;
  assert(published !== undefined, 'a backup that returns has published its snapshot');
  await data.changes?.noteStored(published.manifest);

  const skipped = sortSkipped(call, items, result.skipped, misnamed);
  await noteResult(call, remote, result, { ...published, ...skipped, items, deleted });
  const { damage, findings } = await data.integrity;
  const last = { id: result.id, timeMs: call.clock() };
  if (!isPreliminary)
    await call.update((record) => ({
      ...{ last, change: published.lineage.change, restoredFrom: undefined, onOffer: [] },
      corruptSince: damage > 0 ? (record.corruptSince ?? result.id) : undefined,
      wasIntact: record.corruptSince ? record.wasIntact : record.last !== undefined,
      ...withOthers(record, published, call.clock()),
    }));
  return { ...skipped, id: result.id, findings, hasMetDamage };
}

interface Made extends Published, Skipped {
  readonly manifest: Manifest;
  readonly items: readonly Item[];
  /** The deletions that the app had reported before the files were listed. */
  readonly deleted: readonly string[];
}

/**
 * Describes the vanished files that were carried over into the new snapshot, because too many other snapshots are
 * already protected from pruning.
 */
function carriedIn(call: Call, { id, manifest, items, unreadable }: Made): ReportedLoss {
  const expected = new Set([...items.map(({ name }) => name), ...awaitedNames(call.record)]);
  const folders = unreadable.filter((name) => name.endsWith('/'));
  const files = [...manifest.items.values()]
    .filter(
      ({ name }) => !expected.has(name) && !call.isDeleted(name) && sizeOfFile(call, name) === undefined,
    )
    .filter(({ name }) => !folders.some((folder) => name.startsWith(folder)))
    .map(({ name, bytes }) => ({ name, bytes }));
  return { snapshot: id, timeMs: call.clock(), held: [], files, needsRollback: false };
}

async function noteResult(call: Call, remote: Remote, result: BackedUp, made: Made): Promise<void> {
  const { id, held, skipped, missing, checkDue } = result;
  const { losses, replaced } = call.record;
  const explained = new Set([
    ...losses.flatMap((loss) => loss.held),
    ...replaced.map((other) => other.id),
    ...(made.lineage.onOffer ?? []),
  ]);
  const found = [carriedIn(call, made)];
  for (const other of held) if (!explained.has(other)) found.push(await lossSince(remote, other, id));

  const saved = new Set(made.items.map(({ name }) => name));
  for (const { name } of skipped) saved.delete(name);
  const isSettled = ({ name, bytes }: SizedItem): boolean =>
    call.layout.isExcluded(name) || (saved.has(name) && (bytes === 0 || Boolean(sizeOfFile(call, name))));
  const neededBytes = bytesOf(sizesOfFiles(call, made.leftOut));
  await call.update((record) => {
    // The new snapshot contains or protects all vanished files that its parent contained.
    const earlier = record.losses.filter((loss) => loss.held.length > 0 || loss.snapshot !== record.last?.id);
    return {
      deleted: record.deleted.slice(made.deleted.length),
      ...withoutLostFiles({ ...record, losses: [...earlier, ...found] }, isSettled),
      ...withUnreadable(record, made),
      // Record the omitted files immediately, because the rest of this backup may fail every time.
      ...(record.full && neededBytes > 0 && { full: { ...record.full, leftOut: made.leftOut, neededBytes } }),
      damaged: union(record.damaged, missing),
      isCheckDue: checkDue,
    };
  });
}
