/** Tests examples/matrix and its docs page with a real Synapse, matrix-js-sdk and a real fleet. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { memoryTexts } from '../../src/client/index.ts';
import { codeBlocks, ROOT } from '../docs/pages.ts';
import { TestFleet, withTenant } from '../e2e/fleet.ts';
import { startSynapse } from './synapse.ts';

const PAGE = 'docs/integrate/vault.md';
const PACKAGES = join(ROOT, 'node_modules/.matrix/node_modules');
const PIN = '830947';
const PASSWORD = 'of the homeserver';
const MESSAGE = 'Meet me at the old oak.';
const PATIENT = { timeout: 120_000, interval: 250 };

const folder = mkdtempSync(join(tmpdir(), 'holdfast-matrix-'));
let synapse: Awaited<ReturnType<typeof startSynapse>>;
let fleet: TestFleet;

function saveApp(name: string, code: string): void {
  writeFileSync(
    join(folder, name),
    code.replace('@holdfast/client', join(ROOT, 'src/client/platforms/node/main.ts')),
  );
}

beforeAll(async () => {
  symlinkSync(PACKAGES, join(folder, 'node_modules'));
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  saveApp('recovery.ts', readFileSync(join(ROOT, 'examples/matrix/recovery.ts'), 'utf8'));
  saveApp('app.ts', codeBlocks(PAGE, 'ts', 'Matrix')[0]!);
  synapse = await startSynapse(folder);
  const service = JSON.parse(codeBlocks(PAGE, 'json')[0]!.replace('https://matrix.example.org', synapse.url));
  fleet = await TestFleet.up(3, (name, config) =>
    name === 'accounts' ? config : withTenant(config, { accountServices: [service] }),
  );
  // matrix-js-sdk logs every request.
  for (const level of ['debug', 'info', 'log', 'warn'] as const) vi.spyOn(console, level).mockReturnValue();
}, 900_000);

afterAll(async () => {
  await Promise.all([fleet?.down(), synapse?.stop()]);
  rmSync(folder, { recursive: true });
});

function post(path: string, body: object, accessToken?: string): Promise<Response> {
  const headers = { connection: 'close', ...(accessToken && { authorization: `Bearer ${accessToken}` }) };
  return fetch(synapse.url + path, { method: 'POST', headers, body: JSON.stringify(body) });
}

async function register(username: string, query = '') {
  const body = { username, password: PASSWORD, auth: { type: 'm.login.dummy' } };
  return (await post(`/_matrix/client/v3/register${query}`, body)).json();
}

/** Logs in on a new device, which has only the Matrix password and the PIN. */
async function newDevice(user: string, pin = PIN) {
  const body = { type: 'm.login.password', identifier: { type: 'm.id.user', user }, password: PASSWORD };
  const login = await (await post('/_matrix/client/v3/login', body)).json();
  const ids = { userId: login.user_id, deviceId: login.device_id, accessToken: login.access_token };
  const options = { profile: join(fleet.folder, 'profile.json'), storage: memoryTexts() };
  const { start } = await import(join(folder, 'app.ts'));
  const device = await start(options, { baseUrl: synapse.url, ...ids }, pin);
  onTestFinished(() => device.client?.stopClient());
  return device;
}

type Device = Awaited<ReturnType<typeof newDevice>>;

/**
 * Registers a user, sends a message and backs it up. Returns the first device, and a function that reads the
 * message on another.
 * @returns the first device, and how another reads a message that it has sent and backed up
 */
async function withOldMessage(user: string) {
  await register(user);
  const first = await newDevice(user);
  const { client, recovery } = first;
  expect(await recovery.setUp()).toBe(true);
  const encryption = { type: 'm.room.encryption', content: { algorithm: 'm.megolm.v1.aes-sha2' } };
  const { room_id: room } = await client.createRoom({ initial_state: [encryption] });
  await vi.waitUntil(() => client.getCrypto().isEncryptionEnabledInRoom(room), PATIENT);
  const { event_id: id } = await client.sendTextMessage(room, MESSAGE);
  const backedUp = () => client.http.authedRequest('GET', '/room_keys/version');
  await vi.waitUntil(async () => (await backedUp()).count > 0, PATIENT);

  async function readOn({ client: reader }: Device): Promise<string> {
    const stored = await reader.fetchRoomEvent(room, id);
    expect(stored.type).toBe('m.room.encrypted');
    const event = reader.getEventMapper({ decrypt: false })(stored);
    await reader.decryptEventIfNeeded(event);
    return event.getContent().body;
  }
  return { first, readOn };
}

it('a second device reads an old message by PIN, also after the recovery key was reset', async () => {
  const { first, readOn } = await withOldMessage('dana');
  first.client.stopClient();
  expect(await newDevice('dana', '830948')).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
  const second = await newDevice('dana');
  expect(await readOn(second)).toContain('Unable to decrypt');
  expect([await second.recovery.restore(), await readOn(second)]).toEqual([true, MESSAGE]);

  const keyId = await second.client.secretStorage.getDefaultKeyId();
  await second.recovery.reset();
  expect(await second.client.secretStorage.getDefaultKeyId()).not.toBe(keyId);
  second.client.stopClient();
  const third = await newDevice('dana');
  expect([await third.recovery.restore(), await readOn(third)]).toEqual([true, MESSAGE]);
}, 900_000);

it('an interrupted reset loses nothing, and a reset by another client needs its key once', async () => {
  const { first, readOn } = await withOldMessage('erin');
  // Matrix has the new key as its default by then, and its secrets under the old one.
  vi.spyOn(first.client.secretStorage, 'store').mockRejectedValueOnce(new Error('interrupted'));
  await expect(first.recovery.reset()).rejects.toThrow('interrupted');
  first.client.stopClient();
  const second = await newDevice('erin');
  expect([await second.recovery.restore(), await readOn(second)]).toEqual([true, MESSAGE]);

  // From here on, that device plays a client without Holdfast.
  const crypto = second.client.getCrypto();
  const made = await crypto.createRecoveryKeyFromPassphrase();
  second.client.cryptoCallbacks.getSecretStorageKey = async ({ keys }: { keys: object }) => [
    Object.keys(keys)[0],
    made.privateKey,
  ];
  await crypto.bootstrapSecretStorage({
    createSecretStorageKey: async () => made,
    setupNewSecretStorage: true,
  });
  const other = await crypto.createRecoveryKeyFromPassphrase();
  second.client.stopClient();

  const { recovery } = await newDevice('erin');
  expect([await recovery.restore(), await recovery.adopt(other.encodedPrivateKey)]).toEqual([false, false]);
  expect(await recovery.adopt(made.encodedPrivateKey)).toBe(true);
  const last = await newDevice('erin');
  expect([await last.recovery.restore(), await readOn(last)]).toEqual([true, MESSAGE]);
}, 900_000);

it('`setUp` does not replace a recovery key that its client has not synced yet', async () => {
  await register('gina');
  const [first, late] = [await newDevice('gina'), await newDevice('gina')];
  // Simulate a client whose sync is late.
  vi.spyOn(late.client.store, 'getAccountData').mockReturnValue(undefined);
  await first.recovery.setUp();
  const path = '/user/@gina:example.org/account_data/m.secret_storage.default_key';
  const defaultKey = () => first.client.http.authedRequest('GET', path);
  const before = await defaultKey();
  await expect(late.recovery.setUp()).rejects.toThrow('has not synced');
  expect(await defaultKey()).toEqual(before);
}, 900_000);

it('`setUp` deletes only the versions of the key backup that are empty', async () => {
  await register('hana');
  const { client, recovery } = await newDevice('hana');
  expect(await client.getCrypto().getKeyBackupInfo()).toBeNull();
  // These requests play another client, of which this one's cache knows nothing.
  const ask = (method: string, path: string, query?: object, body?: object) =>
    client.http.authedRequest(method, `/room_keys/${path}`, query, body);
  const auth_data = { public_key: 'A'.repeat(43) };
  const addVersion = () =>
    ask('POST', 'version', undefined, { algorithm: 'm.megolm_backup.v1.curve25519-aes-sha2', auth_data });
  const { version } = await addVersion();
  const roomKey = { first_message_index: 0, forwarded_count: 0, is_verified: false, session_data: {} };
  await ask('PUT', 'keys/!room:example.org/session', { version }, roomKey);
  await addVersion();
  const isSetUp = await recovery.setUp();
  expect([await ask('GET', 'version'), isSetUp]).toMatchObject([{ version, count: 1 }, false]);

  await ask('DELETE', 'keys', { version });
  expect(await recovery.setUp()).toBe(true);
  const made = await ask('GET', 'version');
  expect([await recovery.setUp(), await ask('GET', 'version')]).toEqual([true, made]);
}, 900_000);

it('`setUp` does not mistake the key of an earlier key backup for that of the current one', async () => {
  await register('ines');
  const first = await newDevice('ines');
  await first.recovery.setUp();
  vi.spyOn(first.client.secretStorage, 'store').mockRejectedValueOnce(new Error('interrupted'));
  await expect(first.client.getCrypto().resetKeyBackup()).rejects.toThrow('interrupted');
  first.client.stopClient();
  expect(await (await newDevice('ines')).recovery.setUp()).toBe(true);
  expect(await (await newDevice('ines')).recovery.restore()).toBe(true);
}, 900_000);

it('a client that has not synced a new key backup changes neither that backup nor its key', async () => {
  await register('jana');
  const first = await newDevice('jana');
  await first.recovery.setUp();
  const late = await newDevice('jana');
  await late.recovery.restore();
  // Simulate a sync that is late for this one secret.
  const type = 'm.megolm_backup.v1';
  const { store } = late.client;
  const [synced, read] = [store.getAccountData(type), store.getAccountData.bind(store)];
  vi.spyOn(store, 'getAccountData').mockImplementation((asked) => (asked === type ? synced : read(asked)));
  await first.client.getCrypto().resetKeyBackup();
  const paths = ['/room_keys/version', `/user/@jana:example.org/account_data/${type}`];
  const atServer = () => Promise.all(paths.map((path) => first.client.http.authedRequest('GET', path)));
  const before = await atServer();
  await expect(late.recovery.reset()).rejects.toThrow('does not open the current backup');
  await expect(late.recovery.setUp()).rejects.toThrow('has not synced');
  expect(await atServer()).toEqual(before);
}, 900_000);

it('Synapse signs only for the user of the session, and for no guest', async () => {
  const { access_token: frank } = await register('frank');
  const { access_token: guest } = await register('guest', '?kind=guest');
  const ask = (body: object, token?: string) => post('/_synapse/client/holdfast', body, token);
  const nonce = 'A'.repeat(43);
  const refusals = await Promise.all([ask({ nonce }), ask({ nonce }, guest), ask({ nonce: 7 }, frank)]);
  expect(refusals.map(({ status }) => status)).toEqual([401, 403, 400]);
  const { token } = await (await ask({ nonce, user: '@dana:example.org' }, frank)).json();
  expect(JSON.parse(atob(token.split('.')[1]))).toMatchObject({
    sub: '@frank:example.org',
    cnf: { jkt: nonce },
  });
});

it('the example and its page compile', () => {
  const compilerOptions = {
    typeRoots: [join(ROOT, 'node_modules/@types')],
    incremental: false,
    tsBuildInfoFile: null,
  };
  const config = { extends: join(ROOT, 'tsconfig.json'), compilerOptions, include: ['app.ts'] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  expect(() =>
    execFileSync(join(ROOT, 'node_modules/.bin/tsc'), ['-p', folder], { stdio: 'inherit' }),
  ).not.toThrow();
}, 300_000);
