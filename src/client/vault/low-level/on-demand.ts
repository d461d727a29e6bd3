/**
 * Re-exports the code that a page loads only on demand. It is one module, because each further dynamic import
 * splits the initial code into more chunks, which compress worse.
 */
export { cancel, fetchEvents, fetchNextGeneration, fetchPoll } from '#protocol/client';
export { mergeWithdrawals } from '#protocol/votes';
export { takeRestorableStatus } from '../fleet-restore/status.ts';
export { createPasskey } from '../passkeys/create-passkey.ts';
export { Depositor } from './depositor.ts';
export { withinLimits } from './tenant-limits.ts';
