/**
 * Tests what users are told about their guesses after a node is readmitted, and while too few nodes are up to
 * confirm a lock.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { countGuesses } from '../../../src/client/vault/low-level/count-guesses.ts';
import type { SeenEvent } from '../../../src/protocol/quorum/client/events.ts';
import { missingForLock } from '../../../src/protocol/quorum/client/missing-nodes.ts';
import { fetchStatus } from '../../../src/protocol/quorum/client/status.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { Bench } from '../../protocol/quorum/bench.ts';
import { Phone } from '../../protocol/quorum/phone.ts';
import type { Deal } from '../../simulation/cryptography.ts';

let bench: Bench;
let deal: Deal;
let phone: Phone;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1, false, { guesses: 10 });
  phone = new Phone(bench, () => deal);
  bench.activateEverywhere(deal);
});

const status = () => phone.run(fetchStatus(phone.client));

describe('the count of guesses', () => {
  /**
   * Returns the guess counts that a user is shown for this node state.
   * @param lines the first number and the count of each line of guesses in the history
   */
  function counted(isStated: boolean, cleared: number, tried: number, lines: readonly (readonly number[])[]) {
    const { slot, generation, digest } = deal.registration;
    for (const member of bench.members)
      member.counters.set(slot, { ...NEW_COUNTERS, voted: 1, active: 1, cleared, tried });
    const events = lines.map(
      ([attempt = 0, count = 0]): SeenEvent => ({
        slot,
        generation,
        digest,
        kind: 'guess',
        attempt,
        count,
        seen: [],
        certain: false,
      }),
    );
    const readmitted = isStated && { readmitted: { entry: 4, nodes: bench.fleet.nodes.map(({ id }) => id) } };
    return countGuesses(
      { fleet: bench.fleet, ...readmitted },
      { ...status(), registration: deal.registration },
      events,
    );
  }

  it.for([
    ['a new account', 0, 7, [], 0, 7],
    ['one wrong guess before', 0, 7, [[1, 1]], 1, 6],
    [
      'a success, and wrong guesses before and after',
      2,
      11,
      [
        [1, 2],
        [3, 1],
        [10, 2],
      ],
      3,
      6,
    ],
  ] as const)(
    'leaves out what a readmission skipped: %s',
    ([, cleared, tried, lines, guessesUsed, count]) => {
      for (const readmitted of [true, false]) {
        expect(counted(readmitted, cleared, tried, lines)).toEqual({
          guessesLeft: cleared + 10 - tried,
          guessesUsed,
          guessesSkipped: { count, readmitted },
        });
      }
    },
  );

  it('never discounts a guess that a node recorded, or any gap in the history of a fleet without readmission', () => {
    expect(counted(true, 0, 7, [[1, 7]])).toEqual({ guessesLeft: 3, guessesUsed: 7 });
    expect(counted(false, 0, 5, [])).toEqual({ guessesLeft: 5, guessesUsed: 5 });
  });
});

describe('while only a quorum is up', () => {
  it('`missingForLock` reports that too few nodes are up to confirm a lock', () => {
    expect(missingForLock(bench.fleet, status().reports)).toBeUndefined();
    phone.up = bench.members.slice(1);
    expect(missingForLock(bench.fleet, status().reports)).toEqual({ missing: 1, of: 3 });
  });
});
