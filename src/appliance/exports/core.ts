/** Starts a node's core in TPM custody. */
export * from '../core.ts';
