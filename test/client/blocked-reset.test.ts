/** Tests that the open votes of an interrupted change block no reset or deletion of an account with two keys. */
import './fast-crypto.ts';
import { describe, expect, test } from 'vitest';
import { RECOVERY_CODE } from '#protocol/registration';
import { type Deposited, generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { requireDeposited } from '../../src/client/vault/account.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { stride } from '../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';

const WEEK_MS = 7 * DAY_MS;
const [oldKey, newKey, lastKey] = [generateKey(), generateKey(), generateKey()];

async function withCode(): Promise<MemoryFleet> {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, oldKey);
  await phone.addRecoveryCode(oldKey);
  return fleet;
}

/** Makes an account whose passcode opens the new key, and whose recovery code opens the old one. */
async function withTwoKeys(): Promise<MemoryFleet> {
  const fleet = await withCode();
  await replaceKey(await fleet.connect('dana'), NEW_PIN, newKey, oldKey);
  return fleet;
}

/** Resets the account on a new device. It may take two waiting times, and never less than one. */
async function expectResetWorks(fleet: MemoryFleet): Promise<void> {
  const stranger = await fleet.connect('dana');
  const finish = () => stranger.finishStartOver(PIN, lastKey);
  const { methods } = await stranger.account.read();
  expect(await stranger.startOver()).toMatchObject({ untilMs: fleet.nowMs + WEEK_MS });
  fleet.advance(WEEK_MS - 1000);
  await expect(finish()).rejects.toMatchObject({ code: 'cooling-off' });
  expect(await stranger.account.read()).toMatchObject({ methods });
  fleet.advance(1000);
  await finish().catch((error) => {
    expect(error).toMatchObject({ code: 'cooling-off' });
    fleet.advance(WEEK_MS);
    return finish();
  });
  expect(await stranger.checkKey(lastKey)).toBe('current');
  expect(await stranger.account.read()).toMatchObject({ otherOwners: [], hasRecoveryCode: false });
}

const CHANGES: Readonly<Record<string, (vault: Vault) => Promise<unknown>>> = {
  "the removal of the old key's method": (vault) => clientOf(vault).remove(RECOVERY_CODE, { owner: newKey }),
  'a new passcode': (vault) => vault.store(PIN, newKey),
  'the first secret': (vault) => vault.setSecret(newKey, 'seed', Uint8Array.of(1)),
};

describe.each(Object.entries(CHANGES))('after %s was interrupted', (_, change) => {
  const interrupt = (fleet: MemoryFleet) =>
    interruptedChange(fleet, async (vault) => {
      const result = (await change(vault)) as Deposited | undefined;
      if (result?.kind !== undefined) requireDeposited(result);
    });

  test('a reset works', async () => {
    const fleet = await withTwoKeys();
    await interrupt(fleet);
    await expectResetWorks(fleet);
  });

  test('an earlier reset has ended, and a new one works', async () => {
    const fleet = await withTwoKeys();
    const stranger = await fleet.connect('dana');
    await stranger.startOver();
    await interrupt(fleet);
    expect(await stranger.pendingStartOver()).toBeUndefined();
    await expectResetWorks(fleet);
  });

  test('the owner can cancel a deletion by the backend, and another one works', async () => {
    const fleet = await withTwoKeys();
    await interrupt(fleet);
    const { account } = await fleet.connect('dana');
    await account.announceDeletion('first');
    await (await fleet.connect('dana')).cancel(newKey);
    fleet.advance(WEEK_MS);
    expect(await account.announceDeletion('first')).toMatchObject({ kind: 'cancelled' });
    const { handle } = (await account.announceDeletion('second')) as { handle: string };
    fleet.advance(WEEK_MS);
    expect(await account.finishDeletion(handle)).toMatchObject({ kind: 'waiting' });
    fleet.advance(WEEK_MS);
    expect(await account.finishDeletion(handle)).toEqual({ kind: 'done' });
  });
});

test('a reset works wherever a rotation was interrupted', { timeout: 300_000 }, async () => {
  for (let writesLeft = 0, at = 0; writesLeft <= 0; at += stride(2)) {
    const fleet = await withCode();
    await (await fleet.connect('dana')).setSecret(oldKey, 'seed', Uint8Array.of(1));
    const { fetch } = fleet.optionsFor('dana');
    // An odd number of writes leaves votes that are not activated.
    writesLeft = at + 1;
    const phone = await fleet.connect('dana', {
      fetch: (url, init) =>
        writesLeft < 0 || (/register$|activate$/.test(url) && --writesLeft < 0)
          ? Promise.reject(new TypeError('offline'))
          : fetch(url, init),
    });
    await phone.rotate(oldKey, NEW_PIN, { newKey }).catch(() => undefined);
    await expectResetWorks(fleet);
  }
});
