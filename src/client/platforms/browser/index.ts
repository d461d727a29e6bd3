/**
 * The parts of the client SDK that need a browser: `@holdfast/client/browser`.
 * @module client-browser
 */
export { openBackupAccount } from './backup-account.ts';
export { connect } from './connect.ts';
