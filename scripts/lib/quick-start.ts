/** Each thread would collect all of its heap several times, once it is idle. */
export const FEWER_COLLECTIONS = ['--single-threaded-gc', '--no-memory-reducer'];

/**
 * Options of Node for short commands, which trade memory for a start without garbage collections. Unlike most
 * flags of V8, these do not void Node's own code cache.
 */
export const QUICK_START: readonly string[] = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
  ...FEWER_COLLECTIONS,
  '--v8-pool-size=1',
];
