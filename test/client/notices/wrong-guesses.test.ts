/** Tests that `dueMessages` warns once of five wrong guesses in a row, whatever one node claims. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { dueMessages, GATHER_MS, type Notice } from '../../../src/client/platforms/backend/notices/index.ts';

const HOUR_MS = 3_600_000;
const NODES = ['a', 'b', 'c'];

/** The notices of one event. Attempts are an hour apart. */
function reported(event: string, attempt: number, nodes = NODES, changed: Partial<Notice> = {}): Notice[] {
  const time = attempt * HOUR_MS + (event === 'success' ? 1000 : 0);
  const slot = { account: 'dana', fleet: 'fleet', quorum: 2, way: 'passcode', generation: 1 };
  const id = `${event} ${attempt} ${changed.generation}`;
  return nodes.map((node) => ({ ...slot, id, event, attempt, node, time, receivedMs: time, ...changed }));
}

function guesses(first: number, last: number, nodes = NODES, changed: Partial<Notice> = {}): Notice[] {
  const attempts = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  return attempts.flatMap((attempt) => reported('guess', attempt, nodes, changed));
}

/** Returns the attempts at which a warning is due. */
const warnedAt = (notices: readonly Notice[]): number[] =>
  dueMessages(notices, Infinity)
    .filter(({ kind }) => kind === 'wrong-guesses')
    .map(({ timeMs }) => timeMs / HOUR_MS);

it('the fifth wrong guess gives one urgent message after a minute, and later guesses give none', () => {
  const timeMs = 5 * HOUR_MS;
  expect(dueMessages(guesses(1, 5), timeMs + GATHER_MS - 1)).toEqual([]);
  expect(dueMessages(guesses(1, 9), Infinity)).toMatchObject([
    { kind: 'wrong-guesses', isUrgent: true, methods: ['passcode'], timeMs },
  ]);
});

it('a fifth guess that is right gives no warning, and the count begins again', () => {
  const recovery = [...guesses(1, 5), ...reported('success', 5)];
  expect(warnedAt([...recovery, ...guesses(6, 9)])).toEqual([]);
  expect(warnedAt([...recovery, ...guesses(6, 12)])).toEqual([10]);
});

it('each series of five wrong guesses gives a warning', () => {
  expect(warnedAt([...guesses(1, 6), ...reported('success', 6), ...guesses(7, 11)])).toEqual([5, 11]);
});

it('guesses at a recovery code, at an earlier passcode or in another fleet do not count', () => {
  expect(warnedAt(guesses(1, 9, NODES, { way: 'recovery-code' }))).toEqual([]);
  for (const changed of [{ generation: 2 }, { fleet: 'new' }])
    expect(warnedAt([...guesses(1, 3), ...guesses(4, 6, NODES, changed)])).toEqual([]);
});

it('a high attempt number alone gives no warning, because the backend may have deleted the successes', () => {
  expect(warnedAt(guesses(17, 20))).toEqual([]);
});

it('guesses count together although no node took part in all of them', () => {
  const notices = [1, 2, 3, 4, 5].flatMap((attempt) =>
    reported('guess', attempt, NODES.toSpliced(attempt % 3, 1)),
  );
  expect(warnedAt(notices)).toEqual([5]);
});

it('a lying node cannot suppress the warning with guesses or successes of its own', async () => {
  const lie = fc.record({
    event: fc.constantFrom('guess', 'success'),
    attempt: fc.nat(20),
    hour: fc.nat(16),
  });
  const lying = fc.property(fc.array(lie, { maxLength: 30 }), (lies) => {
    const told = lies.flatMap(({ event, attempt, hour }) =>
      reported(event, attempt, ['c'], { time: hour * HOUR_MS, receivedMs: hour * HOUR_MS }),
    );
    const truth = [...guesses(11, 13, ['a']), ...guesses(14, 15, ['b'])];
    expect(warnedAt([...told, ...truth])).toContain(15);
  });
  await fc.assert(lying, { numRuns: 300 });
});

it('a success that a majority reports also clears the guesses that only another node has reported', () => {
  const recovery = [
    ...guesses(1, 4, ['c']),
    ...guesses(5, 5, ['a', 'b']),
    ...reported('success', 5, ['a', 'b']),
  ];
  expect(warnedAt([...recovery, ...guesses(6, 7)])).toEqual([]);
});
