/**
 * The rules for programs that pass no marks, which judge a backup by its contents. They are frozen: do not
 * add rules.
 */
export { RestoredItems, whileOpening } from './restored-items.ts';
export { isContinuedInContent, rankRivals } from './retention.ts';
export { UnmarkedRules } from './rules.ts';
