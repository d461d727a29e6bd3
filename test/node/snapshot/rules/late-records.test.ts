/** Which records of replaced tokens a member takes (docs/spec/restore.md, "Late records"). */
import { describe, expect, test, vi } from 'vitest';
import { LateRecords } from '../../../../src/node/core/fleet-snapshots/late-records.ts';
import { Driver } from '../../../../src/node/core/member/driver.ts';
import { HOUR_MS } from '../../../../src/protocol/base/durations.ts';
import { skippedIn } from '../../../../src/protocol/quorum/member/readmission.ts';
import { RECOVERY_CODE } from '../../../../src/protocol/registration/slot.ts';
import { type LoneMember, memberOf, restoredMember } from './member.ts';
import { type Certified, locked, record, restoreBy, slotOf, success, type TokenName } from './sites.ts';

const OLD: TokenName[] = ['a0', 'b0'];
const NEW: TokenName[] = ['a1', 'b1'];
const first = await record(1, OLD);
const late = await record(3, OLD);
const bare = { activeRegistration: late.activeRegistration };
const onlyForA = await record(3, OLD, { dealtTo: ['a0'] });
const onlyForB = await record(3, OLD, { dealtTo: ['b0'] });
const deletion = await record(3, OLD, { isDeletion: true });
const change = await record(2, NEW);
const oldCode = await record(1, OLD, { method: RECOVERY_CODE });
const newCode = await record(1, NEW, { method: RECOVERY_CODE });

const restored = (absent: TokenName[] = []) => restoredMember('a1', { restored: restoreBy(NEW), absent });

/** @returns the code of the refusal, or whether the record is active afterwards */
async function send(member: LoneMember, proof: Certified, from: string): Promise<string | boolean> {
  const reply =
    from === 'client'
      ? await member.service.ask({ op: 'activate', ...proof })
      : await member.service.teach(proof);
  return reply && 'refused' in reply ? reply.refused : member.holds(proof);
}

describe.each(['client', 'peer'])(
  'after a restore, when a record that is newer than the snapshot arrives from a %s',
  (from) => {
    test.each<[string, Certified[], Certified, TokenName[], true | string]>([
      ['with its copies', [first, oldCode], late, [], true],
      ['without copies', [first], bare, [], 'share-refused'],
      ['with a copy for one spare, while a first token lives', [first], onlyForA, [], true],
      ['the same while that is absent', [first], onlyForA, ['c0'], 'share-refused'],
      ['that only the others can open', [first], onlyForB, [], true],
      ['a deletion', [first], deletion, [], true],
      ['after a change of its slot', [change], late, [], 'stale-generation'],
      ['after a change of another slot', [first, newCode], late, [], 'stale-generation'],
      ['into an empty slot of a changed account', [newCode], late, [], 'stale-generation'],
      ['one that is active already', [late, newCode], bare, [], true],
      ['a further change', [first, newCode], { activeRegistration: change.activeRegistration }, [], true],
    ])('it is accepted or refused as expected in this case: %s', async (_, held, proof, absent, outcome) => {
      const member = await restored(absent);
      await member.hold(...held);
      expect(await send(member, proof, from)).toBe(from === 'client' ? outcome : outcome === true);
      expect(member.driver.deferred.isEmpty).toBe(true);
    });

    test('an empty slot accepts it without share copies only if the sender is a peer', async () => {
      expect(await send(await restored(), bare, from)).toBe(from === 'peer' || 'share-refused');
    });

    test('and this HSM token cannot decrypt its share, it is refused only if the sender is a client', async () => {
      const member = await restored();
      await member.hold(first);
      vi.spyOn(member.parts.token, 'open').mockResolvedValue(false);
      expect(await send(member, late, from)).toBe(from === 'peer' || 'share-refused');
    });

    test('it does not overwrite a change that was made between two restores', async () => {
      const member = await restoredMember('a2', { restored: restoreBy(['a2', 'b2'], 3) });
      await member.hold(change);
      expect(await send(member, deletion, from)).toBe(from === 'client' && 'stale-generation');
    });

    test('and only surviving HSM tokens voted for it, it is accepted with share copies even if the account has changed', async () => {
      const member = await restoredMember('a1', { restored: restoreBy(['a1']), absent: ['c0'] });
      const { activeRegistration, copies } = await record(3, ['b0', 'c0']);
      await member.hold(first, await record(1, ['a1', 'b0'], { method: RECOVERY_CODE }));
      expect(await send(member, { activeRegistration }, from)).toBe(from === 'client' && 'share-refused');
      expect(await send(member, { activeRegistration, copies: copies! }, from)).toBe(true);
    });
  },
);

test('after a restore, a locked record from a peer is accepted without a share', async () => {
  const member = await restored();
  await member.hold(first);
  expect(await send(member, locked(late), 'peer')).toBe(true);
});

test('a forged record is refused as not-certified, which does not reveal whether the account changed after the restore', async () => {
  const member = await restored();
  await member.hold(newCode);
  const forged = {
    activeRegistration: { ...late.activeRegistration, votes: first.activeRegistration.votes },
  };
  await expect(send(member, forged, 'client')).rejects.toMatchObject({ code: 'not-certified' });
});

test('after a restore, a member in quarantine accepts the records that its peers have', async () => {
  const member = await restored();
  await member.hold(first, newCode);
  await member.counters.quarantine();
  expect(await send(member, bare, 'peer')).toBe(true);
});

test('a spare that has not imported the snapshot yet refuses a peer’s record without share copies for an empty slot', async () => {
  const member = await memberOf('a1', { restored: restoreBy(NEW) });
  await member.counters.endQuarantine();
  expect(await send(member, bare, 'peer')).toBe(false);
});

test.each([
  ['client', 'share-refused'],
  ['peer', true],
])(
  'without a restore, a replacement HSM token answers a %s that sends a record without share copies with: %s',
  async (from, outcome) => {
    const member = await memberOf('a1', { absent: ['c0'] });
    await member.counters.endQuarantine();
    await member.hold(first);
    expect(await send(member, bare, from)).toBe(outcome);
  },
);

test.each([
  [true, [], false],
  [true, [oldCode], true],
  [false, [], true],
])(
  'a member defers a peer’s record only while it is rebuilding its database and still lacks the account’s other records (%#)',
  async (isHealing, back, isTaken) => {
    const member = await restored();
    await member.hold(oldCode);
    await member.loseStore();
    await member.hold(...back);
    member.driver.isHealing = isHealing;
    expect([await send(member, late, 'peer'), member.driver.deferred.has(slotOf())]).toEqual([
      isTaken,
      !isTaken,
    ]);
  },
);

describe('a spare HSM token that has just taken over', () => {
  test.each([
    [late, true],
    [bare, false],
    [onlyForB, false],
  ])('defers a peer’s record only if it cannot decrypt the share (%#)', async (proof, isTaken) => {
    const member = await memberOf('a1');
    expect([await send(member, proof, 'peer'), member.driver.deferred.has(slotOf())]).toEqual([
      isTaken,
      !isTaken,
    ]);
    member.driver.isMergingLists = true;
    expect(await send(member, proof, 'peer')).toBe(true);
  });

  test('accepts an account’s record from before the restore even if a later change to the account arrived first', async () => {
    const member = await memberOf('c1', { restored: restoreBy(NEW) });
    for (const proof of [newCode, first]) expect(await send(member, proof, 'peer')).toBe(true);
  });

  test('fetches deferred records from its peers until it has their highest generation, is stopped, or gets no answer', async () => {
    const {
      driver: { deferred },
      parts: { server },
      hold,
    } = await restored();
    const fetch = async (stop = new AbortController().signal) => {
      server.pull.mockClear();
      await deferred.fetch(server, stop);
      return [server.pull.mock.calls.length, deferred.isEmpty];
    };
    for (const generation of [3, 1]) deferred.add(slotOf(), generation);
    deferred.add(slotOf(RECOVERY_CODE), 1);
    await hold(first);
    expect(await fetch(AbortSignal.abort())).toEqual([0, false]);
    server.pull.mockResolvedValue(0);
    expect(await fetch()).toEqual([1, false]);
    await hold(oldCode);
    server.pull.mockImplementation(() => hold(late).then(() => 1));
    expect(await fetch()).toEqual([1, true]);
  });
});

test.each([
  [OLD, 3],
  [NEW, 10],
])('after a restore, a correct guess with the votes of %s leaves %i guesses', async (voters, left) => {
  const { hold, service, driver, counters } = await restored();
  await hold(first);
  await service.teach(success(first, 12, voters));
  await driver.note(slotOf());
  expect(await counters.read(slotOf())).toMatchObject({ cleared: 12, tried: 22 - left });
});

test('attempt numbers that a restore skipped do not count as wrong guesses after a correct guess from before it', async () => {
  const { hold, service, driver, counters } = await restored();
  await hold(first);
  await driver.note(slotOf());
  await service.teach(success(first, 3, OLD));
  const now = await counters.read(slotOf());
  expect([now.tried - now.cleared, skippedIn((await driver.load(slotOf()))!, now)]).toEqual([7, 7]);
});

describe('after a restore, an account deletion that the old HSM tokens voted for', () => {
  async function afterHold(): Promise<LoneMember> {
    const member = await restored();
    await member.hold(first, oldCode);
    await member.driver.restore.tick(true);
    member.clock.ms += HOUR_MS;
    await member.driver.restore.tick(true);
    return member;
  }

  test('is refused from a client once the waiting period after the restore is over, but accepted from a peer', async () => {
    const member = await afterHold();
    expect(await send(member, deletion, 'client')).toBe('stale-generation');
    expect(await send(member, deletion, 'peer')).toBe(true);
    expect(await send(member, await record(5, OLD, { isDeletion: true }), 'client')).toBe(true);
  });

  test('is also refused from a client before a restarted member votes again', async () => {
    const { parts } = await afterHold();
    const driver = new Driver(parts, () => undefined);
    await driver.restore.load();
    expect(await new LateRecords(parts, driver).check(deletion, 'client')).toMatchObject({
      refused: 'stale-generation',
    });
  });

  test('is refused from a client by a node that does not know when that waiting period began', async () => {
    const member = await memberOf('c0', { restored: restoreBy(NEW) });
    await member.counters.readmit(2, true);
    await member.hold(first);
    expect(await send(member, deletion, 'client')).toBe('stale-generation');
  });

  test('is accepted at any time for an empty slot, or if it may be from after the restore', async () => {
    expect(await send(await restored(), deletion, 'client')).toBe(true);
    const member = await memberOf('c0', { restored: restoreBy(['a1']) });
    await member.counters.readmit(2, true);
    await member.hold(first);
    expect(await send(member, await record(3, ['b0', 'c0'], { isDeletion: true }), 'client')).toBe(true);
  });

  test('is the only kind refused as too late: a new passcode or the removal of a recovery code is still accepted', async () => {
    const member = await afterHold();
    const removal = await record(2, OLD, { method: RECOVERY_CODE, isDeletion: true });
    for (const proof of [late, removal]) expect(await send(member, proof, 'client')).toBe(true);
  });
});
