/** Which answers a coordinator counts. */
import { expect, it } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import {
  eventsMatcher,
  type QuorumRequest,
  replyMatcher,
} from '../../../src/protocol/quorum/coordinator/match-reply.ts';
import { reportEvents } from '../../../src/protocol/quorum/member/status.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { accepted, Bench } from './bench.ts';

it('a coordinator counts an answer only if the member that sent it signed it, for exactly this request', () => {
  const bench = new Bench();
  const deal = bench.deal(1);
  const activeRegistration = bench.activateEverywhere(deal);
  const [a, b] = bench.members;
  const element = new Uint8Array(33).fill(1);
  const votes = bench.guess(deal, 1, element, bench.members);
  const asks = [
    { op: 'status', ...bench.request('status', deal.registration, 0, deal.registration.digest) },
    { op: 'wait', ...bench.request('wait', deal.registration, 0, deal.registration.digest) },
    { op: 'owners', ...bench.request('owners', deal.registration, 0, deal.registration.digest) },
    bench.attempt('answer', deal, 1, element, votes),
    { op: 'activate', activeRegistration },
    bench.confirm(deal, 1, votes),
  ] as readonly QuorumRequest[];
  const answers = asks.map((ask) => accepted(a.handle(ask)));
  for (const [i, ask] of asks.entries()) {
    const counts = replyMatcher(ask, bench.fleet, bench.keys.verify);
    const own = answers[i] as Signed;
    expect(counts(own, a.key.id), ask.op).toBe(true);
    expect(counts(own, b.key.id), `${ask.op} in another name`).toBe(false);
    expect(
      counts({ ...own, signature: b.key.sign(own.bytes) }, a.key.id),
      `${ask.op} under another key`,
    ).toBe(false);
    expect(counts({ ...own, bytes: own.bytes.subarray(1) }, a.key.id), `${ask.op} truncated`).toBe(false);
    for (const [j, other] of answers.entries())
      if (i !== j) expect(counts(other, a.key.id), `${ask.op} by another answer`).toBe(false);
  }
});

it('a coordinator refuses an answer to an earlier request', () => {
  const bench = new Bench();
  bench.activateEverywhere(bench.deal(1));
  const [a] = bench.members;
  const { registration } = bench.deal(1);
  const [earlier, now] = [0, 1].map(
    () => ({ op: 'status', ...bench.request('status', registration, 0, registration.digest) }) as const,
  );
  const old = accepted(a.handle(earlier!));
  expect(replyMatcher(earlier!, bench.fleet, bench.keys.verify)(old, a.key.id)).toBe(true);
  expect(replyMatcher(now!, bench.fleet, bench.keys.verify)(old, a.key.id)).toBe(false);
});

it.each([
  ['register-vote', 'node/register-vote', { generation: 3, digest: NO_ID, slot: NO_ID }],
  ['attempt-vote', 'node/attempt-vote', { attempt: 2, element: NO_ID, digest: NO_ID }],
  ['nonce', 'node/nonce', { account: NO_ID, nonce: new Uint8Array(32) }],
] as const)('a coordinator counts no %s that differs in one field', (op, type, changes) => {
  const bench = new Bench();
  const [deal, next] = [bench.deal(1), bench.deal(2)];
  bench.activateEverywhere(deal);
  const [a] = bench.members;
  const ask = {
    'register-vote': bench.register(next, bench.replacing(next, deal)),
    'attempt-vote': bench.attempt('attempt-vote', deal, 1, new Uint8Array(33).fill(1)),
    nonce: { op: 'nonce', ...bench.request('nonce', deal.registration, 0, NO_ID) },
  }[op] as QuorumRequest;
  const own = decodeMessage(type, accepted(a.handle(ask)).bytes);
  const counts = (changed: object) =>
    replyMatcher(
      ask,
      bench.fleet,
      bench.keys.verify,
    )(signMessage(type, { ...own, ...changed }, a.key.sign), a.key.id);
  expect(counts({})).toBe(true);
  for (const [name, value] of Object.entries(changes)) expect(counts({ [name]: value }), name).toBe(false);
});

it('a coordinator counts an event history only as its member signed it, for this request', () => {
  const bench = new Bench();
  const deal = bench.deal(1);
  const [a] = bench.members;
  const [request, other] = [0, 1].map(() => bench.request('events', deal.registration, 0, NO_ID));
  const reply = a.run(reportEvents(a.member, request!));
  const counts = (to = request!, { events } = reply) =>
    eventsMatcher(to, bench.fleet, bench.keys.verify)({ ...reply, events }, a.key.id);
  expect([counts(), counts(other), counts(request, { ...reply, events: '[{}]' })]).toEqual([
    true,
    false,
    false,
  ]);
});
