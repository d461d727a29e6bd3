/** The rules of a resynchronisation, one at a time (docs/spec/resync.md). */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Id, NO_ID } from '../../../src/protocol/base/bytes.ts';
import type { Fleet } from '../../../src/protocol/fleet/fleet.ts';
import { GENERATION_STEP, NEW_COUNTERS, UNPROVEN } from '../../../src/protocol/quorum/counters.ts';
import { signStatement } from '../../../src/protocol/quorum/member/sign.ts';
import type { Limits } from '../../../src/protocol/quorum/requests.ts';
import {
  acceptRequest,
  type Entry,
  encodeEntries,
  resyncNonce,
  verifyPage,
} from '../../../src/protocol/quorum/resync/list.ts';
import {
  afterResync,
  mergeHeads,
  mergeSlot,
  plausible,
  raiseSlot,
  unsupportedFences,
  withSupport,
} from '../../../src/protocol/quorum/resync/merge.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';

const FIVE = { nodes: [1, 2, 3, 4, 5], quorum: 3 } as unknown as Fleet;
const slot = (n: number) => `${n}`.padStart(64, '0') as Id;
const entry = (fields: Partial<Entry>): Entry => ({
  slot: NO_ID,
  voted: 1,
  active: 1,
  tried: 0,
  skipped: 0,
  ...fields,
});
const merged = (...entries: Partial<Entry>[]) =>
  mergeSlot(
    FIVE,
    NO_ID,
    entries.map((one) => ({ floor: 0, entry: entry(one) })),
  );
const element = (n: number) => Uint8Array.of(n);

function limit(member: BenchMember, limits: Partial<Limits> = {}): void {
  const value = { ...member.member, limits: { floor: 0, fences: new Map(), ...limits } };
  Object.defineProperty(member, 'member', { value });
}

describe('merging the counters that peers report to a resynchronising HSM token', () => {
  it('accepts a value that two of four peers report, but not one that only a single peer reports', () => {
    expect(merged({ tried: 4 }, { tried: 3 }, { tried: 4 }, { tried: 0 })).toMatchObject({
      tried: 4,
      supported: { tried: 3 },
    });
    expect(merged({ tried: 3 }, { tried: 3 }, { tried: 3 }, { voted: 99, active: 99 })).toMatchObject({
      voted: 1,
      active: 1,
      tried: 3,
      supported: { voted: 1, active: 1, tried: 3 },
    });
  });

  it('takes the highest of only three reports, with the guess count of the latest generation', () => {
    expect(merged({ tried: 9 }, { active: 2, voted: 3, tried: 1 }, {})).toMatchObject({
      voted: 3,
      active: 2,
      tried: 1,
    });
  });

  it("uses a peer's default generation (`floor`) for a slot that the peer does not list", () => {
    const listed = { floor: 0, entry: entry({ voted: 5, active: 0 }) };
    const unlisted = (floor: number) => ({ floor, entry: undefined });
    expect(mergeSlot(FIVE, NO_ID, [listed, unlisted(5), unlisted(0), unlisted(0)]).voted).toBe(5);
    // Its own floor will be 5.
    expect(mergeSlot(FIVE, NO_ID, [listed, unlisted(5), unlisted(5), unlisted(0)]).voted).toBe(0);
  });

  it('ignores one lying member of four: its inflated `floor`, `fences`, `readmitted` and page count have no effect', () => {
    const honest = { pages: 2, floor: 1, fences: [0, 7, 0, 0, 0], readmitted: 3 };
    const liar = { pages: 1e9, floor: 1e9, fences: [9, 0, 9, 9, 9], readmitted: 1e9 };
    const heads = [liar, honest, honest, honest];
    expect(mergeHeads(FIVE, heads)).toEqual(honest);
    expect(
      plausible(
        FIVE,
        heads.map((head) => ({ head })),
      ),
    ).toHaveLength(3);
  });

  it('never lowers a counter, and keeps the fingerprint of a guess that the token has already counted', () => {
    const counters = { ...NEW_COUNTERS, voted: 2, active: 2, tried: 5, cleared: 4, guess: 77n };
    const target = (fields: Partial<Entry>) => ({ ...entry(fields), supported: entry(fields) });
    expect(afterResync(counters, target({ tried: 9 }))).toBe(counters);
    expect(afterResync(counters, target({ active: 2, tried: 5 }))).toBe(counters);
    expect(afterResync(counters, target({ active: 2, tried: 6 }))).toEqual({
      ...counters,
      tried: 6,
      guess: 0n,
    });
    expect(afterResync(counters, target({ voted: 4, active: 3, tried: 1 }))).toEqual({
      ...NEW_COUNTERS,
      voted: 4,
      active: 3,
      tried: 1,
    });
  });
});

describe('the pages of counters that a peer sends for a resync', () => {
  const [a, b, c] = new Bench().members;
  const nonce = resyncNonce(new Uint8Array(32));
  const page = (number: number, slots: readonly number[], other: object = {}, by = a) => {
    const entries = encodeEntries(slots.map((n) => entry({ slot: slot(n) })));
    const head = {
      subject: c.key.id,
      nonce,
      list: NO_ID,
      page: number,
      pages: 2,
      floor: 0,
      fences: [],
      readmitted: 0,
    };
    return {
      entries,
      signed: by.run(
        signStatement(by.member, 'node/counters', { ...head, entries: hash(entries), ...other }),
      ),
    };
  };
  const asked = { from: a.key.id, nonce };
  const first = verifyPage(c.member, asked, page(0, [1, 2]), undefined);

  it('are accepted only in order', () => {
    expect(first?.entries).toEqual([1, 2].map((n) => entry({ slot: slot(n) })));
    expect(verifyPage(c.member, asked, page(1, [3]), first)?.entries).toHaveLength(1);
    expect(verifyPage(c.member, asked, page(1, [3]), undefined)).toBeUndefined();
  });

  it('may be empty if there is only one, and are refused with a truncated entry or with slots that overlap the page before', () => {
    const only = (signed: ReturnType<typeof page>) => verifyPage(c.member, asked, signed, undefined)?.entries;
    expect(only(page(0, [], { pages: 1 }))).toEqual([]);
    const entries = page(0, [1]).entries.subarray(1);
    expect(only({ ...page(0, [1], { entries: hash(entries) }), entries })).toBeUndefined();
    const three = verifyPage(c.member, asked, page(0, [1, 2, 4]), undefined);
    expect(verifyPage(c.member, asked, page(1, [3]), three)).toBeUndefined();
  });

  it.for([
    ['another list', page(1, [3], { list: slot(1) })],
    ['another nonce', page(1, [3], { nonce: new Uint8Array(32) })],
    ['another subject', page(1, [3], { subject: b.key.id })],
    ['another signer', page(1, [3], {}, b)],
    ['another number', page(2, [3])],
    ['a slot left out', { ...page(1, [3, 4]), entries: page(1, [3]).entries }],
    ['a slot twice', page(1, [2, 3])],
    ['slots out of order', page(1, [4, 3])],
    ['no slot', page(1, [])],
    ['another floor', page(1, [3], { floor: 1 })],
    ['another length', page(1, [3], { pages: 3 })],
  ] as const)('are refused with %s', ([, next]) => {
    expect(verifyPage(c.member, asked, next, first)).toBeUndefined();
  });

  it('are not sent to a member that is not resynchronising, or to the sender itself', () => {
    const fields = { found: 0n, started: 2n << 32n, readmitted: 0, measurement: NO_ID };
    const hello = (own: Uint8Array) =>
      c.run(signStatement(c.member, 'node/hello', { ...fields, nonce: own }));
    expect(a.run(acceptRequest(a.member, hello(nonce))).signer).toBe(c.key.id);
    expect(() => a.run(acceptRequest(a.member, hello(new Uint8Array(32))))).toThrow('resynchronises');
    expect(() => c.run(acceptRequest(c.member, hello(nonce)))).toThrow('another member');
  });
});

describe('a member whose HSM token has been resynchronised', () => {
  it('refuses generations up to the limit that the resync set (`floor`), and reports that limit in its status', () => {
    const bench = new Bench();
    const [a] = bench.members;
    limit(a, { floor: 2 });
    const [status] = bench.statuses(bench.deal(1), [a]);
    expect(decodeMessage('node/status', status!.bytes).voted).toBe(2);
    expect(a.handle(bench.register(bench.deal(2)))).toMatchObject({ refused: 'stale-generation' });
    accepted(a.handle(bench.register(bench.deal(3))));
  });

  it('refuses a vote from before the cutoff that the resync set for that voter', () => {
    const bench = new Bench();
    const [a, b, c] = bench.members;
    const deal = bench.deal(1);
    bench.activateEverywhere(deal);
    const answer = bench.attempt('answer', deal, 1, element(1), bench.votes(deal, 1, element(1), [a, b]));
    limit(b, { fences: new Map([[a.key.id, 1]]) });
    limit(c, { fences: new Map([[a.key.id, 2]]) });
    accepted(b.handle(answer));
    expect(c.handle(answer)).toMatchObject({ refused: 'not-certified' });
  });

  it('signs no lock for a guess count that only one member reported, until a certificate proves that count', () => {
    const bench = new Bench();
    const [a, b, c] = bench.members;
    const deal = bench.deal(1);
    const { slot: own, core } = deal.registration;
    bench.activateEverywhere(deal);
    c.run(raiseSlot({ ...entry({ slot: own, tried: 3 }), supported: entry({ tried: 2 }) }, 0));
    expect(c.counters.get(own)).toMatchObject({ tried: 3, guess: UNPROVEN });
    expect(c.handle({ op: 'lock', place: core.place }, 2)).toMatchObject({ refused: 'not-certified' });
    const votes = [1, 2, 3].map((n) => bench.guess(deal, n, element(n), [a, b]));
    c.learn({ attempt: { votes: votes[2]! } });
    accepted(c.handle({ op: 'lock', place: core.place }, 2));
  });
});

describe('any member', () => {
  it('does not reset the guess count for a correct guess at another registration of the same generation', () => {
    const bench = new Bench();
    const [a, b, c] = bench.members;
    const [owners, thiefs] = [bench.deal(1), bench.deal(1, false, { by: 'thief' })];
    const { slot: shared } = owners.registration;
    const held = accepted(a.handle(bench.register(owners)));
    a.counters.clear();
    a.records.clear();
    const certified = bench.certify(thiefs);
    const late = bench.activated(owners, [held, accepted(c.handle(bench.register(owners)))]);
    for (const member of [a, b]) accepted(member.handle({ op: 'activate', activeRegistration: certified }));
    const votes = [1, 2, 3].map((n) => bench.guess(thiefs, n, element(n), [a, b]));
    for (const member of [a, b]) accepted(member.handle(bench.confirm(thiefs, 3, votes[2]!)));
    const row = b.records.get(shared)!;
    for (const member of [a, b]) {
      member.records.clear();
      accepted(member.handle({ op: 'activate', activeRegistration: late }));
    }
    const fourth = bench.attempt('attempt-vote', owners, 4, element(4));
    for (const member of [a, b])
      expect(member.handle(fourth)).toMatchObject({ refused: 'unknown-generation' });
    b.records.set(shared, row);
    accepted(b.handle(bench.attempt('attempt-vote', thiefs, 4, element(4))));
  });
});

describe('a peer’s false counter report in a resync', () => {
  const U32_MAX = 2 ** 32 - 1;
  const number = fc.oneof(fc.integer({ min: 0, max: 40 }), fc.integer({ min: 0, max: U32_MAX }));

  /** Gives `member` an empty token and store, and lets it take the reports and proofs of the two others. */
  function replace(
    bench: Bench,
    member: BenchMember,
    own: Id,
    lies = new Map<BenchMember, Partial<Entry>>(),
  ) {
    const others = bench.members.filter((one) => one !== member);
    member.counters.clear();
    member.records.clear();
    for (const other of others) member.learn(other.records.get(own)!);
    const reports = others.map((one) => ({
      floor: 0,
      entry: entry({ ...one.counters.get(own), ...lies.get(one), slot: own }),
    }));
    const shown = others.map((one) => one.records.get(own)?.shown ?? []);
    const target = member.run(withSupport(member.member, mergeSlot(bench.fleet, own, reports), shown, 0));
    return member.run(raiseSlot(target, 0));
  }

  it('is refused, or costs at most one guess, even after all nodes were resynchronised', async () => {
    const lies = fc.record({ voted: number, active: number, tried: number }, { requiredKeys: [] });
    await fc.assert(
      fc.property(lies, (lie) => {
        const bench = new Bench();
        const [a, b, c] = bench.members;
        const deal = bench.deal(1);
        const own = deal.registration.slot;
        bench.activateEverywhere(deal);
        if (!replace(bench, a, own, new Map([[c, lie]]))) {
          expect(a.counters.get(own)).toMatchObject({ voted: 1, active: 1, tried: 0 });
          expect(replace(bench, a, own)).toBe(true);
        }
        for (const member of [c, b]) expect(replace(bench, member, own)).toBe(true);
        for (const member of bench.members) {
          const { voted, active, tried } = member.counters.get(own)!;
          expect({ active, tried }).toEqual({ active: 1, tried: lie.tried === 1 ? tried : 0 });
          expect(tried).toBeLessThanOrEqual(1);
          expect(voted).toBeLessThanOrEqual(1 + GENERATION_STEP);
        }
      }),
      {
        numRuns: 25,
        examples: [[{ voted: U32_MAX, active: U32_MAX }], [{ tried: 2 }], [{ voted: U32_MAX }]],
      },
    );
  });

  it('can raise the guess count by one only once, not again at each retry', () => {
    const bench = new Bench();
    const [a] = bench.members;
    const deal = bench.deal(1);
    bench.activateEverywhere(deal);
    const raise = (tried: number) =>
      a.run(raiseSlot({ ...entry({ slot: deal.registration.slot, tried }), supported: entry({}) }, 0));
    expect([raise(1), raise(2)]).toEqual([true, false]);
  });

  it('differs from an honest count without a certificate in that no signed statuses support it', () => {
    const bench = new Bench();
    const [a, b, c] = bench.members;
    const deal = bench.deal(1);
    const own = deal.registration.slot;
    bench.activateEverywhere(deal);
    // Split votes of two members, while the third is down.
    for (const n of [1, 2, 3]) {
      const shown = bench.statuses(deal, [a, b]);
      for (const [i, member] of [a, b].entries())
        accepted(member.handle(bench.attempt('attempt-vote', deal, n, element(2 * n + i), shown)));
    }
    for (const member of [a, b]) expect(replace(bench, member, own)).toBe(true);
    expect(bench.members.map((one) => one.counters.get(own)?.tried)).toEqual([3, 3, 0]);
    const { shown: _, ...withoutProof } = a.records.get(own)!;
    a.records.set(own, withoutProof);
    expect(replace(bench, b, own)).toBe(false);
    expect(c.counters.get(own)?.tried).toBe(0);
  });

  it('raises the generation limit by at most GENERATION_STEP, and its sender is named if it alone invalidates another member’s votes', () => {
    const bench = new Bench();
    const [a, b, c] = bench.members;
    const head = (by: BenchMember, floor: number, fences: number[]) => ({
      signer: by.key.id,
      pages: 1,
      floor,
      fences,
      readmitted: 0,
    });
    const named = (...heads: ReturnType<typeof head>[]) => a.run(unsupportedFences(a.member, heads));
    expect(mergeHeads(bench.fleet, [head(b, 2, []), head(c, U32_MAX, [])]).floor).toBe(2 + GENERATION_STEP);
    expect(named(head(b, 0, [5, 0, 0]), head(c, 0, [5, 9, 0]))).toEqual([c.key.id]);
    expect(named(head(b, 0, [5, 9, 0]), head(c, 0, [9, 0, 0]))).toEqual([]);
  });
});
