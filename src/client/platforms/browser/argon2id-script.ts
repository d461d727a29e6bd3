/**
 * The script of argon2id-worker.ts with all that it loads, for bundlers that emit no workers. Only the npm packages
 * have it: scripts/packages/argon2id.ts writes it here. Our own pages emit the worker.
 */
export const WORKER_SCRIPT: string | undefined = undefined;
