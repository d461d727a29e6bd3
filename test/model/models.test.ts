/**
 * Checks the protocol in all orders of its steps, at a small size: the models describe it, and spin tries
 * them. Each rule that is broken on purpose must be found, or a model proves nothing. HOLDFAST_LONG checks
 * larger ones.
 */
import { expect, it } from 'vitest';
import { search } from './spin.ts';

const long = process.env['HOLDFAST_LONG'] !== undefined;

it.for([
  ['two guesses with a success between them', 10_000, 'RESTARTS=0', 'NUMBERS=2', 'WITHOUT_LOCKS'],
  ['guesses, a success and a lock', 10_000, 'RESTARTS=0'],
  ['a member whose token and store are rolled back', 10_000, 'RESTARTS=0', 'ROLLBACK', 'WITHOUT_LOCKS'],
  [
    'a member that is rolled back after it stated a lock, or acknowledged a success',
    100_000,
    'RESTARTS=0',
    'ROLLBACK',
    'WITHOUT_WRONG',
  ],
  ['a lying member, with guesses, a success, a lock and a restart', 100_000, 'RESTARTS=1', 'LIAR'],
  [
    'locks after asking the others, and a rollback',
    10_000,
    'RESTARTS=0',
    'ASKS_FIRST',
    'ROLLBACK',
    'WITHOUT_WRONG',
  ],
  [
    'locks after asking the others, and a lying member',
    100,
    'RESTARTS=0',
    'ASKS_FIRST',
    'LIAR',
    'WITHOUT_WRONG',
  ],
  ...(long
    ? ([
        ['a restart at any time', 100_000, 'RESTARTS=1'],
        ['a member that is rolled back, with guesses and locks', 100_000, 'RESTARTS=0', 'ROLLBACK'],
        [
          'a restart, and a member that is rolled back',
          100_000,
          'RESTARTS=1',
          'ROLLBACK',
          'WITHOUT_LOCKS',
          'WITHOUT_SUCCESS',
        ],
        [
          'a lying member, with guesses before and after a success',
          100_000,
          'RESTARTS=0',
          'LIAR',
          'NUMBERS=2',
        ],
      ] as const)
    : []),
] as const)(
  'the invariants hold in every interleaving of %s',
  async ([, least, ...definitions], { annotate }) => {
    const { states, broken } = await search('guesses', definitions);
    await annotate(`${states} states`);
    expect(broken).toBeUndefined();
    expect(states).toBeGreaterThan(least);
  },
);

it('the invariants hold in every interleaving of two registrations under one generation, and a member that is rolled back', async ({
  annotate,
}) => {
  const { states, broken } = await search('registrations', []);
  await annotate(`${states} states`);
  expect(broken).toBeUndefined();
  expect(states).toBeGreaterThan(1000);
});

/** Each fault, and where it shows. */
it.for([
  ['VOTES_TWICE', 'RESTARTS=0'],
  ['COUNTS_NOTHING', 'RESTARTS=0'],
  ['CONFIRMS_AFTER_A_LOCK', 'RESTARTS=0'],
  ['TAKES_OLD_VOTES', 'RESTARTS=0', 'ROLLBACK', 'WITHOUT_LOCKS', 'WITHOUT_SUCCESS'],
  ['VOTES_BEFORE_IT_ASKED', 'RESTARTS=0', 'ROLLBACK', 'WITHOUT_LOCKS', 'WITHOUT_SUCCESS'],
  ['FORGETS_ITS_FIRST_START', 'RESTARTS=1', 'RESTARTING=1', 'ROLLBACK', 'WITHOUT_LOCKS', 'WITHOUT_SUCCESS'],
  ['KEEPS_A_LOCK', 'RESTARTS=0', 'ROLLBACK', 'WITHOUT_WRONG'],
  ['COUNTS_ITSELF', 'RESTARTS=0', 'ASKS_FIRST', 'ROLLBACK', 'WITHOUT_WRONG'],
  ['COUNTS_ITSELF', 'RESTARTS=0', 'ASKS_FIRST', 'LIAR', 'WITHOUT_WRONG'],
  ['VOTES_TWICE', 'LIAR', 'RESTARTS=0', 'WITHOUT_LOCKS'],
  ['BELIEVES_WITHOUT_PROOF', 'LIAR', 'RESTARTS=1', 'WITHOUT_LOCKS', 'WITHOUT_WRONG'],
] as const)('a model with this fault breaks an invariant: %s, %s', async ([fault, ...definitions]) => {
  expect((await search('guesses', [`FAULT=${fault}`, ...definitions])).broken).toContain(
    'assertion violated',
  );
});

it('with one lying member of three, two guesses can share one attempt number, as invariant 1 allows', async () => {
  expect((await search('guesses', ['FAULT=0', 'RESTARTS=0', 'LIAR', 'GUESSES_MAX=1'])).broken).toContain(
    'assertion violated',
  );
});

it.for([
  'VOTES_TWICE',
  'FORGETS_USED_VOTES',
  'VOTES_BEFORE_IT_ASKED',
  'REPLACES_ITS_EQUAL',
  'COUNTS_OLD_ANSWERS',
])('a model of registrations with this fault breaks an invariant: %s', async (fault) => {
  expect((await search('registrations', [`FAULT=${fault}`])).broken).toContain('assertion violated');
});
