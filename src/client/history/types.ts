/** Defines the options and results of a history's calls. */

import type { Key } from '../vault/account.ts';
import type { TextStorage } from '../vault/device-state/versioned-json.ts';
import type { CallOptions } from '../vault/results.ts';
import type { Vault } from '../vault/vault.ts';
import type { FindChunk, Slice } from './format/chunk-table.ts';
import type { Primitives } from './primitives.ts';
import type { HistoryStorage } from './storage/storage.ts';

/** Options of `openHistory`. */
export interface HistoryOptions {
  /** Where the history is. Each history needs a folder or prefix of its own. */
  readonly storage: HistoryStorage;
  /** The backup key. */
  readonly key: Key;
  /**
   * The vault, which tells whether the key is current and has the earlier keys. Without it, calls behave as
   * if no fleet answered.
   */
  readonly vault?:
    | (Pick<Vault, 'checkKey' | 'earlierKeys'> & { readonly account?: Pick<Vault['account'], 'health'> })
    | undefined;
  /** The keys before a rotation, the newest first, for a device that cannot ask the vault. */
  readonly earlierKeys?: readonly Key[];
  /** Where this device remembers what it has seen, backed up and restored. By default only in memory. */
  readonly state?: TextStorage;
  /** Distinguishes several histories in one `state`. Use only letters and digits. */
  readonly stateName?: string;
  /** Names this device in its snapshots, in up to 100 characters. By default it has a random name. */
  readonly device?: string | undefined;
  /** The format of new manifests. Only format 2 is written. */
  readonly format?: 2;
  /** Keeps encrypted lists of items on the device, for this history alone. By default in memory, up to 48 MiB. */
  readonly cache?: HistoryStorage | undefined;
  /**
   * The pause before each retry after a transient failure: by default 250, 1000 and 4000, and for a restore
   * 155 seconds in all.
   */
  readonly retryDelaysMs?: readonly number[];
  /** Replaces the engine's cryptography or compression. */
  readonly primitives?: Partial<Primitives>;
  /** Gives the time with which snapshots are labelled. Retention by days and the choice of the format depend on it. */
  readonly clock?: () => number;
  /** @internal The caller has checked the key, so backups and prunes ask the vault only after signs of another. */
  readonly isKeyChecked?: boolean;
}

/** Bytes, all at once or in pieces. A piece may be overwritten once the next one is requested. */
export type ByteSource =
  Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array> | ReadableStream<Uint8Array>;

/** Something to back up: a database, a photo, a batch of messages. */
export interface Item {
  /** A relative path with `/` between its parts, such as `media/17.jpg`. */
  readonly name: string;
  /** The content, or a function that opens it. A backup may call the function again, or not at all. */
  readonly data: Uint8Array | (() => ByteSource | Promise<ByteSource>);
  /**
   * The version of the content. If the last snapshot has this name and version, the item is not read. A
   * version must mean the same on all devices.
   */
  readonly version?: string | undefined;
  /**
   * Returns a string that changes with the content on this device, such as a file's size and time. The item
   * is read again if it differs from that of the last snapshot, or changes during the reading.
   */
  readonly fingerprint?: (() => string | Promise<string>) | undefined;
  /**
   * The item's length in bytes, or a function that returns it. It is used only for `totalBytes` of the
   * progress.
   */
  readonly size?: number | (() => number | Promise<number>) | undefined;
  /** Set it for an item that changes in place, as a database does. It is then compared in small chunks. */
  readonly inPlace?: boolean;
  /** `false` switches compression off, so that sizes say less about the content. */
  readonly compress?: boolean;
  /** @internal When the file was last modified. */
  readonly modifiedMs?: number | undefined;
  /** @internal The file's inode, if the platform reports it. */
  readonly inode?: number | undefined;
  /**
   * @internal The item cannot be read, and may be a folder. So it also stands for the items that earlier snapshots
   * had in that folder.
   */
  readonly mayBeFolder?: boolean;
  /**
   * @internal Uploads nothing: if the storage lacks its content, the item is skipped, with the reason
   * `NO_ROOM`.
   */
  readonly onlyIfStored?: boolean;
  /** @internal Replaces `data` for an item that knows the hashes of its unchanged chunks. Its errors end the backup. */
  readonly slices?: (find: FindChunk) => AsyncIterable<Slice>;
}

/** An item in a snapshot. */
export interface ItemInfo {
  readonly name: string;
  readonly version: string | undefined;
  readonly bytes: number;
  /** When the file was last modified, if it was a file in a folder. */
  readonly modifiedMs?: number | undefined;
}

/** The progress of a call. */
export interface HistoryProgress {
  /** Items that are finished. A check counts snapshots, and a prune packs. */
  readonly done: number;
  /** The value that `done` will have at the end. */
  readonly total: number;
  /** Bytes of items that were read or restored. */
  readonly bytes: number;
  /**
   * The value that `bytes` will have at the end. A backup lowers it as it finds items unchanged, and raises
   * it for items without `size`.
   */
  readonly totalBytes: number;
  readonly uploadedBytes: number;
  readonly downloadedBytes: number;
}

/** Options of every call of a history. */
export interface HistoryCallOptions extends CallOptions {
  /** Called often. If it throws, the call ends. */
  readonly onProgress?: (progress: HistoryProgress) => void;
}

/** Options of the calls that can take one snapshot. */
export interface SnapshotOptions extends HistoryCallOptions {
  /** The snapshot, as `list` names it. */
  readonly id?: string | undefined;
}

/** Options of `History.backup`. */
export interface BackupOptions extends HistoryCallOptions {
  /**
   * All marks (lineage markers) in the data, the oldest first. Before each backup, the app adds a random one of 16
   * to 64 characters. They show which snapshots the data descends from.
   */
  readonly marks: readonly string[];
  /**
   * Set it from before a restore begins until all items are restored. Items that the device lacks then keep their
   * earlier copies, and do not count as deleted.
   */
  readonly restoring?: boolean;
  /** Uploads everything anew, so that the snapshot shares no pack with deleted data. Such a backup does not resume. */
  readonly repack?: boolean;
  /** An item that cannot be read keeps its last copy, and does not fail the backup. */
  readonly skipUnreadable?: boolean;
  /**
   * The snapshots that the person has agreed to replace. The new one counts as their descendant, even if it
   * lacks some of their data. They then expire, unless an item was skipped.
   */
  readonly replaces?: readonly string[];
}

/** Options of `History.open`. */
export interface OpenOptions extends SnapshotOptions {
  /** Opens a snapshot whose list of items is partly damaged. It then has fewer `items` than its `info`. */
  readonly partial?: boolean;
}

/** Options of `History.check`. */
export interface CheckOptions extends SnapshotOptions {
  /** Verifies about this many bytes, and at least one object. The next call with a budget continues from there. */
  readonly budgetBytes?: number | undefined;
  /** @internal Verifies only the packs and manifests with these ids. */
  readonly objects?: ReadonlySet<string>;
}

/** Options of `History.prune`. */
export interface PruneOptions extends HistoryCallOptions {
  /** How many of the newest snapshots stay. */
  readonly keep: number;
  /**
   * Also keeps the last snapshot of each of this many recent days. Each device counts its own days, and only those
   * with a snapshot. Default: 0.
   */
  readonly keepDays?: number;
  /** Also deletes what unfinished backups have uploaded, to make room. They then begin again. */
  readonly dropUnfinished?: boolean;
  /** @internal `keepDays` is this device's own setting, so it expires no days that another device is counting. */
  readonly isOwnSetting?: boolean;
}

/** A snapshot in a listing. */
export interface SnapshotInfo {
  readonly id: string;
  /**
   * `untrusted`: it appeared under an earlier key after the rotation, so a thief may have made it. `damaged`: its
   * record does not open. `missing`: the storage lost or hides it. Only `check` reads the data of one that is `ok`.
   */
  readonly status: 'ok' | 'untrusted' | 'damaged' | 'missing';
  /** Whether a rotation has replaced the snapshot's key. */
  readonly earlierKey: boolean;
  /**
   * When the snapshot was made, by its device's clock. This and all fields below are absent if it is damaged
   * or missing.
   */
  readonly timeMs?: number;
  readonly items?: number;
  readonly bytes?: number;
  /** When `Backups` first saw this state of the data. For other snapshots it is `timeMs`. */
  readonly changedAtMs?: number;
  /** True if it is the only backup, and has the current key. Only then does a restore take it without an id. */
  readonly isDefault?: boolean;
  /**
   * True for a device's backup that is not the default: a snapshot without descendants, which may have data that no
   * other has.
   */
  readonly isRival?: boolean;
  /** Set for data that a restore replaced. It does not count as a device's backup, and expires after 30 days. */
  readonly isReplaced?: boolean;
  /** Set if its device has had no row and no file since its first backup. */
  readonly isEmpty?: boolean;
  /** Set by `Backups.devices` for the last backup that this device has made. */
  readonly isThisDevice?: boolean;
  /** Set by `Backups.devices` for the backup that the last question of `restore` has proposed. */
  readonly isProposed?: boolean;
  /** True if the database had damaged pages when it was backed up. */
  readonly isCorrupt?: boolean;
  /** Set if it is a partial backup of `Backups`: how many files and folders it has skipped. */
  readonly skippedFiles?: number;
  /** Set if there are signs of a later key. A thief may then have made it, and no restore takes it without an id. */
  readonly mayBeReplaced?: boolean;
  /** The version of the app that made it, if the app has passed one to `openBackups`. */
  readonly appVersion?: string;
  /** The item that is the app's database, or its first, if `Backups` made it. */
  readonly databaseName?: string;
  /** The items that are the app's further databases. */
  readonly otherDatabaseNames?: readonly string[];
  /** The device that made it. Absent for release 0.5. */
  readonly device?: string;
  /** The snapshot that it directly descends from, if any. */
  readonly parent?: string;
}

/** The result of a backup. */
export interface BackedUp {
  /** The new snapshot. */
  readonly id: string;
  /** True if there are no `rivals`, so that a restore takes the new snapshot without an id. */
  readonly isDefault: boolean;
  /** The other backups, which this one does not descend from. */
  readonly rivals: readonly SnapshotInfo[];
  /** The items that have vanished or shrunk since the parent snapshot. */
  readonly gone: readonly GoneItem[];
  /**
   * The ids of the protected snapshots from before a large loss. Name them in `replaces` to
   * confirm the loss.
   */
  readonly held: readonly string[];
  /** The items that could not be read, or that a restore has not downloaded yet. */
  readonly skipped: readonly SkippedItem[];
  /**
   * The passcode is locked, and there is no other recovery method. Only a device with the key can fix that.
   */
  readonly lockedOut: boolean;
  /** True if the snapshot relies on data from before a rotation that no check has read since. */
  readonly checkDue: boolean;
  /** False if no fleet answered, so that the key may have been replaced. */
  readonly keyChecked: boolean;
  /** Earlier snapshots that the storage lost or hides. */
  readonly missing: readonly string[];
  readonly uploadedBytes: number;
}

/** An item that has vanished or shrunk. */
export interface GoneItem {
  readonly name: string;
  /** How many bytes the item has lost. */
  readonly bytes: number;
  /** False if it has only shrunk. */
  readonly isAbsent: boolean;
}

/** An item that cannot be restored. */
export interface FailedItem {
  readonly name: string;
  readonly why: string;
}

/** An item that a backup could not read. */
export interface SkippedItem extends FailedItem {
  /** Whether the snapshot keeps the item's previous copy. */
  readonly kept: boolean;
}

/** The result of a restore. */
export interface Restored {
  /** The items that could not be restored. All others were. */
  readonly failed: readonly FailedItem[];
  /** The other backups, as in `Snapshot.rivals`, if there are any. */
  readonly rivals?: readonly SnapshotInfo[];
}

/** A fault that a check found. */
export interface Damage {
  readonly snapshot: string;
  /** The damaged item. Absent if the whole snapshot is affected. */
  readonly item?: string;
  readonly why: string;
}

/** The result of a check. */
export interface Checked {
  /** The snapshots that restore completely, the newest first. Empty if a budget left something unread. */
  readonly intact: readonly string[];
  readonly damage: readonly Damage[];
  /** With a budget: this call has reached the oldest data, and the next begins with the newest. */
  readonly roundEnded?: boolean;
}

/** The result of a prune or a deletion. */
export interface Pruned {
  /** The snapshots that the call removed. */
  readonly removed: readonly string[];
  /** The size of the packs that the call deleted. It is 0 in a versioned bucket. */
  readonly freedBytes: number;
  /** Snapshots whose manifest could not be read. No pack that they could need was deleted. */
  readonly blockedBy: readonly string[];
}

/** The space that is used in a storage. */
export interface Usage {
  /** The id of the current key, which names this history. */
  readonly keyId: string;
  /** The size of all objects, including those of `others`. Earlier versions in a bucket are not counted. */
  readonly bytes: number;
  /** The histories that this key does not open. Each belongs to a forgotten key, or to a later one. */
  readonly others: readonly { readonly keyId: string; readonly bytes: number; readonly snapshots: number }[];
}
