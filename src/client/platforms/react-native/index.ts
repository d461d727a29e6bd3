/**
 * The account, its backups, its vault and its histories with the native modules of an app: `@holdfast/client/react-native`.
 * @module client-react-native
 */

export type { BackupItem } from '../../history/files/list-files.ts';
export type { MobileAccountOptions, MobileBackupAccount } from '../mobile/backup-account.ts';
export type { MobileBackupsOptions } from '../mobile/backups.ts';
export type { MobileVault } from '../mobile/connect.ts';
export type {
  FileHistory,
  FileHistoryOptions,
  FileRestoreOptions,
  RestoredFiles,
} from '../mobile/file-history.ts';
export { openBackupAccount, type ReactNativeAccountOptions } from './backup-account.ts';
export { connect, type Libraries, type ReactNativeOptions } from './connect.ts';
export {
  type ExpoConnection,
  type ExpoDatabaseOptions,
  type ExpoSqlite,
  expoDatabase,
} from './expo-sqlite.ts';
