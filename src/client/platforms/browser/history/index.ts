/**
 * `openBackups` for pages and workers: `@holdfast/client/history/browser`.
 * @module client-history-browser
 */
export { type BrowserBackupsOptions, openBackups } from './backups.ts';
export { type ExportedDatabaseOptions, exportedDatabase } from './exported-database.ts';
export type { BrowserDatabase } from './hosted-database.ts';
export {
  type SqliteWasm,
  type SqliteWasmConnection,
  type SqliteWasmOptions,
  sqliteDatabase,
} from './sqlite.ts';
