/**
 * Lists a call of every method of `Vault` and `Vault.account`, and what holds after it, for
 * vault-faults.test.ts.
 */
import './fast-signatures.ts';
import { expect } from 'vitest';
import { ownerOf } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { type AccountManager, generateKey, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { pendingStoreIn } from '../../src/client/vault/device-state/pending-store.ts';
import { reconciledKeyOf } from '../../src/client/vault/fleet-restore/conflicts.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { SoftwareAuthenticator } from './authenticator.ts';
import { DAY_MS, Device, NEW_PIN, PIN, WRONG } from './device.ts';
import { SEED, secret } from './rotation/account.ts';

export const PASSKEY = {
  name: 'key',
  relyingParty: { id: 'vault.example', name: 'Vault' },
  user: { name: 'a', displayName: 'A' },
};

/** One person, with a second device on which nothing fails. */
export class Person {
  readonly fleet = new MemoryFleet();
  readonly device = new Device(this.fleet, 'alice');
  readonly authenticators = new SoftwareAuthenticator();
  readonly key = generateKey();
  readonly owner = ownerOf(secret(this.key));
  readonly next = generateKey();
  /** The codes that the person has seen, the latest last. */
  readonly codes: string[] = [];
  readonly show = (code: string) => this.codes.push(code);
  other!: Vault;
}

export interface Case {
  readonly method: keyof Vault | `account.${keyof AccountManager}`;
  readonly about?: string;
  /** Starts with an empty account. By default the key is already stored. */
  readonly isNew?: true;
  readonly before?: (vault: Vault, person: Person) => Promise<unknown>;
  readonly call: (vault: Vault, person: Person, options: { signal?: AbortSignal }) => Promise<unknown>;
  /** Checks what must hold once the call has returned this result. */
  readonly after: (result: unknown, person: Person) => unknown;
  readonly guesses?: number;
  /** How many changes the call announces, however often it is repeated. */
  readonly announces?: number;
  /** Whether even a short run tries all kinds of faults on this call. */
  readonly isCentral?: true;
}

export const opens = (result: unknown, key: unknown) => expect(result).toMatchObject({ kind: 'opened', key });
const withCode: Case['before'] = (vault, { key, show }) => vault.addRecoveryCode(key, { show });
const withSeed: Case['before'] = (vault, { key }) => vault.setSecret(key, 'seed', SEED);
const withContact: Case['before'] = (vault, { key, show }) => vault.addContact(key, 'Bob', { show });
const withRequest: Case['before'] = async (vault, person) => {
  await withContact(vault, person);
  await person.other.recoverWithContacts(person.codes);
};

/** Saves a conflict as a device would after a restore, because the in-memory fleet cannot be restored. */
function withConflict({ account, fleet }: Vault, { device }: Person): Promise<void> {
  const pendingStore = pendingStoreIn(device.options.storage, `holdfast.memo.${fleet.fleet.id}.`);
  const conflicts = [{ slot: account.id, kind: 'passcode', state: 'missing' }] as const;
  return pendingStore.save(reconciledKeyOf(account.id), { reconciled: { tokens: [], conflicts } });
}

const handles = new WeakMap<Person, string>();

export const CASES: readonly Case[] = [
  {
    method: 'startOver',
    announces: 1,
    call: (vault, _, options) => vault.startOver(options),
    after: (got, { fleet }) =>
      expect(got).toEqual({ untilMs: fleet.nowMs + 7 * DAY_MS, handle: expect.any(String) }),
  },
  {
    method: 'pendingStartOver',
    before: (vault) => vault.startOver(),
    call: (vault, _, options) => vault.pendingStartOver(options),
    after: (got, { fleet }) =>
      expect(got).toEqual({ untilMs: fleet.nowMs + 7 * DAY_MS, handle: expect.any(String) }),
  },
  {
    method: 'finishStartOver',
    before: (vault, { fleet }) => vault.startOver().then(() => fleet.advance(7 * DAY_MS)),
    call: (vault, { next }, options) => vault.finishStartOver(NEW_PIN, next, options),
    after: async (_, { other, next }) => opens(await other.recover(NEW_PIN), next),
  },
  {
    method: 'status',
    call: (vault, _, options) => vault.status(options),
    after: (got) => expect(got).toMatchObject({ kind: 'stored' }),
  },
  {
    method: 'store',
    about: 'with a new key for each try',
    isNew: true,
    isCentral: true,
    call: async (vault, _, options) => {
      const key = generateKey();
      await vault.store(PIN, key, options);
      return key;
    },
    after: async (key, { other }) => opens(await other.recover(PIN), key),
  },
  {
    method: 'store',
    about: 'of a new passcode',
    isCentral: true,
    call: (vault, { key }, options) => vault.store(NEW_PIN, key, options),
    after: async (_, { other, key }) => opens(await other.recover(NEW_PIN), key),
  },
  {
    method: 'rotate',
    before: withSeed,
    call: async (vault, { key }, options) => (await vault.rotate(key, NEW_PIN, options)).key,
    after: async (next, { other, key }) => {
      opens(await other.recover(NEW_PIN), next);
      expect(await other.earlierKeys(String(next))).toEqual([key]);
      expect((await other.secrets(String(next))).get('seed')).toEqual(SEED);
    },
  },
  {
    method: 'checkKey',
    call: (vault, { key }, options) => vault.checkKey(key, options),
    after: (got) => expect(got).toBe('current'),
  },
  {
    method: 'residualAccess',
    call: (vault, { next }, options) => vault.residualAccess(next, options),
    after: (got) => expect(got).toMatchObject([{ kind: 'passcode' }]),
  },
  {
    method: 'earlierKeys',
    call: (vault, { key }, options) => vault.earlierKeys(key, options),
    after: (got) => expect(got).toEqual([]),
  },
  {
    method: 'move',
    about: 'with one fleet (rotation/move.test.ts interruptions it between two)',
    call: (vault, { key }, options) => vault.move(key, options),
    after: (got) => expect(got).toMatchObject({ moved: [], left: [] }),
  },
  { method: 'prepare', call: (vault, _, options) => vault.prepare(options), after: () => undefined },
  {
    method: 'recover',
    call: (vault, _, options) => vault.recover(PIN, options),
    after: (got, { key }) => opens(got, key),
  },
  {
    method: 'recover',
    about: 'with a wrong passcode',
    call: (vault, _, options) => vault.recover(WRONG, options),
    after: (got) => expect(got).toMatchObject({ kind: 'wrong', guessesLeft: 9 }),
    guesses: 1,
    isCentral: true,
  },
  {
    method: 'flush',
    call: async (vault, _, options) =>
      (await Promise.all([vault.recover(PIN, { ...options, confirmLater: true }), vault.flush()]))[0],
    after: (got, { key }) => opens(got, key),
  },
  {
    method: 'checkPasscode',
    call: (vault, { key }, options) => vault.checkPasscode(PIN, key, options),
    after: (got) => expect(got).toBe(true),
  },
  {
    method: 'addRecoveryCode',
    before: withCode,
    call: (vault, { key, show }, options) => vault.addRecoveryCode(key, { ...options, show }),
    after: async (code, { other, key, codes }) => {
      expect(code).toBe(codes.at(-1));
      opens(await other.recoverWithCode(String(code)), key);
    },
  },
  {
    method: 'recoverWithCode',
    before: withCode,
    call: (vault, { codes }, options) => vault.recoverWithCode(String(codes[0]), options),
    after: (got, { key }) => opens(got, key),
  },
  {
    method: 'addPasskey',
    call: (vault, { key, authenticators }, options) =>
      vault.addPasskey(key, { ...PASSKEY, ...options, authenticators }),
    after: async (_, { other, key, authenticators }) =>
      opens(await other.recoverWithPasskey({ authenticators }), key),
  },
  {
    method: 'recoverWithPasskey',
    before: (vault, { key, authenticators }) => vault.addPasskey(key, { ...PASSKEY, authenticators }),
    call: (vault, { authenticators }, options) => vault.recoverWithPasskey({ ...options, authenticators }),
    after: (got, { key }) => opens(got, key),
  },
  {
    method: 'secrets',
    before: withSeed,
    call: (vault, { key }, options) => vault.secrets(key, options),
    after: (got) => expect(got).toEqual(new Map([['seed', SEED]])),
  },
  {
    method: 'setSecret',
    before: withSeed,
    call: (vault, { key }, options) => vault.setSecret(key, 'second', SEED, options),
    after: async (_, { other, key }) =>
      expect([...(await other.secrets(key)).keys()]).toEqual(['seed', 'second']),
  },
  {
    method: 'contacts',
    before: withContact,
    call: (vault, { key }, options) => vault.contacts(key, options),
    after: (got) => expect(got).toMatchObject({ names: ['Bob'] }),
  },
  {
    method: 'addContact',
    call: (vault, { key, show }, options) => vault.addContact(key, 'Bob', { ...options, show }),
    after: async (_, { other, codes }) =>
      expect(await other.recoverWithContacts(codes.slice(-1))).toMatchObject({ kind: 'waiting' }),
  },
  {
    method: 'removeContact',
    before: withContact,
    call: (vault, { key }, options) => vault.removeContact(key, 'Bob', options),
    after: async (_, { other, codes }) =>
      expect(await other.recoverWithContacts(codes)).toEqual({ kind: 'nothing' }),
  },
  {
    method: 'recoverWithContacts',
    before: async (vault, person) => {
      await withContact(vault, person);
      await vault.recoverWithContacts(person.codes);
      person.fleet.advance(7 * DAY_MS);
    },
    call: (vault, { codes }, options) => vault.recoverWithContacts(codes, options),
    after: (got, { key }) => opens(got, key),
  },
  {
    method: 'announced',
    before: withRequest,
    call: (vault, _, options) => vault.announced(options),
    after: (got) => expect(got).toHaveLength(1),
  },
  {
    method: 'cancel',
    before: withRequest,
    call: (vault, { key }, options) => vault.cancel(key, options),
    after: async (_, { other, codes }) =>
      expect(await other.recoverWithContacts(codes)).toEqual({ kind: 'cancelled' }),
  },
  {
    method: 'delete',
    before: withSeed,
    call: (vault, { key }, options) => vault.delete(key, options),
    after: async (_, { other }) => expect(await clientOf(other).activeMethods()).toEqual([]),
  },
  {
    method: 'account.overview',
    before: withRequest,
    call: ({ account }, _, options) => account.overview(options),
    after: (got) => expect(got).toMatchObject({ methods: { length: 2 }, waiting: { length: 1 } }),
  },
  {
    method: 'account.read',
    before: withRequest,
    call: ({ account }, _, options) => account.read(options),
    after: (got) => expect(got).toMatchObject({ isEmpty: false, requests: { length: 1 } }),
  },
  {
    method: 'account.sealKey',
    call: ({ account }, { key }) => account.sealKey(key, PIN),
    after: async (got, { key, other }) => expect(await other.account.unsealKey(got as string, PIN)).toBe(key),
  },
  {
    method: 'account.unsealKey',
    call: async ({ account }, { key }) => account.unsealKey(await account.sealKey(key, PIN), NEW_PIN),
    after: (got) => expect(got).toBeUndefined(),
  },
  {
    method: 'account.methods',
    call: ({ account }, _, options) => account.methods(options),
    after: (got) => expect(got).toMatchObject([{ method: PASSCODE }]),
  },
  {
    method: 'account.registration',
    call: ({ account }, _, options) => account.registration(PASSCODE, options),
    after: (got, { other }) => expect(got).toMatchObject({ slot: other.account.id }),
  },
  {
    method: 'account.requireWritable',
    call: ({ account }, _, options) => account.requireWritable(options),
    after: (got) => expect(got).toBeUndefined(),
  },
  {
    method: 'account.health',
    call: ({ account }, { owner }, options) => account.health(owner, options),
    after: (got) => expect(got).toMatchObject({ access: { kind: 'passcode', isLow: false }, waiting: [] }),
  },
  {
    method: 'account.planMove',
    call: ({ account }, _, options) => account.planMove(options),
    after: (got) => expect(got).toEqual({ unmoved: [], unlockWith: [] }),
  },
  {
    method: 'account.usesOwner',
    call: ({ account }, { owner }, options) => account.usesOwner(owner, options),
    after: (got) => expect(got).toBe(true),
  },
  {
    method: 'account.checkOwner',
    call: ({ account }, { owner }, options) => account.checkOwner(owner, options),
    after: (got) => expect(got).toBe('current'),
  },
  {
    method: 'account.lastRotation',
    before: (vault, { key }) => vault.rotate(key, NEW_PIN),
    call: ({ account }, _, options) => account.lastRotation(options),
    after: (got) => expect(got).toBe('rotated'),
  },
  {
    method: 'account.conflicts',
    before: withConflict,
    call: ({ account }, _, options) => account.conflicts(options),
    after: (got) => expect(got).toMatchObject([{ kind: 'passcode' }]),
  },
  {
    method: 'account.dismissConflicts',
    before: withConflict,
    // With a full storage the dismissal is kept in memory, like every optional write (checked-stores.ts).
    call: ({ account }, _, options) => account.dismissConflicts(options).then(() => account.conflicts()),
    after: (got) => expect(got).toEqual([]),
  },
  {
    method: 'account.remove',
    before: withCode,
    call: async ({ account }, { other, owner }, options) => {
      const [, code] = await other.account.methods();
      return code && account.remove(code, owner, options);
    },
    after: async (_, { other }) => expect(await other.account.methods()).toHaveLength(1),
  },
  {
    method: 'account.cancel',
    before: withRequest,
    call: ({ account }, { owner }, options) => account.cancel(owner, options),
    after: async (_, { other }) => expect(await other.announced()).toEqual([]),
  },
  {
    method: 'account.delete',
    call: ({ account }, { owner }, options) => account.delete({ ...options, owners: [owner] }),
    after: async (_, { other }) => expect(await clientOf(other).activeMethods()).toEqual([]),
  },
  {
    method: 'account.announceDeletion',
    before: withCode,
    call: ({ account }, _, options) => account.announceDeletion('request', options),
    after: async (_, { other }) => expect(await other.announced()).toHaveLength(2),
  },
  {
    method: 'account.finishDeletion',
    before: async ({ account }, person) => {
      handles.set(person, Object(await account.announceDeletion('request')).handle);
      person.fleet.advance(7 * DAY_MS);
    },
    call: ({ account }, person, options) => account.finishDeletion(handles.get(person) ?? '', options),
    after: (got) => expect(got).toEqual({ kind: 'done' }),
  },
  {
    method: 'account.resume',
    about: 'of an announced deletion',
    before: async ({ account }, { fleet }) => {
      await account.delete();
      fleet.advance(7 * DAY_MS);
    },
    call: ({ account }, _, options) => account.resume(options),
    // `resume` reports a failure in its result, and the next call continues.
    after: async (_, { device, other }) => {
      await (await device.connect()).account.resume();
      expect(await clientOf(other).activeMethods()).toEqual([]);
    },
  },
];
