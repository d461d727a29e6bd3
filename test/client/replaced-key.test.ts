/**
 * Tests that `store` changes no key, and that the client never lets a replaced key act at once. Nodes obey such a
 * key while it has a recovery method.
 */
import './fast-crypto.ts';
import { describe, expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { SoftwareAuthenticator } from './authenticator.ts';
import { DAY_MS, NEW_PIN, PIN, WRONG } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';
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
  await replaceKey(phone, NEW_PIN, key, oldKey);
  return { fleet, phone, tablet: await fleet.connect('dana') };
}

const CALLS: Record<string, (tablet: Vault) => Promise<unknown>> = {
  delete: (tablet) => tablet.account.delete({ owners: [owner] }),
  remove: async (tablet) => tablet.account.remove((await tablet.account.methods())[0]!, owner),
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
});

describe.for([{}, { replace: true }, { replace: true, owner }])(
  'store refuses another key (%#)',
  (options) => {
    const refusal = { code: 'not-allowed', message: expect.stringMatching(/rotate.*startOver/) };

    test.for(['a passcode', 'a passcode and a code', 'only a code'])('if the account has %s', async (has) => {
      const vault = await new MemoryFleet().connect('dana');
      await vault.store(PIN, oldKey);
      if (has !== 'a passcode') await vault.addRecoveryCode(oldKey);
      if (has === 'only a code') await vault.account.remove((await vault.account.methods())[0]!, oldKey);
      const before = await vault.account.methods();
      await expect(vault.store(NEW_PIN, key, options)).rejects.toMatchObject(refusal);
      expect([await vault.account.methods(), await vault.announced()]).toEqual([before, []]);
    });

    test('even if that key still has a recovery method in the account', async () => {
      const { tablet } = await account();
      await expect(tablet.store(PIN, oldKey, options)).rejects.toMatchObject(refusal);
      expect([await tablet.checkKey(key), await tablet.announced()]).toEqual(['current', []]);
    });

    test('in a new fleet while the account is in a retiring one', async () => {
      const fleet = new MemoryFleet();
      await (await fleet.connect('dana')).store(PIN, oldKey);
      fleet.replace();
      const vault = await fleet.connect('dana', { fleet: 'active' });
      await expect(vault.store(NEW_PIN, key, options)).rejects.toMatchObject({ code: 'held-elsewhere' });
    });
  },
);

test('a reset can install a key that the person has, even one that has kept a method', async () => {
  const { fleet, tablet } = await account();
  await tablet.startOver();
  fleet.advance(7 * DAY_MS);
  await expect(tablet.finishStartOver(PIN, oldKey)).rejects.toMatchObject({ code: 'cooling-off' });
  fleet.advance(7 * DAY_MS);
  await tablet.finishStartOver(PIN, oldKey);
  expect([await tablet.checkKey(oldKey), await tablet.residualAccess(oldKey)]).toEqual(['current', []]);
});

test('addPasskey refuses a replaced key', async () => {
  const { tablet } = await account();
  const adding = tablet.addPasskey(oldKey, { ...PASSKEY, authenticators: new SoftwareAuthenticator() });
  await expect(adding).rejects.toMatchObject({ code: 'not-allowed' });
});

test("store with replace switches at once to a key that still has a recovery method, if the passcode's record is lost", async () => {
  const nodes = watchNodes();
  const { tablet } = await account();
  for (const { records } of nodes()) records.delete(clientOf(tablet).slot(PASSCODE));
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
    await replaceKey(phone, NEW_PIN, key, oldKey);
    await tablet.account[call]();
    expect(await phone.account.methods()).toHaveLength(3);
  },
);

test('resume finishes a deletion whose waiting time is over, even if an unrelated key approved it', async () => {
  const { fleet, tablet } = await account();
  await clientOf(tablet).remove(PASSCODE, { owner: generateKey() });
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
