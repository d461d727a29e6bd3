/** Starts a node without the rest of the command line. */
export * from '../cli/run.ts';
