/**
 * Generated stories. HOLDFAST_SEEDS=FIRST-LAST runs other ones: odd seeds have three nodes, and even ones five.
 * HOLDFAST_SHRINK_MINUTES says for how long a failure is made smaller.
 */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { play, shrink } from './play.ts';
import { story } from './stories.ts';

const isLong = process.env['HOLDFAST_LONG'] === '1';
const usual = fc.readConfigureGlobal().seed ?? 1;
const [first = usual, last = first + (isLong ? 11 : 0)] =
  process.env['HOLDFAST_SEEDS']?.split('-').map(Number) ?? [];
const seeds = Array.from({ length: last - first + 1 }, (_, i) => first + i);
const USERS = isLong || process.env['HOLDFAST_SEEDS'] ? 8 : 3;
const SHRINK_MS = 60_000 * Number(process.env['HOLDFAST_SHRINK_MINUTES'] ?? 5);

test.for(seeds)(
  'accounts do what the model says, with seed %i',
  { timeout: 1_200_000 + SHRINK_MS },
  async (seed) => {
    const size = seed % 2 === 1 ? 3 : 5;
    const [steps] = fc.sample(story(USERS), { seed, numRuns: 1, unbiased: true });
    const [failure, ...others] = await play(size, steps!);
    const failures = failure
      ? [SHRINK_MS > 0 ? await shrink(size, failure, SHRINK_MS) : failure, ...others]
      : [];
    // A long run would show its failures only at its end.
    for (const { report } of failures) process.stderr.write(`seed ${seed}, ${report}\n`);
    expect(failures.length).toBe(0);
  },
);
