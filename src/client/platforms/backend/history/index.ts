/**
 * The server side of histories, for the app's backend: `@holdfast/client/history/server`.
 * @module client-history-server
 */
export type { BucketOptions } from './bucket.ts';
export {
  type DeletionBackend,
  type DeletionOutcome,
  type DeletionRequest,
  deleteAccount,
} from './delete-account.ts';
export { type HistoryHandler, type HistoryHandlerOptions, historyHandler } from './handler.ts';
