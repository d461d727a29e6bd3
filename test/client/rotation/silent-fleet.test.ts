/**
 * Tests that calls do what they can while a retiring fleet is unavailable, and report that fleet. A later
 * move undoes no removal.
 */
import '../fast-crypto.ts';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { generateKey, type Vault } from '../../../src/client/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { NEW_PIN } from '../device.ts';
import { replaceKey } from '../replace-key.ts';
import {
  addPasskey,
  attempt,
  connectThrough,
  fullAccount,
  offline,
  plainAccount,
  refused,
  secret,
  silencing,
} from './account.ts';

/** Creates an account that is fully copied to the new fleet, with nothing deleted in the old one. */
async function halfMoved() {
  const { vault: old, ...account } = await fullAccount();
  const { fleet, key, device } = account;
  fleet.replace();
  await expect((await device()).move(key, { beforeDeletion: offline })).rejects.toThrow('offline');
  const unreached = new Set<string>();
  const vault = await connectThrough(fleet, silencing(old), { onUnreached: (id) => unreached.add(id) });
  async function reported<T>(call: () => Promise<T>): Promise<T> {
    unreached.clear();
    const result = await call();
    expect([...unreached]).toEqual([clientOf(old).fleet]);
    return result;
  }
  return { ...account, old, vault, reported, owner: ownerOf(secret(key)) };
}

const methodOf = async ({ account }: Vault, kind: string) =>
  (await account.methods()).find(({ method }) => method.kind === kind)!;

test('announced(), cancel() and earlierKeys() work while the retiring fleet is unavailable, and report the outage', async () => {
  const { vault, key, device, reported } = await halfMoved();
  await attempt(replaceKey(await device(), NEW_PIN, generateKey()));
  expect(await reported(() => vault.announced())).toHaveLength(1);
  expect(await reported(() => vault.cancel(key))).toBe(1);
  expect(await reported(() => vault.announced())).toEqual([]);
  expect(await reported(() => vault.earlierKeys(key))).toEqual([]);
  await expect(vault.earlierKeys(generateKey())).rejects.toMatchObject(refused('no-quorum'));
});

test.each(['removed', 'replaced'])(
  'a later move revokes a recovery code that was %s, and a removed contact, if the person agrees',
  async (how) => {
    const { vault, old, key, owner, code, contact, device, reported } = await halfMoved();
    const method = await methodOf(vault, 'recovery-code');
    await reported<unknown>(() =>
      how === 'removed' ? vault.account.remove(method, owner) : vault.addRecoveryCode(key),
    );
    await reported(() => vault.removeContact(key, 'Bob'));
    const later = await device();
    const { superseded } = await later.move(key);
    expect(superseded).toMatchObject([{ kind: 'recovery-code' }, { name: 'Bob' }]);
    const { ended, left } = await later.move(key, { endSuperseded: true });
    expect(ended).toEqual(superseded);
    expect([left, await clientOf(old).activeMethods()]).toEqual([[], []]);
    expect((await later.recoverWithCode(code)).kind).not.toBe('opened');
    expect(await later.recoverWithContacts([contact])).toEqual({ kind: 'nothing' });
  },
);

test('repeating the removal of the last contact also revokes that contact in the old fleet', async () => {
  const { vault, old, key, contact, device } = await halfMoved();
  for (const one of [vault, await device()]) await one.removeContact(key, 'Bob');
  expect(await old.recoverWithContacts([contact])).toEqual({ kind: 'nothing' });
});

test.each([false, true])(
  'move does not copy a removed passkey again (its slot is reused: %s)',
  async (isReused) => {
    const { vault, old, key, owner, device, reported } = await halfMoved();
    const passkey = await methodOf(vault, 'passkey');
    await reported(() => vault.account.remove(passkey, owner));
    await expect(vault.account.remove(passkey, owner)).rejects.toMatchObject(refused('no-quorum'));
    if (isReused) await addPasskey(vault, key, 'laptop', new SoftwareAuthenticator());
    const later = await device();
    expect(await later.move(key)).toMatchObject({ left: [{ kind: 'passkey', name: 'phone' }] });
    await later.account.remove(passkey, owner);
    expect(await clientOf(old).activeMethods()).toEqual([]);
  },
);

test("announced() throws instead of returning an empty list if the account's fleet is unavailable", async () => {
  const { fleet } = await plainAccount();
  const vault = await connectThrough(fleet, offline);
  await expect(vault.announced()).rejects.toMatchObject(refused('no-quorum'));
});

test('the new key can cancel changes in a fleet that its rotation did not reach', async () => {
  const { vault, old, key: first, contact, device } = await halfMoved();
  const { key } = await vault.rotate(first, NEW_PIN);
  await old.recoverWithContacts([contact]);
  const later = await device();
  expect(await later.account.cancel(ownerOf(secret(key)))).toMatchObject([{ outcome: 'skipped' }]);
  expect(await later.cancel(key)).toBe(1);
  expect(await old.recoverWithContacts([contact])).toEqual({ kind: 'cancelled' });
});

test('cancel stops every change that it can, and reports those that are pending under an unknown key', async () => {
  const { vault, old, key: first, owner, contact, device } = await halfMoved();
  const key = generateKey();
  await replaceKey(vault, NEW_PIN, key, owner);
  await old.recoverWithContacts([contact]);
  await attempt(replaceKey(await device(), NEW_PIN, generateKey()));
  const later = await device();
  const skipped: unknown[] = [];
  expect(await later.cancel(key, { onSkipped: (one) => skipped.push(one) })).toBe(1);
  expect(skipped).toMatchObject([{ method: { kind: 'contacts' }, fleet: clientOf(old).fleet }]);
  await expect(later.cancel(generateKey())).rejects.toMatchObject(refused('not-allowed'));
  expect(await later.cancel(first)).toBe(1);
  expect(await later.announced()).toEqual([]);
});

test('health() does not call a retiring fleet’s key current while an active fleet that may have a later one is down', async () => {
  const { fleet, key } = await plainAccount();
  fleet.replace();
  const second = await fleet.connect('bob');
  fleet.replace();
  const third = await fleet.connect('bob');
  const { entry, ...others } = fleet.optionsFor('alice').profile as { entry: string; tenant: string };
  const twoActive = { ...others, entry: entry.replace('"retiring"', '"active"') };
  let isDown = false;
  const { account } = await connectThrough(fleet, (request) => isDown && silencing(third)(request), {
    profile: twoActive,
    fleet: clientOf(second).fleet,
  });
  expect((await account.health(key)).access.kind).toBe('passcode');
  isDown = true;
  await expect(account.health(key)).rejects.toMatchObject(refused('no-quorum'));
});
