/** A readmission cuts a passcode's guesses once, whatever happens to the store (docs/spec/protocol.md, "Readmission"). */
import { expect, test, vi } from 'vitest';
import { applyReadmissionTask } from '../../../../src/node/core/tasks/apply-readmission.ts';
import { NEW_COUNTERS } from '../../../../src/protocol/quorum/counters.ts';
import { skippedIn } from '../../../../src/protocol/quorum/member/readmission.ts';
import { type LoneMember, memberOf, restoredMember } from './member.ts';
import { type Certified, record, restoreBy, slotOf, success, type TokenName } from './sites.ts';

const OLD: TokenName[] = ['a0', 'b0'];
const passcode = await record(1, OLD);
const openedAt = (attempt: number): Certified => ({ ...passcode, ...success(passcode, attempt, OLD) });

async function apply({ parts, driver }: LoneMember): Promise<number> {
  await applyReadmissionTask(parts, driver, { dueIntervalMs: 1 })(new AbortController().signal);
  return driver.limits.appliedReadmission;
}

async function guessesLeft({ driver, counters }: LoneMember): Promise<number> {
  await driver.note(slotOf());
  const { tried, cleared } = await counters.read(slotOf());
  return cleared + 10 - tried;
}

async function readmitted(proof: Certified): Promise<LoneMember> {
  const member = await memberOf('a0');
  await member.hold(proof);
  await member.counters.readmit(2, true);
  return member;
}

async function heal(member: LoneMember, proof: Certified): Promise<void> {
  await member.loseStore();
  await member.hold(proof);
}

test.each([passcode, openedAt(1)])(
  'rebuilding the database changes no guess count, but the next readmission does (%#)',
  async (proof) => {
    const member = await readmitted(proof);
    expect(await apply(member)).toBe(2);
    expect(member.parts.syncToken).toHaveBeenCalled();
    expect(member.driver.limits.current).toBeUndefined();
    await heal(member, proof);
    expect(await guessesLeft(member)).toBe(3);
    await member.hold(openedAt(9));
    await heal(member, openedAt(9));
    expect(await guessesLeft(member)).toBe(10);
    await member.counters.readmit(3, true);
    expect(await guessesLeft(member)).toBe(3);
  },
);

test.each([
  [0, 7],
  [6, 0],
  [7, 0],
])(
  'after %i wrong guesses, a readmission and a database rebuild, %i attempt numbers are marked as skipped',
  async (tried, skipped) => {
    const member = await readmitted(passcode);
    const { counters, driver } = member;
    await counters.commit(slotOf(), { ...(await counters.read(slotOf())), tried });
    await guessesLeft(member);
    await heal(member, passcode);
    expect(await guessesLeft(member)).toBe(3);
    expect(skippedIn((await driver.load(slotOf()))!, await counters.read(slotOf()))).toBe(skipped);
  },
);

test.each(['unnamed', 'named'])(
  'hiding a record while a readmission is applied gains a compromised server no guess (%s slot)',
  async (kind) => {
    const member = await readmitted(openedAt(1));
    await member.loseStore();
    if (kind === 'named') member.driver.missing.withoutRow.add(slotOf());
    expect(await apply(member)).toBe(0);
    await member.hold(openedAt(1));
    expect(await guessesLeft(member)).toBe(3);
  },
);

test('a member that stops voting while it applies a readmission does not mark it as applied', async () => {
  const member = await readmitted(openedAt(1));
  vi.spyOn(member.driver, 'membership', 'get').mockReturnValueOnce('full').mockReturnValue('none');
  expect(await apply(member)).toBe(0);
});

test.each([
  ['its success', 0, false],
  ['only the raised count', 1, true],
])(
  'a readmission again leaves only three guesses after the HSM token has lost %s',
  async (_, cleared, isMarked) => {
    const member = await readmitted(openedAt(1));
    const { counters, parts } = member;
    const unmarked = await parts.store.load(slotOf());
    await apply(member);
    if (!isMarked) await parts.store.save(slotOf(), unmarked!);
    await counters.quarantine();
    await counters.commit(slotOf(), NEW_COUNTERS);
    await counters.commit(slotOf(), { ...NEW_COUNTERS, voted: 1, active: 1, tried: cleared, cleared });
    expect(await guessesLeft(member)).toBe(3);
  },
);

test('a correct guess from before a restore leaves three guesses, even if the store is lost at once', async () => {
  const member = await restoredMember('a1', { restored: restoreBy(['a1', 'b1']) });
  await member.hold(passcode);
  expect(await apply(member)).toBe(2);
  await member.hold(openedAt(12));
  expect((await member.driver.load(slotOf()))?.raised).toMatchObject({ tried: 19 });
  await heal(member, passcode);
  expect(await guessesLeft(member)).toBe(3);
});

test('a correct guess at one generation does not exempt a later generation from a readmission’s guess limit', async () => {
  const member = await readmitted(openedAt(1));
  await apply(member);
  const next = await record(2, OLD);
  const { place } = (await member.driver.load(slotOf()))!;
  await member.parts.store.save(slotOf(), { place, ...next, ...success(next, 1, OLD) });
  expect(await guessesLeft(member)).toBe(3);
});
