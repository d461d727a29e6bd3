/** What a member does if its store shows another past than its token: it believes the token. */
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import { completedProof, newParts } from '../../../src/node/core/member/proof-diff.ts';
import {
  type Counters,
  mayAnswer,
  mustCount,
  NEW_COUNTERS,
  withVote,
} from '../../../src/protocol/quorum/counters.ts';
import { activeRegistrationFor } from '../../../src/protocol/quorum/member/active-registration.ts';
import { isBehindToken } from '../../../src/protocol/quorum/member/lost-record.ts';
import { countedEvents } from '../../../src/protocol/quorum/member/slot-events.ts';
import { registrationOf } from '../../../src/protocol/quorum/proofs.ts';
import type { SlotRecord } from '../../../src/protocol/quorum/record.ts';
import { isRefusal } from '../../../src/protocol/quorum/requests.ts';
import { resyncSlot } from '../../../src/protocol/quorum/resync/list-merge.ts';
import { isAtTarget, lacksProof } from '../../../src/protocol/quorum/resync/merge.ts';
import { coreOf, dropShares, encodeRegistration } from '../../../src/protocol/registration/registration.ts';
import { RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { codeOf } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

const UNLIMITED = 0x7fff_ffff;
let bench: Bench;
let deal: Deal;
let [a, b, c] = [] as unknown as [BenchMember, BenchMember, BenchMember];
beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  bench.activateEverywhere(deal);
  [a, b, c] = bench.members;
});

const recordOf = (member: BenchMember, of = deal) => member.records.get(of.registration.slot) as SlotRecord;
/** Which sealed shares the member's record has. */
const sharesAt = (member: BenchMember) =>
  registrationOf(
    recordOf(member).activeRegistration ?? expect.fail('nothing is active'),
    bench.fleet,
  ).shares.map((share) => !('hash' in share));
const counted = (changed: Partial<Counters>): Counters => ({
  ...NEW_COUNTERS,
  voted: 1,
  active: 1,
  ...changed,
});
const vote = (attempt: number, of = deal) =>
  codeOf(a.handle(bench.attempt('attempt-vote', of, attempt, element(attempt))));
function succeed(attempt: number, of = deal): void {
  const votes = bench.guess(of, attempt, element(attempt), [a, b]);
  for (const member of [a, b]) accepted(member.handle(bench.confirm(of, attempt, votes)));
}

describe('attempt numbers that are valid only after a correct guess', () => {
  it('are refused unless the stored record has the confirmation of a recent enough correct guess', () => {
    const { slot } = deal.registration;
    const without = recordOf(a);
    succeed(1);
    const { confirmation: early } = recordOf(a);
    for (const attempt of [2, 3]) succeed(attempt);
    const show = (confirmation: SlotRecord['confirmation']) =>
      a.records.set(slot, { ...recordOf(a), ...(confirmation && { confirmation }) });
    const whole = recordOf(a);
    a.records.set(slot, without);
    expect([vote(4), vote(6), vote(7)]).toEqual([
      'unknown-generation',
      'unknown-generation',
      'attempt-out-of-range',
    ]);
    a.records.set(slot, whole);
    show(early);
    expect([vote(4), vote(5)]).toEqual(['accepted', 'unknown-generation']);
  });

  it('are refused if the correct guess was at another registration', () => {
    succeed(1);
    for (const attempt of [2, 3]) bench.guess(deal, attempt, element(attempt), [a, b]);
    const whole = recordOf(a);
    const rival = bench.deal(1);
    const others = [rival, { ...rival, unlock: deal.unlock }];
    for (const other of others) {
      const { confirmed } = bench.confirm(other, 1, []) as {
        confirmed: NonNullable<SlotRecord['confirmation']>;
      };
      a.records.set(deal.registration.slot, { ...whole, confirmation: confirmed });
      expect(vote(4)).toBe('unknown-generation');
    }
  });
});

it('a request for an inactive registration is refused as unknown-generation if it is early, and as stale-generation if it is late', () => {
  const code = (
    counters: Counters,
    record: SlotRecord | undefined,
    generation: number,
    digest = deal.registration.digest,
  ) => {
    const state = {
      counters,
      record,
      sequence: 0n,
      membership: 'full',
      sinceCountedMs: 0,
      hasRoom: true,
    } as const;
    const found = activeRegistrationFor(a.member, state, { generation, digest });
    return isRefusal(found) ? `${found.refused}: ${found.message}` : 'active';
  };
  const record = recordOf(a);
  expect(code(counted({}), record, 1)).toBe('active');
  expect(code(counted({}), record, 2)).toMatch(/^unknown-generation: .*not active here yet/);
  expect(code(NEW_COUNTERS, undefined, 1)).toMatch(/^unknown-generation: .*not active here yet/);
  expect(code(NEW_COUNTERS, undefined, 0)).toMatch(/^not-found/);
  expect(code(counted({}), record, 0)).toMatch(/^stale-generation: a later/);
  expect(code(counted({}), record, 1, bench.deal(1).registration.digest)).toMatch(
    /^stale-generation: another/,
  );
  expect(code(counted({ active: 2 }), record, 3)).toMatch(/^unknown-generation: the store is behind/);
  expect(code(counted({}), undefined, 1)).toMatch(/^unknown-generation: the store has no record/);
});

it('isBehindToken is true if the HSM token knows a later registration than the record, or a correct guess that the next guess needs', () => {
  succeed(1);
  const { registration } = deal;
  const lost = (counters: Partial<Counters>, proof = {}, of = registration) =>
    isBehindToken(counted(counters), proof, of);
  expect([lost({}), lost({ active: 2 }), lost({ active: 0 })]).toEqual([false, true, false]);
  expect([isBehindToken(counted({}), {}, undefined), isBehindToken(NEW_COUNTERS, {}, undefined)]).toEqual([
    true,
    false,
  ]);
  expect([
    lost({ tried: 2, cleared: 2 }),
    lost({ tried: 3, cleared: 2 }),
    lost({ tried: 5, cleared: 2 }),
  ]).toEqual([false, true, false]);
  expect([lost({ tried: 3, cleared: 2 }, recordOf(a)), lost({ tried: 4, cleared: 2 }, recordOf(a))]).toEqual([
    false,
    true,
  ]);
});

it('the event history includes guesses that only the token has counted, for the active registration only', () => {
  const lines = (counters: Partial<Counters>) =>
    countedEvents(recordOf(a), counted(counters), false).map(
      ({ kind, attempt, count }) => `${kind} ${attempt} x${count}`,
    );
  expect(lines({ tried: 5, cleared: 2, locked: true })).toEqual(['locked 5 x1', 'guess 3 x3']);
  expect(lines({ tried: 2, cleared: 2 })).toEqual([]);
  expect(lines({ active: 2, tried: 2 })).toEqual([]);
});

it("a stored vote raises the token's counters, and never lowers them", () => {
  expect([0, 5].map((voted) => withVote(counted({ voted }), recordOf(a)).voted)).toEqual([1, 5]);
});

it('a member answers no guess beyond the limit, and counts each attempt number once', () => {
  expect([4, 5].map((attempt) => mayAnswer(counted({ tried: 4, cleared: 1 }), attempt, 3))).toEqual([
    true,
    false,
  ]);
  expect([4, 5].map((attempt) => mustCount(counted({ tried: 4, cleared: 4 }), attempt, 3))).toEqual([
    false,
    true,
  ]);
  const far = 0x3000_0000;
  expect(mustCount(counted({ tried: far, cleared: far }), far + 1, UNLIMITED)).toBe(true);
});

it('a member without its share refuses to evaluate a guess without counting it, and says `locked` if no guesses are left', () => {
  const { slot } = deal.registration;
  const votes = [1, 2, 3].map((attempt) => bench.guess(deal, attempt, element(attempt), [a, b])).at(-1)!;
  for (const member of [a, c]) {
    const { activeRegistration, ...rest } = recordOf(member);
    member.records.set(slot, {
      ...rest,
      activeRegistration: {
        ...activeRegistration!,
        registration: dropShares(deal.registration, bench.fleet).bytes,
      },
    });
  }
  expect(
    [a, c].map((one) => codeOf(one.handle(bench.attempt('answer', deal, 3, element(3), votes)))),
  ).toEqual(['locked', 'share-refused']);
  expect(c.changed).toBe(false);
});

it('for a recovery code, a member still evaluates an earlier guess, but keeps the votes of the latest one stored', () => {
  const code = bench.deal(1, false, { method: RECOVERY_CODE, guesses: UNLIMITED });
  bench.activateEverywhere(code, bench.replacing(code, deal));
  const [first, second] = [1, 2].map((attempt) => bench.guess(code, attempt, element(attempt), [a, b]));
  accepted(a.handle(bench.attempt('answer', code, 1, element(1), first!)));
  expect(recordOf(a, code).attempt).toEqual({ votes: second });
});

it('a member that accepts an attempt number because of peers’ signed statuses stores them before it counts the guess', () => {
  bench.votes(deal, 1, element(1), [a, b]);
  const shown = bench.statuses(deal, [a, b]);
  accepted(c.handle(bench.attempt('attempt-vote', deal, 2, element(2), shown)));
  expect(c.did.filter((kind) => kind === 'save' || kind === 'commit')).toEqual(['save', 'commit', 'save']);
  expect(recordOf(c).shown).toEqual(shown);
});

it('a member accepts an activation without shares only if that generation is already active, or the member is in quarantine', () => {
  const next = bench.deal(2);
  const whole = bench.certify(next, bench.replacing(next, deal));
  const activeRegistration = { ...whole, registration: dropShares(next.registration, bench.fleet).bytes };
  const opened = (member: BenchMember) =>
    decodeMessage(
      'node/activation-ack',
      accepted(member.handle({ op: 'activate', activeRegistration })).bytes,
    ).opened;
  expect(codeOf(a.handle({ op: 'activate', activeRegistration }))).toBe('share-refused');
  a.membership = { newSince: new Map() };
  expect(opened(a)).toBe(false);
  accepted(b.handle({ op: 'activate', activeRegistration: whole }));
  b.records.clear();
  expect(opened(b)).toBe(false);
});

it('lacksProof is true if a member’s record is missing, or behind its peers’ counters or its own HSM token’s', () => {
  const { slot } = deal.registration;
  const lacks = (changed: object) => {
    const entry = { slot, voted: 1, active: 1, tried: 0, skipped: 0, ...changed };
    return a.run(lacksProof(a.member, { ...entry, supported: entry }));
  };
  expect([lacks({}), lacks({ tried: 1 }), lacks({ active: 2 })]).toEqual([false, true, true]);
  a.counters.set(slot, counted({ tried: 3 }));
  expect(lacks({})).toBe(true);
  a.records.set(slot, { ...recordOf(a), lock: [] });
  expect(lacks({})).toBe(false);
  a.records.clear();
  expect([lacks({}), lacks({ active: 0 })]).toEqual([true, false]);
});

it('a resynchronisation skips a slot only if there is nothing to fetch, commit or save for it', async () => {
  const { slot } = deal.registration;
  const whole = recordOf(a);
  const [generation, number] = [fc.constantFrom(1, 1, 1, 0, 2), fc.constantFrom(0, 0, 1, 3)];
  const position = { voted: generation, active: generation, tried: number };
  const cases = fc.record({
    counters: fc.record({ ...position, cleared: number }).map(counted),
    record: fc.constantFrom(whole, whole, undefined, { place: whole.place }),
    target: fc.record({ ...position, supported: fc.record(position) }),
    readmitted: fc.constantFrom(0, 0, 1),
  });
  let passed = 0;
  const drawn = await fc.sample(cases, { seed: 1, numRuns: 20_000 });
  for (const { counters, record, readmitted, ...one } of drawn) {
    const target = { ...one.target, slot, skipped: 0 };
    if (!isAtTarget({ counters, record }, target, readmitted)) continue;
    passed += 1;
    a.counters.set(slot, counters);
    a.records.set(slot, record ?? expect.fail('the record is lacking'));
    expect(a.run(lacksProof(a.member, target))).toBe(false);
    expect(a.run(resyncSlot(a.member, { target, reports: [], readmitted }))).toEqual([]);
    expect(a.counters.get(slot)).toBe(counters);
    expect(recordOf(a)).toBe(record);
  }
  expect(passed).toBeGreaterThan(100);
  const state = { counters: counted({ tried: 2, cleared: 2 }), record: whole };
  const entry = { slot, voted: 1, active: 1, tried: 2, skipped: 0 };
  const { activeRegistration = expect.fail('nothing is active') } = whole;
  const damaged = {
    ...activeRegistration,
    activation: { ...activeRegistration.activation, bytes: element(0) },
  };
  const record = { ...whole, activeRegistration: damaged };
  expect(isAtTarget({ ...state, record }, { ...entry, supported: entry }, 0)).toBe(false);
  // Only statuses could support this one, and the record would keep them.
  const supports = [entry, { ...entry, tried: 0 }];
  expect(supports.map((supported) => isAtTarget(state, { ...entry, supported }, 0))).toEqual([true, false]);
});

it.each([false, true])(
  "a record that lacks other members' shares accepts them later, unless its shares were erased: %s",
  (erased) => {
    const { slot, bytes } = deal.registration;
    const { activeRegistration = expect.fail('nothing is active') } = recordOf(a);
    const cut = dropShares(deal.registration, bench.fleet, erased ? undefined : 0).bytes;
    a.records.set(slot, {
      ...recordOf(a),
      activeRegistration: { ...activeRegistration, registration: cut },
      ...(erased && { erased }),
    });
    for (const registration of [bytes, cut]) {
      accepted(a.handle({ op: 'activate', activeRegistration: { ...activeRegistration, registration } }));
      expect(recordOf(a).activeRegistration?.registration).toEqual(erased ? cut : bytes);
    }
  },
);

it('a record that gets its own share back keeps the shares of others', () => {
  const { activeRegistration = expect.fail('nothing is active') } = recordOf(a);
  const only = (position: number) => ({
    ...activeRegistration,
    registration: dropShares(deal.registration, bench.fleet, position).bytes,
  });
  a.records.delete(deal.registration.slot);
  for (const position of [1, 2, 0]) a.learn({ activeRegistration: only(position) });
  expect(sharesAt(a)).toEqual([true, true, true]);
});

it('a member that was interrupted before acknowledging an activation keeps its shares when it is resent without them', () => {
  const { activationAck: _, ...record } = recordOf(a);
  const { activeRegistration = expect.fail('nothing is active') } = record;
  a.records.set(deal.registration.slot, record);
  const registration = dropShares(deal.registration, bench.fleet).bytes;
  a.handle({ op: 'activate', activeRegistration: { ...activeRegistration, registration } });
  expect(sharesAt(a)).toEqual([true, true, true]);
});

it('a record whose shares were erased does not get them back from a peer, even if its activation was never acknowledged', () => {
  const { activationAck: _, ...record } = recordOf(a);
  const { activeRegistration = expect.fail('nothing is active') } = record;
  const registration = dropShares(deal.registration, bench.fleet).bytes;
  a.records.set(deal.registration.slot, {
    ...record,
    activeRegistration: { ...activeRegistration, registration },
    erased: true,
  });
  a.learn({ activeRegistration });
  expect(sharesAt(a)).toEqual([false, false, false]);
});

it('a record ends with exactly the shares that any sender had, in any order and with any interruptions', async () => {
  const { activeRegistration = expect.fail('nothing is active') } = recordOf(a);
  const { slot, shares } = deal.registration;
  const hashes = dropShares(deal.registration, bench.fleet).shares;
  const sender = fc.record({
    has: fc.array(fc.boolean(), { minLength: 3, maxLength: 3 }),
    isFeed: fc.boolean(),
    isCutShort: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.array(sender, { minLength: 1, maxLength: 6 }), (senders) => {
      const counters = a.counters.get(slot);
      a.records.delete(slot);
      let expected = [false, false, false];
      for (const { has, isFeed, isCutShort } of senders) {
        const some = shares.map((share, i) => (has[i] ? share : hashes[i]!));
        const sent = {
          activeRegistration: {
            ...activeRegistration,
            registration: encodeRegistration(coreOf(deal.registration), some),
          },
        };
        if (isFeed) a.learn(newParts(completedProof(a.records.get(slot)), sent) ?? {});
        else accepted(a.handle({ op: 'activate', ...sent }));
        expected = expected.map((had, i) => had || has[i]!);
        expect(sharesAt(a)).toEqual(expected);
        const { activationAck, ...record } = recordOf(a);
        expect(decodeMessage('node/activation-ack', activationAck!.bytes).opened).toBe(expected[0]);
        if (isCutShort) a.records.set(slot, record);
      }
      expect(a.counters.get(slot)).toEqual(counters);
    }),
  );
});

it('a record keeps its certificate when shares are added to it', () => {
  const { activeRegistration = expect.fail('nothing is active') } = recordOf(a);
  const registration = dropShares(deal.registration, bench.fleet, 0).bytes;
  a.records.set(deal.registration.slot, {
    ...recordOf(a),
    activeRegistration: { ...activeRegistration, registration },
  });
  a.learn({ activeRegistration: { ...activeRegistration, votes: activeRegistration.votes.toReversed() } });
  expect(recordOf(a).activeRegistration).toEqual(activeRegistration);
});
