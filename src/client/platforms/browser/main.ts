/**
 * The browser entry point of `@holdfast/client`. Its `connect` and `openBackupAccount` have a browser's defaults.
 */
export * from '../../index.ts';
export { openBackupAccount } from './backup-account.ts';
export { connect } from './connect.ts';
