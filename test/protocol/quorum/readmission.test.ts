/** How a readmission changes the counts of a slot (src/protocol/quorum/member/readmission.ts). */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { GUESSES_LEFT, NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { eraOf, inEra, serialOf } from '../../../src/protocol/quorum/eras.ts';
import {
  awaitsReadmission,
  inCurrentEra,
  raiseForReadmission,
  skippedIn,
} from '../../../src/protocol/quorum/member/readmission.ts';
import type { SlotRecord } from '../../../src/protocol/quorum/record.ts';
import { isRefusal, type Member } from '../../../src/protocol/quorum/requests.ts';
import { votedUpTo } from '../../../src/protocol/quorum/resync/limits.ts';
import type { Registration } from '../../../src/protocol/registration/registration.ts';
import { ALL_METHODS, PASSCODE, RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { Bench } from './bench.ts';

const BARE = { place: {} as never } as SlotRecord;
const registration = (generation: number, guesses = 10, tombstone = false) =>
  ({ generation, core: { policy: { guesses }, tombstone } }) as unknown as Registration;
const counters = (tried: number, cleared = 0, active = 1) => ({
  ...NEW_COUNTERS,
  voted: active,
  active,
  tried,
  cleared,
});
const FIRST = registration(1);

describe('when a member first touches a slot after a readmission', () => {
  it('it leaves only a few guesses, and never more than were left before', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 10 }),
        fc.nat({ max: 30 }),
        fc.nat({ max: 10 }),
        (guesses, cleared, wrong) => {
          const before = counters(cleared + Math.min(wrong, guesses), cleared);
          const { counters: after } = raiseForReadmission(7, before, BARE, registration(1, guesses))!;
          expect(after.tried).toBeGreaterThanOrEqual(before.tried);
          expect(cleared + guesses - after.tried).toBe(
            Math.min(GUESSES_LEFT, guesses, cleared + guesses - before.tried),
          );
        },
      ),
    );
  });

  it('it changes nothing in a slot that takes no guesses or has no active registration', () => {
    for (const one of [registration(1, 0x7fff_ffff), registration(1, 10, true), registration(2)])
      expect(raiseForReadmission(7, counters(0), BARE, one)).toBeUndefined();
    expect(raiseForReadmission(0, counters(0), BARE, FIRST)).toBeUndefined();
  });
});

describe("after a member has raised a slot's guess count for a readmission", () => {
  const raised = raiseForReadmission(7, counters(2), BARE, FIRST)!;

  it('it does not raise the count again for the same fleet entry, even after a correct guess', () => {
    expect(raiseForReadmission(7, raised.counters, raised.record, FIRST)).toBeUndefined();
    expect(raiseForReadmission(7, counters(8, 8), raised.record, FIRST)).toBeUndefined();
  });

  it('it raises the count again for the next fleet entry', () => {
    expect(raiseForReadmission(8, counters(8, 8), raised.record, FIRST)?.counters.tried).toBe(15);
  });

  it('it raises the count again if the token was rolled back to an earlier state, whatever the disk says', () => {
    expect(raiseForReadmission(7, counters(2), raised.record, FIRST)?.counters.tried).toBe(7);
  });

  it('attempt numbers that a rolled-back token skips again are counted only once', () => {
    expect(raiseForReadmission(7, counters(2), raised.record, FIRST)?.record.raised?.skipped).toBe(5);
  });

  it('it also raises the count of a later registration from before the readmission’s era, which may be a replay', () => {
    expect(raiseForReadmission(7, counters(0, 0, 2), raised.record, registration(2))?.counters.tried).toBe(7);
    expect(raiseForReadmission(7, counters(0), BARE, FIRST)?.counters.tried).toBe(7);
  });

  it('skipped attempt numbers do not count as wrong guesses, until the next correct guess', () => {
    expect(skippedIn(raised.record, raised.counters)).toBe(5);
    expect(skippedIn(raised.record, counters(8, 8))).toBe(0);
    expect(skippedIn(raised.record, counters(0, 0, 2))).toBe(0);
  });
});

describe('the era of a passcode', () => {
  const [entry, serial] = [fc.nat(6), fc.integer({ min: 1, max: 1000 })];
  const member = (recorded: number, announced = recorded) =>
    ({ readmission: { recorded, announced } }) as Member;

  it('exempts the passcode from exactly those readmissions that came before it', async () => {
    await fc.assert(
      fc.property(entry, entry, serial, (era, readmitted, number) => {
        const generation = inEra(number, era);
        const raised = raiseForReadmission(
          readmitted,
          counters(0, 0, generation),
          BARE,
          registration(generation),
        );
        expect(raised?.counters.tried).toBe(readmitted > era ? 7 : undefined);
      }),
    );
  });

  it('never decreases, leaves the serial part of the generation number unchanged, and does not apply to other slots', async () => {
    await fc.assert(
      fc.property(entry, entry, serial, fc.constantFrom(...ALL_METHODS), (era, recorded, number, method) => {
        const next = inCurrentEra(member(recorded), { ...BARE.place, method }, inEra(number, era));
        expect([eraOf(next), serialOf(next)]).toEqual([
          method === PASSCODE ? Math.max(era, recorded) : era,
          number,
        ]);
      }),
    );
  });

  it.each([
    [PASSCODE, [true, true, true, true, false]],
    [RECOVERY_CODE, [true, false, false, false, false]],
  ])(
    "gets a vote only if it is at most the member's era, so that a later readmission still applies (%#)",
    (method, votes) => {
      const getsVote = (era: number): boolean => {
        const bench = new Bench();
        const first = bench.deal(1);
        bench.activateEverywhere(first);
        const [voter] = bench.members;
        voter.readmission = { recorded: 3, announced: 3 };
        const next = bench.deal(inEra(2, era), false, { method });
        return !isRefusal(voter.handle(bench.register(next, bench.replacing(next, first))));
      };
      expect([0, 1, 2, 3, 4].map(getsVote)).toEqual(votes);
    },
  );

  it("leaves half of all generation numbers available, whatever the fleet entry's number", () => {
    expect([2047, 2048, 2 ** 32 - 1].map((era) => inEra(5, era))).toEqual([2047 * 2 ** 20 + 5, 5, 5]);
  });

  it('is ignored in a resync’s floor on generations: only the floor’s serial part applies in other eras', () => {
    const limited = { limits: { floor: inEra(9, 2) } } as Member;
    expect([1, inEra(1, 3)].map((voted) => votedUpTo(limited, counters(0, 0, voted)))).toEqual([
      9,
      inEra(9, 3),
    ]);
  });

  it('limits a member to three guesses after a correct one, until it has announced its readmission', () => {
    const waits = (announced: number, attempt: number, guesses = 10) =>
      awaitsReadmission(member(2, announced), counters(5, 5), registration(inEra(1, 2), guesses), attempt);
    expect([waits(1, 8), waits(1, 9), waits(2, 9), waits(1, 9, 0x7fff_ffff)]).toEqual([
      false,
      true,
      false,
      false,
    ]);
  });
});
