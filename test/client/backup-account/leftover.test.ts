/**
 * Tests accounts in which a replaced key has kept a recovery method, as release 0.8 could leave them, and
 * rotations that cannot empty an older fleet at once.
 */
import './world.ts';
import { describe, expect, test } from 'vitest';
import { generateKey, type UnlockMethod } from '../../../src/client/index.ts';
import { replaceKey } from '../replace-key.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, kindsOf, turnedOn, withLongTimeouts } from './world.ts';

withLongTimeouts();

const accept = ['other-key'] as const;
const urgentOn = async ({ account }: Phone) =>
  (await account.refresh()).alerts.filter(({ isUrgent }) => isUrgent).map(({ kind }) => kind);

/** Creates such an account, and a phone that has only the current key. */
async function withLeftover(kind: 'recovery-code' | 'passkey', isMoved: boolean) {
  const { world, fresh: phone, key: earlier, memory } = await turnedOn(kind);
  const key = generateKey();
  await replaceKey(await world.stranger(), world.newPasscode(), key, earlier);
  if (isMoved) memory.replace();
  phone.restart();
  await phone.account.unlock({ key });
  return { world, phone, earlier, memory };
}

test('the alert about an earlier key’s recovery method advises using that method first, and stops no backup', async () => {
  const { phone } = await withLeftover('recovery-code', false);
  const { alerts, canBackUp } = phone.account.state;
  expect(canBackUp).toBe(true);
  expect(alerts[0]).toMatchObject({
    kind: 'unfinished-rotation',
    isLeftover: true,
    actions: ['reportLostDevice', 'unlock'],
    message: expect.stringMatching(/^An earlier key .* use it first/),
  });
});

describe.for([false, true])('in an account that has moved: %s', (isMoved) => {
  test.for(['code', 'passkey', 'key'])(
    'a rotation asks for confirmation, and keeps the earlier key once the person unlocks with its %s',
    async (way) => {
      const { world, phone, earlier } = await withLeftover(
        way === 'passkey' ? way : 'recovery-code',
        isMoved,
      );
      const passcode = world.newPasscode();
      expect(await phone.account.reportLostDevice(passcode)).toMatchObject({
        kind: 'confirm',
        losses: accept,
      });
      const methods: Record<string, UnlockMethod> = {
        code: { recoveryCode: String(world.codes[0]) },
        passkey: { passkey: true },
        key: { key: earlier },
      };
      expect((await phone.account.unlock(methods[way]!)).kind).toBe('earlier-key');
      expect((await phone.account.reportLostDevice(passcode)).kind).toBe('done');
      expect(await urgentOn(phone)).toEqual([]);
      const key = String(await phone.account.exportKey());
      expect(await (await world.stranger()).earlierKeys(key)).toContain(earlier);
    },
  );
});

test.for(['recovery-code', 'passkey'] as const)(
  'after a move, a rotation with consent removes the %s of an unknown key after the waiting time',
  async (kind) => {
    const { world, phone, earlier, memory } = await withLeftover(kind, true);
    const passcode = world.newPasscode();
    const waiting = { kind: 'wait', untilMs: memory.nowMs + 7 * DAY_MS };
    expect(await phone.account.reportLostDevice(passcode, { accept })).toMatchObject(waiting);
    expect((await phone.account.refresh()).canBackUp).toBe(true);
    expect(await urgentOn(phone)).toEqual(['unfinished-rotation']);
    memory.advance(3 * DAY_MS);
    expect(await phone.account.finishRotation(passcode, { accept })).toMatchObject(waiting);
    expect(await world.wayTo(earlier)).toBeDefined();

    memory.advance(4 * DAY_MS);
    phone.restart();
    expect(await phone.account.finishRotation(passcode, { accept })).toMatchObject({
      kind: 'done',
      ended: [{ kind }],
    });
    expect([await urgentOn(phone), await world.wayTo(earlier)]).toEqual([[], undefined]);
  },
);

test('entering an old recovery code during the waiting time lets the rotation finish at once, and keeps that code’s key', async () => {
  const { world, phone, earlier } = await withLeftover('recovery-code', true);
  const passcode = world.newPasscode();
  await phone.account.reportLostDevice(passcode, { accept });
  await phone.account.unlock({ recoveryCode: String(world.codes[0]) });
  expect((await phone.account.finishRotation(passcode)).kind).toBe('done');
  expect(await urgentOn(phone)).toEqual([]);
  const key = String(await phone.account.exportKey());
  expect(await (await world.stranger()).earlierKeys(key)).toContain(earlier);
});

test('a rotation is not done while an older fleet does not answer', async () => {
  const { world, phone, memory } = await turnedOn();
  const { nodes } = (await world.stranger()).fleet;
  memory.replace();
  phone.restart();
  await phone.account.refresh();
  phone.cannotReach = (url) => nodes.some((node) => url.startsWith(node.url));
  const passcode = world.newPasscode();
  expect((await phone.account.reportLostDevice(passcode)).kind).toBe('unavailable');
  expect(kindsOf(await phone.account.refresh())).toContain('unfinished-rotation');
  phone.cannotReach = () => false;
  expect((await phone.account.finishRotation(passcode)).kind).toBe('done');
  expect(await urgentOn(phone)).toEqual([]);
});
