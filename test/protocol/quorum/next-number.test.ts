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

  it('continues after a number that a quorum certified, and after a correct guess', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    expect(counts(ask(a, 2))).toBe(true);
    accepted(c.handle(bench.confirm(deal, 1, votes)));
    expect(counts(ask(c, 2))).toBe(true);
  });

  it('waits for the others after a number that only it counted', () => {
    accepted(ask(a, 1));
    expect(counts(ask(a, 2))).toBe(false);
    expect(counts(ask(a, 2, bench.statuses(deal, [a])))).toBe(false);
    expect(a.changed).toBe(false);
  });

  it('waits for the others after a number that only it counted, even if the one before was certified', () => {
    bench.guess(deal, 1, element(1), [a, b]);
    accepted(ask(a, 2));
    expect(counts(ask(a, 3))).toBe(false);
    expect(a.changed).toBe(false);
  });

  it('continues after a split vote if enough members report it that one must be honest', () => {
    accepted(ask(a, 1, [], 1));
    accepted(ask(b, 1, [], 2));
    const shown = bench.statuses(deal, [a, b]);
    for (const member of [a, b, c]) expect(counts(ask(member, 2, shown))).toBe(true);
  });

  it('skips numbers, up to a limit, if enough members report them that one must be honest', () => {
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

  it("trusts neither one liar's status, however often it is sent, nor statuses of another registration", () => {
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

  it('believes a certificate on its disk only if it is for this registration', () => {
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

  it('continues once another member shows it a certificate for its last number', () => {
    accepted(ask(c, 1, [], 1));
    const votes = bench.guess(deal, 1, element(2), [a, b]);
    expect(counts(ask(c, 2))).toBe(false);
    c.learn({ attempt: { votes } });
    expect(counts(ask(c, 2))).toBe(true);
  });
});

describe('a member that learns of a guess with a quorum certificate', () => {
  it('records the voters’ commit sequences, even if it has already counted a later guess', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    c.learn({ attempt: { votes } });
    bench.guess(deal, 2, element(2), [b, c]);
    c.seen.clear();
    c.learn({ attempt: { votes } });
    expect(c.seen.get(a.key.id)).toBe(decodeMessage('node/attempt-vote', votes[0]!.bytes).sequence);
  });

  it('counts the attempt number, but does not keep the guess for answering if a vote is from before a restart', () => {
    const votes = bench.guess(deal, 1, element(1), [a, b]);
    c.seen.set(a.key.id, 9n << 32n);
    c.learn({ attempt: { votes } });
    expect(c.counters.get(deal.registration.slot)).toMatchObject({ tried: 1 });
    expect(c.records.get(deal.registration.slot)?.attempt).toBeUndefined();
    expect(isRefusal(c.handle(bench.attempt('answer', deal, 1, element(1), votes)) as Reply)).toBe(true);
  });
});

describe('a client', () => {
  const fleet = () => bench.fleet;

  it('uses an attempt number that so many members report that one must be honest', () => {
    expect(nextNumber([10, 0, 0], fleet())).toBe(1);
    expect(nextNumber([3, 3, 0], fleet())).toBe(4);
  });

  it('uses an attempt number that enough members can accept, whatever one of them says', () => {
    expect(nextWithin(64, [58, 0], fleet())).toBe(59);
    expect(nextWithin(64, [58, 0, 0], fleet())).toBe(59);
    expect(nextWithin(64, [196, 0, 0], fleet())).toBe(64);
    expect(nextWithin(64, [0xffff_ffff, 7, 7], fleet())).toBe(71);
    expect(nextWithin(64, [], fleet())).toBe(1);
  });
});
