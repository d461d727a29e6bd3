/** Generated stories. Each try of a smaller story needs a new fleet, so shrinking has a time limit. */
import fc from 'fast-check';
import { test } from 'vitest';
import { play } from './play.ts';
import { story } from './stories.ts';

const numRuns = process.env['HOLDFAST_LONG'] === '1' ? 12 : 1;
const LIMIT_MS = 600_000 * numRuns;

test.for([3, 5])('accounts on %i nodes do what the model says', { timeout: 2 * LIMIT_MS }, (size) =>
  fc.assert(
    fc.asyncProperty(story, (steps) => play(size, steps)),
    {
      numRuns,
      unbiased: true,
      seed: (fc.readConfigureGlobal().seed ?? 0) + size,
      skipAllAfterTimeLimit: LIMIT_MS,
    },
  ),
);
