/** Where several members sign, each signature is checked, at whichever position it stands. */
import { describe, expect, test } from 'vitest';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';

const element = Uint8Array.of(1);

/** Each case brings statements of the first two members to the third, and tells whether it took them. */
const CASES: Record<string, (bench: Bench, change: (all: readonly Signed[]) => Signed[]) => () => boolean> = {
  'a registration': (bench, change) => {
    const deal = bench.deal(1);
    const proven = bench.certify(deal);
    return took(bench, (c) => c.learn({ activeRegistration: { ...proven, votes: change(proven.votes) } }));
  },
  'a guess that is to be answered': (bench, change) => {
    const { deal, votes } = guessed(bench, 1);
    return took(bench, (c) => c.handle(bench.attempt('answer', deal, 1, element, change(votes))));
  },
  'a guess that is learned': (bench, change) => {
    const { votes } = guessed(bench, 1);
    return took(bench, (c) => c.learn({ attempt: { votes: change(votes) } }));
  },
  'a success': (bench, change) => {
    const { deal, votes } = guessed(bench, 1);
    return took(bench, (c) => c.handle(bench.confirm(deal, 1, change(votes))));
  },
  'statuses that let a member skip numbers': (bench, change) => {
    const { deal } = guessed(bench, 2);
    const shown = change(bench.statuses(deal, bench.members.slice(0, 2)));
    return took(bench, (c) => c.handle(bench.attempt('attempt-vote', deal, 3, element, shown)));
  },
  'a lock': (bench, change) => {
    const { deal } = guessed(bench, 3);
    bench.pass(86_400_000);
    const { place } = deal.registration.core;
    const lock = bench.members.slice(0, 2).map((one) => accepted(one.handle({ op: 'lock', place }, 2)));
    return took(bench, (c) => c.learn({ lock: change(lock) }));
  },
};

function guessed(bench: Bench, count: number) {
  const deal = bench.deal(1);
  bench.activateEverywhere(deal);
  let votes: readonly Signed[] = [];
  for (let n = 1; n <= count; n += 1) votes = bench.guess(deal, n, element, bench.members.slice(0, 2));
  return { deal, votes };
}

/** Whether the third member's token changes. */
const took = (bench: Bench, bring: (member: BenchMember) => unknown) => (): boolean => {
  const [, , member] = bench.members;
  const counters = () =>
    [...member.counters.values()].map(({ active, tried }) => `${active} ${tried}`).join();
  const before = counters();
  try {
    bring(member);
  } catch (error) {
    expect(error).toMatchObject({ code: expect.stringMatching(/^not-(signed|certified)$/) });
  }
  return counters() !== before;
};

describe.each(Object.entries(CASES))('%s', (_, prepare) => {
  test('is accepted if all its signatures are valid', () => {
    expect(prepare(new Bench(), (all) => [...all])()).toBe(true);
  });

  test.each([0, 1])('is refused with an invalid signature at position %i', (at) => {
    const forge = (all: readonly Signed[]) =>
      all.with(at, { ...all[at]!, signature: all[1 - at]!.signature });
    expect(prepare(new Bench(), forge)()).toBe(false);
  });

  test.each([0, 1])('is refused if it has statement %i twice', (at) => {
    expect(prepare(new Bench(), (all) => [all[at]!, all[at]!])()).toBe(false);
  });
});
