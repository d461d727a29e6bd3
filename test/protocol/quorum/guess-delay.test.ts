/** Guesses at a passcode wait for the tenant's delay: what one member does, and what a client believes. */

import { beforeEach, describe, expect, it } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { verifiedStatements } from '../../../src/protocol/quorum/client/calls.ts';
import { credibleDelayMs } from '../../../src/protocol/quorum/client/guess-delay.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { restoreCounters } from '../../../src/protocol/quorum/member/restore-counters.ts';
import { isRefusal, type Reply } from '../../../src/protocol/quorum/requests.ts';
import { UNLIMITED_GUESSES } from '../../../src/protocol/registration/policy.ts';
import { RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage, type Message } from '../../../src/protocol/statements/message.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';

/** No delay after the first wrong guess, five seconds after the second, a minute after each further one. */
const DELAYS_MS = [0, 5_000, 60_000];
let bench: Bench;
let deal: Deal;
let a: BenchMember;
let b: BenchMember;
let c: BenchMember;

beforeEach(() => {
  bench = new Bench();
  deal = bench.deal(1);
  bench.activateEverywhere(deal);
  bench.guessDelaysMs = DELAYS_MS;
  [a, b, c] = bench.members;
});

const guess = (attempt: number) => bench.guess(deal, attempt, element(attempt), [a, b]);
const vote = (attempt: number, byte = attempt): Reply =>
  a.handle(bench.attempt('attempt-vote', deal, attempt, element(byte)));

function refusedFor(reply: Reply): Message<'node/wait'> {
  if (!isRefusal(reply) || reply.statement === undefined) return expect.fail('it was counted');
  expect(reply.refused).toBe('rate-limited');
  return decodeMessage('node/wait', reply.statement.bytes);
}

describe('a member that is asked to count a guess', () => {
  it('counts it at once after as many wrong guesses as the tenant allows without a delay', () => {
    guess(1);
    guess(2);
  });

  it('refuses it if it comes too soon, with a signed statement of the delay, and counts it when the delay is over', () => {
    guess(1);
    guess(2);
    a.sinceCountedMs = 1_000;
    expect(refusedFor(vote(3))).toMatchObject({
      slot: deal.registration.slot,
      generation: 1,
      attempt: 3,
      waitMs: 4_000,
    });
    expect(a.changed).toBe(false);
    a.sinceCountedMs = 4_999.5;
    expect(refusedFor(vote(3)).waitMs).toBe(1);
    a.sinceCountedMs = 5_000;
    accepted(vote(3));
  });

  it('delays guesses at a recovery code only for the device that made them, and says how long', () => {
    const code = bench.deal(1, false, { method: RECOVERY_CODE, guesses: 100_000 });
    bench.activateEverywhere(code, bench.replacing(code, deal));
    a.sinceCountedMs = 0;
    const ask = (attempt: number) => a.handle(bench.attempt('attempt-vote', code, attempt, element(attempt)));
    for (const attempt of [1, 2]) accepted(ask(attempt));
    a.paceMs = 7_000;
    expect(refusedFor(ask(3))).toMatchObject({ attempt: 3, waitMs: 7_000 });
    expect(a.changed).toBe(false);
  });

  it('accepts a recovery code under an attempt number that was already used, and caps the stored count', () => {
    const code = bench.deal(1, false, { method: RECOVERY_CODE, guesses: 100_000 });
    bench.activateEverywhere(code, bench.replacing(code, deal));
    const { slot } = code.registration;
    for (const [tried, attempt, counted] of [
      [7, 3, 7],
      [49_999, 50_000, 50_000],
      [50_000, 50_001, 50_000],
    ] as const) {
      for (const member of [a, b]) member.counters.set(slot, { ...NEW_COUNTERS, voted: 1, active: 1, tried });
      const votes = bench.votes(code, attempt, element(1), [a, b]);
      accepted(a.handle(bench.attempt('answer', code, attempt, element(1), votes)));
      b.learn({ attempt: { votes } });
      for (const { member, counters, records } of [a, b])
        expect(
          restoreCounters(member, counters.get(slot)!, records.get(slot)!, code.registration),
        ).toMatchObject({
          tried: counted,
        });
    }
  });

  it('does not shorten the delay when the client skips an attempt number', () => {
    c.learn({ attempt: { votes: guess(1) } });
    bench.guess(deal, 2, element(2), [b, c]);
    const ask = bench.attempt('attempt-vote', deal, 3, element(9), bench.statuses(deal, [b, c]));
    expect(refusedFor(a.handle(ask))).toMatchObject({ attempt: 3 });
  });

  it('repeats its vote for a counted guess at once, because a lost reply must not cost time', () => {
    guess(1);
    guess(2);
    expect(isRefusal(vote(2))).toBe(false);
  });

  it('evaluates a guess without a delay if a quorum has already voted for it', () => {
    const votes = bench.votes(deal, 1, element(1), [a, b]);
    a.sinceCountedMs = 0;
    accepted(a.handle(bench.attempt('answer', deal, 1, element(1), votes)));
  });

  it('does not delay the guess that follows a correct one', () => {
    guess(1);
    guess(2);
    for (const member of [a, b]) member.sinceCountedMs = 60_000;
    const votes = bench.votes(deal, 3, element(3), [a, b]);
    for (const member of [a, b]) member.sinceCountedMs = 0;
    accepted(a.handle(bench.confirm(deal, 3, votes)));
    accepted(vote(4));
  });

  const wait = ({ registration } = deal) =>
    decodeMessage(
      'node/wait',
      accepted(
        a.handle({
          op: 'wait',
          ...bench.request('wait', { ...registration, generation: 0, digest: NO_ID }, 0, NO_ID),
        }),
      ).bytes,
    );

  it('reports after the last guess how long it takes until the lock is final', () => {
    bench.guessDelaysMs = [];
    bench.lockDelayMs = 10_000;
    for (const attempt of [1, 2, 3]) guess(attempt);
    a.sinceCountedMs = 4_000;
    expect(wait()).toMatchObject({ attempt: 4, waitMs: 6_000 });
  });

  it('reports no delay after repeated guesses at a recovery code', () => {
    const code = bench.deal(1, false, { method: RECOVERY_CODE, guesses: UNLIMITED_GUESSES });
    bench.activateEverywhere(code, bench.replacing(code, deal));
    for (const attempt of [1, 2, 3, 4]) bench.guess(code, attempt, element(attempt), [a, b]);
    expect(wait(code)).toMatchObject({ attempt: 5, waitMs: 0 });
  });

  it('says how long a guess would wait, before the client makes it', () => {
    expect(wait()).toMatchObject({ attempt: 1, waitMs: 0 });
    guess(1);
    guess(2);
    expect(wait()).toMatchObject({ attempt: 3, waitMs: 5_000 });
    expect(a.changed).toBe(false);
  });
});

describe('a lock statement', () => {
  it('is signed only after the confirmation of the last guess has had time to arrive, whoever asks', () => {
    bench.lockDelayMs = 10_000;
    bench.guessDelaysMs = [];
    for (const attempt of [1, 2, 3]) guess(attempt);
    const { place } = deal.registration.core;
    expect(a.handle({ op: 'lock', place }, 2)).toMatchObject({ refused: 'cooling-off' });
    expect(a.changed).toBe(false);
    a.sinceCountedMs = 10_000;
    accepted(a.handle({ op: 'lock', place }, 2));
  });
});

describe('a client whose guess is delayed', () => {
  it('refuses a statement that answered an earlier request', () => {
    const client = { fleet: bench.fleet, place: deal.registration.core.place, verify: bench.keys.verify };
    const requested = bench.request('wait', { ...deal.registration, generation: 0, digest: NO_ID }, 0, NO_ID);
    const all = [a, b].map((member) => ({
      node: member.key.id,
      signed: accepted(member.handle({ op: 'wait', ...requested })),
    }));
    const { nonce } = decodeMessage('client/request', requested.request.bytes);
    const { slot } = deal.registration;
    expect(verifiedStatements(client, 'node/wait', all, { slot, nonce })).toHaveLength(2);
    expect(verifiedStatements(client, 'node/wait', all, { slot, nonce: new Uint8Array(32) })).toEqual([]);
  });

  const waits = (...ms: readonly number[]) => ms.map((waitMs) => ({ waitMs }) as Message<'node/wait'>);
  const credible = (...ms: readonly number[]) =>
    credibleDelayMs(
      { fleet: bench.fleet, place: deal.registration.core.place, verify: () => true },
      waits(...ms),
    );

  it('ignores a waiting time from so few members that all could be lying', () => {
    expect(credible(86_400_000)).toBe(0);
    expect(credible(86_400_000, 0, 0)).toBe(0);
    expect(credible(86_400_000, 4_000)).toBe(4_000);
    expect(credible(86_400_000, 4_000, 3_000)).toBe(4_000);
  });
});
