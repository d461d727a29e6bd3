/** When a slot needs the attention of a node's tasks (src/node/core/member/due-slots.ts). */
import { expect, it } from 'vitest';
import { nextDueAction } from '../../src/node/core/member/due-slots.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { anyId, anyRecord } from './server/store/records.ts';

const now = { wallMs: 1_800_000_000_000, run: 'since the last start', steadyMs: 0 };
const rules = { now, lockDelayMs: 0, waitMaxMs: 30 * DAY_MS };

it.each([
  [29, 'note'],
  [59, 'note'],
  [60, undefined],
])(
  "a node saves a signed order's elapsed waiting time until it expires, so that a restart does not reset it: day %i",
  (days, what) => {
    const waited = { passedMs: days * DAY_MS, noted: { ...now, run: 'before' } };
    const record = { ...anyRecord().record, pendingReset: { digest: anyId(), waited } };
    expect(nextDueAction(record, undefined, undefined, rules)?.what).toBe(what);
  },
);
