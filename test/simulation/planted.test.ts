/**
 * A simulator that misses planted faults would miss others too. So it must find each planted fault within a
 * few seeds, by the invariant that the fault breaks.
 */
import { expect, test } from 'vitest';
import { stride } from '../sweep.ts';
import { InvariantBroken } from './checks.ts';
import { planOf } from './plan.ts';
import { PLANTED, type Planted } from './planted.ts';
import { Simulation } from './simulation.ts';

const SEEDS_MAX = 200;

/** @returns the invariant that found it, and after how many seeds of its profiles */
async function find({
  profiles,
  machines,
  breaks,
  from = 0,
}: Planted): Promise<{ invariant: string; seeds: number } | undefined> {
  let seeds = 0;
  for (let seed = from; seeds < SEEDS_MAX; seed += 1) {
    const plan = planOf(seed);
    if (!profiles.includes(plan.profile)) continue;
    seeds += 1;
    try {
      await new Simulation(plan, { machines }).run();
    } catch (error) {
      if (!(error instanceof InvariantBroken)) throw error;
      // Many faults also stall the owner. That does not show that their own invariant is checked.
      if (error.invariant === 'liveness' && !breaks.includes(error.invariant)) continue;
      return { invariant: error.invariant, seeds };
    }
  }
  return undefined;
}

const FAULTS = Object.entries(PLANTED).filter((_, i) => i % stride(4) === 0);

test.each(FAULTS)('the simulation finds a member or client that %s', async (_, planted) => {
  const found = await find(planted);
  expect(planted.breaks).toContain(found?.invariant);
});
