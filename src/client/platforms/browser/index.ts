/**
 * The parts of the client SDK that need a browser: `@holdfast/client/browser`.
 * @module client-browser
 */
export { browserArgon2id } from './argon2id.ts';
export { openBackupAccount } from './backup-account.ts';
export { connect } from './connect.ts';
export { type BrowserStores, openBrowserStores } from './stores.ts';
