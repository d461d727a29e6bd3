/** How a token finds that it has missed a restore, and what it drops (docs/spec/restore.md, "A node returns"). */
import { describe, expect, test, vi } from 'vitest';
import { StaleRecords } from '../../../../src/node/core/fleet-snapshots/stale-records.ts';
import { NO_ID } from '../../../../src/protocol/base/bytes.ts';
import type { MergedSlot } from '../../../../src/protocol/exports/resync.ts';
import { KEY_HISTORY, RECOVERY_CODE } from '../../../../src/protocol/registration/slot.ts';
import { type LoneMember, memberOf } from './member.ts';
import {
  type Certified,
  headOf,
  helloOf,
  locked,
  record,
  restoreBy,
  signedBy,
  success,
  type TokenName,
  tokenOf,
} from './sites.ts';

const OLD: TokenName[] = ['a0', 'c0'];
const NEW: TokenName[] = ['a1', 'b1'];
const restored = restoreBy(NEW);
const [first, second, third] = [await record(1, OLD), await record(2, OLD), await record(3, OLD)];
const change = await record(2, NEW);
const oldCode = await record(1, OLD, { method: RECOVERY_CODE });
const newCode = await record(1, NEW, { method: RECOVERY_CODE });
const deletion = await record(2, OLD, { isDeletion: true });
const removal = await record(2, OLD, { method: RECOVERY_CODE, isDeletion: true });
const oldKeys = await record(1, OLD, { method: KEY_HISTORY });
const noKeys = await record(2, OLD, { method: KEY_HISTORY, isDeletion: true });
const lockedThird = locked(third);
const running = new AbortController().signal;

test.each<[TokenName, number, boolean, boolean]>([
  ['c0', 2, false, true],
  ['c0', 2, true, false],
  ['c0', 3, true, true],
  ['c1', 2, false, false],
])(
  'HSM token %s, with readmission %i (which names it: %s), counts as having missed a restore: %s',
  async (name, entry, self, isReturning) => {
    const { driver, counters } = await memberOf(name, {
      restored,
      readmission: { entry, self, othersAbsent: 0 },
    });
    expect(driver.absence.isReturning).toBe(isReturning);
    expect(driver.membership === 'full').toBe(name === 'c0' && !isReturning);
    await counters.readmit(2, false);
    expect(driver.absence.isReturning).toBe(false);
  },
);

test('an HSM token that took part in a restore has not missed it, and one that missed it remembers that without the fleet entry', async () => {
  const [named, absent] = [await memberOf('a1', { restored }), await memberOf('c0', { restored })];
  await named.counters.endQuarantine();
  absent.driver.absence.beginReturn();
  absent.entry.restored = undefined;
  expect([named, absent].map(({ driver }) => driver.absence.missedEntry)).toEqual([0, 2]);
});

describe('without the fleet entry that announces a restore,', () => {
  type Hellos = Partial<Record<TokenName, number>>;

  function hear({ driver: { absence } }: LoneMember, stated: Hellos, answered = NEW): number {
    const hellos = (Object.keys(stated) as TokenName[]).map((name) => helloOf(name, stated[name]!));
    absence.learnFromHellos(
      [...hellos, ...change.activeRegistration.votes],
      new Map(answered.map((name) => [tokenOf(name).node, 0n])),
    );
    return absence.missedEntry;
  }

  test.each<[Hellos, number]>([
    [{ a1: 2, b1: 9 }, 2],
    [{ a1: 2, b0: 2 }, 2],
    [{ a0: 2, b0: 2 }, 0],
    [{ a1: 2, b1: 0 }, 0],
    [{ a0: 2, a1: 2 }, 0],
  ])(
    'a node whose peers state the readmissions %o at their start concludes that it missed restore %i (0 is none)',
    async (stated, missed) => {
      expect(hear(await memberOf('c0'), stated)).toBe(missed);
    },
  );

  test('a node infers no missed restore if its HSM token is new, if it knows that readmission, or if a peer does not answer', async () => {
    const stated = { a1: 2, b1: 2 };
    expect(hear(await memberOf('c1'), stated)).toBe(0);
    expect(
      hear(await memberOf('c0', { readmission: { entry: 2, self: true, othersAbsent: 0 } }), stated),
    ).toBe(0);
    expect(hear(await memberOf('c0'), stated, ['a1'])).toBe(0);
  });
});

async function returning(own: Certified[], peers: Certified[], restore = restored) {
  const member = await memberOf('c0', { restored: restore });
  await member.hold(...own);
  await member.counters.quarantine();
  member.peers.push(...peers);
  const lists = peers
    .map(headOf)
    .map(({ slot, generation }) => ({ target: { slot, active: generation } }) as MergedSlot);
  return { ...member, lists, stale: new StaleRecords(member.parts, member.driver) };
}

test.each<[string, Certified[], Certified[], Certified[], number, number]>([
  ['a higher generation than a change', [third], [change], [change], 1, 0],
  ['the same generation as a change', [second], [change], [change], 1, 0],
  ['a lower generation than a change', [first], [change], [change], 0, 0],
  ['a late record of an unchanged account', [third, oldCode], [first, oldCode], [third, oldCode], 0, 0],
  ['a late record of a changed account', [third], [first, newCode], [first, newCode], 1, 1],
  ['a slot that a changed account never had', [oldCode], [change], [change], 1, 0],
  ['a restored record of a changed account', [first], [first, newCode], [first, newCode], 0, 0],
  ['the deletion of a restored account', [deletion, removal], [oldCode, first], [oldCode, first], 2, 2],
  ['the deletion of an account that the others lack', [deletion], [], [deletion], 0, 0],
  ['the removal of a recovery code', [first, removal], [first, oldCode], [first, removal], 0, 0],
  ['a later passcode that is locked', [locked(second), removal], [oldCode, first], [oldCode, first], 2, 2],
  ['the same with earlier keys', [deletion, noKeys], [oldKeys, first], [oldKeys, first], 2, 2],
  ['a locked passcode after a deletion', [lockedThird, oldCode], [deletion], [lockedThird, oldCode], 0, 0],
  ['the same after a lock', [lockedThird, oldCode], [locked(first)], [lockedThird, oldCode], 0, 0],
  ['the removal of the only method', [removal], [oldCode], [oldCode], 1, 1],
  ['a change that came after the lists', [third, newCode], [first], [first, newCode], 1, 1],
])(
  'a node that missed a restore keeps or drops its own record correctly: %s',
  async (_, own, peers, left, dropped, toRaise) => {
    const { stale, lists, holds, parts, driver } = await returning(own, peers);
    for (const merged of lists) await stale.dropIfOverwritten(merged);
    expect(await stale.dropInChangedAccounts(running)).toEqual(lists.slice(0, toRaise));
    for (const proof of [...own, ...peers]) expect(await holds(proof)).toBe(left.includes(proof));
    expect(parts.logEvent.mock.calls).toEqual(
      Array(dropped).fill(['record-dropped', { slot: expect.any(String) }]),
    );
    expect(await new StaleRecords(parts, driver).dropInChangedAccounts(running)).toEqual([]);
  },
);

test.each([
  [[], true],
  [[newCode], false],
])(
  'a change made between two restores makes a returning node drop the account’s older record only if its peers have that change (%#)',
  async (peers, stays) => {
    const { stale, lists, holds } = await returning([third, newCode], peers, restoreBy(['a2', 'b2'], 3));
    for (const merged of lists) await stale.dropIfOverwritten(merged);
    await stale.dropInChangedAccounts(running);
    expect(await holds(third)).toBe(stays);
  },
);

test.each<[string, number, TokenName[], number]>([
  ['a success in the restored fleet voids its later guesses', 8, NEW, 8],
  ['one from before the restore does not', 8, ['a0', 'b0'], 9],
  ['one with a higher number needs no drop', 12, NEW, 12],
])('a node that missed a restore updates its guess count: %s', async (_, attempt, voters, tried) => {
  const { votes } = success(first, 9, OLD).confirmation!;
  const peer = { ...first, ...success(first, attempt, voters) };
  const { stale, lists, counters, holds, parts } = await returning(
    [{ ...first, attempt: { votes } }],
    [peer],
  );
  await stale.dropIfOverwritten(lists[0]!);
  expect([await holds(first), (await counters.read(headOf(first).slot)).tried]).toEqual([true, tried]);
  expect(parts.logEvent).toHaveBeenCalledTimes(tried === 8 ? 1 : 0);
});

test('a node that missed a restore ignores a correct guess that is forged, of another registration, or without its record', async () => {
  const { votes } = success(first, 9, OLD).confirmation!;
  const { service, driver } = await returning([{ ...first, attempt: { votes } }], []);
  const genuine = success(first, 8, NEW).confirmation!;
  const other = await record(1, OLD);
  const unsigned = { ...genuine.confirm, signature: genuine.votes[0]!.signature };
  for (const proof of [
    { ...first, confirmation: { ...genuine, confirm: unsigned } },
    { ...first, confirmation: { ...genuine, votes: genuine.votes.slice(0, 1) } },
    { ...first, ...success(other, 8, NEW) },
    { confirmation: genuine },
  ])
    await service.teach(proof).catch(() => undefined);
  expect(driver.absence.overwritten.size).toBe(0);
});

test('a node that missed a restore drops its own deletion for its peers’ record, even if its fleet entry names only an earlier restore', async () => {
  const { stale, lists, driver, entry, holds } = await returning([deletion], [first], restoreBy(NEW, 3));
  driver.absence.beginReturn();
  entry.restored = restoreBy(['a0', 'c0'], 2);
  await stale.dropIfOverwritten(lists[0]!);
  await stale.dropInChangedAccounts(running);
  expect(await holds(first)).toBe(true);
});

test('a node that missed a restore drops its own deletion for its peers’ record, even if one peer shows an older deletion', async () => {
  const lateDeletion = await record(4, OLD, { isDeletion: true });
  const { stale, lists, service, holds } = await returning([lateDeletion], [third]);
  await service.teach(deletion);
  await stale.dropIfOverwritten(lists[0]!);
  await stale.dropInChangedAccounts(running);
  expect(await holds(third)).toBe(true);
});

test('a node that missed a restore keeps its later records if its peers show a deletion, even if a lagging one shows an older deletion', async () => {
  const [lateDeletion, lockedFifth] = [
    await record(4, OLD, { isDeletion: true }),
    locked(await record(5, OLD)),
  ];
  const { stale, lists, service, holds } = await returning([lockedFifth, oldCode], [lateDeletion]);
  for (const shown of [lateDeletion, deletion]) await service.teach(shown);
  await stale.dropIfOverwritten(lists[0]!);
  await stale.dropInChangedAccounts(running);
  expect([await holds(lockedFifth), await holds(oldCode)]).toEqual([true, true]);
});

test('a forged change does not make a node that missed a restore drop a record', async () => {
  const { service, driver } = await returning([third], []);
  const activeRegistration = { ...change.activeRegistration, votes: newCode.activeRegistration.votes };
  await expect(service.teach({ activeRegistration })).rejects.toMatchObject({ code: 'not-certified' });
  expect(driver.absence.overwritten.size).toBe(0);
});

test('a node that missed a restore does not treat different votes for the same registration as a change', async () => {
  const votes = NEW.map((name) => signedBy(name, 'node/register-vote', headOf(first)));
  const { service, hold, driver } = await returning([], []);
  await hold({ activeRegistration: first.activeRegistration });
  await service.teach({ ...first, activeRegistration: { ...first.activeRegistration, votes } });
  expect(driver.absence.overwritten.size).toBe(0);
});

test('a node that missed a restore checks all pages of its store', async () => {
  const {
    stale,
    parts: { store },
    holds,
  } = await returning([oldCode, change], []);
  vi.spyOn(store, 'recordsAfter').mockResolvedValueOnce({ records: [], next: NO_ID });
  await stale.dropInChangedAccounts(running);
  expect(await holds(oldCode)).toBe(false);
});

test('a node that missed a restore stops catching up if too few peers show their records, or if it is stopped', async () => {
  const { stale, lists, parts } = await returning([third], [change]);
  parts.server.pull.mockResolvedValue(1);
  await expect(stale.dropIfOverwritten(lists[0]!)).rejects.toMatchObject({ code: 'no-quorum' });
  expect(parts.server.pull).toHaveBeenCalledTimes(3);
  await expect(stale.dropInChangedAccounts(AbortSignal.abort())).rejects.toThrow('aborted');
});

test('a node that missed a restore serves no record to its peers until it has caught up', async () => {
  const { service } = await returning([third], []);
  expect([await service.proofOf(headOf(third).slot), await service.changes(0, 10)]).toEqual([
    undefined,
    { changes: [], next: 0, head: 0 },
  ]);
});

test('a node that missed a restore drops a record once, under the lock of its slot', async () => {
  const { stale, lists, parts, driver } = await returning([third], [change]);
  const hold = vi.spyOn(driver.locks, 'hold');
  for (const merged of [...lists, ...lists]) await stale.dropIfOverwritten(merged);
  expect(parts.logEvent).toHaveBeenCalledTimes(1);
  for (const [slots] of hold.mock.calls) expect(slots).toEqual([headOf(third).slot]);
});

test('a node that missed a restore keeps the counters of a lost record, unless it has seen that record overwritten', async () => {
  const { stale, lists, loseStore, counters, driver, holds } = await returning([third], [change]);
  const { slot } = headOf(third);
  await loseStore();
  await stale.dropIfOverwritten(lists[0]!);
  await stale.dropInChangedAccounts(running);
  expect(await counters.read(slot)).toMatchObject({ active: 3 });
  driver.absence.overwritten.add(slot);
  await stale.dropIfOverwritten(lists[0]!);
  expect(await holds(change)).toBe(true);
});

test('a node that missed a restore can be stopped between two slots while it catches up', async () => {
  const { stale, parts, holds, lists } = await returning([third, newCode], [first]);
  const stop = new AbortController();
  await stale.dropIfOverwritten(lists[0]!);
  vi.spyOn(parts.store, 'recordsAfter').mockImplementation(async () => {
    stop.abort();
    return { records: [] };
  });
  await expect(stale.dropInChangedAccounts(stop.signal)).rejects.toThrow('aborted');
  expect(await holds(third)).toBe(true);
});
