/**
 * `openBackups`, and files and folders for a history: `@holdfast/client/history/node`.
 * @module client-history-node
 */
export { type NodeBackupsOptions, openBackups } from './backups.ts';
export { fileItem } from './file-item.ts';
export { folderStorage } from './folder-storage.ts';
export { restoreToFolder } from './restore-to-folder.ts';
export { type SqliteConnection, type SqliteOptions, sqliteDatabase } from './sqlite.ts';
