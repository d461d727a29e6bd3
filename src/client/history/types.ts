/** What an app gives to a history, and what it gets back. */
import type { Key } from '../front/account.ts';
import type { CallOptions } from '../front/results.ts';
import type { Vault } from '../front/vault.ts';
import type { TextStorage } from '../versioned-json.ts';
import type { Primitives } from './primitives.ts';
import type { HistoryStorage } from './storage/storage.ts';

/** Options of `openHistory`. */
export interface HistoryOptions {
  /** Where the history is. Each history needs a folder or prefix of its own. */
  readonly storage: HistoryStorage;
  /** The backup key. */
  readonly key: Key;
  /** Says whether the key is current, and has the earlier keys. Without it, calls go as if no fleet answered. */
  readonly vault?: Pick<Vault, 'checkKey' | 'earlierKeys'> | undefined;
  /** The keys before a rotation, the newest first, for a device that cannot ask the vault. */
  readonly earlierKeys?: readonly Key[];
  /** Where this device remembers the snapshots and rotations that it has seen. By default only in memory. */
  readonly state?: TextStorage;
  /** Tells apart several histories in one `state`: letters and digits. */
  readonly stateName?: string;
  /** Replaces the engine's cryptography or compression. */
  readonly primitives?: Partial<Primitives>;
  /** Gives the time with which snapshots are labelled. Nothing depends on it. */
  readonly clock?: () => number;
}

/** Bytes, whole or in pieces. A piece may be overwritten once the next one is requested. */
export type ByteSource =
  | Uint8Array
  | Iterable<Uint8Array>
  | AsyncIterable<Uint8Array>
  | ReadableStream<Uint8Array>;

/** Something to back up: a database, a photo, a batch of messages. */
export interface Item {
  /** A relative path with `/` between its parts, such as `media/17.jpg`. */
  readonly name: string;
  /** The content, or a function that opens it. A backup may call the function again, or not at all. */
  readonly data: Uint8Array | (() => ByteSource | Promise<ByteSource>);
  /** If the last snapshot has this name and version, the item is not read. It must mean the same on all devices. */
  readonly version?: string | undefined;
  /** Set it for an item that changes in place, as a database does. It is then compared in small chunks. */
  readonly inPlace?: boolean;
  /** `false` switches compression off, so that sizes say less about the content. */
  readonly compress?: boolean;
}

/** An item in a snapshot. */
export interface ItemInfo {
  readonly name: string;
  readonly version: string | undefined;
  readonly bytes: number;
}

/** How far a call has come. */
export interface HistoryProgress {
  /** Items that are finished. A check counts snapshots, and a prune packs. */
  readonly done: number;
  /** What `done` will reach. */
  readonly total: number;
  /** Bytes of items that were read or restored. */
  readonly bytes: number;
  readonly uploadedBytes: number;
  readonly downloadedBytes: number;
}

/** Options of every call of a history. */
export interface HistoryCallOptions extends CallOptions {
  /** Called often. If it throws, the call ends. */
  readonly onProgress?: (progress: HistoryProgress) => void;
}

/** A snapshot in a listing. */
export interface SnapshotInfo {
  readonly id: string;
  /**
   * `untrusted`: it appeared under an earlier key after the rotation, so a thief may have made it. `damaged`: its
   * record does not open. `missing`: the storage lost or hides it. Only `check` reads the data of one that is `ok`.
   */
  readonly status: 'ok' | 'untrusted' | 'damaged' | 'missing';
  /** Whether a rotation has replaced its key. */
  readonly earlierKey: boolean;
  /** By the clock of the device that made it. This and the sizes are absent if it is damaged or missing. */
  readonly timeMs?: number;
  readonly items?: number;
  readonly bytes?: number;
}

/** The result of a backup. */
export interface BackedUp {
  /** The new snapshot. */
  readonly id: string;
  /** False if no fleet answered, so that the key may have been replaced. */
  readonly keyChecked: boolean;
  /** Earlier snapshots that the storage lost or hides. */
  readonly missing: readonly string[];
  readonly uploadedBytes: number;
}

/** An item that cannot be restored. */
export interface FailedItem {
  readonly name: string;
  readonly why: string;
}

/** The result of a restore. */
export interface Restored {
  /** All other items were restored. */
  readonly failed: readonly FailedItem[];
}

/** What a check found wrong. */
export interface Damage {
  readonly snapshot: string;
  /** Absent if the whole snapshot is affected. */
  readonly item?: string;
  readonly why: string;
}

/** The result of a check. */
export interface Checked {
  /** The snapshots that restore completely, the newest first. */
  readonly intact: readonly string[];
  readonly damage: readonly Damage[];
}

/** The result of a prune. */
export interface Pruned {
  /** The snapshots that it removed. */
  readonly removed: readonly string[];
  /** The size of the packs that it deleted. */
  readonly freedBytes: number;
  /** Snapshots whose manifest it could not read. While there is one, it deletes no pack. */
  readonly blockedBy: readonly string[];
}
