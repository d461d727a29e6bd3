/**
 * Eight days later, today's code finishes the changes that each release announced (writers/announcements-program.ts).
 * One call must be enough for each: code that did not find the saved change would announce a new one, and wait again.
 *
 * @needs clock
 */
import '../client/fast-signatures.ts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { useCheapKdf } from '../cheap-kdf.ts';
import { isSince, releasesSince } from './releases.ts';
import { newDevice, recoveredKey, storedDevice } from './stored-devices.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { keyOf, PASSCODES, SEED } from './stored-secrets.ts';

const DAY_SECONDS = 86_400;

useCheapKdf();

describe.each(releasesSince('0.7'))('changes that were announced with $version', ({ version }) => {
  let stored: StoredFleet;
  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'announcements', waitedSeconds: 8 * DAY_SECONDS });
    await stored.start(['accounts', ...NODES]);
  });
  afterAll(() => stored?.remove());

  const keptFor = (user: string) => stored.readJson('kept.json')[user];
  const tabletOf = (user: string) => storedDevice(stored, user, `devices/${user}-tablet`);
  const methodsOf = async (user: string) => (await newDevice(stored, user)).account.methods();

  async function expectIntact(user: string): Promise<void> {
    const phone = await storedDevice(stored, user);
    expect(await phone.checkKey(keyOf(user))).toBe('current');
    expect(await phone.recoverWithCode(keptFor(user).code)).toMatchObject({ key: keyOf(user) });
    expect(await phone.secrets(keyOf(user))).toEqual(new Map([['seed', SEED]]));
  }

  describe('an announced reset of the account', () => {
    test('keeps its date, and leaves only the new passcode', async () => {
      const user = 'start-over';
      const tablet = await tabletOf(user);
      expect(await tablet.pendingStartOver()).toMatchObject({ untilMs: keptFor(user).untilMs });
      expect(await tablet.account.resume()).toEqual([]);
      await expectIntact(user);

      await tablet.finishStartOver(PASSCODES.second, keyOf(user, 1));
      expect(await tablet.pendingStartOver()).toBeUndefined();
      expect(await recoveredKey(stored, user, PASSCODES.second)).toBe(keyOf(user, 1));
      expect(await methodsOf(user)).toMatchObject([{ method: { kind: 'passcode' } }]);
    });

    test('ends when the owner cancels it', { tags: 'long' }, async () => {
      const user = 'start-over-cancelled';
      expect(await (await storedDevice(stored, user)).cancel(keyOf(user))).toBeGreaterThan(0);
      const tablet = await tabletOf(user);
      expect(await tablet.pendingStartOver()).toBeUndefined();
      await expect(tablet.finishStartOver(PASSCODES.second, keyOf(user, 1))).rejects.toMatchObject({
        code: 'cancelled',
      });
      await expectIntact(user);
    });

    test("is finished by the CLI, in the home that the release's CLI used", { tags: 'long' }, async () => {
      await stored.succeeds('passcode start-over --finish --yes --home alice.new --passcode-fd 3', [
        PASSCODES.second,
      ]);
      expect(await recoveredKey(stored, 'alice', PASSCODES.second)).toMatch(/^[0-9a-f]{64}$/);
    });
  });

  describe("a backend's handle for a deletion", () => {
    const finish = async (user: string) =>
      (await newDevice(stored, user)).account.finishDeletion(keptFor(user).handle);

    test('deletes the account', async () => {
      expect(await finish('handle')).toMatchObject({ kind: 'done' });
      expect(await methodsOf('handle')).toEqual([]);
    });

    test('reports the 22 days that remain of a longer waiting time, and deletes nothing', {
      tags: 'long',
    }, async () => {
      expect(await finish('handle-waiting')).toMatchObject({
        kind: 'waiting',
        secondsLeft: expect.toSatisfy((seconds) => Math.round(seconds / DAY_SECONDS) === 22),
      });
      await expectIntact('handle-waiting');
    });
  });

  test('a deletion announced with only the login is finished by calling `delete` again', async () => {
    const deletions = await (await tabletOf('delete')).account.delete();
    expect(deletions.map(({ secondsLeft }) => secondsLeft)).toEqual([undefined, undefined, undefined]);
    expect(await methodsOf('delete')).toEqual([]);
  });

  // Later releases change a key only by a rotation or a reset.
  if (isSince(version, '0.9')) return;

  describe('a replacement of the key', () => {
    test('is finished by the same call', async () => {
      const user = 'replace';
      await (await tabletOf(user)).store(PASSCODES.second, keyOf(user, 1), { replace: true });
      expect(await recoveredKey(stored, user, PASSCODES.second)).toBe(keyOf(user, 1));
    });

    test('is finished by `resume`', { tags: 'long' }, async () => {
      const user = 'replace-resumed';
      expect(await (await tabletOf(user)).account.resume()).toMatchObject([
        { method: { kind: 'passcode' }, outcome: { kind: 'deposited' } },
      ]);
      expect(await recoveredKey(stored, user, PASSCODES.second)).toBe(keyOf(user, 1));
    });
  });
});
