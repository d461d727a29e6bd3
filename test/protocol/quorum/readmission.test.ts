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

describe('when a node is readmitted after a rollback, raiseForReadmission', () => {
  it('leaves a passcode only a few guesses, and never more than it had before', async () => {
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

  it('changes nothing for a slot with unlimited guesses, a deletion, or a registration that is not active', () => {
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

  it('it raises the count again if the HSM token is rolled back, even though the database says that it was raised', () => {
    expect(raiseForReadmission(7, counters(2), raised.record, FIRST)?.counters.tried).toBe(7);
  });

  it('attempt numbers that a rolled-back token skips again are counted only once', () => {
    expect(raiseForReadmission(7, counters(2), raised.record, FIRST)?.record.raised?.skipped).toBe(5);
  });

  it('it also raises the count of a later registration that is not marked as made after the readmission', () => {
    expect(raiseForReadmission(7, counters(0, 0, 2), raised.record, registration(2))?.counters.tried).toBe(7);
    expect(raiseForReadmission(7, counters(0), BARE, FIRST)?.counters.tried).toBe(7);
  });

  it('skipped attempt numbers do not count as wrong guesses, until the next correct guess', () => {
    expect(skippedIn(raised.record, raised.counters)).toBe(5);
    expect(skippedIn(raised.record, counters(8, 8))).toBe(0);
    expect(skippedIn(raised.record, counters(0, 0, 2))).toBe(0);
  });
});

describe('the number of the latest readmission that a passcode’s generation encodes (its era)', () => {
  const [entry, serial] = [fc.nat(6), fc.integer({ min: 1, max: 1000 })];
  const member = (recorded: number, announced = recorded) =>
    ({ readmission: { recorded, announced } }) as Member;

  it('exempts the passcode from losing guesses to that readmission and earlier ones, but not to later ones', async () => {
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

  it('never decreases, leaves the rest of the generation number unchanged, and is raised only for passcodes', async () => {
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
    "must not exceed the member's own latest readmission, or the registration gets no vote (%#)",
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

  it('is 0 for fleet entry numbers above 2047, so that generation numbers stay below 2^31', () => {
    expect([2047, 2048, 2 ** 32 - 1].map((era) => inEra(5, era))).toEqual([2047 * 2 ** 20 + 5, 5, 5]);
  });

  it('is ignored when the lowest generation set by a resync (`floor`) is applied to a slot of another era', () => {
    const limited = { limits: { floor: inEra(9, 2) } } as Member;
    expect([1, inEra(1, 3)].map((voted) => votedUpTo(limited, counters(0, 0, voted)))).toEqual([
      9,
      inEra(9, 3),
    ]);
  });

  it('does not allow more than three guesses after a correct one until the member has announced that readmission', () => {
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
