/**
 * Re-exports all operations that change a vault. They load on demand, so a web page that only recovers a key never
 * loads them.
 */

export { usePrimitives } from '#protocol/native';
export { announced, cancelAll, cancelWithKey } from './changes/announcements.ts';
export { editContacts, listContacts, newContactCode, recoverWithContacts } from './changes/contacts.ts';
export { removeMethod } from './changes/remove-method.ts';
export { requireKey } from './changes/require-key.ts';
export { finishSavedChange } from './changes/saved-changes.ts';
export { readSecrets, setSecret } from './changes/secrets.ts';
export { addPasskey, store, storeCode } from './changes/store.ts';
export { announceDeletion, finishDeletion } from './deletion/by-handle.ts';
export { deleteAccount, deleteWithKey } from './deletion/delete.ts';
export { saveReset } from './deletion/saved-reset.ts';
export { finishStartOver, pendingStartOver, startOver } from './deletion/start-over.ts';
export { dismissConflicts } from './fleet-restore/records.ts';
export { move } from './move/move.ts';
export { planMove } from './move/move-plan.ts';
export { readHealth } from './reading/health.ts';
export { checkKey, checkOwner, lastRotation, residualAccess, usesOwner } from './reading/key-state.ts';
export { readMethods, readOverview } from './reading/overview.ts';
export { takeReading } from './reading/take-reading.ts';
export { keepEarlierKeys, readEarlierKeys } from './rotation/earlier-keys.ts';
export { rotate } from './rotation/rotate.ts';
export { sealKey, unsealKey } from './rotation/sealed-key.ts';
