/** Defines `BackupRecord`, a device's saved state about its backups, and the functions that update it. Pure. */
import type { AccountProblem } from '../../account/state/types.ts';
import { digestOfIds } from '../../history/format/epoch.ts';
import { foldersOf } from '../../history/format/manifest.ts';
import type { DataChange, SizedItem } from '../../history/format/record.ts';
import { isVanishedItem, type VanishedFile } from '../../history/lineage/vanished.ts';
import type { SnapshotInfo } from '../../history/types.ts';
import type { ReportedLoss, Vacuumed } from '../../history/writer/policy.ts';
import type { SpaceHolder } from './types.ts';

export interface AwaitedFile extends SizedItem {
  /** Set for a vanished file: its name in the snapshot. */
  readonly item?: string | undefined;
  /** The stamp of the local file that the person has agreed to replace. */
  readonly overwrites?: string | undefined;
  /** True if the restore has found another file in its place. */
  readonly isBlocked?: boolean | undefined;
  /** True if the device's file system cannot hold its name or its size. */
  readonly isRefused?: boolean | undefined;
  /** True if the file in its place belongs to an open database that the app has not listed. */
  readonly isInUse?: boolean | undefined;
}

/** Files that a restore has not delivered yet. */
export interface AwaitedFiles {
  readonly snapshot: string;
  readonly files: readonly AwaitedFile[];
  /** True once the restore has tried all of these files. */
  readonly hasEnded: boolean;
  /** The id under which the files that these replace are moved aside. */
  readonly asideId?: string | undefined;
}

/** Data that a restore has replaced or will replace, and that is not uploaded yet. */
export interface ReplacedData extends Pick<BackupRecord, 'restoredFrom' | 'deleted'> {
  readonly id: string;
  readonly timeMs: number;
  readonly marks: readonly string[];
  /** The size of the database's pages in use, if it could be read. */
  readonly usedBytes?: number | undefined;
  /** The same for the app's other databases. */
  readonly otherDatabases?: readonly SizedItem[] | undefined;
  readonly damage?: number | undefined;
  /** The key of an encrypted database, itself encrypted under the backup key. */
  readonly sealedKey?: string | undefined;
  /** The mark (lineage marker) of the restored snapshot that replaces this data. */
  readonly restoredMark?: string | undefined;
}

/** A device's backup. `changeMark` identifies it even after that device has backed up the same data again. */
export interface KnownBackup extends SnapshotInfo {
  readonly changeMark?: string | undefined;
}

/** Returns an id that is stable while a backup's data is. It includes the device, as two can have the same data. */
export const identityOf = ({
  id,
  changeMark,
  device,
}: Pick<KnownBackup, 'id' | 'changeMark' | 'device'>): string =>
  changeMark === undefined ? id : `${changeMark} ${digestOfIds([device ?? '']).slice(0, 16)}`;

/** Marks this device's last backup, because two devices can have the same name, and the backup that it has proposed. */
export const withOwnMarked = ({ last, proposed }: BackupRecord, info: SnapshotInfo): SnapshotInfo => ({
  ...info,
  ...(info.id === last?.id && { isThisDevice: true }),
  ...(info.id === proposed && { isProposed: true }),
});

export interface IdleBackup extends KnownBackup {
  /** Whether another device's backup descends from this data. */
  readonly isRestored: boolean;
}

/** A snapshot that may expire although the data does not descend from it. */
export interface ReplacedSnapshot {
  readonly id: string;
  /** The mark (lineage marker) of the data for which the person decided this. It applies to no other data. */
  readonly mark: string;
}

/** A database that is about to take the place of one of the app's. */
export interface IncomingFile {
  /** Where it waits. Undefined if there is none. */
  readonly staged: string | undefined;
  /** The suffixes of the SQLite logs that wait beside it. */
  readonly logs?: readonly string[] | undefined;
}

/** The incoming main file, and those of the app's other databases that are exchanged with it. */
export interface IncomingDatabases extends IncomingFile {
  readonly others?: readonly (IncomingFile & { readonly name: string })[] | undefined;
}

/** The way back from restored databases that the app cannot open. The incoming databases are the old ones. */
export interface SwapUndo extends IncomingDatabases {
  /** The id under which the restored databases are moved aside. */
  readonly asideId: string;
  /** Their stamp when they were refused. */
  readonly stamp: string;
  /** The app's error. */
  readonly detail: string;
}

/** A restore from the moment at which it begins to replace the databases, until the app has opened the new ones. */
export interface DatabaseSwap extends IncomingDatabases {
  /** Its `asideId` is also the one under which the present databases are moved aside. */
  readonly awaited: Omit<AwaitedFiles, 'hasEnded'>;
  /** The same id, if the main file had data. */
  readonly asideId?: string | undefined;
  /** The items of the snapshot that are databases and their logs. */
  readonly databaseItems?: readonly string[] | undefined;
  readonly emptyFolders?: readonly string[] | undefined;
  /** The vanished files that the snapshot carries. */
  readonly vanished?: readonly VanishedFile[] | undefined;
  /** The key of the restored databases, itself encrypted under the backup key. */
  readonly sealedKey?: string | undefined;
  /** How many deletions the app had noted before. Later ones concern the restored data. */
  readonly earlierDeletions?: number | undefined;
  /** The stamp of the restored databases, once they are in place. */
  readonly stamp?: string | undefined;
  /** How often the app has ended while it tried to open them at its start. */
  readonly crashes?: number | undefined;
  readonly undo?: SwapUndo | undefined;
  readonly mark: string | undefined;
  readonly change?: DataChange | undefined;
  /** True if the snapshot must stay a device's backup, because it has files that this device excludes. */
  readonly staysOnOffer?: boolean | undefined;
}

export interface FullQuota {
  /** How many bytes the storage held when it last refused an upload. */
  readonly limitBytes: number;
  readonly refusedAtMs: number;
  readonly leftOut: readonly string[];
  readonly neededBytes: number;
  /** Set if deleting the earlier snapshots would make room. */
  readonly earlier?: { readonly withPinned: boolean } | undefined;
  readonly otherKeyBytes: number;
  readonly holders?: readonly SpaceHolder[] | undefined;
  /** The other device's backup whose deletion would free the most. */
  readonly largest?: KnownBackup | undefined;
}

export interface BackupRecord {
  /** A hash of the id of the person whose data this is. */
  readonly owner?: string | undefined;
  /** True if the database is outside the folder, and named another account when it was last read. */
  readonly hasForeignDatabase?: boolean | undefined;
  /** The time from which this data should have been backed up. */
  readonly sinceMs?: number | undefined;
  readonly last?: { readonly id: string; readonly timeMs: number } | undefined;
  /** The latest mark (lineage marker) of the data. */
  readonly mark?: string | undefined;
  /** The stamp that the database had after the last copy or restore. */
  readonly databaseStamp?: string | undefined;
  /** The data's last change. It is unset once the app has written to the database, until the next snapshot. */
  readonly change?: DataChange | undefined;
  /**
   * True if the data descends from neither the last backup nor a restore, and no backup has yet looked for other
   * backups.
   */
  readonly isNew?: boolean | undefined;
  /** The backup found for new data (see `isNew`). Kept until the person dismisses the alert or restores. */
  readonly otherBackup?: { readonly backup: SnapshotInfo; readonly noticedAtMs: number } | undefined;
  /** The first snapshot in the current run of snapshots with a corrupt database. */
  readonly corruptSince?: string | undefined;
  /** True if this device made a backup before `corruptSince`. */
  readonly wasIntact?: boolean | undefined;
  readonly vacuumed?: Vacuumed | undefined;
  readonly idle: readonly IdleBackup[];
  readonly problem?: AccountProblem | undefined;
  readonly checkedAtMs?: number | undefined;
  readonly isCheckDue?: boolean | undefined;
  /** The id of the key whose marker is in the storage. */
  readonly markedKey?: string | undefined;
  /** The id of the key for which the storage has a marker saying that backups are off. */
  readonly turnedOffKey?: string | undefined;
  /** The snapshot that the last question about several backups has proposed. */
  readonly proposed?: string | undefined;
  /** The snapshot of the latest restore, for its messages. */
  readonly source?: SnapshotInfo | undefined;
  /** The snapshot whose database a restore is fetching. */
  readonly chosen?: string | undefined;
  readonly commit?: DatabaseSwap | undefined;
  /** The snapshot that a restore has put in place since the last backup. */
  readonly restoredFrom?: string | undefined;
  /** This device's last backup from before the latest restore. */
  readonly lastBeforeRestore?: string | undefined;
  readonly awaited: readonly AwaitedFiles[];
  /** The files and folders that the app has named as deleted since the last backup began. */
  readonly deleted: readonly string[];
  readonly losses: readonly ReportedLoss[];
  readonly vanished: readonly VanishedFile[];
  readonly aside: readonly ReplacedData[];
  /** The snapshots that were only partly restored since the last backup, and stay listed as a device's backup. */
  readonly onOffer: readonly string[];
  readonly replaced: readonly ReplacedSnapshot[];
  /** The snapshots whose pin (a marker that protects them from pruning) is not written yet. */
  readonly unpinned: readonly string[];
  readonly unreadable: readonly string[];
  /** The files that were written while the last backup read them. */
  readonly changing: readonly string[];
  readonly damaged: readonly string[];
  /** The ids of dismissed alerts, and of damaged snapshots that the person knows of. */
  readonly dismissed: readonly string[];
  readonly full?: FullQuota | undefined;
}

export const EMPTY_RECORD: BackupRecord = {
  awaited: [],
  deleted: [],
  losses: [],
  vanished: [],
  aside: [],
  onOffer: [],
  idle: [],
  replaced: [],
  unpinned: [],
  unreadable: [],
  changing: [],
  damaged: [],
  dismissed: [],
};

export type RecordChange = Partial<BackupRecord>;

export const namesIn = (groups: readonly { readonly files: readonly SizedItem[] }[]): string[] => [
  ...new Set(groups.flatMap(({ files }) => files.map(({ name }) => name))),
];

/** Returns a predicate that matches these files, and everything in these folders. */
export function matcherOf(names: readonly string[]): (name: string) => boolean {
  const given = new Set(names);
  return (name) => given.size > 0 && (given.has(name) || foldersOf(name).some((folder) => given.has(folder)));
}

/** Returns the names of the awaited files. Until the next update, the groups may still list deleted ones. */
export function awaitedNames({ awaited, deleted }: Pick<BackupRecord, 'awaited' | 'deleted'>): string[] {
  const isDeleted = matcherOf(deleted);
  return namesIn(awaited).filter((name) => !isDeleted(name));
}

export function withAwaited(
  { awaited }: BackupRecord,
  groups: readonly Omit<AwaitedFiles, 'hasEnded'>[],
): RecordChange {
  const added = groups
    .filter(({ files }) => files.length > 0)
    .map((group) => ({ ...group, hasEnded: false }));
  return { awaited: [...awaited, ...added] };
}

export function withoutAwaited(
  { awaited }: BackupRecord,
  isSettled: (name: string) => boolean,
): RecordChange {
  const left = awaited.map((group) => ({
    ...group,
    files: group.files.filter(({ name }) => !isSettled(name)),
  }));
  return { awaited: left.filter(({ files }) => files.length > 0) };
}

/** Returns the names of the device's files that a restore may still replace. */
export const filesToReplace = ({ awaited }: BackupRecord, asideId: string): ReadonlySet<string> =>
  new Set(
    awaited
      .flatMap((group) => (group.asideId === asideId ? group.files : []))
      .flatMap(({ name, overwrites }) => (overwrites === undefined ? [] : name)),
  );

export const isForeign = ({ owner }: BackupRecord, own: string): boolean =>
  owner !== undefined && owner !== own;

/** Clears everything that describes the storage. Replaced data is kept, because it exists only on the device. */
export function clearedFor(record: BackupRecord, owner: string): RecordChange {
  const unset = Object.fromEntries(Object.keys(record).map((name) => [name, undefined]));
  return { ...unset, ...EMPTY_RECORD, aside: record.aside, owner };
}

/** Records the data's new mark, and whether the data was changed or swapped since the previous mark. */
export function withMark(
  { mark, restoredFrom, databaseStamp = '', change, isNew }: BackupRecord,
  data: { readonly marks: readonly string[]; readonly stampBeforeMark: string; readonly stamp: string },
): RecordChange {
  const isKnown = mark === undefined ? restoredFrom !== undefined : data.marks.includes(mark);
  return {
    mark: data.marks[data.marks.length - 1],
    databaseStamp: data.stamp,
    change: isKnown && data.stampBeforeMark === databaseStamp ? change : undefined,
    isNew: isNew || !isKnown,
  };
}

/** Lets these protected snapshots expire, unless one of the remaining losses needs them. */
export function withReleased(
  { replaced, mark, losses }: BackupRecord,
  held: readonly string[],
): RecordChange {
  if (mark === undefined) return {};
  const ids = held.filter((id) => !losses.some((loss) => loss.held.includes(id)));
  return {
    replaced: [...replaced.filter(({ id }) => !ids.includes(id)), ...ids.map((id) => ({ id, mark }))],
  };
}

/** Ends the alert about the loss since this snapshot. */
export function withoutLoss(record: BackupRecord, snapshot: string | undefined): RecordChange {
  const losses = record.losses.filter((loss) => loss.snapshot !== snapshot);
  const held = record.losses.flatMap((loss) => (loss.snapshot === snapshot ? loss.held : []));
  return { losses, ...withReleased({ ...record, losses }, held) };
}

/** Leaves out the vanished files that have been given up, or deleted on purpose. */
const unlessDeleted = (
  files: readonly VanishedFile[],
  isDeleted: (name: string) => boolean,
): VanishedFile[] =>
  files.filter(
    ({ name, item, isNameTaken }) =>
      !(isVanishedItem(item) && isDeleted(item)) && (isNameTaken || !isDeleted(name)),
  );

/** Marks the vanished files whose name another file has got. Only the person can give those up. */
export const withNamesTaken = (
  files: readonly VanishedFile[],
  isTaken: (name: string) => boolean,
): VanishedFile[] => files.map((file) => (isTaken(file.name) ? { ...file, isNameTaken: true } : file));

/**
 * Adds vanished files to the record. A later entry for the same item replaces the earlier one.
 * @param kept the entries of the record that stay
 */
export function withVanished(
  { vanished, deleted }: BackupRecord,
  files: readonly VanishedFile[],
  kept = vanished,
): RecordChange {
  const keyOf = ({ item, snapshot }: VanishedFile): string =>
    isVanishedItem(item) ? item : `${snapshot} ${item}`;
  const all = new Map([...kept, ...files].map((file) => [keyOf(file), file]));
  const taken = new Set(vanished.filter(({ isNameTaken }) => isNameTaken).map(({ name }) => name));
  const marked = withNamesTaken([...all.values()], (name) => taken.has(name));
  return { vanished: unlessDeleted(marked, matcherOf(deleted)) };
}

/** Lists the vanished files about which the person is asked. */
export const vanishedFilesIn = ({ vanished }: BackupRecord): VanishedFile[] =>
  vanished.filter(({ mayBeBack }) => !mayBeBack);

/** Records that these files were deleted on purpose, so that they are neither restored nor reported as lost. */
export function withDeleted(record: BackupRecord, names: readonly string[]): RecordChange {
  const isDeleted = matcherOf(names);
  return {
    deleted: [...record.deleted, ...names],
    ...withoutAwaited(record, isDeleted),
    vanished: unlessDeleted(record.vanished, isDeleted),
    // Replaced data may be uploaded after the next backup has cleared `deleted`.
    aside: record.aside.map((data) => ({ ...data, deleted: [...data.deleted, ...names] })),
  };
}

/** Forgets snapshots that are no longer in the storage. */
export function withoutSnapshots(record: BackupRecord, removed: readonly string[]): RecordChange {
  const stays = (id: string): boolean => !removed.includes(id);
  return {
    idle: record.idle.filter(({ id }) => stays(id)),
    replaced: record.replaced.filter(({ id }) => stays(id)),
    damaged: record.damaged.filter(stays),
    dismissed: record.dismissed.filter(stays),
  };
}

/** Tells whether some data is only in earlier snapshots, and the person has not decided about it. */
export function hasOpenQuestions(record: BackupRecord): boolean {
  const { awaited, losses, aside, chosen } = record;
  return (
    awaited.length + losses.length + vanishedFilesIn(record).length + aside.length > 0 || chosen !== undefined
  );
}
