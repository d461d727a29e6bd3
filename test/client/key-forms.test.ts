/** Tests that every call which takes a key or an owner key accepts each form of the key. */
import './fast-signatures.ts';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { type Deposited, ownerFrom, ownerOf, ownerScalar } from '#protocol/client';
import { claimOf, type KeyOrSecret, PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { memoryStorage, openHistory } from '../../src/client/history.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import type { Key } from '../../src/client/vault/account.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import type { OwnerOrKey } from '../../src/client/vault/low-level/owner-or-key.ts';
import { cancelChanges } from '../../src/client/vault/low-level/pending-changes.ts';
import { choosePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { generateKey } from '../../src/client/vault/vault.ts';
import { refused } from '../refusal.ts';
import { SoftwareAuthenticator } from './authenticator.ts';
import { trustStaff } from './reset-order.ts';

const [PIN, NEW_PIN] = ['830947', '592761'];
const bytesOf = (key: string) => Uint8Array.from(Buffer.from(key, 'hex'));
const newPasskey = () => ({
  name: 'phone',
  relyingParty: { id: 'example.org', name: 'Example' },
  user: { name: 'dana', displayName: 'Dana' },
  authenticators: new SoftwareAuthenticator(),
});

async function account() {
  const [fleet, key] = [new MemoryFleet(), generateKey()];
  const vault = await fleet.connect('dana');
  await vault.store(PIN, key);
  await vault.addRecoveryCode(key);
  const registration = (await clientOf(vault).registration(PASSCODE))!;
  const announced = async () => {
    await (await fleet.connect('dana')).startOver();
    return vault.announced();
  };
  return { fleet, key, vault, client: clientOf(vault), registration, announced };
}

/**
 * Makes a call with `given` in place of the account's key.
 * @returns a truthy value if it had the key's effect
 */
type Call<Given> = (given: Given, scene: Awaited<ReturnType<typeof account>>) => unknown;

const isDone = async (done: Promise<Deposited>) => (await done).kind === 'deposited';
const areCancelled = (results: readonly { outcome: string }[]) =>
  results.length > 0 && results.every(({ outcome }) => outcome === 'cancelled');
const input = () => choosePasscode(NEW_PIN);

const TAKE_OWNER: Record<string, Call<OwnerOrKey>> = {
  claimOf: (given, { key }) => claimOf(given) === claimOf(ownerOf(new Secret(bytesOf(key)))),
  health: async (given, { vault, key }) => {
    const { account } = vault;
    expect(await account.health(given)).toEqual(await account.health(ownerOf(key)));
    return (await account.health(given)).access.kind !== (await account.health(generateKey())).access.kind;
  },
  checkOwner: async (given, { vault }) => (await vault.account.checkOwner(given)) === 'current',
  usesOwner: (given, { vault }) => vault.account.usesOwner(given),
  'account.remove': async (given, { vault }) => {
    await vault.account.remove((await vault.account.methods())[1]!, given);
    return (await vault.account.methods()).length === 1;
  },
  'account.cancel': async (given, { vault, announced }) => {
    await announced();
    return areCancelled(await vault.account.cancel(given, { earlierOwners: [given] }));
  },
  'account.delete': async (given, { vault }) =>
    (await vault.account.delete({ owners: [given] })).every(({ secondsLeft }) => secondsLeft === undefined),
  'store with owner': async (owner, { fleet, vault, key }) => {
    const resetOrder = trustStaff()(vault.account.id, ownerOf(key), fleet.nowMs);
    const other = generateKey();
    const store = () => vault.store(NEW_PIN, other, { resetOrder, owner });
    await store().catch((error) => (error.code === 'cooling-off' ? undefined : Promise.reject(error)));
    fleet.advance(30 * 86_400_000);
    await store();
    return (await vault.checkKey(other)) === 'current';
  },
  'addPasskey with owner': async (owner, { vault, key, client }) => {
    await vault.addPasskey(key, { ...newPasskey(), owner });
    return isDone(client.addPasskey(key, { ...newPasskey(), name: 'tablet', owner }));
  },
  'deposit with owner': async (owner, { client }) =>
    isDone(client.deposit(PASSCODE, generateKey(), await input(), { owner })),
  'client.remove': (owner, { client }) => isDone(client.remove(RECOVERY_CODE, { owner })),
  'client.cancel': async (owner, { client, registration, announced }) => {
    const [change] = await announced();
    return (await client.cancel(change!.method, change!, { registration, owner })).kind === 'cancelled';
  },
  cancelChanges: async (owner, { client, registration, announced }) =>
    areCancelled(await cancelChanges(client, await announced(), { registration, owner })),
};

const TAKE_SECRET: Record<string, Call<KeyOrSecret>> = {
  ownerOf: (given, { registration }) => `${ownerOf(given).publicKey}` === `${registration.core.ownerKey}`,
  ownerScalar: (given, { registration }) =>
    `${ownerFrom(ownerScalar(given)).publicKey}` === `${registration.core.ownerKey}`,
  deposit: async (given, { client, vault, key }) => {
    await client.deposit(PASSCODE, given, await input());
    return ((await vault.recover(NEW_PIN)) as { key?: string }).key === key;
  },
  depositAgain: (given, { client, registration }) =>
    isDone(client.depositAgain(PASSCODE, registration, given)),
  'client.addPasskey': (given, { client }) => isDone(client.addPasskey(given, newPasskey())),
};

const TAKE_KEY: Record<string, Call<Key>> = {
  'the calls of a vault': async (given, { fleet, vault, announced }) => {
    await vault.store(PIN, given);
    await vault.addRecoveryCode(given);
    await vault.addPasskey(given, newPasskey());
    await vault.setSecret(given, 'token', Uint8Array.of(1));
    await vault.addContact(given, 'Bob', { show: () => undefined });
    await vault.removeContact(given, 'Bob');
    await announced();
    await vault.cancel(given);
    for (const call of ['checkKey', 'residualAccess', 'earlierKeys', 'secrets', 'contacts'] as const)
      await vault[call](given);
    const isRight = await vault.checkPasscode(PIN, given);
    fleet.replace();
    const moved = await fleet.connect('dana');
    await moved.move(given);
    await moved.delete(given);
    await moved.finishStartOver(PIN, given);
    return isRight && (await moved.rotate(given, NEW_PIN, { earlierKeys: [given] })).key;
  },
  openHistory: async (given, { vault, key }) => {
    const storage = memoryStorage();
    await openHistory({ vault, storage, key: given }).backup([{ name: 'chat', data: Uint8Array.of(7) }], {
      marks: [crypto.randomUUID()],
    });
    return (await (await openHistory({ vault, storage, key }).open()).read('chat'))[0] === 7;
  },
};

const KEYS = { 'hex digits': (key: string) => key, bytes: bytesOf };
const SECRETS = {
  ...KEYS,
  'a Secret of bytes': (key: string) => new Secret(bytesOf(key)),
  'a Secret of hex digits': (key: string) => new Secret(key),
};

function check<Given>(
  calls: Record<string, Call<Given>>,
  forms: Record<string, (key: string) => Given>,
): void {
  describe.each(Object.entries(calls))('%s', (_, call) => {
    it.each(Object.entries(forms))('accepts the key as %s', async (_, form) => {
      const scene = await account();
      expect(await call(form(scene.key), scene)).toBeTruthy();
    });

    it('refuses a truncated key, says what a key looks like, and changes nothing', async () => {
      const scene = await account();
      const calling = async () => call(scene.key.slice(2) as Given, scene);
      await expect(calling()).rejects.toEqual(refused('malformed', '64 hex digits'));
      expect(await scene.client.registration(PASSCODE)).toEqual(scene.registration);
    });
  });
}

check(TAKE_KEY, KEYS);
check(TAKE_SECRET, SECRETS);
check(TAKE_OWNER, { ...SECRETS, 'the owner key': (key) => ownerOf(key) });

it('no example in a doc comment wraps the key in a Secret', () => {
  const root = join(import.meta.dirname, '../..');
  const wraps = (file: string) => /^ *\* .*new Secret\(key\)/m.test(readFileSync(join(root, file), 'utf8'));
  expect(globSync('src/{client,protocol}/**/*.ts', { cwd: root }).filter(wraps)).toEqual([]);
});
