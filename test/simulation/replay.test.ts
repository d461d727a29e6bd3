/**
 * Prints the event log of one seed: HOLDFAST_SEED=123. HOLDFAST_FAULT='votes twice for one number' plants a fault
 * in it.
 */
import { expect, test } from 'vitest';
import { planOf } from './plan.ts';
import { PLANTED } from './planted.ts';
import { runSeed } from './run.ts';
import { type Options, Simulation } from './simulation.ts';

const asked = process.env['HOLDFAST_SEED'];
const planted = PLANTED[process.env['HOLDFAST_FAULT'] ?? ''];
const options: Options = { told: true, ...(planted && { machines: planted.machines }) };

async function storyOf(seed: number): Promise<readonly string[]> {
  const simulation = new Simulation(planOf(seed), options);
  try {
    await simulation.run();
  } catch {
    // The event log ends where an invariant broke. The test below says which.
  }
  return simulation.eventLog.lines;
}

test('the same seed gives the same history, line by line', async () => {
  const seed = Number(asked ?? 4);
  const eventLog = await storyOf(seed);
  if (asked !== undefined) process.stdout.write(`${eventLog.join('\n')}\n`);
  expect(eventLog.length).toBeGreaterThan(20);
  expect(await storyOf(seed)).toEqual(eventLog);
  await runSeed(seed, options);
});
