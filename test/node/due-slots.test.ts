/** When a slot needs the attention of a node's tasks (src/node/core/member/due-slots.ts). */
import { expect, it } from 'vitest';
import { nextDueAction } from '../../src/node/core/member/due-slots.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { Bench } from '../protocol/quorum/bench.ts';
import { anyId, anyRecord } from './server/store/records.ts';

const now = { wallMs: 1_800_000_000_000, run: 'since the last start', steadyMs: 0 };
const rules = { now, lockDelayMs: 0, guessDelaysMs: [], waitMaxMs: 30 * DAY_MS, expiryMs: 30 * DAY_MS };

it.each([
  [29, 'note'],
  [59, 'note'],
  [60, undefined],
])(
  "the elapsed waiting time of a tenant's reset order is saved after a restart, unless the order has expired: day %i",
  (days, what) => {
    const waited = { passedMs: days * DAY_MS, noted: { ...now, run: 'before' } };
    const record = { ...anyRecord().record, pendingReset: { digest: anyId(), waited } };
    expect(nextDueAction(record, undefined, undefined, rules)?.what).toBe(what);
  },
);

it.each([
  [29, 0, false],
  [30, 0, true],
  [30, 1, false],
  [59, 1, false],
  [60, 1, true],
])(
  'a deleted slot keeps its event history for the longest waiting time, and until its announced changes expire: day %i, %i announced',
  (days, announced, isForgotten) => {
    const { registration } = new Bench().deal(1, true);
    const waited = { passedMs: days * DAY_MS, noted: now };
    const announcements = Array.from({ length: announced }, () => ({
      digest: anyId(),
      generation: 2,
      waited,
    }));
    const record = { place: registration.core.place, grace: waited, announcements };
    const due = nextDueAction(record, registration, undefined, rules);
    expect(due?.what === 'forget' && due.atMs <= now.wallMs).toBe(isForgotten);
  },
);

it('a deleted slot keeps its event history if the node has voted for a change that the history lists', () => {
  const bench = new Bench();
  const { registration } = bench.deal(1, true);
  const [registerVote] = bench.certify(bench.deal(1)).votes;
  const { digest } = decodeMessage('node/register-vote', registerVote!.bytes);
  const grace = { passedMs: 90 * DAY_MS, noted: now };
  const record = { place: registration.core.place, grace, history: [{ kind: 'announced', digest }] };
  const dueOf = (changed: object) =>
    nextDueAction({ ...record, ...changed } as never, registration, undefined, rules);
  expect([dueOf({})?.what, dueOf({ registerVote })?.what]).toEqual(['forget', undefined]);
});
