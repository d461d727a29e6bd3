/**
 * The parts of the client SDK that need Node: `@holdfast/client/node`.
 * @module client-node
 */
export { nativeArgon2id } from './argon2id.ts';
export { openBackupAccount } from './backup-account.ts';
export { connect } from './connect.ts';
export { fetchWith, type Web } from './fetch.ts';
export { fileStorage, stateFolder } from './files.ts';
export { filePendingStore } from './pending-files.ts';
