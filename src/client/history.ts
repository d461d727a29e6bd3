/**
 * Incremental, encrypted backups of an app's data: `@holdfast/client/history`.
 * @module client-history
 */
export type { Backups } from './backups/backups.ts';
export type {
  AppDatabase,
  AppDatabases,
  BackupsActionOptions,
  BackupsCallOptions,
  BackupsOptions,
  BackupsRestoreOptions,
  DatabaseKey,
  Query,
} from './backups/options.ts';
export type {
  Answer,
  AnswerId,
  BackupAlert,
  BackupResult,
  BackupsProgress,
  BackupsState,
  BackupsUsage,
  DataAlert,
  DataAlertDetails,
  SpaceHolder,
} from './backups/state/types.ts';
export { type History, openHistory } from './history/history.ts';
export type { Primitives } from './history/primitives.ts';
export type { ItemWriter } from './history/restore.ts';
export type { RestoreOptions, Snapshot } from './history/snapshot.ts';
export { testStorage } from './history/storage/contract.ts';
export type { TransportOptions } from './history/storage/exchange.ts';
export { type HttpStorageOptions, httpStorage } from './history/storage/http.ts';
export { memoryStorage } from './history/storage/memory.ts';
export type { StorageRequest } from './history/storage/presigned.ts';
export { type ServerStorageOptions, serverStorage } from './history/storage/server.ts';
export type {
  ByteRange,
  HistoryStorage,
  PutOptions,
  StorageCallOptions,
  StoredObject,
} from './history/storage/storage.ts';
export type {
  BackedUp,
  BackupOptions,
  ByteSource,
  Checked,
  CheckOptions,
  Damage,
  FailedItem,
  GoneItem,
  HistoryCallOptions,
  HistoryOptions,
  HistoryProgress,
  Item,
  ItemInfo,
  OpenOptions,
  Pruned,
  PruneOptions,
  Restored,
  SkippedItem,
  SnapshotInfo,
  SnapshotOptions,
  Usage,
} from './history/types.ts';
