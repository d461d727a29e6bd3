/**
 * A record on the disk gives a token only the counters that it proves (src/protocol/quorum/member/restore-counters.ts).
 */
import { beforeEach, expect, it } from 'vitest';
import { type Counters, NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { restoreCounters } from '../../../src/protocol/quorum/member/restore-counters.ts';
import type { SlotRecord } from '../../../src/protocol/quorum/record.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

let bench: Bench;
let deal: Deal;
let a: BenchMember;
let b: BenchMember;
let votes: (readonly Signed[])[];

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(2);
  bench.activateEverywhere(deal);
  [a, b] = bench.members;
  votes = [];
});

const guess = (...attempts: number[]) => {
  for (const attempt of attempts) votes[attempt] = bench.guess(deal, attempt, element(attempt), [a, b]);
};
const succeed = (attempt: number, by = deal) =>
  accepted(a.handle(bench.confirm(by, attempt, votes[attempt]!)));
const lock = (stored = deal) => {
  const { place } = stored.registration.core;
  const certificate = [a, b].map((member) => accepted(member.handle({ op: 'lock', place }, 2)));
  a.learn({ lock: certificate });
  return certificate;
};
const record = () => a.records.get(deal.registration.slot) ?? expect.fail('no record');
const restored = (found: Partial<Counters> = {}, stored: SlotRecord = record()) =>
  restoreCounters(a.member, { ...NEW_COUNTERS, ...found }, stored, deal.registration);
const cut = <T extends { readonly votes: readonly Signed[] }>(proof: T) => ({
  ...proof,
  votes: proof.votes.slice(1),
});

it("a stored record restores the token's generation, last correct guess and guess count", () => {
  guess(1, 2, 3);
  succeed(2);
  expect(restored()).toMatchObject({ voted: 2, active: 2, cleared: 2, tried: 3, locked: false });
});

it('a stored record changes nothing if the token already has its counters, or a later generation', () => {
  guess(1, 2);
  succeed(1);
  for (const found of [{ active: 2, cleared: 1, tried: 2 }, { active: 3 }]) {
    const counters = { ...NEW_COUNTERS, ...found };
    expect(restoreCounters(a.member, counters, record(), deal.registration)).toBe(counters);
  }
});

it('a stored record restores no guess, wrong or correct, without the votes of a quorum', () => {
  guess(1, 2);
  succeed(1);
  const { attempt, confirmation } = record();
  expect(
    restored({}, { ...record(), attempt: cut(attempt!), confirmation: cut(confirmation!) }),
  ).toMatchObject({ cleared: 0, tried: 0 });
});

it('a stored record does not reset the guess count for a confirmation that the unlock key did not sign', () => {
  guess(1);
  const { unlock } = bench.deal(2, false, { by: 'thief' });
  const forged = bench.confirm({ ...deal, unlock }, 1, votes[1]!);
  if (forged.op !== 'confirm') expect.fail('another request');
  expect(restored({}, { ...record(), confirmation: forged.confirmed })).toMatchObject({
    cleared: 0,
    tried: 1,
  });
});

it('a stored record does not reset the guess count at a member that signed a lock statement', () => {
  guess(1, 2, 3);
  succeed(2);
  expect(restored({ active: 2, tried: 3, locked: true })).toMatchObject({ cleared: 0, locked: true });
});

it('a stored record restores a lock that a quorum signed, for this registration only', () => {
  guess(1, 2, 3);
  const certificate = lock();
  expect(restored()).toMatchObject({ tried: 3, locked: true });
  expect(restored({}, { ...record(), lock: certificate.slice(1) })).toMatchObject({ locked: false });
  const next = bench.deal(3);
  bench.activateEverywhere(next, bench.replacing(next, deal));
  const withLock = { ...record(), lock: certificate };
  expect(restoreCounters(a.member, NEW_COUNTERS, withLock, next.registration)).toMatchObject({
    active: 3,
    locked: false,
  });
});

it('a stored lock is restored only if the token is not already at a later generation', () => {
  guess(1, 2, 3);
  lock();
  expect([restored().locked, restored({ voted: 2, active: 2 }).locked]).toEqual([true, false]);
});
