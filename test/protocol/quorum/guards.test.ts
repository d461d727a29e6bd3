/** Checks of a member that only odd or hostile requests reach. */

import { beforeEach, describe, expect, it } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { verifyAttemptCertificate, verifyCertificate } from '../../../src/protocol/quorum/certificate.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import {
  type Account,
  coolingOffSeconds,
  needsOwnerKey,
  objectorsId,
  ownersOf,
  successorKeys,
} from '../../../src/protocol/quorum/member/authority.ts';
import { cancel } from '../../../src/protocol/quorum/member/cancel.ts';
import { learn } from '../../../src/protocol/quorum/member/catch-up.ts';
import {
  clockBoundsMs,
  passedMs,
  SAVE_PROGRESS_MS,
  startWaiting,
  withProgress,
} from '../../../src/protocol/quorum/member/cooling-off.ts';
import { learnLock } from '../../../src/protocol/quorum/member/lock.ts';
import { verifiedStatuses } from '../../../src/protocol/quorum/member/next-number.ts';
import { raiseForReadmission, skippedIn } from '../../../src/protocol/quorum/member/readmission.ts';
import type { SlotRecord } from '../../../src/protocol/quorum/record.ts';
import { isRefusal } from '../../../src/protocol/quorum/requests.ts';
import { dropShares } from '../../../src/protocol/registration/registration.ts';
import { accountId, PASSKEYS, RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { codeOf, refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

let bench: Bench;
let deal: Deal;
let [a, b, c] = [] as unknown as [BenchMember, BenchMember, BenchMember];
beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  bench.activateEverywhere(deal);
  [a, b, c] = bench.members;
});

const place = () => deal.registration.core.place;
const recordOf = (member: BenchMember) => member.records.get(deal.registration.slot) as SlotRecord;
const lockOf = (of: Deal, cleared = 0, tried = 3): Signed[] =>
  [a, b].map(({ key, sequence }) => {
    const { slot, generation, digest } = of.registration;
    const fields = {
      fleet: bench.fleet.id,
      signer: key.id,
      slot,
      generation,
      digest,
      cleared,
      tried,
      sequence,
    };
    return signMessage('node/lock-statement', fields, key.sign);
  });

describe('a certificate', () => {
  it('is refused if its last vote is for another guess', () => {
    const votes = [...bench.votes(deal, 1, element(1), [a, b]), ...bench.votes(deal, 1, element(2), [c])];
    expect(() => verifyAttemptCertificate(votes, {}, bench.fleet, bench.keys.verify)).toThrow(
      refused('not-certified', 'different attempts'),
    );
  });

  it('with more votes than members is refused before any signature is checked', () => {
    const [vote] = bench.votes(deal, 1, element(1), [a]);
    const verify = () => expect.unreachable();
    expect(() =>
      verifyCertificate('node/attempt-vote', Array(4).fill(vote), {}, bench.fleet, verify),
    ).toThrow(refused('not-certified'));
  });
});

it('a member verifies no more statuses than the fleet has members', () => {
  const [status] = bench.statuses(deal, [a]);
  expect(verifiedStatuses(a.member, Array(50).fill(status))).toHaveLength(3);
});

describe('a member’s vote for a registration', () => {
  it('needs a request that was signed for its slot, generation and digest', () => {
    const next = bench.deal(2);
    const { registration } = next;
    for (const changed of [{ generation: 3 }, { digest: NO_ID }]) {
      const signed = bench.request('register', { ...registration, ...changed }, 0, registration.digest);
      expect(() => a.handle({ op: 'register-vote', ...signed, registration })).toThrow(refused('malformed'));
    }
  });

  it("allows a waiting time up to the tenant's maximum, and not a second more", () => {
    const codes = [86_401, 86_400].map((waits) => {
      const next = bench.deal(2, false, { waits });
      return codeOf(a.handle(bench.register(next, bench.replacing(next, deal))));
    });
    expect(codes).toEqual(['not-allowed', 'accepted']);
  });

  it('removes that registration from the pending announced changes, and keeps the others', () => {
    const [one, other] = [bench.deal(2), bench.deal(2)];
    for (const next of [one, other]) a.handle(bench.register(next));
    accepted(a.handle(bench.register(one, bench.replacing(one, deal))));
    expect(recordOf(a).announcements?.map(({ digest }) => digest)).toEqual([other.registration.digest]);
  });

  it('is not announced twice when it is requested again, and the request removes outdated announcements', () => {
    const next = bench.deal(2);
    const waiting = { waited: startWaiting(bench.now), objectors: NO_ID };
    const announcements = [
      { ...waiting, digest: NO_ID, generation: 1 },
      { ...waiting, digest: next.registration.digest, generation: 2 },
    ];
    a.records.set(deal.registration.slot, { ...recordOf(a), announcements });
    a.handle(bench.register(next));
    expect(recordOf(a).announcements).toMatchObject([{ digest: next.registration.digest }]);
  });
});

it('a readmission raises the guess count of a new registration, even if it already raised that of the previous one', () => {
  const { registration } = bench.deal(2, false, { guesses: 10 });
  const record = { place: place(), raised: { entry: 1, generation: 1, tried: 7, skipped: 7 } };
  const counters = { ...NEW_COUNTERS, voted: 2, active: 2, tried: 7, cleared: 5 };
  expect(raiseForReadmission(1, counters, record, registration)?.record.raised).toEqual({
    entry: 1,
    generation: 2,
    tried: 12,
    skipped: 5,
  });
  expect(
    raiseForReadmission(1, { ...counters, tried: 0, cleared: 0 }, record, registration)?.record.raised
      ?.skipped,
  ).toBe(7);
  expect(skippedIn(record, { ...counters, active: 1, cleared: 7 })).toBe(0);
});

describe('a cancellation', () => {
  const announce = () => {
    const next = bench.deal(2, false, { by: 'thief' });
    expect(codeOf(a.handle(bench.register(next)))).toBe('cooling-off');
    return next;
  };
  const waiting = () => recordOf(a).announcements?.map(({ digest }) => digest);

  it('removes only the announced change that it names, and is stored once', () => {
    const [one, other] = [announce(), announce()];
    const object = () => a.run(cancel(a.member, place(), bench.cancelling(one, deal)));
    expect([object(), waiting()]).toEqual([true, [other.registration.digest]]);
    expect([object(), a.changed]).toEqual([true, false]);
  });

  it('must be signed for the active recovery method that it names, in the same account and tenant', () => {
    const next = announce();
    const cancellation = bench.cancelling(next, deal);
    const by = (changed: object) =>
      a.run(cancel(a.member, place(), { ...cancellation, by: { ...place(), ...changed } }));
    expect(() => by({ tenant: 'other' })).toThrow(refused('not-allowed'));
    expect(by({ method: RECOVERY_CODE })).toMatchObject({ refused: 'not-found' });
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    bench.activateEverywhere(code, bench.replacing(code, deal));
    expect(() => by({ method: RECOVERY_CODE })).toThrow(refused('malformed'));
  });

  it('is refused if the HSM token has voted in that generation and the database does not show for which registration', () => {
    const next = announce();
    a.counters.set(deal.registration.slot, { ...a.counters.get(deal.registration.slot)!, voted: 2 });
    expect(a.run(cancel(a.member, place(), bench.cancelling(next, deal)))).toMatchObject({
      refused: 'stale-generation',
    });
  });

  it('is applied from a peer, but ignored if the wrong owner key signed it, and refused if it is from another tenant', () => {
    const next = announce();
    a.learn({ cancels: [bench.cancelling(next, deal, next.owner)] });
    expect(waiting()).toHaveLength(1);
    const cancellation = bench.cancelling(next, deal);
    expect(() => a.learn({ cancels: [{ ...cancellation, by: { ...place(), tenant: 'other' } }] })).toThrow(
      refused('not-allowed'),
    );
    a.learn({ cancels: [cancellation] });
    expect(waiting()).toEqual([]);
    c.records.clear();
    c.learn({ cancels: [cancellation] });
    expect(c.changed).toBe(false);
  });
});

describe('a member that catches up from its peers', () => {
  it('records no time for events that it learns from other members', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    accepted(a.handle(bench.confirm(deal, 1, votes)));
    c.run(learn(c.member, { confirmation: recordOf(a).confirmation! }));
    expect([a, c].map((one) => one.lateEvents)).toEqual([[], ['success']]);
  });

  it('stores a guess’s votes only if they are for the latest guess that it has counted', () => {
    const [first, second, third] = [1, 2, 3].map((attempt) => ({
      votes: bench.guess(deal, attempt, element(attempt), [a, b]),
    }));
    for (const attempt of [first!, second!]) c.learn({ attempt });
    expect(recordOf(c).attempt).toEqual(second);
    c.counters.set(deal.registration.slot, { ...c.counters.get(deal.registration.slot)!, tried: 3 });
    c.records.set(deal.registration.slot, { ...recordOf(c), attempt: first! });
    c.learn({ attempt: second! });
    expect(recordOf(c).attempt).toEqual(first);
    c.learn({ attempt: third! });
    expect(recordOf(c).attempt).toEqual(third);
  });

  it('accepts a registration without shares only with the lock certificate of that same registration', () => {
    const next = bench.deal(2);
    const activeRegistration = {
      ...bench.certify(next, bench.replacing(next, deal)),
      registration: dropShares(next.registration, bench.fleet).bytes,
    };
    const activeAfter = (lock?: Signed[]) => {
      c.learn({ activeRegistration, ...(lock && { lock }) });
      return c.counters.get(deal.registration.slot)?.active;
    };
    expect([activeAfter(), activeAfter(lockOf(deal)), activeAfter(lockOf(next))]).toEqual([1, 1, 2]);
  });
});

describe('a passcode’s lock', () => {
  it('is accepted only once and only for the active registration, and raises a lower guess count in the HSM token', () => {
    expect(c.run(learnLock(c.member, lockOf(bench.deal(1))))).toBe(false);
    const { slot } = deal.registration;
    c.counters.set(slot, { ...c.counters.get(slot)!, tried: 3, locked: true });
    expect([1, 2].map(() => c.run(learnLock(c.member, lockOf(deal, 0, 4))))).toEqual([true, false]);
    expect(c.counters.get(slot)).toMatchObject({ tried: 4, locked: true });
    a.counters.set(slot, { ...a.counters.get(slot)!, tried: 3 });
    a.run(learnLock(a.member, lockOf(deal)));
    expect(a.counters.get(slot)).toMatchObject({ locked: true });
  });

  it('is recorded with a timestamp only by a member that saw the guesses itself', () => {
    const votes = [1, 2, 3].map((attempt) => bench.guess(deal, attempt, element(attempt), [a, b])).at(-1)!;
    c.learn({ attempt: { votes } });
    const { slot, generation, digest } = deal.registration;
    const history = [
      { kind: 'guess', generation, digest, attempt: 1, count: 3, firstTime: 1, time: 1 },
    ] as const;
    a.records.set(slot, { ...recordOf(a), history });
    for (const member of [a, c]) accepted(member.handle({ op: 'lock', place: place() }, 2));
    expect([a.lateEvents, c.lateEvents]).toEqual([[], ['locked']]);
  });

  it('is not signed for an empty slot, and neither is a delay statement', () => {
    expect(codeOf(a.handle({ op: 'lock', place: { ...place(), method: RECOVERY_CODE } }, 2))).toBe(
      'not-found',
    );
    const empty = {
      ...bench.deal(1, false, { method: RECOVERY_CODE }).registration,
      generation: 0,
      digest: NO_ID,
    };
    expect(codeOf(a.handle({ op: 'wait', ...bench.request('wait', empty, 0, NO_ID) }))).toBe('not-found');
  });
});

it('a member in quarantine reports that it may vote on a registration only if it heard from all its voters before they voted', () => {
  const votes = (...voters: BenchMember[]) => {
    c.membership = { newSince: new Map(voters.map(({ key }) => [key.id, 0n])) };
    return decodeMessage('node/status', bench.statuses(deal, [c])[0]!.bytes).voting;
  };
  expect([votes(a, b), votes(a), votes(b)]).toEqual([true, false, false]);
  c.records.clear();
  expect(votes(a, b)).toBe(false);
});

it('a deletion of an unused recovery method is refused as not-found, even if another method has votes', () => {
  const fresh = new Bench();
  const first = fresh.deal(1);
  fresh.certify(first);
  const tombstone = fresh.deal(1, true, { method: RECOVERY_CODE });
  expect(codeOf(fresh.members[0].handle(fresh.register(tombstone, fresh.replacing(tombstone, first))))).toBe(
    'not-found',
  );
});

it('a correct guess is recorded as one event, however often it is confirmed', () => {
  const votes = bench.guess(deal, 1, element(1), [a, b]);
  const acks = [a, b].map((member) => accepted(member.handle(bench.confirm(deal, 1, votes))));
  accepted(a.handle(bench.confirm(deal, 1, votes, acks)));
  expect(a.events.filter((kind) => kind === 'success')).toHaveLength(1);
});

it('a readmission lifts the guess delay only if it has left exactly three guesses at an earlier passcode', () => {
  bench.guessDelaysMs = [0, 5000];
  const earlier = deal;
  deal = bench.deal(2, false, { guesses: 10 });
  bench.activateEverywhere(deal, bench.replacing(deal, earlier));
  const { slot } = deal.registration;
  const waitMs = () => {
    const query = { ...deal.registration, generation: 0, digest: NO_ID };
    return decodeMessage(
      'node/wait',
      accepted(a.handle({ op: 'wait', ...bench.request('wait', query, 0, NO_ID) })).bytes,
    ).waitMs;
  };
  for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), [a, b]);
  expect(waitMs()).toBe(5000);
  expect(a.handle(bench.attempt('attempt-vote', deal, 3, element(3)))).toMatchObject({
    evidence: { secondsLeft: 5 },
  });
  const waitAfterRaise = (entry: number, guessesLeft: number): number => {
    const tried = 10 - guessesLeft;
    a.counters.set(slot, { ...a.counters.get(slot)!, tried });
    a.records.set(slot, { ...recordOf(a), raised: { entry, generation: 2, tried, skipped: 1 } });
    return waitMs();
  };
  expect([4, 3, 2].map((left) => waitAfterRaise(1, left))).toEqual([5000, 0, 5000]);
  expect(waitAfterRaise(0, 3)).toBe(5000);
});

it('the saved progress of a delay counts only for the generation and the guess that the token holds', () => {
  bench.guessDelaysMs = [5000];
  const { slot } = deal.registration;
  a.counters.set(slot, { ...a.counters.get(slot)!, tried: 1 });
  const waitMsWith = (generation: number, tried: number): number => {
    const waited = { passedMs: 2000, noted: bench.now };
    a.records.set(slot, { ...recordOf(a), guessDelay: { generation, tried, waited } });
    const query = { ...deal.registration, generation: 0, digest: NO_ID };
    const reply = a.handle({ op: 'wait', ...bench.request('wait', query, 0, NO_ID) });
    return decodeMessage('node/wait', accepted(reply).bytes).waitMs;
  };
  expect([waitMsWith(1, 1), waitMsWith(2, 1), waitMsWith(1, 2)]).toEqual([3000, 5000, 5000]);
});

it('a tenant at its account limit cannot create another account, but can add recovery methods to existing ones', () => {
  bench.accountsMax = 1;
  const code = bench.deal(1, false, { method: RECOVERY_CODE });
  const other = bench.deal(1, false, { place: { account: accountId('bench', 'issuer', 'bob') } });
  expect(codeOf(a.handle(bench.register(other)))).toBe('tenant-full');
  expect(isRefusal(a.handle(bench.register(code, bench.replacing(code, deal))))).toBe(false);
  bench.accountsMax = 2;
  expect(isRefusal(a.handle(bench.register(other)))).toBe(false);
});

it('a member keeps the owner keys of its vote for a later registration when an earlier one becomes active', () => {
  const [second, third] = [bench.deal(2), bench.deal(3, false, { by: 'heir' })];
  const activeRegistration = bench.certify(second, bench.replacing(second, deal));
  const later = bench.certify(third, bench.replacing(third, deal));
  accepted(a.handle({ op: 'activate', activeRegistration }));
  expect(recordOf(a)).toMatchObject({
    votedOwner: third.owner.publicKey,
    heirs: { owners: [third.owner.publicKey] },
  });
  accepted(a.handle({ op: 'activate', activeRegistration: later }));
  expect(recordOf(a)).not.toHaveProperty('heirs');
});

describe('the rules on who may change an account', () => {
  const account = (changed: Partial<Account>): Account => ({
    current: undefined,
    others: [],
    open: [],
    isLost: false,
    ...changed,
  });

  it('give the same owner keys for any order of slots, and a new recovery method the longest waiting time', () => {
    const others = [10, 30, 20].map(
      (waits) => bench.deal(1, false, { by: `owner ${waits}`, waits }).registration,
    );
    expect(ownersOf(account({ others }))).toEqual(ownersOf(account({ others: others.toReversed() })));
    expect(coolingOffSeconds(a.member, account({ others }))).toBe(30);
  });

  it('give another objectorsId for each owner key whose first deposit has votes', () => {
    const voted = (owner: Uint8Array) => objectorsId(account({ open: [{ method: place().method, owner }] }));
    expect(new Set([voted(a.key.publicKey), voted(b.key.publicKey), objectorsId(account({}))]).size).toBe(3);
  });

  it('leave no owner key after the last recovery method is deleted', () => {
    const tombstone = bench.deal(2, true);
    const heirs = successorKeys(
      a.member,
      account({ current: deal.registration }),
      tombstone.registration,
      bench.replacing(tombstone, deal),
    );
    expect(heirs).toBeUndefined();
  });

  it('require the owner key to delete a passkey, unless that passkey’s slot has votes for an unfinished change', () => {
    const { registration } = bench.deal(2, true, { method: PASSKEYS[0]! });
    const needs = PASSKEYS.slice(0, 2).map((method) =>
      needsOwnerKey(registration, account({ open: [{ method, owner: undefined }] })),
    );
    expect(needs).toEqual([false, true]);
  });
});

describe('waiting times', () => {
  const start = { wallMs: 5_000_000, run: 'one', steadyMs: 2_000_000 };
  const later = (ms: number, run = 'one') => ({
    wallMs: start.wallMs + ms,
    run,
    steadyMs: start.steadyMs + ms,
  });

  it('use the monotonic clock as the earliest possible time if the wall clock jumps forward (clockBoundsMs)', () => {
    const now = { ...later(1000), wallMs: 9_000_000 };
    expect(clockBoundsMs({ now, began: start })).toEqual({ earliest: 5_001_000, latest: 9_000_000 });
  });

  it('advance by the slower of the wall clock and the monotonic clock', () => {
    const passed = (changed: object) => passedMs(startWaiting(start), { ...later(1000), ...changed });
    expect([passed({ wallMs: 9e9 }), passed({ steadyMs: 9e9 }), passed({ wallMs: 0 })]).toEqual([
      1000, 1000, 0,
    ]);
  });

  it('each have their progress saved periodically, and at once after a restart', () => {
    const partsOf = (
      waited: ReturnType<typeof startWaiting>,
      fresh: typeof waited,
    ): Partial<SlotRecord>[] => [
      { grace: waited },
      { pendingReset: { digest: NO_ID, waited } },
      { heirs: { owners: [], waited } },
      { announcements: [fresh, waited].map((one) => ({ digest: NO_ID, generation: 2, waited: one })) },
    ];
    const late = later(SAVE_PROGRESS_MS);
    const noted = partsOf({ passedMs: SAVE_PROGRESS_MS, noted: late }, startWaiting(late));
    for (const [i, part] of partsOf(startWaiting(start), startWaiting(late)).entries()) {
      const record = { place: place(), ...part };
      expect(withProgress(record, later(SAVE_PROGRESS_MS - 1))).toBe(record);
      expect(withProgress(record, late)).toStrictEqual({ place: place(), ...noted[i] });
      expect(withProgress(record, later(1, 'two'))).not.toBe(record);
    }
  });
});
