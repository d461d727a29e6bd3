/** Tests what `connect` refuses before it sends anything, and how a session renews its access token. */
import { argon2Sync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { type Argon2id, connect, HoldfastError, type LoginRequest } from '../../src/client/index.ts';
import { RenewingAccessToken } from '../../src/client/vault/login/access-token.ts';
import { refused } from '../refusal.ts';

const entry = readFileSync(new URL('../protocol/fleet/golden/entry.golden.json', import.meta.url), 'utf8');
const profile = { tenant: 'example', entry, allowSimulated: true };
const jwt = (claims: object) =>
  `e30.${Buffer.from(JSON.stringify({ iss: 'i', sub: 'alice', ...claims })).toString('base64url')}.c`;
const texts = new Map<string, string>();
const options = {
  profile,
  login: ({ nonce }: LoginRequest) => jwt({ nonce }),
  storage: { getItem: (name: string) => texts.get(name), setItem: texts.set.bind(texts) },
  fetch: () => Promise.reject(new Error('no network')),
};

afterEach(() => {
  vi.unstubAllGlobals();
});

test('connect accepts a profile as a saved string or as a parsed object, and keeps the client key', async () => {
  const login = vi.fn(options.login);
  const saved = `\ufeff${JSON.stringify(profile, undefined, 2).replaceAll('\n', '\r\n')}`;
  const one = await connect({ ...options, login, profile: saved });
  const other = await connect({ ...options, login, profile: { ...profile, entry: JSON.parse(entry) } });
  expect(other.entry.digest).toBe(one.entry.digest);
  expect(login.mock.calls[1]).toEqual(login.mock.calls[0]);
});

test.each([
  [{ profile: '{"tenant": "example",}' }, 'is not JSON (line 1, column 22)'],
  [{ profile: { entry } }, 'tenant'],
  [{ profile: { tenant: 'example', rootFile: 'root.json' } }, 'Only Node reads'],
  [{ storage: undefined as never }, 'pass `storage`'],
])('connect names a wrong option in its error (%#)', async (changed, why) => {
  await expect(connect({ ...options, ...changed })).rejects.toEqual(refused('configuration', why));
});

const hashing =
  (variant: 'argon2id' | 'argon2i', changed: object = {}): Argon2id =>
  (message, nonce, { memoryKiB: memory, passes, parallelism }) =>
    argon2Sync(variant, { message, nonce, memory, passes, parallelism, tagLength: 32, ...changed });

test.each<[string, Argon2id]>([
  ['another variant', hashing('argon2i')],
  ['one lane, as libsodium', hashing('argon2id', { parallelism: 1 })],
  [
    'the password as text',
    (password, ...rest) => hashing('argon2id')(Buffer.from(`${Buffer.from(password)}`), ...rest),
  ],
  ['hex for a result', () => 'ab'.repeat(32) as never],
])('connect refuses an Argon2id with %s before the login', async (_, argon2id) => {
  await connect({ ...options, argon2id: hashing('argon2id') });
  const connecting = connect({ ...options, argon2id, login: () => expect.fail('it logged in') });
  await expect(connecting).rejects.toEqual(refused('configuration', 'argon2id'));
});

test('connect refuses a platform without crypto.getRandomValues', async () => {
  vi.stubGlobal('crypto', undefined);
  await expect(connect(options)).rejects.toEqual(refused('configuration', 'crypto.getRandomValues'));
});

test('the vault refuses a key or a passcode of the wrong type or length', async () => {
  const vault = await connect(options);
  for (const key of ['secret', new Uint8Array(16), undefined as never])
    await expect(vault.store('83120465', key)).rejects.toEqual(refused('malformed', '64 hex digits'));
  await expect(vault.recover(83120465 as never)).rejects.toEqual(refused('malformed', 'must be a string'));
});

const first = new Secret(jwt({ exp: 1000 }));
const second = new Secret(jwt({ exp: 2000 }));
const refusingFirst = async (accessToken: Secret<string>) => {
  if (accessToken === first) throw new HoldfastError('pass-refused', 'expired');
};

test('calls whose access token is refused at the same time share one renewal', async () => {
  const renew = vi.fn(async () => second);
  const accessToken = new RenewingAccessToken({ accessToken: first, renewAccessToken: renew }, () => 0);
  await Promise.all([accessToken.use(refusingFirst), accessToken.use(refusingFirst)]);
  expect(renew).toHaveBeenCalledOnce();
});

test('an access token is renewed before it expires, and a fast clock does not renew it for each call', async () => {
  const renew = vi.fn(async () => second);
  let nowMs = 0;
  const accessToken = new RenewingAccessToken({ accessToken: first, renewAccessToken: renew }, () => nowMs);
  expect(await accessToken.use(async (used) => used)).toBe(first);
  nowMs = 5_000_000;
  for (const _ of [1, 2]) expect(await accessToken.use(async (used) => used)).toBe(second);
  expect(renew).toHaveBeenCalledOnce();
});

test("a renewal that fails, or returns another user's access token, gives pass-refused", async () => {
  const cause = new Error('signed out');
  const failing = new RenewingAccessToken(
    { accessToken: first, renewAccessToken: () => Promise.reject(cause) },
    Date.now,
  );
  await expect(failing.use(refusingFirst)).rejects.toMatchObject({ code: 'pass-refused', cause });
  const renewAccessToken = async () => new Secret(jwt({ sub: 'bob' }));
  const other = new RenewingAccessToken({ accessToken: first, renewAccessToken }, Date.now);
  await expect(other.use(refusingFirst)).rejects.toEqual(refused('pass-refused', 'somebody else'));
});
