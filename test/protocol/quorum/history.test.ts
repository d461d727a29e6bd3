/** The history that a member reports of a slot stays short and complete, whatever strangers do. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { NO_ID, toId } from '../../../src/protocol/base/bytes.ts';
import { EVENTS_LENGTH_MAX } from '../../../src/protocol/codec/api-parts.ts';
import { parseEvents } from '../../../src/protocol/codec/events.ts';
import { medianTimeMs } from '../../../src/protocol/quorum/client/median-time.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { withinFeedLimit } from '../../../src/protocol/quorum/member/listed-requests.ts';
import {
  appendEvent,
  countedEvents,
  guessEvent,
  type NewEvent,
} from '../../../src/protocol/quorum/member/slot-events.ts';
import { type EventKind, FEED_LINES_MAX, type SlotEvent } from '../../../src/protocol/quorum/record.ts';
import { ALL_METHODS, type MethodKind } from '../../../src/protocol/registration/slot.ts';
import { accepted, Bench } from './bench.ts';

const digestOf = (n: number) => toId(n.toString(16).padStart(64, '0'));
const waited = { passedMs: 0, noted: { wallMs: 0, run: '', steadyMs: 0 } };
const waiting = (...digests: number[]) =>
  digests.map((n) => ({ digest: digestOf(n), generation: 2, waited }));
const placeOf = (kind: MethodKind) => ({
  tenant: 'test',
  account: NO_ID,
  method: { kind, name: new Uint8Array() },
});
const event = (kind: EventKind, n = 0): NewEvent => ({
  kind,
  generation: 1,
  digest: digestOf(n),
  attempt: 0,
});

/** Guess number `attempt`, after a success under number `cleared`. */
const guess = (attempt: number, cleared = 0) => guessEvent(1, NO_ID, { ...NEW_COUNTERS, cleared }, attempt);
const historyOf = (events: readonly NewEvent[], announcements = waiting(), kind: MethodKind = 'passcode') =>
  events.reduce<readonly SlotEvent[]>(
    (history, one, i) => appendEvent(history, one, 1000 + i, { place: placeOf(kind), announcements }),
    [],
  );

describe('the event history of a slot', () => {
  it('reports all guesses since the last correct one as one line, with their count and the first and last time', () => {
    const history = historyOf([
      guess(1),
      { ...event('success'), attempt: 1 },
      ...Array.from({ length: 99 }, (_, i) => guess(i + 2, 1)),
    ]);
    expect(history).toEqual([
      { ...event('guess'), attempt: 2, count: 99, firstTime: 1002, time: 1100 },
      { ...event('success'), attempt: 1, count: 1, firstTime: 1001, time: 1001 },
      { ...event('guess'), attempt: 1, count: 1, firstTime: 1000, time: 1000 },
    ]);
  });

  it('counts guesses that this member did not vote on', () => {
    expect(historyOf([guess(1), guess(4)])).toMatchObject([{ count: 4 }]);
  });

  it('does not count attempt numbers that a node’s readmission skipped as guesses', () => {
    const record = { raised: { entry: 4, generation: 1, tried: 7, skipped: 6 } };
    const later = (attempt: number, cleared = 0) =>
      guessEvent(1, NO_ID, { ...NEW_COUNTERS, active: 1, cleared }, attempt, record);
    expect(historyOf([guess(1), later(8), later(9), later(10, 9)])).toMatchObject([
      { attempt: 10, count: 1 },
      { attempt: 8, count: 2 },
      { attempt: 1, count: 1 },
    ]);
  });

  it('keeps every kind of event, however many events of one kind there are', () => {
    const kinds = ['registered', 'announced', 'cancelled', 'success', 'locked'] as const;
    const flood = Array.from({ length: 100 }, (_, i) => event('replaced', i));
    const history = historyOf([...kinds.map((kind) => event(kind)), ...flood]);
    for (const kind of kinds) expect(history).toContainEqual(expect.objectContaining({ kind }));
    expect(history.filter(({ kind }) => kind === 'replaced')).toHaveLength(12);
  });

  it('keeps an announced change for as long as it is pending, however many follow it', () => {
    const announced = Array.from({ length: 30 }, (_, i) => event('announced', i + 1));
    expect(historyOf(announced, waiting(1))).toContainEqual(expect.objectContaining({ digest: digestOf(1) }));
    expect(historyOf(announced)).not.toContainEqual(expect.objectContaining({ digest: digestOf(1) }));
  });

  it("fits into one response for all of an account's recovery methods, whoever fills it", () => {
    const ofAll = ['registered', 'replaced', 'deleted', 'announced', 'cancelled'] as const;
    const ofGuessed = [...ofAll, 'guess', 'success', 'locked', 'erased'] as const;
    // Members count no guess at a passkey or at the secrets, and note the tenant's act only at the passcode.
    const kinds = {
      passcode: [...ofGuessed, 'freeing', 'freed'],
      'recovery-code': ofGuessed,
      contacts: ofGuessed,
      passkey: [...ofAll, 'success', 'copied'],
      secrets: ofAll,
      'key-history': [],
    } as const;
    const full = (method: MethodKind) =>
      historyOf(
        kinds[method].flatMap((kind) =>
          Array.from({ length: 40 }, (_, i) => ({
            ...event(kind, i),
            attempt: 2 ** 32 - 1,
            count: 2 ** 32 - 1,
          })),
        ),
        // Eight requests wait, and the member has voted for a ninth.
        waiting(1, 2, 3, 4, 5, 6, 7, 8, 9),
        method,
      );
    const details = { change: 'replacement', readyTime: 1e13, expired: true };
    const methods: readonly MethodKind[] = ALL_METHODS.map(({ kind }) => kind);
    const events = methods
      .flatMap(full)
      .map((event) => ({ slot: NO_ID, ...event, firstTime: 1e13, time: 1e13 }))
      .map((event) => (event.kind === 'announced' ? { ...event, ...details } : event));
    const text = JSON.stringify(events);
    expect(text.length).toBeLessThanOrEqual(EVENTS_LENGTH_MAX);
    expect(parseEvents(text)).toEqual(events);
  });

  it('drops only the oldest cancellations whose announcement is no longer listed, if it has too many lines', () => {
    const line = (kind: EventKind, n: number) => ({
      slot: NO_ID,
      ...event(kind, n),
      count: 1,
      firstTime: 0,
      time: 0,
    });
    const cancellations = Array.from({ length: FEED_LINES_MAX }, (_, i) => line('cancelled', i + 1));
    const oldest = [line('cancelled', 0), line('announced', 0), line('guess', 0)];
    const feed = withinFeedLimit([...cancellations, ...oldest]);
    expect(parseEvents(JSON.stringify(feed))).toEqual([...cancellations.slice(0, -3), ...oldest]);
  });
});

describe('timestamps in an event history', () => {
  it('are those at which the member saw the event itself, or unknown', async () => {
    await fc.assert(
      fc.property(fc.array(fc.boolean(), { minLength: 1 }), (areLate) => {
        const [line] = historyOf(areLate.map((isLate, i) => ({ ...guess(i + 1), isLate })));
        expect(line).toMatchObject({
          count: areLate.length,
          firstTime: areLate[0] ? 0 : 1000,
          time: areLate.at(-1) ? 0 : 999 + areLate.length,
        });
      }),
    );
    expect(historyOf([guess(3)])).toMatchObject([{ firstTime: 0, time: 1000 }]);
    expect(historyOf([guess(1), { ...guess(1), isLate: true }])).toEqual(historyOf([guess(1)]));
  });

  it('have the same median however many nodes report an unknown time', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1 })), fc.nat(6), (known, others) => {
        expect(medianTimeMs([...known, ...Array<number>(others).fill(0)])).toBe(medianTimeMs(known));
      }),
    );
  });

  it('are unknown for the guesses and the lock that a member only finds in its token', () => {
    const bench = new Bench();
    const [a, b, c] = bench.members;
    const deal = bench.deal(1);
    const { slot, core } = deal.registration;
    bench.activateEverywhere(deal);
    for (const attempt of [1, 2, 3]) bench.guess(deal, attempt, Uint8Array.of(attempt), [a, b]);
    c.learn({ lock: [a, b].map((member) => accepted(member.handle({ op: 'lock', place: core.place }, 2))) });
    expect(countedEvents(c.records.get(slot)!, c.counters.get(slot)!, false)).toMatchObject([
      { kind: 'locked', attempt: 3, time: 0 },
      { kind: 'guess', attempt: 1, count: 3, firstTime: 0, time: 0 },
    ]);
    expect(countedEvents(c.records.get(slot)!, c.counters.get(slot)!, true)).toMatchObject([
      { kind: 'locked' },
    ]);
  });
});
