/** Tests `accountState` on generated readings, including those of a restored fleet and of lost records. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { reconcile } from '../../../src/client/account/device/key-list.ts';
import { accountState } from '../../../src/client/account/state/account-state.ts';
import { isReadingOld } from '../../../src/client/account/state/refresh-due.ts';
import type { DeviceFacts } from '../../../src/client/account/state/types.ts';
import type { AccountReading } from '../../../src/client/index.ts';
import { expectConsistent } from './consistency.ts';

const DAY_MS = 86_400_000;
const NOW_MS = Date.UTC(2030, 0, 4, 12);
const maybe = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const time = fc.integer({ min: NOW_MS - 9 * DAY_MS, max: NOW_MS + 9 * DAY_MS });
const owner = fc.constantFrom('first', 'second');

const passcode = fc
  .record({
    state: fc.constantFrom('usable', 'last-guess', 'locked', 'lost', 'stand-in'),
    guessesUsed: fc.nat(9),
    retryAtMs: maybe(time),
    lastGuessAtMs: maybe(time),
    fromSnapshot: maybe(fc.record({ takenMs: maybe(time), isLater: maybe(fc.boolean()) })),
  })
  .map(({ retryAtMs, ...rest }) => ({
    ...rest,
    guessRun: 'run',
    ...(rest.state === 'usable' ? { guessesLeft: 10 - rest.guessesUsed, retryAtMs } : { guessesLeft: 0 }),
  }));

const request = fc.record({
  digests: fc.tuple(fc.uuid({ version: 4 })),
  change: fc.constantFrom('deletion', 'replacement', 'recovery', 'unknown'),
  methods: fc.subarray(['passcode', 'recovery-code', 'passkey', 'contacts']),
  requestedAtMs: time,
  effectiveAtMs: time,
  isOwn: fc.boolean(),
});

const conflicts = fc.subarray([{ slot: 'slot', kind: 'passcode', state: 'missing' }]);
const EMPTY = {
  account: 'account',
  readAtMs: NOW_MS,
  version: 'version',
  isComplete: true,
  isEmpty: true,
  methods: [],
  otherOwners: [],
  rotation: 'none',
  unmoved: 'nothing',
  requests: [],
};

const occupied = fc
  .record({
    owner: maybe(owner),
    passcode: maybe(passcode),
    others: fc.subarray(['recovery-code', 'passkey', 'contacts']),
    otherOwners: fc.subarray(['third']),
    rotation: fc.constantFrom('none', 'interrupted', 'rotated'),
    unmoved: fc.constantFrom('nothing', 'rest', 'passcode'),
    requests: fc.uniqueArray(request, { maxLength: 3, selector: ({ digests }) => digests[0] }),
    resetAtMs: maybe(time),
    resetOrderedAtMs: maybe(time),
    conflicts,
  })
  .map(({ others, ...rest }) => {
    const kinds = [...(rest.passcode?.state === 'usable' ? ['passcode'] : []), ...others];
    return { ...EMPTY, ...rest, isEmpty: false, methods: kinds.map((kind) => ({ id: kind, kind })) };
  });
const reading = fc.oneof(
  { arbitrary: occupied, weight: 5 },
  conflicts.map((found) => ({ ...EMPTY, conflicts: found })),
) as unknown as fc.Arbitrary<AccountReading>;

const PROBLEM = { code: 'no-quorum', message: 'Down.', detail: '' } as const;
const key = fc.record({
  owner,
  status: fc.constantFrom('pending', 'active', 'replaced'),
  isExposed: fc.boolean(),
  isUnfinished: fc.boolean(),
});
const device = fc
  .record({
    keys: fc.option(fc.uniqueArray(key, { selector: (one) => one.owner }), { nil: undefined }),
    isInDoubt: fc.nat(5).map((number) => number === 0),
    givenOut: maybe(owner),
    backedUpAtMs: maybe(time),
    ownGuesses: fc.nat(3),
    interrupted: fc.subarray(['passcode', 'recovery-code']),
    problem: maybe(fc.constant(PROBLEM)),
  })
  .map((facts) =>
    facts.keys === undefined ? { ...facts, problem: PROBLEM } : facts,
  ) as fc.Arbitrary<DeviceFacts>;

test("accountState never contradicts itself, and lists a stranger's request first", async () => {
  const screens = new Set<string>();
  await fc.assert(
    fc.property(fc.option(reading, { nil: undefined, freq: 20 }), device, (read, facts) => {
      const state = accountState(read, facts, NOW_MS);
      screens.add(state.screen);
      expectConsistent(state);
      const strangers = read?.requests.filter(({ isOwn }) => !isOwn) ?? [];
      expect(state.alerts.slice(0, strangers.length)).toMatchObject(
        strangers.map(({ effectiveAtMs }) => ({ kind: 'pending-change', isUrgent: true, effectiveAtMs })),
      );
      if (read?.passcode?.state === 'stand-in')
        expect(
          state.alerts.filter(({ kind }) => kind === 'passcode-locked' || kind === 'wrong-guesses'),
        ).toEqual([]);
      if (state.canBackUp)
        expect(facts.keys).toContainEqual(
          expect.objectContaining({ owner: read?.owner, status: 'active', isExposed: false }),
        );
    }),
    { numRuns: 3000 },
  );
  expect(screens.size).toBe(8);
});

test.for([
  [7, 2],
  [3, 1],
  [30, 2],
  [undefined, 2],
])(
  'with a waiting time of %s days, the cached account status is too old after %s days',
  ([waitDays, days]) => {
    const read = {
      ...EMPTY,
      ...(waitDays && { waitingTimeMs: waitDays * DAY_MS }),
    } as unknown as AccountReading;
    const dueMs = NOW_MS + Number(days) * DAY_MS;
    expect([dueMs - 1, dueMs].map((nowMs) => isReadingOld(read, NOW_MS, nowMs))).toEqual([false, true]);
  },
);

test('reconcile keeps a key active if a restored fleet has a conflict, or a record is lost', () => {
  const keys = [{ key: 'a'.repeat(64), status: 'active' }] as const;
  const other = { ...EMPTY, isEmpty: false, owner: 'other', conflicts: [] };
  const statusAfter = (changed: object) =>
    reconcile(keys, { ...other, ...changed } as unknown as AccountReading, true)[0]?.status;
  expect([{}, { conflicts: [{}] }, { owner: undefined }].map(statusAfter)).toEqual([
    'replaced',
    'active',
    'active',
  ]);
});
