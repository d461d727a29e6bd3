/**
 * Every method of `Vault`, cut at each request, with a storage that throws from each write on, and with a second
 * call beside it. No secret takes effect that the person has not seen, none that they hold stops working unless
 * a call said so, and one intent costs one guess.
 *
 * @suite full
 */
import './fast-signatures.ts';
import { describe, expect, it } from 'vitest';
import { generateKey, HoldfastError, PASSCODE, RECOVERY_CODE, Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/testing/index.ts';
import { sample } from '../sweep.ts';
import { SoftwareAuthenticator } from './authenticator.ts';
import { DAY_MS, Device, type Fault, NEW_PIN, PIN, WRONG } from './device.ts';

const SEED = Uint8Array.of(1, 2, 3);
const PASSKEY = {
  name: 'key',
  relyingParty: { id: 'vault.example', name: 'Vault' },
  user: { name: 'a', displayName: 'A' },
};

/** One person, with a second device on which nothing fails. */
class Person {
  readonly fleet = new MemoryFleet();
  readonly device = new Device(this.fleet, 'alice');
  readonly authenticators = new SoftwareAuthenticator();
  readonly key = generateKey();
  readonly next = generateKey();
  /** The codes that the person has seen, the latest last. */
  readonly codes: string[] = [];
  readonly show = (code: string) => this.codes.push(code);
  other!: Vault;
}

interface Case {
  readonly method: keyof Vault;
  readonly about?: string;
  /** By default the key is stored. */
  readonly isNew?: true;
  readonly before?: (vault: Vault, person: Person) => Promise<unknown>;
  readonly call: (vault: Vault, person: Person, options: { signal?: AbortSignal }) => Promise<unknown>;
  /** What holds once the call has returned this. */
  readonly after: (result: unknown, person: Person) => unknown;
  readonly guesses?: number;
  /** A short run tries all kinds of faults only at these. */
  readonly isCentral?: true;
}

const opens = (result: unknown, key: unknown) => expect(result).toMatchObject({ kind: 'opened', key });
const withCode: Case['before'] = (vault, { key, show }) => vault.addRecoveryCode(key, { show });
const withSeed: Case['before'] = (vault, { key }) => vault.setSecret(key, 'seed', SEED);
const withContact: Case['before'] = (vault, { key, show }) => vault.addContact(key, 'Bob', { show });
const withRequest: Case['before'] = async (vault, person) => {
  await withContact(vault, person);
  await person.other.recoverWithContacts(person.codes);
};

const CASES: readonly Case[] = [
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
    method: 'store',
    about: 'in place of a key with secrets',
    before: withSeed,
    call: (vault, { key, next }, options) => vault.store(PIN, next, { ...options, replace: key }),
    after: async (_, { other, key, next }) => {
      expect((await other.secrets(next)).get('seed')).toEqual(SEED);
      await expect(other.secrets(key)).rejects.toMatchObject({ code: 'not-allowed' });
    },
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
    about: 'with one fleet (rotation/move.test.ts cuts it between two)',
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
    after: async (_, { other }) => expect(await other.client.activeWays()).toEqual([]),
  },
];

async function begin({ isNew, before }: Case): Promise<[Person, Vault]> {
  const person = new Person();
  person.other = await person.fleet.connect('alice');
  const vault = await person.device.connect();
  if (!isNew) await vault.store(PIN, person.key);
  await before?.(vault, person);
  return [person, vault];
}

/** The passcode and the recovery code that are in force. */
const inForce = ({ other }: Person) =>
  Promise.all([PASSCODE, RECOVERY_CODE].map(async (way) => (await other.client.registration(way))?.digest));

async function expectDone(one: Case, result: unknown, person: Person): Promise<void> {
  const status = await person.other.status();
  if (status.kind === 'stored') expect(status.guessesLeft).toBe(10 - (one.guesses ?? 0));
  if (!one.before) expect(await person.other.announced()).toEqual([]);
  await one.after(result, person);
}

/** @returns the operation that was sent last; undefined if the call has fewer steps */
async function interrupt(one: Case, fault: Fault, step: number): Promise<string | undefined> {
  const [person, vault] = await begin(one);
  const { device } = person;
  const before = await inForce(person);
  device.fail(fault, step);
  let result = await one
    .call(vault, person, { signal: device.abort.signal })
    .catch((error: unknown) => error);
  await vault.flush();
  if (!device.isHit) return undefined;
  const last = device.sent.at(-1) ?? '';
  device.mend();
  const after = await inForce(person);
  // With a full storage the app goes on. Otherwise it may as well have been killed.
  const again = fault === 'write' ? vault : await device.connect();
  if (result instanceof Error) {
    expect(result).toBeInstanceOf(HoldfastError);
    const { code, evidence } = result as HoldfastError;
    expect(code).toBe({ write: 'device-storage', abort: 'aborted' }[fault as string] ?? 'no-quorum');
    if (before.join() !== after.join()) expect(evidence['mayBeInForce']).toBe(true);
    // Calls that only read put nothing in force.
    await again.prepare();
    if (one.method === 'addRecoveryCode') {
      const seen = person.codes.at(before[1] === after[1] ? 0 : -1) ?? '';
      if (before[1] !== after[1])
        expect(await again.status()).toMatchObject({ interruptedCode: 'took-effect' });
      opens(await again.recoverWithCode(seen), person.key);
    }
    expect(await inForce(person)).toEqual(after);
    result = await one.call(again, person, {});
  }
  await again.client.push(PASSCODE);
  await expectDone(one, result, person);
  return last;
}

it('the cases name every method', () => {
  const methods = Object.getOwnPropertyNames(Vault.prototype).filter((name) => name !== 'constructor');
  expect(new Set(CASES.map(({ method }) => method))).toEqual(new Set(methods));
});

const FAULTS: Fault[] = ['reply', 'write', 'request', 'abort'];
/** Statuses in a row differ only in their slot, so a short run takes every eighth. */
const STATUS_STRIDE = sample([8], [1]).at(-1) ?? 1;

describe.each(CASES.map((one) => [`${one.method} ${one.about ?? ''}`, one] as const))('%s', (_, one) => {
  it.each(one.isCentral ? FAULTS : sample(FAULTS.slice(0, 2), FAULTS.slice(2)))(
    'survives a fault at each step: %s',
    { timeout: 600_000 },
    async (fault) => {
      for (let step = 0, statuses = 0; ; step += statuses > 3 && fault !== 'write' ? STATUS_STRIDE : 1) {
        const last = await interrupt(one, fault, step).catch((cause: unknown) => {
          throw new Error(`at step ${step}`, { cause });
        });
        if (last === undefined) break;
        statuses = last === 'status' ? statuses + 1 : 0;
      }
    },
  );

  it('is one intent if it is called twice at once, also through a second connection', async () => {
    const [person, vault] = await begin(one);
    const second = await person.device.connect();
    const [first, twin] = await Promise.allSettled(
      [vault, second].map((which) => one.call(which, person, {})),
    );
    expect(first).toMatchObject({ status: 'fulfilled' });
    expect(twin).toMatchObject(one.isNew ? { reason: { code: 'not-allowed' } } : { status: 'fulfilled' });
    await vault.flush();
    await second.flush();
    await expectDone(one, first?.status === 'fulfilled' && first.value, person);
  });
});
