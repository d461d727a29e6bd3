/** What a confirmation refills, also when it comes late (src/protocol/quorum/member/confirm.ts). */
import { beforeEach, expect, it } from 'vitest';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

let bench: Bench;
let deal: Deal;
let a: BenchMember;
let b: BenchMember;
let c: BenchMember;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  bench.activateEverywhere(deal);
  [a, b, c] = bench.members;
});

const guess = (attempt: number) => bench.guess(deal, attempt, element(attempt), bench.members);
const countersOf = (member: BenchMember) => member.counters.get(deal.registration.slot);

it('a late confirmation does not clear the wrong guesses that followed its attempt', () => {
  const votes = guess(1);
  for (const attempt of [2, 3]) guess(attempt);
  for (const member of bench.members) accepted(member.handle(bench.confirm(deal, 1, votes)));
  expect(countersOf(a)).toMatchObject({ cleared: 1, tried: 3 });
  guess(4);
  expect(a.handle(bench.attempt('attempt-vote', deal, 5, element(5)))).toMatchObject({ refused: 'locked' });
});

it('a late confirmation undoes a member’s lock statement, but does not clear the wrong guesses made after it', () => {
  const votes = guess(1);
  for (const attempt of [2, 3]) guess(attempt);
  accepted(c.handle({ op: 'lock', place: deal.registration.core.place }, 2));
  const acks = [a, b].map((member) => accepted(member.handle(bench.confirm(deal, 1, votes))));
  accepted(c.handle(bench.confirm(deal, 1, votes, acks)));
  expect(countersOf(c)).toMatchObject({ cleared: 1, tried: 3, locked: false });
});

const confirmed = (
  member: BenchMember,
  attempt: number,
  votes: readonly Signed[],
  acks?: readonly Signed[],
) => accepted(member.handle(bench.confirm(deal, attempt, votes, acks)));
const storedAt = (member: BenchMember) => {
  const { confirm, acks } = member.records.get(deal.registration.slot)?.confirmation ?? expect.fail('none');
  return { ...decodeMessage('unlock/confirm', confirm.bytes), acks };
};

it('a member stores a correct guess once, and its acknowledgements once', () => {
  const votes = guess(1);
  const acks = [a, b].map((member) => confirmed(member, 1, votes));
  confirmed(a, 1, votes);
  expect(a.changed).toBe(false);
  confirmed(a, 1, votes, acks);
  expect(storedAt(a).acks).toEqual(acks);
  confirmed(a, 1, votes, acks);
  expect(a.changed).toBe(false);
  expect(a.events.filter((kind) => kind === 'success')).toHaveLength(1);
});

it('a member keeps the latest confirmed correct guess, in whichever order confirmations arrive', () => {
  const [first, second] = [guess(1), guess(2)];
  const acks = [a, b].map((member) => confirmed(member, 1, first));
  confirmed(a, 2, second);
  confirmed(a, 1, first, acks);
  expect(storedAt(a)).toMatchObject({ attempt: 2, acks: undefined });
});

it('a member refuses to confirm a correct guess at a registration that was replaced', () => {
  const votes = guess(1);
  const next = bench.deal(2);
  bench.activateEverywhere(next, bench.replacing(next, deal));
  expect(a.handle(bench.confirm(deal, 1, votes))).toHaveProperty('refused');
  expect(countersOf(a)).toMatchObject({ active: 2, cleared: 0 });
});

it('a member accepts further guesses after a correct guess that a quorum acknowledged has lifted its lock', () => {
  const votes = guess(1);
  for (const attempt of [2, 3]) guess(attempt);
  const { place } = deal.registration.core;
  c.learn({ lock: [a, b].map((member) => accepted(member.handle({ op: 'lock', place }, 2))) });
  // These two lie: they acknowledge the success although they stated the lock.
  for (const member of [a, b])
    member.counters.set(deal.registration.slot, { ...countersOf(member)!, locked: false });
  confirmed(
    c,
    1,
    votes,
    [a, b].map((member) => confirmed(member, 1, votes)),
  );
  expect(c.records.get(deal.registration.slot)?.lock).toBeUndefined();
  accepted(c.handle(bench.attempt('attempt-vote', deal, 4, element(4))));
});
