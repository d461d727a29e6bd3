/** Plays chosen seeds until the events that a test is about have happened. */
import { expect } from 'vitest';
import { type Plan, type Profile, planOf } from './plan.ts';
import { type Options, Simulation } from './simulation.ts';

/** Each change of the protocol's messages changes what a seed meets, so no fixed number of seeds would do. */
const MORE_MAX = 200;

/** The plans of these profiles among the first 100,000 seeds, each as `change` makes it. */
export function* plansOf(profiles: readonly Profile[], change: (plan: Plan) => Plan): Generator<Plan> {
  for (let seed = 0; seed < 100_000; seed += 1) {
    const plan = planOf(seed);
    if (profiles.includes(plan.profile)) yield change(plan);
  }
}

/** Plays at least `count` plans. Hostile servers can deny service, so their runs have no ending. */
export async function explore(
  plans: Iterable<Plan>,
  count: number,
  expected: readonly string[],
  optionsOf: (plan: Plan) => Options,
): Promise<void> {
  const missing = new Set(expected);
  let played = 0;
  for (const plan of plans) {
    const options = optionsOf(plan);
    const simulation = new Simulation(plan, options);
    await (options.hostileServers ? simulation.play() : simulation.run()).catch((error) =>
      expect.fail(`seed ${plan.seed}: ${error.stack}`),
    );
    for (const what of simulation.eventLog.tally.keys()) missing.delete(what);
    played += 1;
    if (played >= count + (missing.size === 0 ? 0 : MORE_MAX)) break;
  }
  expect([...missing]).toEqual([]);
}
