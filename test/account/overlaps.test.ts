/**
 * Runs generated scenarios in which calls overlap, devices have outdated keys, and nodes lag. seeds.ts says
 * how to run more.
 */
import '../client/fast-crypto.ts';
import { beforeAll, expect, test, vi } from 'vitest';
import { report, run, shrink } from './overlaps/run.ts';
import { scenariosOf } from './overlaps/scenarios.ts';
import { fleetSizeFor, IS_DEEP, SEEDS, SHRINK_MS } from './seeds.ts';

const RANDOM_SCENARIOS = IS_DEEP ? 500 : 110;

beforeAll(() => {
  // Stretch long timers. On a busy machine a paused request would time out, or be sent again through another
  // node.
  const start = setTimeout;
  vi.stubGlobal('setTimeout', (wake: () => void, ms = 0) => start(wake, ms >= 1000 ? 100 * ms : ms));
  return () => void vi.unstubAllGlobals();
});

test.for(SEEDS)(
  'overlapping account calls keep the invariants, with seed %i',
  { timeout: 1_800_000 + SHRINK_MS },
  async (seed) => {
    const size = fleetSizeFor(seed);
    const violations: string[] = [];
    let shrinkingMs = 0;
    const scenarios = await scenariosOf(seed, RANDOM_SCENARIOS);
    for (const [index, steps] of scenarios.entries()) {
      const failure = await run(size, steps);
      if (failure === undefined) continue;
      const startMs = Date.now();
      const smallest = shrinkingMs < SHRINK_MS ? await shrink(size, failure) : failure;
      shrinkingMs += Date.now() - startMs;
      // Print failures at once, because a long run would show them only at its end.
      process.stderr.write(`seed ${seed}, scenario ${index + 1}, ${size} nodes: ${report(smallest)}\n`);
      violations.push(smallest.violation);
    }
    expect(violations).toEqual([]);
  },
);
