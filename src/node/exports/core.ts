/** Starts a node's core without the rest of the command line. */
export * from '../cli/core.ts';
