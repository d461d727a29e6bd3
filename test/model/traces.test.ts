/**
 * Holds the models to the code. Real members take random steps, spin takes the same steps in a model, and
 * both must be in the same state after each. So neither may allow a step that the other refuses.
 */
import { expect, it } from 'vitest';
import { compare } from './traces/compare.ts';

const SEEDS = process.env['HOLDFAST_LONG'] === undefined ? 15 : 200;

/**
 * Faults of the models, each with a seed whose walk reaches the rule. If a walk changes, some need another
 * seed.
 */
const FAULTS = [
  ['guesses', 'VOTES_TWICE', 1],
  ['guesses', 'COUNTS_NOTHING', 1],
  ['guesses', 'TAKES_OLD_VOTES', 2],
  ['guesses', 'VOTES_BEFORE_IT_ASKED', 1],
  ['guesses', 'CONFIRMS_AFTER_A_LOCK', 1],
  ['guesses', 'KEEPS_A_LOCK', 56],
  ['guesses', 'FORGETS_ITS_FIRST_START', 3],
  ['registrations', 'VOTES_TWICE', 1],
  ['registrations', 'FORGETS_USED_VOTES', 1],
  ['registrations', 'VOTES_BEFORE_IT_ASKED', 1],
  ['rejoin', 'ONLY_VOTERS_VOUCH', 2],
  ['rejoin', 'ASKS_ONCE', 1],
  ['rejoin', 'MERGES_WITH_MERGED_ONLY', 1],
  ['rejoin', 'WAITS_FOR_THE_ABSENT', 1],
  ['rejoin', 'FORGETS_ITS_READMISSION', 1],
] as const;

it.for(['guesses', 'registrations', 'rejoin'] as const)(
  'the real members behave like the model %s.pml',
  async (model, { annotate }) => {
    let agreed = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const { events, difference } = await compare(model, seed);
      expect.soft(difference).toBeUndefined();
      agreed += events;
    }
    await annotate(`${agreed} events`);
  },
);

it.for(FAULTS)(
  'real members differ from %s.pml only if it has the fault %s',
  async ([model, fault, seed]) => {
    expect((await compare(model, seed)).difference).toBeUndefined();
    expect((await compare(model, seed, fault)).difference).toContain('in the model');
  },
);
