/** A member goes one attempt number further at a time, or follows more members than may lie. */
import { beforeEach, describe, expect, it } from 'vitest';
import { nextNumber, nextWithin } from '../../../src/protocol/quorum/client/status.ts';
import { isRefusal, type Reply } from '../../../src/protocol/quorum/requests.ts';
import { decodeMessage, encodeMessage } from '../../../src/protocol/statements/message.ts';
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

const ask = (member: BenchMember, attempt: number, shown?: readonly Signed[], byte = 9): Reply =>
  member.handle(bench.attempt('attempt-vote', deal, attempt, element(byte), shown));
const counts = (reply: Reply) => !isRefusal(reply);
/** A liar signs that it has counted this number. */
function lie(member: BenchMember, tried: number): Signed {
  const [status] = bench.statuses(deal, [member]);
  const bytes = encodeMessage('node/status', {
    ...decodeMessage('node/status', (status as Signed).bytes),
    tried,
  });
  return { bytes, signature: member.key.sign(bytes) };
}

describe('a member that is asked to vote under a new attempt number', () => {
  it('refuses to skip ahead to the last number, so that one request cannot use up all guesses', () => {
    expect(counts(ask(a, 3))).toBe(false);
    expect(a.changed).toBe(false);
    expect(counts(ask(a, 2))).toBe(false);
    expect(counts(ask(a, 1))).toBe(true);
  });

  it('accepts the next number after a guess that a quorum voted for, and after a correct guess', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    expect(counts(ask(a, 2))).toBe(true);
    accepted(c.handle(bench.confirm(deal, 1, votes)));
    expect(counts(ask(c, 2))).toBe(true);
  });

  it('refuses the next number if no other member has counted the previous one', () => {
    accepted(ask(a, 1));
    expect(counts(ask(a, 2))).toBe(false);
    expect(counts(ask(a, 2, bench.statuses(deal, [a])))).toBe(false);
    expect(a.changed).toBe(false);
  });

  it('refuses the next number if no other member has counted the previous one, even after an earlier guess with a quorum', () => {
    bench.guess(deal, 1, element(1), [a, b]);
    accepted(ask(a, 2));
    expect(counts(ask(a, 3))).toBe(false);
    expect(a.changed).toBe(false);
  });

  it('accepts the next number after votes were split between two guesses, if enough members’ statuses show the previous one', () => {
    accepted(ask(a, 1, [], 1));
    accepted(ask(b, 1, [], 2));
    const shown = bench.statuses(deal, [a, b]);
    for (const member of [a, b, c]) expect(counts(ask(member, 2, shown))).toBe(true);
  });

  it('skips numbers that it missed only as far as the signed statuses of enough members show', () => {
    bench.guess(deal, 1, element(1), [a, b]);
    const early = bench.statuses(deal, [a, b]);
    bench.guess(deal, 2, element(2), [a, b]);
    const shown = bench.statuses(deal, [a, b]);
    expect(counts(ask(c, 3, early))).toBe(false);
    expect(counts(ask(c, 3, shown.slice(1)))).toBe(false);
    expect(counts(ask(c, 4, shown))).toBe(false);
    expect(c.changed).toBe(false);
    expect(counts(ask(c, 3, shown))).toBe(true);
  });

  it("does not skip numbers because of one member's repeated status, a forged status, or statuses of another registration", () => {
    const one = lie(b, 2);
    expect(counts(ask(c, 3, [one, one, one]))).toBe(false);
    const forged = { bytes: lie(a, 2).bytes, signature: b.key.sign(lie(a, 2).bytes) };
    expect(counts(ask(c, 3, [one, forged]))).toBe(false);
    for (const attempt of [1, 2]) bench.guess(deal, attempt, element(attempt), [a, b]);
    const old = bench.statuses(deal, [a, b]);
    const next = bench.deal(2);
    bench.activateEverywhere(next, bench.replacing(next, deal));
    expect(counts(c.handle(bench.attempt('attempt-vote', next, 3, element(9), old)))).toBe(false);
    expect(c.changed).toBe(false);
  });

  it('does not accept forged votes in its database as proof of the previous number', () => {
    bench.guess(deal, 1, element(1), [a, b]);
    accepted(ask(a, 2));
    const record = a.records.get(deal.registration.slot)!;
    const [vote] = record.attempt!.votes as [Signed];
    const later = encodeMessage('node/attempt-vote', {
      ...decodeMessage('node/attempt-vote', vote.bytes),
      attempt: 2,
    });
    const forged = { bytes: later, signature: a.key.sign(later) };
    a.records.set(deal.registration.slot, { ...record, attempt: { votes: [forged, forged] } });
    expect(counts(ask(a, 3))).toBe(false);
    expect(a.changed).toBe(false);
  });

  it('accepts the next number once it is shown a quorum’s votes for the previous one', () => {
    accepted(ask(c, 1, [], 1));
    const votes = bench.guess(deal, 1, element(2), [a, b]);
    expect(counts(ask(c, 2))).toBe(false);
    c.learn({ attempt: { votes } });
    expect(counts(ask(c, 2))).toBe(true);
  });
});

describe('a member that is shown a quorum’s votes for a guess', () => {
  it('records each voter’s commit sequence number, even if it has already counted a later guess', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    c.learn({ attempt: { votes } });
    bench.guess(deal, 2, element(2), [b, c]);
    c.seen.clear();
    c.learn({ attempt: { votes } });
    expect(c.seen.get(a.key.id)).toBe(decodeMessage('node/attempt-vote', votes[0]!.bytes).sequence);
  });

  it('counts the guess, but refuses to evaluate it, if one vote is from before the voter’s restart', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    c.seen.set(a.key.id, 9n << 32n);
    c.learn({ attempt: { votes } });
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 1 });
    expect(c.records.get(deal.registration.slot)?.attempt).toBeUndefined();
    expect(isRefusal(c.handle(bench.attempt('answer', deal, 1, element(1), votes)) as Reply)).toBe(true);
  });
});

describe('a client that chooses the next attempt number', () => {
  const fleet = () => bench.fleet;

  it('ignores a high count that only one of three members reports', () => {
    expect(nextNumber([10, 0, 0], fleet())).toBe(1);
    expect(nextNumber([3, 3, 0], fleet())).toBe(4);
  });

  it('stays within the range that enough members accept, whatever count one of them reports (nextWithin)', () => {
    expect(nextWithin(64, [58, 0], fleet())).toBe(59);
    expect(nextWithin(64, [58, 0, 0], fleet())).toBe(59);
    expect(nextWithin(64, [196, 0, 0], fleet())).toBe(64);
    expect(nextWithin(64, [0xffff_ffff, 7, 7], fleet())).toBe(71);
    expect(nextWithin(64, [], fleet())).toBe(1);
  });
});
