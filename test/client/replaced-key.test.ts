/**
 * Tests that the client lets a replaced key act at once only on request. Nodes obey such a key while it has a
 * recovery method.
 */
import './fast-signatures.ts';
import { describe, expect, test } from 'vitest';
import {
  generateKey,
  ownerOf,
  PASSCODE,
  type ReplacedKeyOptions,
  type Vault,
} from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/testing/index.ts';
import { SoftwareAuthenticator } from './authenticator.ts';
import { DAY_MS, NEW_PIN, PIN, WRONG } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { secret } from './rotation/account.ts';
import { PASSKEY } from './vault-cases.ts';
import { watchNodes } from './watch-nodes.ts';

const [oldKey, key] = [generateKey(), generateKey()];
const owner = ownerOf(secret(oldKey));

async function account() {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, oldKey);
  await phone.addRecoveryCode(oldKey);
  await phone.store(NEW_PIN, key, { replace: oldKey });
  return { fleet, phone, tablet: await fleet.connect('dana') };
}

const CALLS: Record<string, (tablet: Vault, options?: ReplacedKeyOptions) => Promise<unknown>> = {
  'store with the old key': (tablet, options) => tablet.store(PIN, oldKey, { replace: true, ...options }),
  'store with its owner key': (tablet, options) =>
    tablet.store(PIN, generateKey(), { replace: true, owner, ...options }),
  delete: (tablet, options) => tablet.account.delete({ owners: [owner], ...options }),
  remove: async (tablet, options) =>
    tablet.account.remove((await tablet.account.methods())[0]!, owner, options),
};

describe.each(Object.entries(CALLS))('%s with a replaced key', (_, call) => {
  const tolerating = (work: Promise<unknown>) => work.catch(({ code }) => expect(code).toBe('cooling-off'));

  test.for(['open', 'locked'])('is announced and waits while the passcode is %s', async (state) => {
    const { fleet, phone, tablet } = await account();
    for (let guess = 0; guess < 10 && state === 'locked'; guess += 1) await phone.recover(WRONG);
    fleet.advance(DAY_MS);
    await tolerating(call(tablet));
    expect(await phone.checkKey(key)).toBe('current');
    expect(await phone.announced()).toContainEqual(expect.objectContaining({ method: PASSCODE }));
  });

  test('acts at once with `allowReplacedKey`', async () => {
    const { phone, tablet } = await account();
    await call(tablet, { allowReplacedKey: true });
    expect(await phone.checkKey(key)).not.toBe('current');
  });
});

test('a replacement that was announced with the old key takes effect after its waiting time', async () => {
  const { fleet, tablet } = await account();
  await expect(tablet.store(PIN, oldKey, { replace: true })).rejects.toMatchObject({ code: 'cooling-off' });
  fleet.advance(7 * DAY_MS);
  await tablet.store(PIN, oldKey, { replace: true });
  expect(await tablet.checkKey(oldKey)).toBe('current');
});

test('addPasskey refuses a replaced key', async () => {
  const { tablet } = await account();
  const adding = tablet.addPasskey(oldKey, { ...PASSKEY, authenticators: new SoftwareAuthenticator() });
  await expect(adding).rejects.toMatchObject({ code: 'not-allowed' });
});

test("store with replace works at once for another key of the account if the passcode's record is lost", async () => {
  const nodes = watchNodes();
  const { tablet } = await account();
  for (const { records } of nodes()) records.delete(tablet.client.slot(PASSCODE));
  await tablet.store(PIN, oldKey, { replace: true });
  expect(await tablet.checkKey(oldKey)).toBe('current');
});

test('store refuses the old key in a new fleet while the retiring one has a newer passcode', async () => {
  const { fleet } = await account();
  fleet.replace();
  const tablet = await fleet.connect('dana', { fleet: 'active' });
  await expect(tablet.store(PIN, oldKey)).rejects.toMatchObject({ code: 'held-elsewhere' });
  expect(await tablet.checkKey(key)).toBe('current');
});

test('delete with the current key does not wait for a deletion that this device announced without it', async () => {
  const { tablet } = await account();
  await tablet.account.delete();
  await tablet.delete(key);
  expect(await tablet.account.methods()).toEqual([]);
});

test.for(['resume', 'delete'] as const)(
  '%s deletes nothing with an approval that was saved before the key was replaced',
  async (call) => {
    const fleet = new MemoryFleet();
    const phone = await fleet.connect('dana');
    await phone.store(PIN, oldKey);
    await phone.addRecoveryCode(oldKey);
    await phone.addPasskey(oldKey, { ...PASSKEY, authenticators: new SoftwareAuthenticator() });
    const tablet = await interruptedChange(fleet, (vault) => vault.delete(oldKey), 'register');
    await phone.store(NEW_PIN, key, { replace: oldKey });
    await tablet.account[call]();
    expect(await phone.account.methods()).toHaveLength(3);
  },
);

test('resume finishes a deletion whose waiting time is over, even if an unrelated key approved it', async () => {
  const { fleet, tablet } = await account();
  await tablet.account.delete({ owners: [ownerOf(secret(generateKey()))], allowReplacedKey: true });
  fleet.advance(7 * DAY_MS);
  expect((await tablet.account.resume())[0]).toMatchObject({ outcome: { kind: 'deposited' } });
});

test('delete refuses an unrelated backup key, even if the account has no passcode', async () => {
  const { phone, tablet } = await account();
  await phone.account.remove((await phone.account.methods())[0]!, ownerOf(secret(key)));
  await expect(tablet.delete(generateKey())).rejects.toMatchObject({ code: 'not-allowed' });
  expect(await phone.announced()).toEqual([]);
});

test('the current key removes a method in a retiring fleet while the new fleet is down', async () => {
  const { fleet } = await account();
  fleet.replace();
  const { account: manager } = await fleet.connect('dana');
  const [, code] = await manager.methods();
  fleet.stop(1, 2, 3);
  await manager.remove(code!, ownerOf(secret(key)));
  expect(await manager.methods()).toHaveLength(1);
});
