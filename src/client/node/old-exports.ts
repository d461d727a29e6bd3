/** The exports of `@holdfast/client/node` that have a standard name now. */
import { filePendingStore } from './pending-files.ts';

/** @deprecated Use `filePendingStore`. */
export const memoFiles: typeof filePendingStore = filePendingStore;
