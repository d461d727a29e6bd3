/**
 * Tests the reset for a forgotten passcode. test/account mixes these calls with all others, and
 * vault-faults.test.ts interrupts them.
 */
import './fast-crypto.ts';
import { expect, test } from 'vitest';
import { memoryStorage, openHistory } from '../../src/client/history.ts';
import { generateKey, type Vault, type VaultPolicy } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { KEY_HISTORY, PASSCODE } from '../../src/protocol/registration/slot.ts';
import { DAY_MS, Device, NEW_PIN, PIN } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';

const WEEK_MS = 7 * DAY_MS;
const SEED = Uint8Array.of(1);
const oldKey = generateKey();
const key = generateKey();

async function account(policy: VaultPolicy = {}) {
  const fleet = new MemoryFleet({ coolingOff: { minSeconds: 0 } });
  const old = await fleet.connect('dana', { policy });
  await old.store(PIN, oldKey);
  return { fleet, old, phone: await fleet.connect('dana') };
}

const backUp = (vault: Vault) =>
  openHistory({ vault, key, storage: memoryStorage() }).backup([{ name: 'chat', data: SEED }], {
    marks: [crypto.randomUUID()],
  });
const kindsIn = async (vault: Vault) => (await vault.account.methods()).map(({ method }) => method.kind);
const fails = (call: Promise<unknown>, code: string, evidence = {}) =>
  expect(call).rejects.toMatchObject({ code, evidence });

test('the old key works until finishStartOver, and afterwards no earlier key controls the account', async () => {
  const { fleet, old, phone } = await account();
  const { key: rotated } = await old.rotate(oldKey, '74835912');
  const code = await old.addRecoveryCode(rotated);
  await old.setSecret(rotated, 'seed', SEED);
  await fails(phone.finishStartOver(NEW_PIN, key), 'not-allowed');
  const untilMs = fleet.nowMs + WEEK_MS;
  const started = await phone.startOver();
  expect(started).toEqual({ untilMs, handle: expect.any(String) });
  await fails(backUp(phone), 'cooling-off', { untilMs });

  fleet.advance(2 * WEEK_MS);
  expect([await phone.startOver(), await phone.account.resume()]).toEqual([started, []]);
  await fails(phone.finishStartOver('123456', key), 'weak-passcode');
  expect(await old.recoverWithCode(code)).toMatchObject({ key: rotated });

  await phone.finishStartOver(NEW_PIN, key);
  expect([await kindsIn(phone), await phone.pendingStartOver()]).toEqual([['passcode'], undefined]);
  await fails(old.delete(rotated), 'not-allowed');
  await fails(old.earlierKeys(rotated), 'not-allowed');
  await fails(old.store(PIN, rotated, { replace: true }), 'not-allowed');
  await phone.setSecret(key, 'seed', SEED);
  expect(await clientOf(phone).holds(KEY_HISTORY)).toBe('nothing');
  await backUp(phone);
});

test.each<[string, (old: Vault, fleet: MemoryFleet) => Promise<unknown>]>([
  ['cancels', (old) => old.cancel(oldKey)],
  ['adds a secret', (old) => old.setSecret(oldKey, 'seed', SEED)],
  [
    'holds the votes for a new passcode',
    (_, fleet) => interruptedChange(fleet, (vault) => vault.store(PIN, oldKey)),
  ],
])('finishStartOver deletes nothing if the owner %s', async (_, act) => {
  const { fleet, old, phone } = await account();
  await old.addRecoveryCode(oldKey);
  await phone.startOver();
  fleet.advance(WEEK_MS);
  await act(old, fleet);
  expect(await phone.pendingStartOver()).toBeUndefined();
  await fails(phone.finishStartOver(NEW_PIN, key), 'cancelled');
  expect(await kindsIn(old)).toContain('recovery-code');
});

test("a reset deletes no method until the longest wait is over, even if the device's clock is ahead", async () => {
  const { fleet, old } = await account();
  await old.addContact(oldKey, 'Bob', { show: () => undefined, waitSeconds: 60 });
  let aheadMs = 0;
  const phone = await fleet.connect('dana', { clock: () => fleet.nowMs + aheadMs });
  await phone.startOver();
  fleet.advance(6 * DAY_MS);
  for (aheadMs of [0, DAY_MS])
    await fails(phone.finishStartOver(NEW_PIN, key), 'cooling-off', { secondsLeft: 86_400 });
  expect(await kindsIn(old)).toEqual(['passcode', 'contacts']);
});

test('without a waiting time, startOver deletes nothing, and finishStartOver deletes only what existed at startOver', async () => {
  const { old, phone } = await account({ coolingOffSeconds: 0 });
  for (const vault of [old, phone]) await vault.startOver();
  expect(await old.checkKey(oldKey)).toBe('current');
  await old.finishStartOver(NEW_PIN, key);
  await fails(phone.finishStartOver(NEW_PIN, generateKey()), 'cancelled');
});

test('finishStartOver empties a retiring fleet, so an interrupted change under the old key cannot be finished there', async () => {
  const { fleet } = await account();
  const holder = await interruptedChange(fleet, (vault) => vault.addRecoveryCode(oldKey));
  fleet.replace();
  const device = new Device(fleet, 'dana');
  await (await device.connect()).startOver();
  fleet.advance(WEEK_MS);
  const phone = await device.connect();
  await phone.finishStartOver(NEW_PIN, key);
  await holder.account.resume();
  expect([await phone.checkKey(key), await phone.residualAccess(key)]).toEqual(['current', []]);
});

test('finishStartOver stores no key if the old key adds a method during the deletion', async () => {
  const { fleet, old } = await account();
  const { fetch } = fleet.optionsFor('dana');
  const phone = await fleet.connect('dana', {
    async fetch(url, init) {
      if (url.endsWith('activate')) await old.addRecoveryCode(oldKey);
      return fetch(url, init);
    },
  });
  await phone.startOver();
  fleet.advance(WEEK_MS);
  await fails(phone.finishStartOver(NEW_PIN, key), 'cancelled', { mayBeInForce: true });
  expect(await phone.account.resume()).toEqual([]);
});

test('after a key is replaced with only a login, the old recovery code reports replaced, and a reset waits once for each key', async () => {
  const { fleet, old, phone } = await account();
  const code = await old.addRecoveryCode(oldKey);
  await fails(replaceKey(phone, NEW_PIN, key), 'cooling-off');
  await fails(backUp(phone), 'cooling-off', { untilMs: fleet.nowMs + WEEK_MS });
  expect(await old.recoverWithCode(code)).not.toHaveProperty('replaced');
  fleet.advance(WEEK_MS);
  await phone.store(NEW_PIN, key, { replace: true });
  expect(await old.recoverWithCode(code)).toMatchObject({ key: oldKey, replaced: true });
  await fails(old.delete(oldKey), 'not-allowed');

  const third = generateKey();
  await phone.startOver();
  fleet.advance(WEEK_MS);
  await fails(phone.finishStartOver(PIN, third), 'cooling-off', { untilMs: fleet.nowMs + WEEK_MS });
  fleet.advance(WEEK_MS);
  await phone.finishStartOver(PIN, third);
  expect(await phone.residualAccess(third)).toEqual([]);
});

test('delete removes the passcode in the active fleet, even if an unfinished change in a retiring fleet makes it wait', async () => {
  const { fleet } = await account();
  await interruptedChange(fleet, (vault) => vault.addRecoveryCode(oldKey));
  fleet.replace();
  const phone = await fleet.connect('dana', { fleet: 'active' });
  await phone.store(PIN, oldKey);
  await replaceKey(phone, NEW_PIN, key, oldKey);
  await fails(phone.delete(key), 'cooling-off', { mayBeInForce: true });
  expect(await clientOf(phone).holds(PASSCODE)).toBe('nothing');
});

test('a change that the nodes refuse is not saved for resume', async () => {
  const { old } = await account();
  await fails(old.store(NEW_PIN, oldKey, { policy: { coolingOffSeconds: 300 * 86_400 } }), 'not-allowed');
  expect(await old.account.resume()).toEqual([]);
});

test("a reset that too few nodes received is not pending, and does not inherit an earlier reset's date", async () => {
  const { fleet, old } = await account();
  const { fetch } = fleet.optionsFor('dana');
  let isDown = false;
  const phone = await fleet.connect('dana', {
    async fetch(url, init) {
      if (isDown && url.endsWith('register')) fleet.stop(2, 3);
      return fetch(url, init).finally(() => fleet.start(2, 3));
    },
  });
  await phone.startOver();
  await old.cancel(oldKey);
  isDown = true;
  await fails(phone.startOver(), 'no-quorum');
  await fails(phone.finishStartOver(NEW_PIN, key), 'not-allowed');
});

test("an interrupted finishStartOver can be repeated, keeps the tenant's limits, and drops other changes", async () => {
  const fleet = new MemoryFleet({ coolingOff: { minSeconds: 14 * 86_400 } });
  const policy = { coolingOffSeconds: 14 * 86_400 };
  await (await fleet.connect('dana')).store(PIN, oldKey, { policy });
  const phone = await interruptedChange(fleet, async (vault) => {
    await fails(replaceKey(vault, PIN, generateKey()), 'cooling-off');
    await vault.startOver();
    fleet.advance(2 * WEEK_MS);
    await vault.finishStartOver(NEW_PIN, key);
  });
  expect(await phone.account.resume()).toEqual([]);
  await phone.finishStartOver(NEW_PIN, key);
  expect(await phone.recover(NEW_PIN)).toMatchObject({ key });
});

test('a history backup reports no date for a key replacement that the owner has cancelled', async () => {
  const { old, phone } = await account();
  await fails(replaceKey(phone, NEW_PIN, key), 'cooling-off');
  await old.cancel(oldKey);
  await fails(backUp(phone), 'superseded');
});

test('resume drops an on-hold change that release 0.6 had saved as an announced change', async () => {
  const { fleet } = await account();
  await interruptedChange(fleet, (vault) => replaceKey(vault, NEW_PIN, key, oldKey));
  const tablet = await interruptedChange(fleet, (vault) => vault.delete(oldKey), 'events');
  fleet.advance(DAY_MS);
  expect(await tablet.account.resume()).toMatchObject([{ outcome: { kind: 'refused' } }]);
  expect(await tablet.checkKey(oldKey)).toBe('current');
});

test("a reset to the account's own key keeps its methods, and leaves no deletion pending", async () => {
  const { fleet, old, phone } = await account();
  await old.addRecoveryCode(oldKey);
  await phone.startOver();
  fleet.advance(WEEK_MS);
  await phone.finishStartOver(NEW_PIN, oldKey);
  expect([await kindsIn(phone), await phone.announced()]).toEqual([['passcode', 'recovery-code'], []]);
});
