/** Invariant 2 in rejoin.pml: spin looks for an endless, fair run in which a living member never votes again. */
import { expect, it } from 'vitest';
import { search } from './spin.ts';

const long = process.env['HOLDFAST_LONG'] !== undefined;

it.for([
  ['three members, by themselves', 100, 'MEMBERS=3', 'DEAD=0'],
  ['five members with one dead, by themselves', 10_000, 'MEMBERS=5', 'DEAD=1'],
  [
    'three members with one dead, by readmissions at any time',
    10_000,
    'MEMBERS=3',
    'DEAD=1',
    'OPERATOR=true',
  ],
  ...(long
    ? ([
        ['five members with two dead, by a readmission', 100_000, 'MEMBERS=5', 'DEAD=2', 'OPERATOR=calm'],
      ] as const)
    : []),
] as const)(
  'after any restarts and power cuts, all surviving members vote again: %s',
  async ([, least, ...definitions], { annotate }) => {
    const { states, broken } = await search('rejoin', definitions, 'fair cycles');
    await annotate(`${states} states`);
    expect(broken).toBeUndefined();
    expect(states).toBeGreaterThan(least);
  },
);

it.for([
  [1, 3],
  [2, 5],
])('without a readmission, a member may wait for ever if %i of %i are dead', async ([dead, members]) => {
  expect((await search('rejoin', [`MEMBERS=${members}`, `DEAD=${dead}`], 'fair cycles')).broken).toContain(
    'acceptance cycle',
  );
});

it('without fairness, a member may wait for ever', async () => {
  expect((await search('rejoin', ['MEMBERS=3', 'DEAD=0'], 'cycles')).broken).toContain('acceptance cycle');
});

it.for([
  ['ONLY_VOTERS_VOUCH', 'MEMBERS=3', 'DEAD=0'],
  ['ASKS_ONCE', 'MEMBERS=3', 'DEAD=0'],
  ['MERGES_WITH_MERGED_ONLY', 'MEMBERS=3', 'DEAD=0'],
  ['KEEPS_A_LOST_EPOCH', 'MEMBERS=3', 'DEAD=0'],
  ['WAITS_FOR_ALL', 'MEMBERS=5', 'DEAD=1'],
  ['WAITS_FOR_THE_ABSENT', 'MEMBERS=3', 'DEAD=1', 'OPERATOR=true'],
  ['FORGETS_ITS_READMISSION', 'MEMBERS=3', 'DEAD=1', 'OPERATOR=true'],
])('with this fault, a member may wait for ever: %s', async ([fault, ...definitions]) => {
  expect((await search('rejoin', [`FAULT=${fault}`, ...definitions], 'fair cycles')).broken).toContain(
    'acceptance cycle',
  );
});
