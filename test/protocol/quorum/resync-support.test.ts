/** A token that resynchronises commits only what a certificate, a readmission or enough members support. */
import { beforeEach, expect, it } from 'vitest';
import {
  ALL_SKIPPED,
  GENERATION_STEP,
  NEW_COUNTERS,
  UNPROVEN,
} from '../../../src/protocol/quorum/counters.ts';
import { isUnproven } from '../../../src/protocol/quorum/resync/limits.ts';
import {
  afterResync,
  plausible,
  raiseSlot,
  reaches,
  type Target,
  unsupportedFences,
  withSupport,
} from '../../../src/protocol/quorum/resync/merge.ts';
import { startsId } from '../../../src/protocol/quorum/rollback-evidence.ts';
import { UNLIMITED_GUESSES } from '../../../src/protocol/registration/policy.ts';
import { RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { Bench, type BenchMember } from './bench.ts';

const element = new Uint8Array(33).fill(1);
let bench: Bench;
let deal: Deal;
let [a, b, c] = [] as unknown as [BenchMember, BenchMember, BenchMember];
beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1, false, { guesses: 10 });
  bench.activateEverywhere(deal);
  [a, b, c] = bench.members;
});

const target = (changed: Partial<Target>, supported: Partial<Target['supported']> = {}): Target => {
  const entry = { slot: deal.registration.slot, voted: 1, active: 1, tried: 0, skipped: 0 };
  return { ...entry, ...changed, supported: { voted: 1, active: 1, tried: 0, ...supported } };
};
const set = (changed: object) =>
  c.counters.set(deal.registration.slot, { ...NEW_COUNTERS, voted: 1, active: 1, ...changed });
const record = () => c.records.get(deal.registration.slot);

it('a resync of counters accepts a guess count that a readmission explains, but only for the active registration', () => {
  set({ tried: 2, cleared: 2 });
  const supported = (wanted: Target, readmitted: number) =>
    c.run(withSupport(c.member, wanted, [], readmitted)).supported.tried;
  expect([0, 1].map((readmitted) => supported(target({ tried: 12 }), readmitted))).toEqual([0, 9]);
  expect(supported(target({ tried: 12 }, { tried: 10 }), 1)).toBe(10);
  expect(supported(target({ active: 2, tried: 12 }), 1)).toBe(0);
  expect(supported(target({ tried: 3 }, { tried: 3 }), 1)).toBe(3);
});

it('a resync accepts a guess count one above what signed statuses show, but no higher', () => {
  bench.votes(deal, 1, element, [a, b]);
  const shown = [bench.statuses(deal, [a, b])];
  expect(
    [2, 3].map((tried) => c.run(withSupport(c.member, target({ tried }), shown, 0)).supported.tried),
  ).toEqual([1, 0]);
});

it('a resync ignores a recovery code’s guess count that no evidence supports', () => {
  const code = bench.deal(1, false, { method: RECOVERY_CODE, guesses: UNLIMITED_GUESSES });
  bench.activateEverywhere(code, bench.replacing(code, deal));
  const tried = (supported: object) =>
    c.run(withSupport(c.member, target({ slot: code.registration.slot, tried: 900 }, supported), [], 0))
      .tried;
  expect([tried({ tried: 4 }), tried({ active: 0, tried: 4 })]).toEqual([4, 0]);
});

it("a resync accepts a guess count one above the HSM token's own, unless the token's count is itself marked UNPROVEN", () => {
  const raises = [0n, UNPROVEN].map((guess) => {
    set({ tried: 4, guess });
    return c.run(raiseSlot(target({ tried: 5 }), 0));
  });
  expect(raises).toEqual([true, false]);
});

it('raiseSlot records skipped attempt numbers only after a readmission, and only in a stored record of the same generation', () => {
  expect([c.run(raiseSlot(target({}), 0)), c.changed]).toEqual([true, false]);
  set({ voted: 2, active: 2 });
  c.run(raiseSlot(target({ tried: 7, skipped: 7 }, { tried: 7 }), 4));
  expect(c.changed).toBe(false);
  set({});
  c.run(raiseSlot(target({ tried: 7, skipped: 7 }, { tried: 7 }), 4));
  expect(record()?.raised).toEqual({ entry: 4, generation: 1, tried: 7, skipped: 7 });
  c.records.clear();
  c.run(raiseSlot(target({ tried: 7, skipped: 7 }, { tried: 7 }), 4));
  expect(record()).toBeUndefined();
});

it.each([
  [7, 7, 7, ALL_SKIPPED],
  [8, 7, 8, 0n],
  [7, 7, 6, UNPROVEN],
])(
  'raiseSlot marks a count of %i as skipped, unproven or neither, when %i were skipped and evidence supports %i',
  (tried, skipped, supported, guess) => {
    c.run(raiseSlot(target({ tried, skipped }, { tried: supported }), 4));
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried, guess });
  },
);

it('raiseSlot marks no attempt number as skipped if there was no readmission', () => {
  c.run(raiseSlot(target({ tried: 7, skipped: 7 }, { tried: 7 }), 0));
  expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 7, guess: 0n });
});

it('a resync limits the voted generation to GENERATION_STEP above the active one, and does not mark the guess count UNPROVEN', () => {
  expect(afterResync(NEW_COUNTERS, target({ voted: 999, active: 40 }))).toMatchObject({
    voted: 40 + GENERATION_STEP,
    guess: 0n,
  });
});

it('a guess count marked UNPROVEN by a resync counts as proven once a quorum’s votes for that attempt number are stored', () => {
  c.learn({ attempt: { votes: bench.votes(deal, 1, element, [a, b]) } });
  const doubted = (tried: number, guess: bigint) =>
    isUnproven({ counters: { ...NEW_COUNTERS, active: 1, tried, guess }, record: record() } as Parameters<
      typeof isUnproven
    >[0]);
  expect([doubted(1, UNPROVEN), doubted(2, UNPROVEN), doubted(2, 0n)]).toEqual([false, true, false]);
});

it('a resync accepts a cutoff that invalidates a member’s old votes from that member itself, but not from one other member alone', () => {
  const heads = (ofA: number[], ofB: number[]) =>
    [ofA, ofB].map((fences, i) => ({
      signer: bench.members[i]!.key.id,
      pages: 1,
      floor: 0,
      readmitted: 0,
      fences,
    }));
  expect(c.run(unsupportedFences(c.member, heads([0, 0, 0], [0, 5, 0])))).toEqual([]);
  expect(c.run(unsupportedFences(c.member, heads([0, 5, 0], [0, 0, 0])))).toEqual([a.key.id]);
});

it('a resync attributes a disputed count only to reports at least that high, and ignores a list over twice as long as the others', () => {
  const wanted = target({ tried: 5 });
  expect([undefined, target({ tried: 4 }), wanted].map((entry) => reaches(entry, wanted))).toEqual([
    false,
    false,
    true,
  ]);
  const lists = (pages: number) =>
    [4, 4, pages].map((one) => ({ head: { pages: one, floor: 0, fences: [], readmitted: 0 } }));
  expect([9, 10].map((pages) => plausible(bench.fleet, lists(pages)).length)).toEqual([3, 2]);
});

it('a resync accepts a cutoff that invalidates a member’s old votes only up to that member’s latest known start', () => {
  const heads = [a, c].map(({ key }, i) => ({
    ...{ signer: key.id, pages: 1, floor: 0, readmitted: 0 },
    fences: [0, i === 0 ? 5 : 0, 0],
  }));
  const blamed = (epoch: bigint) => {
    c.seen.set(startsId(b.key.id), epoch << 32n);
    return c.run(unsupportedFences(c.member, heads));
  };
  expect([4n, 5n].map(blamed)).toEqual([[a.key.id], []]);
});
