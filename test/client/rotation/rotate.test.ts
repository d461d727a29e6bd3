/** Tests what `rotate` refuses, reports and keeps. invariants.test.ts has the generated sequences. */

import * as fc from 'fast-check';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { replaceKey } from '../replace-key.ts';
import '../fast-signatures.ts';
import { expect, test } from 'vitest';
import { ownerOf } from '#protocol/client';
import { ALL_METHODS, CONTACTS, PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey } from '../../../src/client/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { isMadeWith } from '../../../src/client/vault/reading/slots.ts';
import { systemRandom } from '../../../src/protocol/exports/base.ts';
import { openKept, sealKept } from '../../../src/protocol/registration/kept-keys.ts';
import { KEY_HISTORY } from '../../../src/protocol/registration/slot.ts';
import { sample } from '../../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from '../device.ts';
import {
  activeKinds,
  activeRegistrations,
  addPasskey,
  attempt,
  connectThrough,
  fullAccount,
  interruptAfter,
  invite,
  offline,
  plainAccount,
  refused,
  SEED,
  secret,
} from './account.ts';

const THIRD_PIN = '60937152';

test("rotate revokes and lists all recovery methods, and a repeated call revokes none of the new key's", async () => {
  const { fleet, vault, key, device } = await fullAccount();
  const done = await vault.rotate(key, NEW_PIN);
  const ended = [
    { kind: 'recovery-code' },
    { kind: 'passkey', name: 'phone' },
    { kind: 'contacts', name: 'Bob' },
  ];
  expect(done).toMatchObject({ ended, resumed: false, unfinished: [] });
  expect(await activeKinds(fleet)).toEqual(['passcode', 'secrets', 'key-history']);
  expect(await vault.checkPasscode(NEW_PIN, done.key)).toBe(true);
  const code = await vault.addRecoveryCode(done.key);
  expect(await (await device()).rotate(key, NEW_PIN)).toMatchObject({
    key: done.key,
    resumed: true,
    ended: [],
  });
  expect(await vault.recoverWithCode(code)).toMatchObject({ key: done.key });
  await vault.delete(done.key);
  expect(await activeKinds(fleet)).toEqual([]);
  expect(await vault.checkKey(done.key)).toBe('nothing');
});

test.each([
  ['only a passcode', plainAccount, false],
  ['all methods', fullAccount, false],
  ['only a passcode, in a retiring fleet', plainAccount, true],
  ...sample([], [['all methods, in a retiring fleet', fullAccount, true] as const]),
] as const)(
  'if rotate is interrupted after any write, another device finishes it at once: %s',
  async (_, make, isRetiring) => {
    for (let writes = 1; ; writes += 1) {
      const { fleet, key, device } = await make();
      const kinds = (await activeKinds(fleet)).filter((kind) => kind === 'passcode' || kind === 'secrets');
      if (isRetiring) fleet.replace();
      const first = await attempt((await connectThrough(fleet, interruptAfter(writes))).rotate(key, NEW_PIN));
      const other = await device();
      const got = await other.recover((await other.checkKey(key)) === 'current' ? PIN : NEW_PIN);
      expect([Object(got).key, ...(await other.earlierKeys(Object(got).key))]).toContain(key);
      const done = await other.rotate(key, NEW_PIN);
      expect(done.unfinished).toEqual([]);
      expect(await activeKinds(fleet)).toEqual([...kinds, 'key-history']);
      expect(await other.earlierKeys(done.key)).toEqual([key]);
      if (Object(first).unfinished?.length === 0) break;
    }
  },
);

test('rotate refuses the old passcode in any spelling, even one that the thief has replaced since', async () => {
  const { fleet, vault, key, device } = await plainAccount();
  const before = await activeRegistrations(fleet);
  for (const typed of [PIN, ` ${PIN}\u200b`, '８３１２０４６５'])
    await expect((await device()).rotate(key, typed)).rejects.toMatchObject(
      refused('weak-passcode', { isOld: true }),
    );
  expect(await activeRegistrations(fleet)).toEqual(before);
  await (await device()).store(THIRD_PIN, key);
  for (const typed of [PIN, PIN, THIRD_PIN, PIN])
    await expect(vault.rotate(key, typed)).rejects.toMatchObject(refused('weak-passcode'));
});

test.each([
  ['8312 0465', PIN],
  ['83-12-04-65', '8312 0465'],
  ['lantern–orchard', 'lantern-orchard'],
  ['well-lit – orchard', 'well-lit - orchard'],
])('rotate refuses the old passcode "%s" typed as "%s"', async (old, typed) => {
  const { vault, key, device } = await plainAccount();
  await vault.store(old, key);
  await expect((await device()).rotate(key, typed)).rejects.toMatchObject(
    refused('weak-passcode', { isOld: true }),
  );
});

test('rotate with oldPasscode refuses that passcode with any separators', async () => {
  const { vault, key } = await plainAccount();
  const spelled = fc
    .array(fc.constantFrom('', ' ', '-', '–', '.'), { minLength: 8, maxLength: 8 })
    .map((separators) => [...NEW_PIN].map((digit, i) => digit + separators[i]).join(''));
  await fc.assert(
    fc.property(spelled, spelled, async (oldPasscode, typed) => {
      await expect(vault.rotate(key, typed, { oldPasscode })).rejects.toMatchObject(refused('weak-passcode'));
    }),
    { numRuns: 20 },
  );
});

test('during an unfinished rotation, an old passkey recovers only the old key, and a new passkey survives', async () => {
  const { fleet, vault, key, authenticators: old } = await fullAccount();
  const [newKey, authenticators] = [generateKey(), new SoftwareAuthenticator()];
  expect(await vault.account.lastRotation()).toBe('none');
  await attempt((await connectThrough(fleet, interruptAfter(2))).rotate(key, NEW_PIN, { newKey }));
  expect(await vault.account.lastRotation()).toBe('interrupted');
  expect(await vault.recoverWithPasskey({ authenticators: old })).toMatchObject({ key });
  await addPasskey(vault, newKey, 'laptop', authenticators);
  await vault.rotate(key, NEW_PIN);
  expect(await vault.account.lastRotation()).toBe('rotated');
  expect(await clientOf(vault).passkeys()).toMatchObject([{ name: 'laptop' }]);
  expect(await vault.recoverWithPasskey({ authenticators })).toMatchObject({ key: newKey });
});

test('residualAccess lists what a replaced key has kept', async () => {
  const { vault, key: old } = await fullAccount();
  const key = generateKey();
  await replaceKey(vault, NEW_PIN, key, old);
  const kinds = (await vault.residualAccess(key)).map(({ kind }) => kind);
  expect(kinds.sort()).toEqual(['contacts', 'passkey', 'recovery-code', 'secrets']);
  expect(await vault.contacts(key)).toMatchObject({ names: [], ofEarlierKey: true });
});

test('rotate with an unrelated key uses no guess, and with an old key never spends the last guess', async () => {
  const { vault, key } = await plainAccount();
  await vault.rotate(key, NEW_PIN);
  await expect(vault.rotate(generateKey(), THIRD_PIN)).rejects.toMatchObject(refused('not-allowed'));
  for (let guessesLeft = 9; guessesLeft > 0; guessesLeft -= 1)
    await expect(vault.rotate(key, THIRD_PIN)).rejects.toMatchObject(
      refused('wrong-passcode', { guessesLeft }),
    );
  await expect(vault.rotate(key, THIRD_PIN)).rejects.toMatchObject(refused('not-allowed'));
  expect(await vault.status()).toMatchObject({ guessesLeft: 1 });
});

test.each(['its key', 'consent'])(
  'rotate revokes the recovery code of an even earlier key only with %s',
  async (given) => {
    const { fleet, vault, key: first } = await plainAccount();
    const [code, key] = [await vault.addRecoveryCode(first), generateKey()];
    await replaceKey(vault, THIRD_PIN, key, first);
    const before = await activeRegistrations(fleet);
    await expect(vault.rotate(key, NEW_PIN)).rejects.toMatchObject(
      refused('not-allowed', { unopened: 'recovery-code' }),
    );
    expect(await activeRegistrations(fleet)).toEqual(before);
    const earlierKeys = given === 'consent' ? [] : [Object(await vault.recoverWithCode(code)).key];
    const done = await vault.rotate(key, NEW_PIN, { earlierKeys, deleteUnopened: given === 'consent' });
    expect(await vault.earlierKeys(done.key)).toEqual([key, ...earlierKeys]);
    expect(await vault.recoverWithCode(code)).toEqual({ kind: 'nothing' });
  },
);

test('all earlier keys and the largest secrets survive many rotations, and a low-level passcode change', async () => {
  const { vault, key, device } = await plainAccount();
  const secrets = new Map(
    Array.from({ length: 16 }, (_, i) => [`${i}`.padEnd(32, '.'), new Uint8Array(256).fill(i)]),
  );
  for (const [name, value] of secrets) await vault.setSecret(key, name, value);
  const rotations = sample([3], [100]).at(-1)!;
  const earlierKeys = Array.from({ length: 150 - rotations }, generateKey);
  const keys = [key];
  for (let i = 0; i < rotations; i += 1)
    keys.unshift((await vault.rotate(keys[0]!, `lantern orchard ${i}`, i === 0 ? { earlierKeys } : {})).key);
  await clientOf(vault).deposit(PASSCODE, secret(keys[0]!), normalisePasscode(THIRD_PIN));
  const other = await device();
  const last: string = Object(await other.recover(THIRD_PIN)).key;
  expect([last, ...(await other.earlierKeys(last))]).toEqual([...keys, ...earlierKeys]);
  expect(await other.secrets(last)).toEqual(secrets);

  await expect(other.rotate(last, NEW_PIN)).rejects.toMatchObject(refused('too-large'));
  const done = await other.rotate(last, NEW_PIN, { dropOldestKeys: true });
  expect(await other.earlierKeys(done.key)).toEqual([...keys, ...earlierKeys].slice(0, 150));
});

test('rotate reports an unreachable fleet as unfinished, and a later call empties it', async () => {
  const { fleet, vault, key, device } = await fullAccount();
  fleet.replace();
  await (await device({ fleet: 'active' })).store(PIN, key);
  const isOld = (url: string) => vault.fleet.nodes.some((node) => url.startsWith(node.url));
  const done = await (await connectThrough(fleet, ({ url }) => isOld(url) && offline())).rotate(key, NEW_PIN);
  expect(done.unfinished).toMatchObject([{ fleet: clientOf(vault).fleet, code: 'no-quorum' }]);
  const other = await device();
  expect(await other.rotate(key, NEW_PIN)).toMatchObject({
    key: done.key,
    unfinished: [],
    ended: { length: 3 },
  });
  expect(await clientOf(vault).activeMethods()).toEqual([]);
  expect((await other.secrets(done.key)).get('seed')).toEqual(SEED);
});

test('rotate cancels the changes that were announced before it', async () => {
  const { vault, key, device } = await plainAccount();
  const client = clientOf(await device());
  await client.deposit(RECOVERY_CODE, secret(generateKey()), secret(generateKey()), {
    kdf: { kind: 'none' },
  });
  expect(await vault.announced()).toHaveLength(1);
  await vault.rotate(key, NEW_PIN);
  expect(await vault.announced()).toEqual([]);
});

test('if two rotations run at once, any that succeeds returns the active key', async () => {
  const { key, device } = await plainAccount();
  const pins = [NEW_PIN, THIRD_PIN];
  const results = await Promise.all(pins.map(async (pin) => attempt((await device()).rotate(key, pin))));
  const vault = await device();
  const opened = [await vault.recover(NEW_PIN), await vault.recover(THIRD_PIN)].map((got) => Object(got).key);
  expect(results.map((done) => Object(done).key)).toEqual(opened);
  expect(await vault.earlierKeys(opened.find(Boolean))).toEqual([key]);
});

test("the key history's slot cannot approve changes, answers no guess, and cannot be deleted with a login alone", async () => {
  const { fleet, vault, key: old, device } = await plainAccount();
  const { key } = await vault.rotate(old, NEW_PIN);
  const [client, owner] = [clientOf(await device()), ownerOf(secret(key))];
  expect(await client.recover(KEY_HISTORY, secret(key))).toMatchObject({ kind: 'unfinished' });
  await client.remove(KEY_HISTORY);
  fleet.advance(30 * DAY_MS);
  expect(await client.remove(KEY_HISTORY)).toMatchObject({ kind: 'refused' });

  // Delete the account and begin the next as a client of 0.4 does. `vault.store` would delete the history.
  for (const method of ALL_METHODS)
    if (await client.registration(method)) await client.remove(method, { owner });
  await client.deposit(PASSCODE, secret(generateKey()), normalisePasscode(PIN));
  expect(await client.remove(PASSCODE, { owner })).toMatchObject({ kind: 'waiting' });
  expect(await clientOf(await device()).remove(KEY_HISTORY, { owner })).toMatchObject({ kind: 'refused' });
  const registration = (await client.registration(KEY_HISTORY))!;
  const [change] = await vault.announced();
  expect(await client.cancel(PASSCODE, change!, { registration, owner })).toMatchObject({
    kind: 'unfinished',
  });
});

test('rotate with a saved newKey finishes even if the new passcode was locked meanwhile', async () => {
  const { fleet, vault, key } = await fullAccount();
  await expect(vault.rotate(key, NEW_PIN, { newKey: key })).rejects.toMatchObject(refused('malformed'));
  const newKey = generateKey();
  await attempt((await connectThrough(fleet, interruptAfter(6))).rotate(key, NEW_PIN, { newKey }));
  expect(await vault.residualAccess(newKey)).toMatchObject([
    { kind: 'passkey' },
    { kind: 'contacts' },
    { kind: 'secrets' },
  ]);
  for (let guess = 0; guess < 10; guess += 1) await vault.recover(PIN);
  fleet.advance(DAY_MS);
  expect(await vault.rotate(key, NEW_PIN, { newKey })).toMatchObject({ key: newKey, resumed: true });
  expect(await vault.recover(NEW_PIN)).toMatchObject({ key: newKey });
  expect(await vault.residualAccess(newKey)).toEqual([]);
});

test.each([false, true])(
  "a thief's unfinished changes in the slots of their own keys do not block rotate (retiring: %s)",
  async (isRetiring) => {
    const { fleet, vault, key, device } = await plainAccount();
    const holding = clientOf(await connectThrough(fleet, ({ op }) => op === 'activate' && offline()));
    const how = { kdf: { kind: 'none' }, owner: ownerOf(secret(key)) } as const;
    for (const method of [RECOVERY_CODE, CONTACTS]) {
      const own = secret(generateKey());
      for (const client of [clientOf(vault), holding]) await attempt(client.deposit(method, own, own, how));
    }
    if (isRetiring) fleet.replace();
    expect(await (await device()).rotate(key, NEW_PIN, { deleteUnopened: true })).toMatchObject({
      unfinished: [],
    });
    for (const method of [RECOVERY_CODE, CONTACTS])
      expect(await clientOf(vault).holds(method)).toBe('nothing');
  },
);

test("votes for a thief's first deposit in the new fleet delay rotate for an hour", async () => {
  const { fleet, key, device } = await plainAccount();
  fleet.replace();
  const client = clientOf(
    await connectThrough(fleet, ({ op }) => op === 'activate' && offline(), {
      fleet: 'active',
    }),
  );
  await attempt(
    client.deposit(PASSCODE, secret(generateKey()), normalisePasscode(THIRD_PIN), {
      owner: ownerOf(secret(key)),
    }),
  );
  const vault = await device();
  await expect(vault.rotate(key, NEW_PIN)).rejects.toMatchObject(refused('cooling-off'));
  fleet.advance(3_600_000);
  expect(await vault.rotate(key, NEW_PIN)).toMatchObject({ unfinished: [] });
});

test("rotate drops a replaced key's history only with consent, and keeps it if that key is passed", async () => {
  const { vault, key: first } = await plainAccount();
  const [second, key] = [(await vault.rotate(first, NEW_PIN)).key, generateKey()];
  await replaceKey(vault, NEW_PIN, key, second);
  await expect(vault.rotate(key, THIRD_PIN)).rejects.toMatchObject(
    refused('not-allowed', { unopened: 'key-history' }),
  );
  const done = await vault.rotate(key, THIRD_PIN, { earlierKeys: [second] });
  expect(await vault.earlierKeys(done.key)).toEqual([key, second, first]);
});

test("a new contact or a repeated rotate never adopts a thief's contacts or their waiting time during an unfinished rotation", async () => {
  const { fleet, vault, key } = await plainAccount();
  await invite(vault, key, 'Mallory', 0);
  const newKey = generateKey();
  await attempt((await connectThrough(fleet, interruptAfter(2))).rotate(key, NEW_PIN, { newKey }));
  await vault.store(NEW_PIN, newKey);
  await invite(vault, newKey, 'Bob');
  await vault.rotate(key, NEW_PIN);
  expect(await vault.contacts(newKey)).toEqual({ names: ['Bob'], needed: 1, waitSeconds: 7 * 86_400 });
});

test.each(['oprfKey', 'unlock'])(
  'isMadeWith rejects a registration that holds an invalid %s',
  async (name) => {
    const { vault, key } = await plainAccount();
    const registration = (await clientOf(vault).registration(PASSCODE))!;
    const { slot, core } = registration;
    const keptFor = { ...core, slot, salt: core.kdf.salt };
    const keys = { ...openKept(secret(key), keptFor, core.kept)!, [name]: secret('00'.repeat(32)) };
    const forged = {
      ...registration,
      core: { ...core, kept: sealKept(secret(key), keptFor, keys, systemRandom) },
    };
    expect([registration, forged].map((one) => isMadeWith(one, secret(key)))).toEqual([true, false]);
  },
);
