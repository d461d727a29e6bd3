/** Invariant 1 on real processes: ten guesses, whatever happens to the fleet meanwhile. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE, RECOVERY_CODE, UNLIMITED_GUESSES } from '#protocol/registration';
import type { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { sample, stride } from '../sweep.ts';
import { QUICK, TestFleet } from './fleet.ts';

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.up(5);
});
afterEach(() => fleet.thaw(1, 2, 3, 4, 5));
afterAll(() => fleet?.down());

const RIGHT = normalisePasscode('271828');
const wrong = (i: number) => normalisePasscode(String(100_000 + i));

async function protect(user: string): Promise<Uint8Array> {
  const key = systemRandom(32);
  const done = await (await fleet.device(user)).deposit(PASSCODE, new Secret(key), RIGHT, QUICK);
  expect(done).toMatchObject({ kind: 'deposited', generation: 1 });
  return key;
}

/** @param first the node of the first guess, from 0 @returns how many guesses got an answer */
async function guess(user: string, from: number, count: number, first = 0): Promise<number> {
  const outcomes = await Promise.all(
    Array.from({ length: count }, async (_, i) => {
      const device = await fleet.device(user, first + i);
      return device.recover(PASSCODE, wrong(from + i)).catch(() => undefined);
    }),
  );
  expect(outcomes.some((outcome) => outcome?.kind === 'opened')).toBe(false);
  return outcomes.filter((outcome) => outcome?.kind === 'wrong').length;
}

/** Guesses one by one until the fleet answers no more. @returns how many guesses got an answer */
async function exhaust(user: string, from: number): Promise<number> {
  let answered = 0;
  for (let i = 0, refused = 0; i < 15 && refused < 3; i += 1) {
    const one = await guess(user, from + i, 1, i);
    answered += one;
    refused = one === 0 ? refused + 1 : 0;
  }
  return answered;
}

/** Waits until the last guess is settled. Until then it may have been right. */
const locks = (device: VaultClient) =>
  expect
    .poll(async () => (await device.recover(PASSCODE, RIGHT)).kind, { timeout: 60_000, interval: 1_000 })
    .toBe('locked');

describe('the limit of ten guesses', () => {
  it.each(sample([25], [100]))('holds for %i simultaneous guesses through all nodes', async (count) => {
    const user = `simultaneous-${count}`;
    await protect(user);
    const answered = await guess(user, 0, count);
    expect(answered).toBeGreaterThan(0);
    expect(answered).toBeLessThanOrEqual(10);
    expect(answered + (await exhaust(user, 200))).toBeLessThanOrEqual(10);
    await locks(await fleet.device(user));
  });

  it('starts again after a correct guess', async () => {
    const key = await protect('refill');
    for (let i = 0; i < 9; i += 1) expect(await guess('refill', i, 1)).toBe(1);
    const recovered = await (await fleet.device('refill', 3)).recover(PASSCODE, RIGHT);
    expect(recovered).toMatchObject({ kind: 'opened', confirmed: true, liars: [] });
    expect(recovered.kind === 'opened' && recovered.opened.secret).toEqual(key);
    for (let i = 0; i < 9; i += 1) expect(await guess('refill', 20 + i, 1)).toBe(1);
    expect(await (await fleet.device('refill', 1)).recover(PASSCODE, RIGHT)).toMatchObject({
      kind: 'opened',
    });
  });

  it('holds when stores and tokens are rolled back meanwhile', async () => {
    await protect('rollback');
    let answered = await guess('rollback', 0, 3);
    await fleet.stop(1, 2);
    const old = [1, 2].flatMap((node) => [fleet.snapshot(node, 'tokens'), fleet.snapshot(node, 'data')]);
    await fleet.start(1, 2);
    for (let i = 0; i < 5; i += 1) answered += await guess('rollback', 10 + i, 1);
    await fleet.kill(1, 2);
    for (const rollBack of old) rollBack();
    await fleet.start(1, 2);
    answered += await exhaust('rollback', 20);
    expect(answered).toBeLessThanOrEqual(10);
    expect(answered).toBeGreaterThanOrEqual(8);
    await locks(await fleet.device('rollback'));
  });

  it('holds when an attacker guesses at different sets of three of the five nodes', async () => {
    await protect('subsets');
    const all = [1, 2, 3, 4, 5];
    const subsets = all.flatMap((a) =>
      all.filter((b) => b > a).map((b) => all.filter((node) => node !== a && node !== b)),
    );
    expect(subsets).toHaveLength(10);
    let answered = 0;
    for (const [i, nodes] of subsets.entries()) {
      if (i % stride(2) !== 0) continue;
      fleet.freeze(...all.filter((node) => !nodes.includes(node)));
      for (let n = 0; n < 3; n += 1) {
        const device = await fleet.device('subsets', (nodes[n] ?? 1) - 1);
        const outcome = await device.recover(PASSCODE, wrong(3 * i + n)).catch(() => undefined);
        expect(outcome?.kind).not.toBe('opened');
        if (outcome?.kind === 'wrong') answered += 1;
      }
      fleet.thaw(...all);
    }
    expect(answered).toBeGreaterThan(0);
    expect(answered + (await exhaust('subsets', 100))).toBeLessThanOrEqual(10);
    await locks(await fleet.device('subsets'));
  });
});

describe('somebody with a login', () => {
  it('can lock the passcode but not the recovery code, which still works however often they guessed at it', async () => {
    const key = await protect('login');
    const code = normalisePasscode('7QZ4K M2XWP 9RTVB');
    const policy = { ...QUICK.policy, guesses: UNLIMITED_GUESSES };
    const owner = await fleet.device('login');
    expect(await owner.deposit(RECOVERY_CODE, new Secret(key), code, { ...QUICK, policy })).toMatchObject({
      kind: 'deposited',
    });
    for (let i = 0; i < 11; i += 1) {
      await guess('login', i, 1);
      expect(await (await fleet.device('login', i)).recover(RECOVERY_CODE, wrong(i))).toMatchObject({
        kind: 'wrong',
      });
    }
    await locks(owner);
    const recovered = await owner.recover(RECOVERY_CODE, code);
    expect(recovered.kind === 'opened' && recovered.opened.secret).toEqual(key);
    // The owner sees the thief's guesses, and still holds what is active.
    const { events } = await owner.events(PASSCODE);
    expect(
      events.filter(({ kind }) => kind === 'guess').reduce((sum, { count }) => sum + count, 0),
    ).toBeGreaterThanOrEqual(20);
  });
});
