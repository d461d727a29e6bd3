/**
 * Incremental, encrypted backups of an app's data: `@holdfast/client/history`.
 * @module client-history
 */
export { type History, openHistory, type SnapshotOptions } from './history.ts';
export type { Primitives } from './primitives.ts';
export type { ItemWriter } from './restore.ts';
export type { RestoreOptions, Snapshot } from './snapshot.ts';
export { testStorage } from './storage/contract.ts';
export { type HttpStorageOptions, httpStorage, type StorageRequest } from './storage/http.ts';
export { memoryStorage } from './storage/memory.ts';
export type { ByteRange, HistoryStorage, StoredObject } from './storage/storage.ts';
export type {
  BackedUp,
  ByteSource,
  Checked,
  Damage,
  FailedItem,
  HistoryCallOptions,
  HistoryOptions,
  HistoryProgress,
  Item,
  ItemInfo,
  Pruned,
  Restored,
  SnapshotInfo,
} from './types.ts';
