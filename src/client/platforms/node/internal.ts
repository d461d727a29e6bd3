/** The parts of ../../internal.ts that need Node. Apps do not get them. */

export { nodePrimitives } from './history/primitives.ts';
export { hasUnfinishedRestore } from './history/restore-to-folder.ts';
export { filePendingStore } from './pending-files.ts';
