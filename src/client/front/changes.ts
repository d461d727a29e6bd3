/** All that changes a vault. A page that only recovers never loads it. */
export { editContacts, listContacts, newContactCode, recoverWithContacts } from './contacts.ts';
export { readSecrets, setSecret } from './secrets.ts';
export { addPasskey, cancelAll, deleteAll, store, storeCode } from './store.ts';
