/** The Node entry point of `@holdfast/client`. Its `connect` and `openBackupAccount` have Node's defaults. */
export * from '../../index.ts';
export { openBackupAccount } from './backup-account.ts';
export { connect } from './connect.ts';
