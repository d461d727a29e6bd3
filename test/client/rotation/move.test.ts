/** Tests that an account works the same while it is in two fleets, and that `move` brings it together. */
import '../fast-signatures.ts';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { generateKey } from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { stride } from '../../sweep.ts';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { DAY_MS, NEW_PIN, PIN } from '../device.ts';
import { replaceKey } from '../replace-key.ts';
import {
  addPasskey,
  attempt,
  connectThrough,
  fullAccount,
  interruptAfter,
  invite,
  plainAccount,
  refused,
  SEED,
  secret,
} from './account.ts';

test('if move is interrupted after any write, all methods and cancel still work, and the next call finishes', async () => {
  for (let writes = 1; ; writes += stride(5)) {
    const { fleet, vault: old, key, code, contact, authenticators, device } = await fullAccount();
    fleet.replace();
    const connectedBefore = await device();
    const first = await attempt((await connectThrough(fleet, interruptAfter(writes))).move(key));
    const expectAllToWork = async () => {
      for (const vault of [connectedBefore, await device()]) {
        expect(await vault.recover(PIN)).toMatchObject({ key });
        expect(await vault.recoverWithCode(code)).toMatchObject({ key });
        expect(await vault.recoverWithPasskey({ authenticators })).toMatchObject({ key });
        expect((await vault.secrets(key)).get('seed')).toEqual(SEED);
      }
      const [owner, askers] = [await device(), [old, await device()]];
      const asked = await Promise.all(askers.map((one) => one.recoverWithContacts([contact])));
      expect(asked[1]).toMatchObject({ kind: 'waiting' });
      const waiting = asked.filter(({ kind }) => kind === 'waiting').length;
      expect(await owner.announced()).toHaveLength(waiting);
      expect(await owner.cancel(key)).toBe(waiting);
      fleet.advance(7 * DAY_MS);
      for (const one of askers)
        expect((await one.recoverWithContacts([contact])).kind).toMatch(/cancelled|nothing/);
    };
    await expectAllToWork();
    expect(await (await device()).move(key)).toMatchObject({ left: [] });
    expect(await clientOf(old).activeMethods()).toEqual([]);
    await expectAllToWork();
    if (!(first instanceof Error)) break;
  }
});

test('move also transfers the earlier keys, and refuses an unrelated key', async () => {
  const { fleet, vault, key: old, device } = await plainAccount();
  const { key } = await vault.rotate(old, NEW_PIN);
  fleet.replace();
  const other = await device();
  await expect(other.move(old)).rejects.toMatchObject(refused('not-allowed'));
  expect(await other.move(key)).toMatchObject({ moved: [{ kind: 'passcode' }, { kind: 'key-history' }] });
  expect(await other.earlierKeys(key)).toEqual([old]);
  expect(await other.move(key)).toMatchObject({ moved: [], left: [] });
});

test('move leaves behind what belongs to an earlier key, and reports it', async () => {
  const { fleet, vault, key: old, device } = await plainAccount();
  const [code, key] = [await vault.addRecoveryCode(old), generateKey()];
  await replaceKey(vault, NEW_PIN, key, old);
  fleet.replace();
  expect(await (await device()).move(key)).toMatchObject({
    left: [{ kind: 'recovery-code', fleet: clientOf(vault).fleet }],
  });
  await (await device()).addRecoveryCode(key);
  expect(await vault.announced()).toEqual([]);
  expect(await (await device()).recoverWithCode(code)).toMatchObject({ key: old });
});

test('with one passkey in each fleet, both work before and after move', async () => {
  const { fleet, key, authenticators: first, device } = await fullAccount();
  fleet.replace();
  const [vault, second] = [await device({ fleet: 'active' }), new SoftwareAuthenticator()];
  await vault.store(PIN, key);
  await addPasskey(vault, key, 'laptop', second);
  for (const _ of ['before', 'after']) {
    for (const authenticators of [first, second])
      expect(await vault.recoverWithPasskey({ authenticators })).toMatchObject({ key });
    await vault.move(key);
  }
});

test('a method that is removed or replaced during an unfinished move stops working in the old fleet too', async () => {
  const { fleet, vault: old, key, code, device } = await fullAccount();
  fleet.replace();
  await attempt((await connectThrough(fleet, interruptAfter(10))).move(key));
  const vault = await device();
  await vault.removeContact(key, 'Bob');
  await vault.setSecret(key, 'seed', null);
  await vault.addRecoveryCode(key);
  expect(await old.recoverWithCode(code)).toEqual({ kind: 'nothing' });
  await vault.move(key);
  expect(await vault.contacts(key)).toMatchObject({ names: [] });
  expect(await vault.secrets(key)).toEqual(new Map());
});

test('a secret with different values in two fleets stays in both, until the person agrees to lose one', async () => {
  const { fleet, vault: old, key, device } = await plainAccount();
  await old.setSecret(key, 'seed', SEED);
  fleet.replace();
  await attempt((await connectThrough(fleet, interruptAfter(4))).move(key));
  await old.setSecret(key, 'seed', Uint8Array.of(9), { replace: true });
  await old.setSecret(key, 'wallet', SEED);
  const vault = await device();
  await vault.setSecret(key, 'other', SEED);
  expect(await vault.move(key)).toMatchObject({ left: [{ kind: 'secrets' }] });
  expect([...(await vault.secrets(key)).keys()]).toEqual(['seed', 'other', 'wallet']);
  await expect(vault.rotate(key, NEW_PIN)).rejects.toMatchObject(
    refused('not-allowed', { unopened: 'secrets' }),
  );
  expect((await old.secrets(key)).get('seed')).toEqual(Uint8Array.of(9));
  expect(await vault.rotate(key, NEW_PIN, { deleteUnopened: true })).toMatchObject({
    ended: [{ kind: 'secrets' }],
    unfinished: [],
  });
});

test.each(['move', 'rotate'])('%s adapts waiting times that the tenant no longer allows', async (call) => {
  const coolingOff = { minSeconds: 0 };
  const [fleet, key] = [new MemoryFleet({ coolingOff }), generateKey()];
  const old = await fleet.connect('alice', { policy: { coolingOffSeconds: 0 } });
  await old.store(PIN, key);
  await old.setSecret(key, 'seed', SEED);
  await invite(old, key, 'Bob', 3600);
  fleet.replace();
  coolingOff.minSeconds = 86_400;
  const vault = await fleet.connect('alice');
  const done = await (call === 'move' ? vault.move(key) : vault.rotate(key, NEW_PIN));
  expect(await clientOf(old).activeMethods()).toEqual([]);
  expect((await vault.secrets(Object(done).key ?? key)).get('seed')).toEqual(SEED);
});

test('rotate keeps the secrets that the thief deletes in the old fleet meanwhile', async () => {
  const { fleet, vault: thief, key } = await fullAccount();
  fleet.replace();
  const vault = await connectThrough(fleet, ({ op }) => op === 'events' && thief.delete(key));
  expect((await vault.secrets((await vault.rotate(key, NEW_PIN)).key)).get('seed')).toEqual(SEED);
});

test("checkKey does not report a key as current if the passcode's registration only claims its owner key", async () => {
  const { vault, key } = await plainAccount();
  await clientOf(vault).depositPlaceholder((await clientOf(vault).registration(PASSCODE))!, {
    owner: ownerOf(secret(key)),
  });
  expect(await vault.checkKey(key)).toBe('replaced');
});
