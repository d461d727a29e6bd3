/** Runs many seeds, and reports what they met. */
import { InvariantBroken } from './checks.ts';
import { PARTS, planOf } from './plan.ts';
import { type Options, Simulation } from './simulation.ts';

/**
 * HOLDFAST_SEEDS sets the total. The default is 56, two of each profile in each part, and 20,000 in a long
 * run.
 */
export const SEEDS = Number(
  process.env['HOLDFAST_SEEDS'] ?? (process.env['HOLDFAST_LONG'] === '1' ? 20_000 : 56),
);

/** @throws with the command that prints this seed's event log */
export async function runSeed(seed: number, options: Options = {}): Promise<Simulation> {
  const simulation = new Simulation(planOf(seed), options);
  try {
    await simulation.run();
  } catch (error) {
    const { profile, size, quorum } = simulation.plan;
    const invariant = error instanceof InvariantBroken ? error.message : `${error}`;
    const replay = `HOLDFAST_SEED=${seed} npx vitest run test/simulation/replay.test.ts`;
    throw new Error(
      `${invariant}\n  seed ${seed}: ${profile}, ${size} nodes, quorum ${quorum}\n  replay: ${replay}`,
      { cause: error },
    );
  }
  return simulation;
}

/** Runs every seed of one part. @returns how often each thing happened */
export async function runPart(part: number): Promise<ReadonlyMap<string, number>> {
  const tally = new Map<string, number>();
  for (let seed = part; seed < SEEDS; seed += PARTS) {
    for (const [what, times] of (await runSeed(seed)).eventLog.tally)
      tally.set(what, (tally.get(what) ?? 0) + times);
  }
  return tally;
}

export function spell(tally: ReadonlyMap<string, number>): string {
  return [...tally]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([what, times]) => `${what} ${times}`)
    .join(', ');
}
