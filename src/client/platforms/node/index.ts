/**
 * The parts of the client SDK that need Node: `@holdfast/client/node`.
 * @module client-node
 */
export { openBackupAccount } from './backup-account.ts';
export { connect } from './connect.ts';
export { fetchWith, type Web } from './fetch.ts';
export { fileStorage, stateFolder } from './files.ts';
