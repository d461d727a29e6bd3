/**
 * Nobody shortens a waiting time by setting a clock or switching a machine off
 * (src/protocol/quorum/member/cooling-off.ts).
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import {
  passedMs,
  SAVE_PROGRESS_MS,
  startWaiting,
  withProgress,
} from '../../../src/protocol/quorum/member/cooling-off.ts';
import type { Moment, SlotRecord } from '../../../src/protocol/quorum/record.ts';

/** What can happen to a machine: time passes, somebody sets its clock, or it is off for a while. */
const happening = fc.oneof(
  fc.record({ what: fc.constant('passes' as const), ms: fc.nat({ max: 10 * SAVE_PROGRESS_MS }) }),
  fc.record({ what: fc.constant('set' as const), ms: fc.integer({ min: -1e12, max: 1e12 }) }),
  fc.record({ what: fc.constant('off' as const), ms: fc.nat({ max: 1e10 }) }),
);

function* history(happenings: readonly { readonly what: 'passes' | 'set' | 'off'; readonly ms: number }[]) {
  let [trueMs, wallMs, run, steadyMs] = [0, 1e13, 0, 0];
  let onMs = 0;
  for (const { what, ms } of happenings) {
    if (what === 'set') wallMs = 1e13 + ms;
    else {
      trueMs += ms;
      wallMs += ms;
      steadyMs += ms;
    }
    if (what === 'passes') onMs += ms;
    // Another machine may have been on for longer than this one.
    if (what === 'off') [run, steadyMs] = [run + 1, run % 2 === 0 ? 1e12 : 0];
    yield { trueMs, onMs, now: { wallMs, run: `${run}`, steadyMs } satisfies Moment };
  }
}

const START: Moment = { wallMs: 1e13, run: '0', steadyMs: 0 };
const recordOf = (announced: SlotRecord['grace']) =>
  ({ place: {} as never, ...(announced && { grace: announced }) }) as SlotRecord;

it('a waiting time advances by no more than the time that the machine was on, and never goes back', async () => {
  await fc.assert(
    fc.property(fc.array(happening, { maxLength: 30 }), fc.boolean(), (happenings, notes) => {
      let record = recordOf(startWaiting(START));
      let before = 0;
      for (const { onMs, now } of history(happenings)) {
        const passed = passedMs(record.grace!, now);
        expect(passed).toBeLessThanOrEqual(onMs);
        if (notes) {
          record = withProgress(record, now);
          expect(passedMs(record.grace!, now)).toBeGreaterThanOrEqual(passed);
          expect(record.grace!.passedMs).toBeGreaterThanOrEqual(before);
          before = record.grace!.passedMs;
        }
      }
    }),
  );
});

it('with unchanged clocks, a power-off costs a member only the waiting time since it last saved its progress', async () => {
  const quiet = fc.array(
    fc.oneof(
      fc.record({ what: fc.constant('passes' as const), ms: fc.nat({ max: SAVE_PROGRESS_MS }) }),
      fc.record({ what: fc.constant('off' as const), ms: fc.nat({ max: SAVE_PROGRESS_MS }) }),
    ),
    { maxLength: 40 },
  );
  await fc.assert(
    fc.property(quiet, (happenings) => {
      let record = recordOf(startWaiting(START));
      let losses = 0;
      for (const [i, { onMs, now }] of [...history(happenings)].entries()) {
        if (happenings[i]?.what === 'off') losses += 1;
        expect(passedMs(record.grace!, now)).toBeGreaterThanOrEqual(onMs - 2 * losses * SAVE_PROGRESS_MS);
        record = withProgress(record, now);
      }
    }),
  );
});

it('setting the wall clock back and correcting it loses no waiting time that the monotonic clock measured', () => {
  const waited = startWaiting(START);
  expect(passedMs(waited, { ...START, wallMs: START.wallMs - 1e10, steadyMs: 5000 })).toBe(0);
  expect(passedMs(waited, { ...START, wallMs: START.wallMs + 6000, steadyMs: 6000 })).toBe(6000);
});

it("withProgress saves the elapsed waiting time of a tenant's pending account reset", () => {
  const digest = 'f'.repeat(64) as Id;
  const now = { ...START, wallMs: START.wallMs + SAVE_PROGRESS_MS, steadyMs: SAVE_PROGRESS_MS };
  const record = withProgress(
    { ...recordOf(undefined), pendingReset: { digest, waited: startWaiting(START) } },
    now,
  );
  expect(record.pendingReset).toEqual({ digest, waited: { passedMs: SAVE_PROGRESS_MS, noted: now } });
});
