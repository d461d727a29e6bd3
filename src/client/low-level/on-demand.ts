/**
 * What a page loads only when it needs it. It is one module, because each further dynamic import splits the code
 * that loads at once into more chunks, which compress worse.
 */
export { cancel, fetchEvents, fetchNextGeneration } from '#protocol/client';
export { mergeWithdrawals } from '#protocol/votes';
export { takeRestorableStatus } from '../fleet-restore/status.ts';
export { createPasskey } from '../passkeys/create-passkey.ts';
export { Depositor } from './depositor.ts';
export { cancelChanges, pendingChanges } from './pending-changes.ts';
export { withinLimits } from './tenant-limits.ts';
