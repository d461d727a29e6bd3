/** Passkeys against a real fleet, with an authenticator in software: what opens, and what nodes refuse. */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import type { Authenticators } from '../../src/client/index.ts';
import type { VaultClientOptions } from '../../src/client/vault/low-level/options.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { type Forged, SoftwareAuthenticator } from '../client/authenticator.ts';
import { QUICK, TestFleet } from './fleet.ts';
import { guessWrongly } from './guess.ts';

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.up(3);
});
afterAll(() => fleet?.down());

const ORIGIN = 'https://vault.example';
const relyingParty = { id: 'vault.example', name: 'Vault' };
const user = { name: 'alice', displayName: 'Alice' };
const PIN = normalisePasscode('83120465');

type Asked = Parameters<Authenticators['get']>[0];

const ports = (software: SoftwareAuthenticator): Authenticators => ({
  create: (options) => software.create(options),
  get: (options) => software.get(options),
});

const deviceOf = (person: string, changed?: Partial<VaultClientOptions>) =>
  fleet.device(person, undefined, changed);

/** A person with a passcode, and a passkey on this authenticator. */
async function protectedBy(person: string, authenticators: SoftwareAuthenticator) {
  const key = new Secret(new Uint8Array(randomBytes(32)));
  const client = await deviceOf(person);
  expect(await client.deposit(PASSCODE, key, PIN, QUICK)).toMatchObject({ kind: 'deposited' });
  expect(await client.addPasskey(key, { name: 'a key', relyingParty, user, authenticators })).toMatchObject({
    kind: 'deposited',
  });
  return { client, key };
}

describe('a passkey', () => {
  it.each(['ES256', 'EdDSA', 'RS256'] as const)(
    'of %s opens the backup key on a new device',
    async (algorithm) => {
      const authenticators = new SoftwareAuthenticator(ORIGIN, algorithm);
      const { key } = await protectedBy(`with ${algorithm}`, authenticators);
      const other = await deviceOf(`with ${algorithm}`);
      expect(await other.passkeys()).toMatchObject([
        { name: 'a key', relyingParty: 'vault.example', origins: [ORIGIN] },
      ]);
      expect(await other.recoverByPasskey({ authenticators })).toMatchObject({
        kind: 'opened',
        opened: { secret: key.reveal() },
        liars: [],
      });
    },
  );

  it('opens it when the passcode is locked, and sets a new passcode at once', async () => {
    const authenticators = new SoftwareAuthenticator(ORIGIN);
    const { client, key } = await protectedBy('locked out', authenticators);
    await guessWrongly(client, 10);
    const other = await deviceOf('locked out');
    expect(await other.recover(PASSCODE, PIN)).not.toMatchObject({ kind: 'opened' });
    expect(await other.recoverByPasskey({ authenticators })).toMatchObject({
      kind: 'opened',
      opened: { secret: key.reveal() },
    });
    const next = normalisePasscode('99417263');
    expect(await other.deposit(PASSCODE, key, next, QUICK)).toMatchObject({ kind: 'deposited' });
    expect(await other.recover(PASSCODE, next)).toMatchObject({ kind: 'opened' });
  });

  it('tells the owner of each use, and of a copy whose counter is behind', async () => {
    const authenticators = new SoftwareAuthenticator(ORIGIN);
    const { client } = await protectedBy('copied', authenticators);
    const copy = authenticators.copy();
    for (const [one, signCount] of [
      [authenticators, 9],
      [copy, 3],
    ] as const) {
      one.signCount = signCount;
      expect(await client.recoverByPasskey({ authenticators: one })).toMatchObject({ kind: 'opened' });
    }
    const [passkey] = await client.passkeys();
    const { events } = await client.events(PASSCODE);
    const told = events.filter(({ slot }) => passkey !== undefined && slot === client.slot(passkey.method));
    expect(told).toContainEqual(expect.objectContaining({ kind: 'success', count: 2 }));
    expect(told).toContainEqual(expect.objectContaining({ kind: 'copied', count: 1 }));
  });

  it('that was removed opens nothing, and its slot is free again', async () => {
    const authenticators = new SoftwareAuthenticator(ORIGIN);
    const { client, key } = await protectedBy('removed', authenticators);
    const [old] = await client.passkeys();
    if (old === undefined) return expect.fail('there is no passkey');
    expect(await client.remove(old.method, { owner: key })).toMatchObject({ kind: 'deposited' });
    expect(await client.recoverByPasskey({ authenticators })).toEqual({ kind: 'nothing' });
    const next = { name: 'another', relyingParty, user, authenticators: new SoftwareAuthenticator(ORIGIN) };
    expect(await client.addPasskey(key, next)).toMatchObject({ kind: 'deposited' });
    expect(await client.passkeys()).toMatchObject([{ name: 'another', method: old.method }]);
  });
});

it('a passkey is removed even if this device never heard that its addition succeeded', async () => {
  const authenticators = new SoftwareAuthenticator(ORIGIN);
  const key = new Secret(new Uint8Array(randomBytes(32)));
  let isLost = false;
  const client = await deviceOf('interrupted', {
    patienceMs: 15_000,
    fetch: async (url, init) => {
      const reply = await fleet.fetch(url, init);
      if (isLost && url.endsWith('/activate')) throw new TypeError('the connection was lost');
      return reply;
    },
  });
  expect(await client.deposit(PASSCODE, key, PIN, QUICK)).toMatchObject({ kind: 'deposited' });
  isLost = true;
  const adding = client.addPasskey(key, { name: 'a key', relyingParty, user, authenticators });
  await adding.catch((error: unknown) => expect(error).toMatchObject({ code: 'no-quorum' }));
  isLost = false;
  const [passkey] = await client.passkeys();
  if (passkey === undefined) return expect.fail('there is no passkey');
  expect(await client.remove(passkey.method, { owner: key })).toMatchObject({ kind: 'deposited' });
  expect(await client.passkeys()).toEqual([]);
});

describe('nodes refuse an assertion', () => {
  const authenticators = new SoftwareAuthenticator(ORIGIN);
  const refused = { code: 'passkey-refused' };
  beforeAll(async () => {
    await protectedBy('forged', authenticators);
  });

  it.each<[string, Forged]>([
    ['of another origin', { origin: 'https://evil.example' }],
    ['for another relying party', { relyingParty: 'evil.example' }],
    ['without user verification', { flags: 1 }],
    ['over another challenge', { challenge: randomBytes(32) }],
    ['by another key', { key: generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey }],
  ])('%s', async (_, forged) => {
    const device = await deviceOf('forged');
    authenticators.forged = forged;
    await expect(device.recoverByPasskey({ authenticators })).rejects.toMatchObject(refused);
    authenticators.forged = {};
    expect(await device.recoverByPasskey({ authenticators })).toMatchObject({ kind: 'opened' });
  });

  it('that was used before, also on the same device', async () => {
    const device = await deviceOf('forged');
    let seen: Credential | null = null;
    const recording = {
      ...ports(authenticators),
      get: async (options: Asked) => (seen = await authenticators.get(options)),
    };
    expect(await device.recoverByPasskey({ authenticators: recording })).toMatchObject({ kind: 'opened' });
    const replaying = { ...ports(authenticators), get: async () => seen };
    await expect(device.recoverByPasskey({ authenticators: replaying })).rejects.toMatchObject(refused);
  });
});

describe('a passkey is not added', () => {
  it.each(['none', 'silent', 'lies'] as const)(
    'if the authenticator gives no stable PRF value (%s), and nothing is stored',
    async (prf) => {
      const authenticators = new SoftwareAuthenticator(ORIGIN);
      const client = await deviceOf(`without ${prf}`);
      const key = new Secret(new Uint8Array(randomBytes(32)));
      expect(await client.deposit(PASSCODE, key, PIN, QUICK)).toMatchObject({ kind: 'deposited' });
      authenticators.prf = prf;
      const adding = client.addPasskey(key, { name: 'a key', relyingParty, user, authenticators });
      await expect(adding).rejects.toMatchObject({ code: 'passkey-unsuitable' });
      expect(await client.passkeys()).toEqual([]);
    },
  );

  it('if the authenticator does not verify the user', async () => {
    const authenticators = new SoftwareAuthenticator(ORIGIN);
    const client = await deviceOf('unverified');
    const key = new Secret(new Uint8Array(randomBytes(32)));
    expect(await client.deposit(PASSCODE, key, PIN, QUICK)).toMatchObject({ kind: 'deposited' });
    authenticators.forged = { flags: 1 };
    const adding = client.addPasskey(key, { name: 'a key', relyingParty, user, authenticators });
    await expect(adding).rejects.toMatchObject({
      code: 'passkey-unsuitable',
      message: expect.stringContaining('check who uses it'),
    });
    expect(await client.passkeys()).toEqual([]);
  });

  it('as the only recovery method, and the person is not prompted', async () => {
    const authenticators = new SoftwareAuthenticator(ORIGIN);
    const client = await deviceOf('nobody');
    const adding = client.addPasskey(new Secret(new Uint8Array(32)), {
      name: 'a key',
      relyingParty,
      user,
      authenticators,
    });
    await expect(adding).rejects.toMatchObject({ code: 'not-allowed' });
    expect(authenticators.asked).toBe(0);
  });

  it('with a duplicate or empty name, and the person is not prompted', async () => {
    const authenticators = new SoftwareAuthenticator(ORIGIN);
    const { client, key } = await protectedBy('twice', authenticators);
    const before = authenticators.asked;
    for (const [name, code] of [
      ['a key', 'not-allowed'],
      ['', 'malformed'],
      ['ü'.repeat(33), 'malformed'],
    ] as const) {
      await expect(
        client.addPasskey(key, { name, relyingParty, user, authenticators }),
        name,
      ).rejects.toMatchObject({ code });
    }
    expect(authenticators.asked).toBe(before);
  });
});
