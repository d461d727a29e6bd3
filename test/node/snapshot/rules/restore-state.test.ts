/** What a token remembers of a restore, what it says of it, and when it opens. */
import { expect, test } from 'vitest';
import { refuseWhileClosed } from '../../../../src/node/core/fleet-snapshots/closed.ts';
import { RestoreState } from '../../../../src/node/core/fleet-snapshots/restore-state.ts';
import { restoreSigner } from '../../../../src/node/core/fleet-snapshots/restore-statement.ts';
import { Driver } from '../../../../src/node/core/member/driver.ts';
import { HOUR_MS } from '../../../../src/protocol/base/durations.ts';
import { SAVE_PROGRESS_MS } from '../../../../src/protocol/exports/member.ts';
import { PASSCODE, RECOVERY_CODE } from '../../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../../src/protocol/statements/message.ts';
import { type LoneMember, memberOf, restoredMember } from './member.ts';
import { record, restoreBy, slotOf, type TokenName } from './sites.ts';

const restored = restoreBy(['a1', 'b1']);
const first = await record(1, ['a0', 'b0']);

async function afterRestart({ parts }: LoneMember): Promise<RestoreState> {
  const state = new RestoreState(parts, parts.moment);
  await state.load();
  return state;
}

test.each<[TokenName, boolean]>([
  ['a1', true],
  ['a0', false],
  ['a2', false],
  ['c1', false],
])('after a restore is approved, HSM token %s must import the snapshot: %s', async (name, isPending) => {
  const { restore } = (await memberOf(name, { restored })).driver;
  expect(restore.isLoaded).toBe(name === 'a0');
  await restore.load();
  expect([restore.isLoaded, restore.isPending, restore.isComplete, restore.takenSeconds]).toEqual([
    true,
    isPending,
    false,
    0,
  ]);
  expect([await restore.tick(true), restore.forMember?.passedMs]).toEqual(
    isPending ? [false, 0] : [true, undefined],
  );
});

test('a snapshot import is remembered across a restart without the fleet entry, and is complete once the token is readmitted', async () => {
  const member = await memberOf('a1', { restored: { ...restored, snapshot: slotOf() } });
  await member.driver.restore.load();
  await member.driver.restore.markImported(restored, 5000, []);
  expect([member.driver.restore.isPending, member.driver.restore.latest]).toEqual([
    false,
    member.entry.restored,
  ]);
  member.entry.restored = undefined;
  const state = await afterRestart(member);
  expect([state.own, state.takenSeconds, state.isComplete]).toEqual([restored, 5, false]);
  await member.counters.readmit(2, true);
  expect(state.isComplete).toBe(true);

  member.entry.restored = restoreBy(['a1', 'b2'], 3);
  expect([state.isPending, state.takenSeconds]).toEqual([true, 0]);
  await state.markImported(member.entry.restored, 9000, []);
  await state.markImported(restoreBy(['a1', 'b1'], 4), 9000, []);
  expect((await afterRestart(member)).latest).toEqual(restoreBy(['a1', 'b2'], 4));
});

test('a spare that has imported nothing knows of no restore', async () => {
  const member = await memberOf('a1');
  expect([(await afterRestart(member)).isComplete, await restoreSigner(member.driver)()]).toEqual([
    false,
    undefined,
  ]);
});

test('the waiting period after a restore starts when the node first votes, survives restarts, and starts again at the next restore', async () => {
  const member = await restoredMember('a1', { restored });
  const {
    clock,
    driver: { restore },
  } = member;
  const savedAfter = async (ms: number): Promise<number | undefined> => {
    clock.ms += ms;
    expect(await restore.tick(true)).toBe(true);
    const state = await afterRestart(member);
    await state.tick(true);
    return state.forMember?.passedMs;
  };
  expect(await restore.tick(false)).toBe(false);
  expect(await savedAfter(HOUR_MS)).toBe(0);
  expect(await savedAfter(SAVE_PROGRESS_MS)).toBe(SAVE_PROGRESS_MS);
  expect(await savedAfter(1000)).toBe(SAVE_PROGRESS_MS);
  expect(await savedAfter(2 * HOUR_MS - SAVE_PROGRESS_MS - 1000)).toBe(2 * HOUR_MS);
  expect(await savedAfter(HOUR_MS)).toBe(2 * HOUR_MS);
  expect(restore.forMember).toEqual({ tokens: restored.tokens, passedMs: 3 * HOUR_MS });

  member.entry.restored = { ...restored, entry: 3 };
  expect([await restore.tick(true), restore.forMember?.passedMs]).toEqual([false, 0]);
  await member.counters.readmit(3, true);
  expect([await savedAfter(0), restore.forMember?.passedMs]).toEqual([0, 0]);
});

test('the signed restore statement lists the restored HSM tokens in sorted order, and is signed again only after a change', async () => {
  const member = await restoredMember('a1', { restored });
  const sign = restoreSigner(member.driver);
  const signed = await sign();
  const tokens = restored.tokens.toSorted((a, b) => a.node.localeCompare(b.node));
  expect(decodeMessage('node/restored', signed!.bytes)).toMatchObject({ tokens, taken: 5 });
  member.entry.restored = restoreBy(['b1', 'a1']);
  expect(await sign()).toBe(signed);
  member.entry.restored = { ...restored, entry: 3 };
  expect(decodeMessage('node/restored', (await sign())!.bytes).taken).toBe(0);
});

/** For a slot that it knows, an empty one, and a request without a slot. */
async function closedFor(
  { parts }: LoneMember,
  driver = new Driver(parts, () => undefined),
): Promise<boolean[]> {
  const slots = [slotOf(), slotOf(RECOVERY_CODE), undefined];
  const refusals = await Promise.all(slots.map((slot) => refuseWhileClosed(parts, driver, slot)));
  for (const refusal of refusals.filter(Boolean))
    expect(refusal).toMatchObject({ refused: 'no-quorum', evidence: { starting: true } });
  return refusals.map(Boolean);
}

test('a spare serves a restored fleet only after its import and readmission', async () => {
  const member = await memberOf('a1');
  await member.hold(first);
  expect(await closedFor(member)).toEqual([false, true, true]);
  member.entry.restored = restored;
  expect(await closedFor(member)).toEqual([true, true, true]);
  await member.driver.restore.markImported(restored, 0, []);
  expect(await closedFor(member)).toEqual([false, true, true]);
  await member.counters.readmit(2, true);
  expect(await closedFor(member)).toEqual([false, false, false]);
  member.entry.restored = { ...restored, entry: 3 };
  for (const method of [PASSCODE, RECOVERY_CODE]) member.driver.deferred.add(slotOf(method), 2);
  expect(await closedFor(member, member.driver)).toEqual([false, true, false]);
});

test('a spare also serves after a resynchronisation, and stops again if it misses a restore', async () => {
  const member = await memberOf('c1');
  await member.hold(first);
  await member.driver.limits.raise({ floor: 0, fences: new Map([[member.parts.self, 1]]) });
  expect(await closedFor(member)).toEqual([false, false, false]);
  member.entry.restored = restored;
  expect(await closedFor(member)).toEqual([true, true, true]);
});
