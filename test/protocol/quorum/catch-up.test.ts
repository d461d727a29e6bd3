/** A member takes from others only what proves itself (src/protocol/quorum/member/catch-up.ts, rollback.ts). */
import { beforeEach, describe, expect, it } from 'vitest';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { isRefusal } from '../../../src/protocol/quorum/requests.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import { refusalOf } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

const EPOCH = 1n << 32n;
let bench: Bench;
let deal: Deal;
let slot: Id;
let a: BenchMember;
let b: BenchMember;
let c: BenchMember;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  ({ slot } = deal.registration);
  bench.activateEverywhere(deal);
  [a, b, c] = bench.members;
});

const attemptOf = (member: BenchMember) => {
  const [vote] = member.records.get(slot)?.attempt?.votes ?? [];
  return vote && decodeMessage('node/attempt-vote', vote.bytes).attempt;
};

it('a member that catches up ignores a cancellation signed by a former owner key, without an error', () => {
  const [heir, thief] = [bench.deal(2, false, { by: 'heir' }), bench.deal(3, false, { by: 'thief' })];
  bench.activateEverywhere(heir, bench.replacing(heir, deal));
  expect(refusalOf(() => c.learn({ cancels: [bench.cancelling(thief, deal)] }))).toBe('accepted');
  expect(c.records.get(slot)?.cancels).toBeUndefined();
});

describe('a member that is shown a quorum’s votes for a guess', () => {
  it('counts the guess even if nobody asked it to vote', () => {
    c.learn({ attempt: { votes: bench.votes(deal, 1, element(1), [a, b]) } });
    expect(c.counters.get(slot)).toMatchObject({ tried: 1 });
    expect(attemptOf(c)).toBe(1);
  });

  it("records each voter's commit sequence number, even if it cannot count the guess itself", () => {
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    c.records.clear();
    c.seen.clear();
    c.learn({ attempt: { votes } });
    for (const member of [a, b]) expect(c.seen.get(member.key.id)).toBe(member.sequence);
  });

  it("counts the guess but does not store its votes if one of them is from before the voter's restart", () => {
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    c.seen.set(b.key.id, 2n * EPOCH);
    c.learn({ attempt: { votes } });
    expect(c.counters.get(slot)).toMatchObject({ tried: 1 });
    expect(attemptOf(c)).toBeUndefined();
  });

  it('does not overwrite a later guess with the earlier one', () => {
    const first = bench.guess(deal, 1, element(1), [a, b]);
    const second = bench.guess(deal, 2, element(2), [a, b]);
    c.learn({ attempt: { votes: second } });
    for (const votes of [first, second]) {
      c.learn({ attempt: { votes } });
      expect(c.did).not.toContain('save');
    }
    expect(attemptOf(c)).toBe(2);
    expect(c.counters.get(slot)).toMatchObject({ tried: 2 });
  });

  it('counts a guess beyond the limit only if it is also shown the correct guess that reset the count', () => {
    const votes = [1, 2, 3].map((attempt) => bench.guess(deal, attempt, element(attempt), [a, b]));
    for (const certified of votes) c.learn({ attempt: { votes: certified } });
    expect(c.counters.get(slot)).toMatchObject({ tried: 3 });
    const confirm = bench.confirm(deal, 3, votes[2] ?? []);
    for (const member of [a, b]) accepted(member.handle(confirm));
    const attempt = { votes: bench.guess(deal, 4, element(4), [a, b]) };
    c.learn({ attempt });
    expect(c.counters.get(slot)).toMatchObject({ tried: 3 });
    c.learn({ attempt, ...(confirm.op === 'confirm' && { confirmation: confirm.confirmed }) });
    expect(c.counters.get(slot)).toMatchObject({ tried: 4, cleared: 3 });
  });

  it('refuses votes for several OPRF elements under one attempt number', () => {
    const [one] = bench.votes(deal, 1, element(1), [a]) as [Signed];
    const [two] = bench.votes(deal, 1, element(2), [b]) as [Signed];
    expect(refusalOf(() => c.learn({ attempt: { votes: [one, two] } }))).toBe('not-certified');
    expect(refusalOf(() => c.handle(bench.confirm(deal, 1, [one, two])))).toBe('not-certified');
    expect(c.changed).toBe(false);
  });
});

it('a member keeps the latest correct guess for members that missed it, and records the event once', () => {
  for (const attempt of [1, 2]) {
    const votes = bench.guess(deal, attempt, element(attempt), [a, b]);
    accepted(c.handle(bench.confirm(deal, attempt, votes)));
    accepted(c.handle(bench.confirm(deal, attempt, votes)));
    expect(c.changed).toBe(false);
  }
  const { confirm } = c.records.get(slot)?.confirmation ?? expect.fail('no success');
  expect(decodeMessage('unlock/confirm', confirm.bytes).attempt).toBe(2);
});

it('a status reports a vote for a later generation separately from the active generation', () => {
  const next = bench.deal(2);
  accepted(c.handle(bench.register(next, bench.replacing(next, deal))));
  const [status] = bench.statuses(deal, [c]);
  expect(status && decodeMessage('node/status', status.bytes)).toMatchObject({
    generation: 1,
    voted: 2,
    voting: true,
  });
});

it("a member records each voter's commit sequence number from the votes in an activation", () => {
  const next = bench.deal(2);
  const activeRegistration = bench.certify(next, bench.replacing(next, deal));
  c.seen.clear();
  accepted(c.handle({ op: 'activate', activeRegistration }));
  for (const member of [a, b]) expect(c.seen.get(member.key.id)).toBeGreaterThan(EPOCH);
});

describe('a member in quarantine (its HSM token was rolled back)', () => {
  const votes = (newSince: ReadonlyMap<Id, bigint>): boolean => {
    c.membership = { newSince };
    return !isRefusal(c.handle(bench.attempt('attempt-vote', deal, 1, element(1))));
  };
  /** The sequences of the register votes that activate it. */
  const sequences = () =>
    new Map(
      (c.records.get(slot)?.activeRegistration?.votes ?? []).map(({ bytes }) => {
        const { signer, sequence } = decodeMessage('node/register-vote', bytes);
        return [signer, sequence] as const;
      }),
    );

  it('votes on guesses at a registration if all votes for that registration were cast after the quarantine began', () => {
    expect(votes(new Map([...sequences()].map(([signer, sequence]) => [signer, sequence - 1n])))).toBe(true);
  });

  it('does not vote on guesses at a registration that got one of its votes before the quarantine', () => {
    const [first, second] = [...sequences()] as [[Id, bigint], [Id, bigint]];
    expect(votes(new Map([first, [second[0], second[1] - 1n]]))).toBe(false);
    expect(c.changed).toBe(false);
  });

  it('does not vote on guesses at a registration until it has heard from every member that voted for it', () => {
    const [[signer, sequence]] = [...sequences()] as [[Id, bigint]];
    expect(votes(new Map([[signer, sequence - 1n]]))).toBe(false);
  });

  it('does not vote while quarantined or still starting, and reports that in its status', () => {
    for (const membership of ['none', { newSince: new Map() }] as const) {
      c.membership = membership;
      expect(c.handle(bench.attempt('attempt-vote', deal, 1, element(1)))).toMatchObject({
        refused: membership === 'none' ? 'no-quorum' : 'quarantined',
      });
      const [status] = bench.statuses(deal, [c]);
      expect(status && decodeMessage('node/status', status.bytes).voting).toBe(false);
    }
  });

  it('does not vote for a new registration', () => {
    c.membership = { newSince: new Map() };
    const next = bench.deal(2);
    expect(c.handle(bench.register(next, bench.replacing(next, deal)))).toMatchObject({
      refused: 'quarantined',
    });
  });
});
