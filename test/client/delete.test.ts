/**
 * Tests that an interrupted change neither blocks a deletion with the key, nor adds a method to the empty
 * account.
 */
import './fast-crypto.ts';
import { describe, expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { choosePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { isLong } from '../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';
import { trustStaff } from './reset-order.ts';
import { secret } from './rotation/account.ts';
import { fillToken, watchNodes } from './watch-nodes.ts';

const [oldKey, key] = [generateKey(), generateKey()];

const CHANGES = {
  passcode: (vault: Vault) => vault.store(NEW_PIN, key),
  code: (vault: Vault) => vault.addRecoveryCode(key),
  secret: (vault: Vault) => vault.setSecret(key, 'seed', Uint8Array.of(1)),
};
const DELETIONS = {
  key: (vault: Vault) => vault.delete(key),
  'owner key': (vault: Vault) => vault.account.delete({ owners: [ownerOf(secret(key))] }),
};

/**
 * Creates an account.
 * @param keys with two, a replaced key still has its recovery code
 */
async function account(keys: number): Promise<MemoryFleet> {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, keys === 1 ? key : oldKey);
  if (keys === 1) return fleet;
  await phone.addRecoveryCode(oldKey);
  await replaceKey(phone, PIN, key, oldKey);
  return fleet;
}

type Case = [keyof typeof CHANGES, number, keyof typeof DELETIONS, 'active' | 'retiring'];
const ALL = Object.keys(CHANGES).flatMap((change) =>
  [1, 2].flatMap((keys) =>
    Object.keys(DELETIONS).flatMap((by) =>
      ['active', 'retiring'].map((state) => [change, keys, by, state] as Case),
    ),
  ),
);
const FIRST: Case[] = [
  ['code', 1, 'key', 'active'],
  ['passcode', 2, 'owner key', 'active'],
  ['secret', 2, 'key', 'retiring'],
];

test.each(isLong ? ALL : FIRST)(
  'an interrupted change of the %s does not survive a deletion (%i keys, by the %s, fleet is %s)',
  async (change, keys, by, state) => {
    const fleet = await account(keys);
    const interrupted = await interruptedChange(fleet, CHANGES[change]);
    if (state === 'retiring') fleet.replace();
    const tablet = await fleet.connect('dana', { fleet: 'active' });
    await DELETIONS[by](tablet);
    await interrupted.account.resume();
    expect(await tablet.account.methods()).toEqual([]);
  },
);

test('resume reports once that a deletion has superseded the interrupted change', async () => {
  const fleet = await account(1);
  const interrupted = await interruptedChange(fleet, CHANGES.code);
  await (await fleet.connect('dana')).delete(key);
  expect(await interrupted.account.resume()).toMatchObject([
    { method: RECOVERY_CODE, outcome: { kind: 'superseded' } },
  ]);
  expect(await interrupted.account.resume()).toEqual([]);
});

test("resume finishes an account's first store() call after an interruption", async () => {
  const interrupted = await interruptedChange(new MemoryFleet(), CHANGES.passcode);
  await interrupted.account.resume();
  expect(await clientOf(interrupted).holds(PASSCODE)).toBe('registration');
});

test('resume does not treat an account whose passcode record is lost as empty', async () => {
  const nodes = watchNodes();
  const fleet = await account(1);
  const interrupted = await interruptedChange(fleet, CHANGES.code);
  await CHANGES.passcode(await fleet.connect('dana'));
  for (const { records } of nodes()) records.delete(clientOf(interrupted).slot(PASSCODE));
  expect((await interrupted.account.resume()).map(({ outcome }) => outcome.kind)).not.toContain('superseded');
});

describe.each([1, 2, 3])('if node %i has missed a change, and the next node is down', (number) => {
  const next = (number % 3) + 1;

  async function missed(change: () => Promise<unknown>, fleet: MemoryFleet): Promise<void> {
    const nodes = watchNodes();
    await (await fleet.connect('dana')).status();
    fleet.stop(number);
    await change();
    // Unlike `fleet.start`, this does not let it catch up.
    for (const node of nodes()) node.isUp = true;
    fleet.stop(next);
  }

  test('delete never succeeds while leaving the new recovery code behind', async () => {
    const fleet = await account(1);
    const phone = await fleet.connect('dana');
    await missed(() => CHANGES.code(phone), fleet);
    const tablet = await fleet.connect('dana');
    const failure = await tablet.delete(key).catch(({ code }) => code);
    fleet.start(next);
    const left = await clientOf(tablet).holds(RECOVERY_CODE);
    expect([failure, left]).toBeOneOf([
      [undefined, 'nothing'],
      ['no-quorum', 'registration'],
    ]);
  });

  test('resume does not bring the deleted key back', async () => {
    const fleet = await account(1);
    const interrupted = await interruptedChange(fleet, CHANGES.code);
    await missed(async () => (await fleet.connect('dana')).delete(key), fleet);
    await interrupted.account.resume();
    fleet.start(next);
    expect(await clientOf(interrupted).holds(RECOVERY_CODE)).not.toBe('registration');
  });
});

test('resume keeps a change while too few nodes answer to tell whether the account is empty', async () => {
  const fleet = await account(1);
  const interrupted = await interruptedChange(fleet, CHANGES.code);
  fleet.stop(1, 2);
  expect(await interrupted.account.resume()).toMatchObject([{ outcome: { error: { code: 'no-quorum' } } }]);
  fleet.start(1, 2);
  await interrupted.account.resume();
  expect(await clientOf(interrupted).holds(RECOVERY_CODE)).toBe('registration');
});

/**
 * Runs a deletion that is interrupted.
 * @param reaching how many of its writes reach the nodes
 */
async function deleteUntil(reaching: number, fleet: MemoryFleet): Promise<void> {
  const { fetch } = fleet.optionsFor('dana');
  let writes = 0;
  const phone = await fleet.connect('dana', {
    fetch: (url, init) =>
      url.endsWith('register') && ++writes > reaching
        ? Promise.reject(new TypeError('offline'))
        : fetch(url, init),
  });
  await expect(phone.delete(key)).rejects.toMatchObject({ code: 'no-quorum' });
}

test('an interrupted delete does not register the passcode again, which would give its guesses back', async () => {
  const fleet = await account(2);
  await interruptedChange(fleet, CHANGES.passcode);
  const thief = await fleet.connect('dana');
  // The first write is refused.
  await deleteUntil(2, fleet);
  expect((await thief.recover(PIN)).kind).toBe('wrong');
});

test('with one key, an interrupted delete leaves the passcode working', async () => {
  const fleet = await account(1);
  const tablet = await fleet.connect('dana');
  await tablet.addRecoveryCode(key);
  await interruptedChange(fleet, CHANGES.passcode);
  await deleteUntil(1, fleet);
  expect((await tablet.recover(PIN)).kind).toBe('opened');
});

test('delete fails with cooling-off and onHold while nodes have voted for an interrupted change to another key', async () => {
  const fleet = await account(2);
  await interruptedChange(fleet, (vault) => replaceKey(vault, NEW_PIN, generateKey(), key));
  const tablet = await fleet.connect('dana');
  await expect(tablet.delete(key)).rejects.toMatchObject({ code: 'cooling-off', evidence: { onHold: true } });
});

test('without the key, account.delete includes an interrupted new recovery code only with keepPasscode', async () => {
  const fleet = await account(1);
  await interruptedChange(fleet, CHANGES.code);
  const stranger = (await fleet.connect('dana')).account;
  const waits = (kind: string) => [{ method: { kind }, secondsLeft: expect.any(Number) }];
  expect(await stranger.delete({ owners: [ownerOf(secret(oldKey))] })).toMatchObject(waits('passcode'));
  expect(await stranger.delete({ keepPasscode: true })).toMatchObject(waits('recovery-code'));
});

test("an interrupted change to a replaced key's recovery code does not block deleting a third key's secrets", async () => {
  const [fleet, firstKey] = [new MemoryFleet(), generateKey()];
  const phone = await fleet.connect('dana');
  await phone.store(PIN, firstKey);
  await phone.setSecret(firstKey, 'seed', Uint8Array.of(1));
  await replaceKey(phone, PIN, oldKey, firstKey);
  await phone.addRecoveryCode(oldKey);
  await replaceKey(phone, PIN, key, oldKey);
  await interruptedChange(fleet, CHANGES.code);
  await phone.delete(key);
  expect(await phone.account.methods()).toEqual([]);
});

test('delete works even if the HSMs are full, and one node has voted for a new slot', async () => {
  const nodes = watchNodes();
  const fleet = await account(1);
  for (const node of nodes().slice(0, 2)) fillToken(node);
  const phone = await fleet.connect('dana');
  await expect(CHANGES.code(phone)).rejects.toMatchObject({ code: 'token-full' });
  await phone.delete(key);
  expect(await phone.account.methods()).toEqual([]);
});

test("delete works even if the passcode's record has been rolled back to a replaced key", async () => {
  const nodes = watchNodes();
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, oldKey);
  const slot = clientOf(phone).slot(PASSCODE);
  const earlier = new Map(nodes().map((node) => [node, node.records.get(slot)!]));
  await replaceKey(phone, PIN, key, oldKey);
  await phone.addRecoveryCode(key);
  for (const [{ records }, record] of earlier) records.set(slot, record);
  const tablet = await fleet.connect('dana');
  await tablet.delete(key);
  expect(await tablet.account.methods()).toEqual([]);
});

test("delete removes the key's methods even if its passcode record is lost, and a retiring fleet has an older key", async () => {
  const nodes = watchNodes();
  const fleet = new MemoryFleet();
  await (await fleet.connect('dana')).store(PIN, oldKey);
  const retiring = nodes();
  fleet.replace();
  const phone = await fleet.connect('dana', { fleet: 'active' });
  const owner = ownerOf(secret(oldKey));
  await clientOf(phone).deposit(PASSCODE, secret(key), await choosePasscode(PIN, []), { owner });
  await phone.addRecoveryCode(key);
  for (const node of nodes())
    if (!retiring.includes(node)) node.records.delete(clientOf(phone).slot(PASSCODE));
  const tablet = await fleet.connect('dana', { fleet: 'active' });
  // The older key's registration and the lost one must wait, so that they can be cancelled.
  await expect(tablet.delete(key)).rejects.toMatchObject({ code: 'cooling-off' });
  expect(await clientOf(tablet).holds(RECOVERY_CODE)).toBe('nothing');
});

test("the active fleet's passcode decides which key is current, even for a vault in the retiring fleet", async () => {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await phone.store(PIN, oldKey);
  fleet.replace();
  const client = clientOf(await fleet.connect('dana', { fleet: 'active' }));
  await client.deposit(PASSCODE, secret(key), await choosePasscode(PIN, []), {
    owner: ownerOf(secret(oldKey)),
  });
  const retiring = await fleet.connect('dana', { fleet: clientOf(phone).fleet });
  await expect(retiring.delete(oldKey)).rejects.toMatchObject({ code: 'not-allowed' });
});

test('a deletion with keepPasscode leaves the passcode working if an interrupted change blocks the deletion', async () => {
  const fleet = await account(2);
  const phone = await fleet.connect('dana');
  await CHANGES.secret(phone);
  await interruptedChange(fleet, CHANGES.passcode);
  const deletion = phone.account.delete({ owners: [ownerOf(secret(key))], keepPasscode: true });
  await expect(deletion).rejects.toMatchObject({ code: 'not-allowed' });
  expect((await phone.recover(PIN)).kind).toBe('opened');
});

test("a tenant's reset order deletes an account in two fleets, whose methods have different waiting times", async () => {
  const orderFor = trustStaff();
  const fleet = await account(1);
  await (await fleet.connect('dana')).addContact(key, 'Bob', { show: () => undefined, waitSeconds: 86_400 });
  fleet.replace();
  const moving = (await fleet.connect('dana')).move(key, {
    beforeDeletion: () => Promise.reject(new Error('closed')),
  });
  await expect(moving).rejects.toThrow('closed');

  const { account: manager } = await fleet.connect('dana');
  const owner = ownerOf(secret(oldKey));
  const resetOrder = orderFor(manager.id, owner, fleet.nowMs);
  await manager.delete({ owners: [owner], resetOrder });
  fleet.advance(30 * DAY_MS);
  await manager.delete({ owners: [owner], resetOrder });
  expect(await manager.methods()).toEqual([]);
});

test('store with a reset order reports mayBeInForce if it fails after deleting a method', async () => {
  const orderFor = trustStaff();
  const fleet = await account(1);
  await (await fleet.connect('dana')).addRecoveryCode(key);
  const { fetch } = fleet.optionsFor('dana');
  let isInterrupted = false;
  const vault = await fleet.connect('dana', {
    fetch(url, init) {
      const isLost = isInterrupted && url.endsWith('register') && String(init.body).includes('"passcode"');
      return isLost ? Promise.reject(new TypeError('offline')) : fetch(url, init);
    },
  });
  const resetOrder = orderFor(vault.account.id, ownerOf(secret(oldKey)), fleet.nowMs);
  const store = () => vault.store(NEW_PIN, oldKey, { resetOrder });
  expect(await store().catch(({ evidence }) => evidence)).toEqual({ secondsLeft: expect.any(Number) });

  fleet.advance(30 * DAY_MS);
  isInterrupted = true;
  await expect(store()).rejects.toMatchObject({ evidence: { mayBeInForce: true } });
  expect(await vault.account.methods()).toMatchObject([{ method: PASSCODE }]);
  isInterrupted = false;
  await store();
  expect(await vault.checkKey(oldKey)).toBe('current');
});
