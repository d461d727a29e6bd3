/** `connect` and its vault with a real fleet whose keys come over the air: on Node, and on Hermes. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { ownerFrom, ownerScalar } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { type ConnectOptions, generateKey, type Vault } from '../../src/client/index.ts';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { connect, fileStorage } from '../../src/client/platforms/node/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { countGuesses } from '../../src/client/vault/low-level/count-guesses.ts';
import { DEFAULT_POLICY } from '../../src/client/vault/low-level/options.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import type { Argon2idParameters } from '../../src/protocol/registration/kdf.ts';
import { SoftwareAuthenticator } from '../client/authenticator.ts';
import { HAS_HERMES, runOnHermes } from '../client/react-native/hermes.ts';
import { reactNativePasskeys } from '../client/react-native/passkeys.ts';
import { refused } from '../refusal.ts';
import { QUICK, TestFleet } from './fleet.ts';

const [PIN, OTHER_PIN, WRONG] = ['83120465', '55190273', '11111111'];
const ANDROID = 'android:apk-key-hash:pNiP5iKyQ8JwgGOaKA1zGPUPJIS-0H1xKCQcfIoGLck';
/** On Hermes, a recovery code and a passkey take as long as all the rest. */
const IS_LONG = process.env['HOLDFAST_LONG'] === '1';
let fleet: TestFleet;

beforeAll(async () => {
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
});
afterAll(() => fleet?.down());

async function accessTokenOf(user: string, clientKey: object): Promise<string> {
  const init = {
    method: 'POST',
    headers: { connection: 'close' },
    body: JSON.stringify({ user, clientKey }),
  };
  return ((await (await fleet.fetch(`${fleet.profile.accounts}/login`, init)).json()) as { pass: string })
    .pass;
}

const newStorage = () => fileStorage(mkdtempSync(join(fleet.folder, 'device-')));

const deviceOf = (user: string, changed: Partial<ConnectOptions> = {}) =>
  connect({
    profile: fleet.profile,
    login: ({ clientKey }) => accessTokenOf(user, clientKey),
    storage: newStorage(),
    verify: fastVerify(),
    ...changed,
  });

/** A network that notes each request, and loses those that are named in `lost`. */
function network() {
  const [sent, lost]: [string[], string[]] = [[], []];
  const fetch = (url: string, init: RequestInit) => {
    const operation = url.split('/').at(-1) ?? '';
    // A slow node is asked again through another one, under the same trace id.
    const id = `${operation} ${new Headers(init.headers).get('traceparent')?.slice(3, 35)}`;
    if (!sent.includes(id)) sent.push(id);
    return lost.includes(operation) ? Promise.reject(new TypeError('offline')) : fleet.fetch(url, init);
  };
  return { fetch, lost, taken: () => sent.splice(0).map((id) => id.split(' ')[0]) };
}

async function storeQuickly(vault: Vault, guesses = DEFAULT_POLICY.guesses): Promise<string> {
  const client = clientOf(vault);
  const key = generateKey();
  const options = { ...QUICK, policy: { ...QUICK.policy, guesses } };
  const done = await client.deposit(
    PASSCODE,
    new Secret(Buffer.from(key, 'hex')),
    normalisePasscode(PIN),
    options,
  );
  expect(done.kind).toBe('deposited');
  return key;
}

describe('an app’s `Vault`', () => {
  it('refuses another key in store and addRecoveryCode, and changes the key with rotate', async () => {
    const vault = await deviceOf('alice');
    const [key, next] = [await storeQuickly(vault), generateKey()];
    await expect(vault.store(OTHER_PIN, next)).rejects.toEqual(refused('not-allowed', 'another key'));
    await expect(vault.addRecoveryCode(next)).rejects.toEqual(refused('not-allowed', 'not have this key'));
    const stranger = await deviceOf('alice');
    const replacing = stranger.store(OTHER_PIN, generateKey(), { replace: true });
    await expect(replacing).rejects.toEqual(refused('not-allowed', 'another key'));
    await vault.rotate(key, OTHER_PIN, { newKey: next });
    expect(await stranger.recover(OTHER_PIN)).toMatchObject({ kind: 'opened', key: next, stale: false });
  });

  it('lists its recovery methods and guesses, and deletes a method with the owner key alone', async () => {
    const vault = await deviceOf('olga');
    const client = clientOf(vault);
    const counted = async () =>
      countGuesses(vault.fleet, await client.status(PASSCODE), (await client.events(PASSCODE)).events);
    expect(await counted()).toEqual({ guessesLeft: 0, guessesUsed: 0 });
    const key = await storeQuickly(vault);
    await vault.addRecoveryCode(key);
    await vault.recover(WRONG);
    expect(await counted()).toEqual({ guessesLeft: 9, guessesUsed: 1 });
    expect((await client.activeMethods()).map(({ method }) => method)).toEqual([PASSCODE, RECOVERY_CODE]);
    const owner = ownerFrom(ownerScalar(new Secret(Buffer.from(key, 'hex'))));
    expect(await client.remove(RECOVERY_CODE, { owner })).toMatchObject({ kind: 'deposited' });
    expect(await client.registration(RECOVERY_CODE)).toBeUndefined();
  });

  it('opens with the passcode of the store() call that succeeded, even after an interrupted call with another passcode', async () => {
    const { fetch, lost } = network();
    const [vault, key] = [await deviceOf('bob', { fetch }), generateKey()];
    lost.push('activate');
    await expect(vault.store(PIN, key)).rejects.toMatchObject({ code: 'no-quorum' });
    lost.pop();
    await vault.store(OTHER_PIN, key);
    expect(await vault.recover(OTHER_PIN)).toMatchObject({ kind: 'opened', key });
  });

  it('logs in again when the nodes refuse the access token', async () => {
    const asked: boolean[] = [];
    const vault = await deviceOf('carol', {
      login: async ({ clientKey, refused: old }) => {
        asked.push(old !== undefined);
        const accessToken = await accessTokenOf('carol', clientKey);
        return old === undefined ? `${accessToken.slice(0, -10)}AAAAAAAAAA` : accessToken;
      },
    });
    expect([await vault.status(), await vault.status()]).toEqual([{ kind: 'nothing' }, { kind: 'nothing' }]);
    expect(asked).toEqual([false, true]);
  });
});

describe('between typing the passcode and getting the key', () => {
  it('`prepare` and `confirmLater` cut a recovery from three requests to one, and `flush` sends the confirmation', async () => {
    const { fetch, taken } = network();
    const vault = await deviceOf('dave', { fetch });
    const key = await storeQuickly(vault);
    await expect.poll(() => clientOf(vault).push(PASSCODE)).toBe(true);
    taken();
    await vault.recover(PIN);
    expect(taken()).toEqual(['status', 'attempt', 'confirm']);
    await vault.prepare();
    expect(taken()).toEqual(['status']);
    expect(await vault.recover(PIN, { confirmLater: true })).toMatchObject({ key, confirmed: false });
    expect(taken()).toEqual(['attempt']);
    expect([await vault.flush(), taken()]).toEqual([true, ['confirm']]);
    expect(await vault.status()).toEqual({ kind: 'stored', guessesLeft: 10, waitMs: 0 });
  });

  it('`prepare` fetches the status in advance, and `confirmLater` returns before the confirmation is sent', async () => {
    const { fetch, taken } = network();
    const vault = await deviceOf('judy', { fetch });
    await storeQuickly(vault);
    taken();
    await vault.prepare();
    await expect.poll(taken).toContain('status');
    expect(await vault.recover(PIN, { confirmLater: true })).toMatchObject({ confirmed: false });
    expect([await vault.flush(), taken()]).toEqual([true, ['attempt', 'confirm']]);
  });

  it('a correct guess whose confirmation was not sent is confirmed at the next start', async () => {
    const [{ fetch, lost }, storage] = [network(), newStorage()];
    const vault = await deviceOf('erin', { fetch, storage });
    const key = await storeQuickly(vault);
    lost.push('confirm');
    expect(await vault.recover(PIN, { confirmLater: true })).toMatchObject({ key });
    expect([await vault.flush(), await vault.status()]).toMatchObject([false, { guessesLeft: 9 }]);
    await deviceOf('erin', { storage });
    expect(await vault.status()).toMatchObject({ guessesLeft: 10 });
  });

  it('an outdated status costs no guess, and the last guess is confirmed before the key is given', async () => {
    const [vault, other] = [await deviceOf('frank'), await deviceOf('frank')];
    await vault.prepare();
    const key = await storeQuickly(other, 2);
    expect(await vault.recover(PIN)).toMatchObject({ key });
    await vault.prepare();
    expect(await other.recover(WRONG)).toMatchObject({ kind: 'wrong', guessesLeft: 1 });
    expect(await vault.recover(PIN, { confirmLater: true })).toMatchObject({ key, confirmed: true });
  });
});

describe('a passkey', () => {
  const user = { name: 'alice', displayName: 'Alice' };
  const passkey = { name: 'a key', relyingParty: { id: 'vault.example', name: 'Vault' }, user };

  it('that was added on the web also recovers the key in an Android app that `passkeyOrigins` lists', async () => {
    const vault = await deviceOf('grace', { profile: { ...fleet.profile, passkeyOrigins: [ANDROID] } });
    const [key, authenticators] = [await storeQuickly(vault), new SoftwareAuthenticator()];
    await vault.addPasskey(key, { ...passkey, authenticators });
    authenticators.forged = { origin: ANDROID };
    expect(await vault.recoverWithPasskey({ authenticators })).toMatchObject({ key });
    authenticators.prf = 'text';
    const asText = vault.recoverWithPasskey({ authenticators });
    await expect(asText).rejects.toEqual(refused('passkey-unsuitable', '32 bytes'));
  });

  it('is not added, and the person is not prompted, if the account is empty or the key is wrong', async () => {
    const [vault, authenticators] = [await deviceOf('heidi'), new SoftwareAuthenticator()];
    const add = () => vault.addPasskey(generateKey(), { ...passkey, authenticators, evenAsOnlyMethod: true });
    await expect(add()).rejects.toEqual(refused('not-allowed', 'under a passcode first'));
    await storeQuickly(vault);
    await expect(add()).rejects.toEqual(refused('not-allowed', 'recover it first'));
    expect(authenticators.asked).toBe(0);
  });
});

describe('on real nodes, with a device whose clock is ten minutes slow,', () => {
  it('app secrets and recovery contacts work, and the nodes enforce the waiting time', async () => {
    const clock = () => Date.now() - 600_000;
    const [vault, other] = [await deviceOf('kim', { clock }), await deviceOf('kim')];
    const key = await storeQuickly(vault);
    const seed = crypto.getRandomValues(new Uint8Array(4093));
    await Promise.all([
      vault.setSecret(key, 'seed', seed),
      other.setSecret(key, 'more', Uint8Array.of(1, 2, 3)),
    ]);
    expect(Object.fromEntries(await other.secrets(key))).toEqual({ seed, more: Uint8Array.of(1, 2, 3) });
    const codes: string[] = [];
    await vault.addContact(key, 'Bob', { show: (code) => codes.push(code), waitSeconds: 3600 });
    expect(await other.recoverWithContacts(codes)).toMatchObject({ kind: 'waiting' });
    await expect.poll(() => vault.cancel(key)).toBe(1);
    expect(await other.recoverWithContacts(codes)).toEqual({ kind: 'cancelled' });
    await vault.addContact(key, 'Eve', { show: () => undefined, waitSeconds: 1 });
    await expect
      .poll(() => other.recoverWithContacts(codes), { timeout: 60_000, interval: 1000 })
      .toMatchObject({ key });
    await vault.delete(key);
    await expect.poll(() => clientOf(other).activeMethods()).toEqual([]);
  });
});

it.runIf(HAS_HERMES)(
  "the SDK stores and recovers a key on the Hermes engine, with React Native's globals",
  { timeout: 900_000, tags: 'long' },
  async () => {
    const root = readFileSync(join(fleet.folder, 'root.json'), 'utf8');
    const result = await runOnHermes(join(import.meta.dirname, '../client/react-native/app-program.ts'), {
      ...reactNativePasskeys(new SoftwareAuthenticator(ANDROID)),
      isLong: () => IS_LONG,
      profile: () => JSON.stringify({ ...fleet.profile, root }),
      login: (clientKey: object) => accessTokenOf('ivan', clientKey),
      argon2id: async (password: number[], salt: number[], parameters: Argon2idParameters) => [
        ...(await nativeArgon2id(Uint8Array.from(password), Uint8Array.from(salt), parameters)),
      ],
      http: async (method: string, url: string, headers: Record<string, string>, body: string | null) => {
        const response = await fleet.fetch(url, { method, headers, body });
        const lines = [...response.headers].map((header) => header.join(': '));
        return { status: response.status, headers: lines.join('\r\n'), text: await response.text() };
      },
    });
    expect(result).toEqual({
      unfit: [expect.stringContaining('pass `storage`'), expect.stringContaining('pass a native one')],
      wrong: expect.objectContaining({ kind: 'wrong', sure: true, guessesLeft: 9 }),
      status: { kind: 'stored', guessesLeft: 10, waitMs: 0 },
      opened: IS_LONG ? [true, true, true] : [true],
      events: expect.arrayContaining(['guess', 'success']),
      clientKey: 33,
    });
    // The passcode that the app stored is the same on other platforms.
    expect(await (await deviceOf('ivan')).recover('Tea for 7 gnus, süß')).toMatchObject({ kind: 'opened' });
  },
);
