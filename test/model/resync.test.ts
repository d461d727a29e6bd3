/** Checks resync.pml in all orders of its steps. Each rule that is broken on purpose must be found. */
import { expect, it } from 'vitest';
import { search } from './spin.ts';

it('an attempt number serves one guess in every interleaving, while one of five tokens resynchronises', async ({
  annotate,
}) => {
  const { states, broken } = await search('resync', ['REPLACED=1']);
  await annotate(`${states} states`);
  expect(broken).toBeUndefined();
  expect(states).toBeGreaterThan(10_000);
});

it.for(['TOO_FEW_REPORTS', 'NO_FENCE', 'LISTS_BEFORE_THE_FENCE', 'TAKES_THE_LOWEST', 'SLOT_IS_LEFT_OUT'])(
  'a resynchronisation with this fault breaks invariant 1: %s',
  async (fault) => {
    const { broken } = await search('resync', [`FAULT=${fault}`, 'REPLACED=1']);
    expect(broken).toContain('assertion violated');
  },
);
