import { FEWER_COLLECTIONS } from '../scripts/lib/quick-start.ts';
import { LOW_MEMORY_FLAGS } from '../src/node/release/node-flags.ts';

export { QUICK_START } from '../scripts/lib/quick-start.ts';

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
