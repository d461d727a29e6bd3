/**
 * Tests that a reset survives the loss of the device's storage, an outage and its expiry. start-over.test.ts
 * has its other rules.
 */
import './fast-crypto.ts';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet, type MemoryFleetOptions } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import { makeEntry } from '../../src/protocol/exports/fleet.ts';
import { runs } from '../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { fillToken, watchNodes } from './watch-nodes.ts';

const WEEK_MS = 7 * DAY_MS;
const [oldKey, key] = [generateKey(), generateKey()];
const ALL = ['passcode', 'recovery-code'];

async function account(options: MemoryFleetOptions = {}) {
  const fleet = new MemoryFleet(options);
  const old = await fleet.connect('dana');
  await old.store(PIN, oldKey);
  await old.addRecoveryCode(oldKey);
  return { fleet, old, phone: await fleet.connect('dana') };
}

const kindsIn = async (vault: Vault) => (await vault.account.methods()).map(({ method }) => method.kind);
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'done',
    ({ code }) => code,
  );

test('a reset can be finished with its handle on a device without saved state, but not with a login alone', async () => {
  const { fleet, phone } = await account();
  const { untilMs, handle } = await phone.startOver();
  const later = await fleet.connect('dana');
  expect(await codeOf(later.finishStartOver(NEW_PIN, key, { handle }))).toBe('cooling-off');
  fleet.advance(WEEK_MS);
  expect(await later.pendingStartOver()).toBeUndefined();
  expect(await codeOf(later.finishStartOver(NEW_PIN, key))).toBe('not-allowed');
  const wrapped = ` ${handle.replace(/.{70}/g, '$&\r\n')}\n`;
  expect(await later.pendingStartOver({ handle: wrapped })).toEqual({ untilMs, handle });
  await later.finishStartOver(NEW_PIN, key, { handle });
  expect([await kindsIn(later), await later.checkKey(key)]).toEqual([['passcode'], 'current']);

  expect(await phone.pendingStartOver()).toBeUndefined();
  expect(await codeOf(phone.finishStartOver(PIN, generateKey(), { handle }))).toBe('cancelled');
});

test('each reset has its own handle, which works for no other account and no other call', async () => {
  const { fleet, phone } = await account();
  const { handle } = await phone.startOver();
  fleet.advance(WEEK_MS);
  const other = await (await fleet.connect('dana')).startOver();
  expect(other.untilMs).toBe(fleet.nowMs + WEEK_MS);
  expect(await codeOf(phone.account.finishDeletion(handle))).toBe('malformed');
  expect(await codeOf(phone.pendingStartOver({ handle: handle.slice(0, -9) }))).toBe('malformed');
  expect(await codeOf((await fleet.connect('erin')).pendingStartOver({ handle }))).toBe('not-allowed');
});

test('an outage is never reported as a cancellation, and does not delay the reset once the nodes are back', () => {
  const outage = fc.constantFrom<number[]>([], [1], [2], [3]);
  const invariant = fc.property(outage, fc.array(outage, { maxLength: 2 }), async (first, later) => {
    const { fleet, phone } = await account();
    fleet.stop(...first);
    const started = await phone.startOver();
    fleet.start(...first);
    fleet.advance(WEEK_MS);
    for (const down of [...later, []]) {
      fleet.stop(...down);
      const isMissing = first.length > 0 && down.length > 0 && first[0] !== down[0];
      const expected = isMissing ? { handle: started.handle } : started;
      expect([await phone.pendingStartOver(), await phone.startOver()]).toMatchObject([expected, expected]);
      expect(await codeOf(phone.finishStartOver(NEW_PIN, key))).toBe(isMissing ? 'cooling-off' : 'done');
      if (!isMissing) return;
      expect(await kindsIn(phone)).toEqual(ALL);
      fleet.start(...down);
    }
  });
  return fc.assert(invariant, { numRuns: runs(5, 60), examples: [[[1], [[2], [3]]]] });
});

test("a reset's waiting time restarts if a node that knows of it stays down, and another node had missed it", async () => {
  const { fleet, phone } = await account();
  fleet.stop(1);
  await phone.startOver();
  fleet.start(1);
  fleet.stop(2);
  fleet.advance(WEEK_MS);
  expect(await codeOf(phone.finishStartOver(NEW_PIN, key))).toBe('cooling-off');
  expect(await phone.pendingStartOver()).toMatchObject({ untilMs: fleet.nowMs + WEEK_MS });
  fleet.advance(WEEK_MS);
  await phone.finishStartOver(NEW_PIN, key);
});

test('the reset of an account with a lost record stays pending if finishStartOver is interrupted', async () => {
  const nodes = watchNodes();
  const { fleet, old } = await account();
  for (const { records } of nodes()) records.delete(clientOf(old).slot(PASSCODE));
  const phone = await interruptedChange(fleet, async (vault) => {
    await vault.startOver();
    fleet.advance(30 * DAY_MS);
    await vault.finishStartOver(NEW_PIN, key);
  });
  expect(await phone.pendingStartOver()).toBeDefined();
});

test('repeating finishStartOver on another device deletes the old key history', async () => {
  const { fleet, old, phone } = await account();
  const { key: rotated } = await old.rotate(oldKey, '74835912');
  const { handle } = await phone.startOver();
  fleet.advance(WEEK_MS);
  const { fetch } = fleet.optionsFor('dana');
  const interrupted = await fleet.connect('dana', {
    fetch: (url, init) =>
      url.endsWith('register') && String(init.body).includes('key-history')
        ? Promise.reject(new TypeError('offline'))
        : fetch(url, init),
  });
  expect(await codeOf(interrupted.finishStartOver(NEW_PIN, key, { handle }))).toBe('no-quorum');
  await (await fleet.connect('dana')).finishStartOver(NEW_PIN, key, { handle });
  expect(await codeOf(old.earlierKeys(rotated))).toBe('not-allowed');
});

test('finishStartOver does not report a lost announcement as a cancellation', async () => {
  const nodes = watchNodes();
  const { fleet, phone } = await account();
  const before = new Map(nodes().map((node) => [node, new Map(node.records)]));
  await phone.startOver();
  for (const [{ records }, earlier] of before)
    for (const [slot, record] of earlier) records.set(slot, record);
  fleet.advance(WEEK_MS);
  expect(await codeOf(phone.finishStartOver(NEW_PIN, key))).toBe('not-allowed');
  expect((await phone.startOver()).untilMs).toBe(fleet.nowMs + WEEK_MS);
});

test('if one announced change has expired, finishStartOver deletes nothing until its waiting time has passed again', async () => {
  const { fleet, old, phone } = await account();
  await old.addContact(oldKey, 'Bob', { show: () => undefined, waitSeconds: 86_400 });
  const { handle } = await phone.startOver();
  fleet.advance(33 * DAY_MS);
  expect(await phone.pendingStartOver()).toBeUndefined();
  for (const _ of [1, 2]) {
    const finish = phone.finishStartOver(NEW_PIN, key, { handle });
    await expect(finish).rejects.toMatchObject({ code: 'cooling-off', evidence: { secondsLeft: 86_400 } });
    expect(await kindsIn(old)).toEqual([...ALL, 'contacts']);
  }
  fleet.advance(DAY_MS);
  await phone.finishStartOver(NEW_PIN, key);
});

test("a reset is no longer pending once nodes have voted for the owner's change of the only recovery method", async () => {
  const fleet = new MemoryFleet();
  const phone = await fleet.connect('dana');
  await (await fleet.connect('dana')).store(PIN, oldKey);
  await phone.startOver();
  await interruptedChange(fleet, (vault) => vault.store(PIN, oldKey));
  expect(await phone.pendingStartOver()).toBeUndefined();
});

test('a repeated startOver deletes nothing, even if the waiting time is already over at the nodes', async () => {
  const { fleet, old } = await account();
  const { fetch } = fleet.optionsFor('dana');
  let hidesEvents = true;
  const phone = await fleet.connect('dana', {
    fetch(url, init) {
      // Only node 3 of those that answer has the announcement.
      if (hidesEvents && url.endsWith('events')) {
        fleet.start(1);
        fleet.stop(2);
      }
      return fetch(url, init).finally(() => {
        fleet.start(2);
        if (hidesEvents) fleet.stop(1);
      });
    },
  });
  fleet.stop(1);
  expect(await codeOf(phone.startOver())).toBe('no-quorum');
  fleet.advance(WEEK_MS);
  await phone.startOver();
  hidesEvents = false;
  expect(await kindsIn(old)).toEqual(ALL);
});

test('an interrupted finishStartOver can be repeated while another node is down', async () => {
  const { fleet } = await account();
  const phone = await interruptedChange(fleet, async (vault) => {
    await vault.startOver();
    fleet.advance(WEEK_MS);
    fleet.stop(3);
    await vault.finishStartOver(NEW_PIN, key);
  });
  fleet.start(3);
  fleet.stop(1);
  await phone.finishStartOver(NEW_PIN, key);
});

test("finishStartOver voids the nodes' votes for an interrupted move before it deletes anything", async () => {
  const { fleet } = await account();
  fleet.replace();
  await interruptedChange(fleet, (vault) => vault.move(oldKey));
  const phone = await fleet.connect('dana');
  await phone.startOver();
  await expect(phone.finishStartOver(NEW_PIN, key)).rejects.toMatchObject({
    evidence: { secondsLeft: 7 * 86_400 },
  });
  fleet.advance(WEEK_MS);
  await expect(phone.finishStartOver(NEW_PIN, key)).rejects.toMatchObject({
    evidence: { secondsLeft: 3600 },
  });
  expect(await kindsIn(phone)).toEqual(ALL);
  fleet.advance(3_600_000);
  await phone.finishStartOver(NEW_PIN, key);
});

test.for(['before', 'after'])(
  'an old recovery code whose activation arrives %s the new key is never active together with that key',
  async (when) => {
    const fleet = new MemoryFleet();
    await (await fleet.connect('dana')).store(PIN, oldKey);
    const holder = await interruptedChange(fleet, (vault) => vault.addRecoveryCode(oldKey));
    fleet.replace();
    const { fetch } = fleet.optionsFor('dana');
    let hasDeleted = false;
    const phone = await fleet.connect('dana', {
      async fetch(url, init) {
        hasDeleted ||= url.endsWith('activate');
        // The last review has read the slots by now.
        if (hasDeleted && url.endsWith('events') && when === 'before')
          await clientOf(holder).push(RECOVERY_CODE);
        return fetch(url, init);
      },
    });
    await phone.startOver();
    fleet.advance(WEEK_MS);
    expect(await codeOf(phone.finishStartOver(NEW_PIN, key))).toBe(when === 'before' ? 'cancelled' : 'done');
    await clientOf(holder).push(RECOVERY_CODE);
    expect(await kindsIn(await fleet.connect('dana'))).toEqual([
      when === 'before' ? 'recovery-code' : 'passcode',
    ]);
  },
);

/** Returns the profile of an entry in which no fleet is active. */
function retiringOnly(profile: unknown): object {
  const { fleets, ...entry } = JSON.parse(Object(profile).entry);
  const retiring = fleets.filter(({ state }: { state: string }) => state === 'retiring');
  return { ...Object(profile), entry: makeEntry({ ...entry, fleets: retiring }).line };
}

test.for([
  ['is down', 'no-quorum'],
  ['is not published', 'not-found'],
  ['is full', 'token-full'],
  ['has a bundle that fails a check', 'untrusted-bundle'],
])('finishStartOver deletes nothing while the fleet for the new key %s', async ([state, code]) => {
  const nodes = watchNodes();
  const { fleet, old, phone } = await account();
  const { handle } = await phone.startOver();
  fleet.advance(WEEK_MS);
  const retiring = nodes();
  fleet.replace();
  const { profile } = fleet.optionsFor('dana');
  await (await fleet.connect('erin')).status();
  if (state === 'is down') fleet.stop(1, 2);
  if (state === 'is full') for (const node of nodes()) if (!retiring.includes(node)) fillToken(node);
  if (code === 'untrusted-bundle') {
    const check = vi.spyOn(VaultClient.prototype, 'requireRegistering');
    check.mockImplementation(() => fail(code, 'the cosignatures are too old'));
    onTestFinished(() => check.mockRestore());
  }
  const later = await fleet.connect('dana', {
    profile: state === 'is not published' ? retiringOnly(profile) : profile,
    fleet: clientOf(old).fleet,
  });
  expect(await codeOf(later.finishStartOver(NEW_PIN, key, { handle }))).toBe(code);
  expect(await kindsIn(old)).toEqual(ALL);
});

test('finishStartOver leaves no change of the old account for this device to resume', async () => {
  const fleet = new MemoryFleet();
  await (await fleet.connect('dana')).store(PIN, oldKey);
  const phone = await interruptedChange(fleet, (vault) => vault.addRecoveryCode(oldKey), 'register');
  await phone.startOver();
  fleet.advance(WEEK_MS);
  await phone.finishStartOver(NEW_PIN, key);
  expect(await phone.account.resume()).toEqual([]);
});
