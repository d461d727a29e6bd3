/** `@holdfast/client` as Node imports it: `connect` and `openBackupAccount` have the defaults of this platform. */
export * from '../index.ts';
export { openBackupAccount } from './backup-account.ts';
export { connect } from './connect.ts';
