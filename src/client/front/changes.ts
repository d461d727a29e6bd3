/** All that changes a vault. A page that only recovers never loads it. */

export { usePrimitives } from '#protocol/native';
export { dismissConflicts } from '../restored/records.ts';
export { announced, cancelAll, cancelWithKey } from './announcements.ts';
export { editContacts, listContacts, newContactCode, recoverWithContacts } from './contacts.ts';
export { deleteAccount, deleteWithKey, removeMethod } from './delete.ts';
export { readEarlierKeys } from './earlier-keys.ts';
export { readHealth } from './health.ts';
export { checkKey, checkOwner, lastRotation, residualAccess, usesOwner } from './key-state.ts';
export { move } from './move.ts';
export { planMove } from './move-plan.ts';
export { readMethods, readOverview } from './overview.ts';
export { rotate } from './rotate.ts';
export { readSecrets, setSecret } from './secrets.ts';
export { addPasskey, store, storeCode } from './store.ts';
