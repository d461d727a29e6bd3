import { LOW_MEMORY_FLAGS } from '../src/node/release/node-flags.ts';

/** Each thread would collect all of its heap several times, once it is idle. */
const FEWER_COLLECTIONS = ['--single-threaded-gc', '--no-memory-reducer'];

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

const PRODUCTION = [...LOW_MEMORY_FLAGS];

/** Sets the options of the fleets' programs that this process starts. Tests of memory need those of production. */
export function useNodeOptions(kind: 'quick' | 'production'): void {
  const isQuick = kind === 'quick' && process.env['VITEST'] && process.env['HOLDFAST_LONG'] !== '1';
  (LOW_MEMORY_FLAGS as string[]).splice(
    0,
    Number.POSITIVE_INFINITY,
    ...PRODUCTION,
    ...(isQuick ? FEWER_COLLECTIONS : []),
  );
}
