/**
 * Files and folders for a history: `@holdfast/client/history/node`.
 * @module client-history-node
 */
export { fileItem } from './file-item.ts';
export { folderStorage } from './folder-storage.ts';
export { nodePrimitives } from './primitives.ts';
export { hasUnfinishedRestore, restoreToFolder } from './restore-to-folder.ts';
