/**
 * Tests the React Native sample of release 0.7, and what `openBackupAccount` and `connect` add in React
 * Native.
 */
import '../../client/fast-signatures.ts';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { BackupOptions } from '../../../src/client/history/index.ts';
import { generateKey } from '../../../src/client/index.ts';
import { connect, openBackupAccount } from '../../../src/client/react-native/index.ts';
import { MemoryFleet } from '../../../src/client/testing/index.ts';
import { startStore } from '../../backup/s3/object-store.ts';
import { ALL, usedPhone } from '../../client/history/marked.ts';
import { SERVER as HISTORY_URL, MemoryBucket } from '../../client/history/memory-bucket.ts';
import { handlerFor } from '../../client/history/metered.ts';
import { newFolder } from '../../client/history/samples.ts';
import { digestsOf, writeData } from '../scenario.ts';
import { importOldSample } from './commands.ts';
import { librariesWith } from './libraries.ts';

const SERVER = 'https://app.invalid/';
const { profile, login, fetch: toFleet } = new MemoryFleet().optionsFor('dana');

function newPhone(fetch: (url: string, init: RequestInit) => Promise<unknown>) {
  const folder = newFolder();
  return { profile, login, folder, libraries: librariesWith(folder, fetch) };
}

function newHost() {
  const restoring = vi.fn(async (): Promise<string | null> => null);
  const setRestoring = async (id: string | null) => void restoring.mockResolvedValue(id);
  const screen = { ask: vi.fn(async () => true), show: vi.fn(), notify: vi.fn(), tell: vi.fn() };
  return { restoring, setRestoring, ...screen, mayDropDays: vi.fn(async () => false) };
}

/** Unlocks as the sample of release 0.7 does, whose app stores the key itself. */
async function unlockWithVault(options: Parameters<typeof connect>[0], savedKey?: string) {
  const vault = await connect(options);
  if ((await vault.status()).kind === 'nothing') await vault.store('830947', savedKey ?? generateKey());
  const got = await vault.recover('830947');
  if (got.kind !== 'opened') throw new Error(got.kind);
  const headers = async () => ({ authorization: 'Bearer dana' });
  return { ...got, history: vault.openHistory({ key: got.key, url: SERVER, headers }) };
}

it('the sample restores on a new phone what the old phone has backed up', async () => {
  await using store = await startStore('minio');
  const handler = await handlerFor(store, 'histories', 1e9);
  const route = (url: string, init: RequestInit) => {
    expect(init).toMatchObject({ credentials: 'omit', redirect: 'error' });
    if (url === SERVER) return handler.handle(new Request(url, init), 'dana');
    return (url.startsWith(store.settings.endpoint.origin) ? fetch : toFleet)(url, init);
  };
  const app = await importOldSample();
  const unlock = async () => (await unlockWithVault(newPhone(route))).history;
  const before = { data: newFolder() };
  const after = { data: newFolder() };
  writeData(before, 1);
  const host = newHost();
  const marks: string[] = [];
  const backUp = (history: unknown, media: string) => {
    marks.push(crypto.randomUUID());
    return app.backUp(history, `${before.data}/messages.db`, media, marks, host);
  };
  await backUp(await unlock(), `${before.data}/media`);

  const history = await unlock();
  const { id } = (await history.list())[0]!;
  const setRestoring = (noted: string) =>
    host.setRestoring(noted).then(() => Promise.reject(new Error('interrupted')));
  await expect(app.restore(history, after.data, { ...host, setRestoring })).rejects.toThrow('interrupted');
  expect([await host.restoring(), readdirSync(after.data)]).toEqual([id, []]);
  for (let count = 0; count < 8; count += 1) await backUp(history, newFolder());
  expect(host.tell).toHaveBeenLastCalledWith(expect.objectContaining({ isDefault: true, gone: [] }));
  // After this backup, the default snapshot lacks the photos.
  await history.backup([], { marks: [...marks, crypto.randomUUID()] });
  await app.restore(history, `file://${after.data}/`, host);
  expect(await host.restoring()).toBeNull();
  expect(digestsOf(after)).toEqual(digestsOf(before));
});

async function phonesInMemory() {
  const bucket = new MemoryBucket();
  const options = new MemoryFleet().optionsFor('dana');
  const route = (url: string, init: RequestInit) =>
    (url.includes('.holdfast.') ? options.fetch : bucket.fetch)(url, init);
  const vault = await connect({
    ...newPhone(route),
    profile: options.profile,
    login: options.login,
    argon2id: options.argon2id!,
  });
  const key = generateKey();
  await vault.store('830947', key);
  const history = vault.openHistory({ key, url: HISTORY_URL });
  const before = { data: newFolder() };
  const backUp = () => {
    writeData(before, 0);
    return history.backup(['messages.db', 'media'].map((name) => ({ name, file: `${before.data}/${name}` })));
  };
  return { bucket, history, backUp, before, after: { data: newFolder() } };
}

it('the sample remembers a restore until it finishes, and does not restore the database again once it has arrived', async () => {
  const { history, backUp, before, after } = await phonesInMemory();
  const app = await importOldSample();
  const { id } = await backUp();
  const host = newHost();
  const [database, media] = [`${after.data}/messages.db`, `${after.data}/media`];
  const restore = async () => [
    (await app.restore(history, after.data, host)).failed.length,
    await host.restoring(),
  ];
  for (const path of [database, media]) writeFileSync(path, 'in the way');
  for (const _ of [1, 2]) expect(await restore()).toEqual([1, id]);
  rmSync(database);
  expect(await restore()).toEqual([2, `${id} database`]);
  rmSync(media);
  for (const { data } of [before, after]) writeFileSync(`${data}/messages.db`, 'in use');
  expect(await restore()).toEqual([0, null]);
  expect(digestsOf(after)).toEqual(digestsOf(before));
});

it('a history backs up and restores, with a retry, while Android has suspended the timers', async () => {
  const { bucket, history, backUp, before, after } = await phonesInMemory();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await backUp();
  bucket.fault = vi.fn().mockRejectedValueOnce(new TypeError('fetch failed'));
  await history.restore(after.data);
  expect(digestsOf(after)).toEqual(digestsOf(before));
});

it('at a full quota the sample deletes older daily backups only if the user agrees, and never during a restore', async () => {
  const app = await importOldSample();
  const { phone, site } = await usedPhone();
  for (phone.day of [1, 2, 3]) await phone.backUp();
  const full = site.device({ ...phone.options, storage: site.withQuota(site.bytes()) });
  const history = { ...full, backup: (_: unknown, options: BackupOptions) => full.backup(ALL, options) };
  const host = newHost();
  const backUp = () => app.backUp(history, 'copy.db', 'media', [...phone.marks, crypto.randomUUID()], host);
  await expect(backUp()).rejects.toMatchObject({ code: 'disk-full' });
  host.mayDropDays.mockResolvedValue(true);
  host.restoring.mockResolvedValueOnce('an id');
  await expect(backUp()).rejects.toThrow('Finish the restore');
  expect(site.names('snapshots/')).toHaveLength(4);
  await backUp();
  expect(site.names('snapshots/')).toHaveLength(2);
});

it('the sample of 0.7 stores the key that the phone already has if the vault has none', async () => {
  const { login, profile, fetch } = new MemoryFleet().optionsFor('dana');
  const options = { ...newPhone(fetch), login, profile };
  const key = generateKey();
  expect(await unlockWithVault(options, key)).toMatchObject({ key });
});

function accountsInMemory() {
  const bucket = new MemoryBucket();
  const { login, profile, fetch, argon2id } = new MemoryFleet().optionsFor('dana');
  const route = (url: string, init: RequestInit) =>
    (url.includes('.holdfast.') ? fetch : bucket.fetch)(url, init);
  function newDevice() {
    const options = { ...newPhone(route), login, profile, argon2id: argon2id!, userId: 'dana' };
    const data = newFolder();
    const host = {
      ...newHost(),
      server: { url: HISTORY_URL },
      copyDatabase: async () => ({ file: `${data}/messages.db`, marks: [crypto.randomUUID()] }),
      media: `${data}/media`,
      noteSkippedNight: vi.fn(),
    };
    return { options, account: openBackupAccount(options), data, host };
  }
  return { bucket, newDevice };
}

it("the sample turns backups on, sees and cancels a thief's reset, unlocks a second device and signs out", async () => {
  const { newDevice } = accountsInMemory();
  const [phone, second] = [newDevice(), newDevice()];
  const { account, host } = phone;
  const { perform, runNight, unlockAndRestore } = await importOldSample();
  const screens = new Set<string>();
  onTestFinished(account.subscribe(({ screen }) => screens.add(screen)));
  expect(await perform(host, () => account.turnOn({ passcode: '240685' }))).toBe(false);
  expect(await perform(host, () => account.turnOn({ passcode: '830947' }))).toBe(true);
  const key = (await account.exportKey())!;
  const { secureStore } = phone.options.libraries;
  expect([...secureStore.disk.values()].join('')).toContain(key);

  await second.account.requestReset();
  await account.refresh();
  writeData(phone, 0);
  expect(await runNight(openBackupAccount(phone.options), host, new AbortController().signal)).toBe(true);
  expect(host.notify.mock.calls).toMatchObject([[{ kind: 'pending-change', change: 'deletion' }]]);
  expect(await account.cancelPendingChanges()).toMatchObject({ cancelled: 1 });
  expect(await unlockAndRestore(second.account, '830947', second.data, second.host)).toMatchObject({
    failed: [],
  });
  expect(digestsOf(second)).toEqual(digestsOf(phone));

  secureStore.spoil();
  expect(await account.refresh()).toMatchObject({ canBackUp: false, problem: { code: 'device-storage' } });
  host.ask.mockResolvedValueOnce(false);
  for (const isDone of [false, true])
    expect(await perform(host, (options: object) => account.signOut(options))).toBe(isDone);
  expect([...screens]).toEqual(['loading', 'off', 'on', 'unavailable', 'signed-out']);
  expect(await openBackupAccount(phone.options).unlock({ key })).toMatchObject({ kind: 'done' });
});

it('the sample tells the app why a scheduled backup was skipped', async () => {
  const { bucket, newDevice } = accountsInMemory();
  const { account, host, data, options } = newDevice();
  writeData({ data }, 0);
  const { runNight } = await importOldSample();
  async function scheduledBackup({ signal } = new AbortController()) {
    return [await runNight(account, host, signal), host.noteSkippedNight.mock.calls.splice(0)[0]?.[0]];
  }
  expect(await scheduledBackup()).toMatchObject([false, { message: expect.stringMatching('screen off') }]);
  await account.turnOn({ passcode: '830947' });
  const locked = vi
    .spyOn(options.libraries.secureStore, 'getItemAsync')
    .mockRejectedValue(new Error('locked'));
  expect(await scheduledBackup()).toMatchObject([
    false,
    { message: expect.stringMatching('screen unavailable') },
  ]);
  locked.mockRestore();
  const expiring = new AbortController();
  bucket.fault = () => void expiring.abort();
  expect(await scheduledBackup(expiring)).toMatchObject([false, { code: 'aborted' }]);
  expect(await scheduledBackup()).toEqual([true, undefined]);
});

it('`connect` aborts its requests when it is aborted, and names a missing library', async () => {
  const controller = new AbortController();
  const fetch = vi.fn((_url: string, _init: RequestInit) => new Promise(() => controller.abort()));
  const fleet = new MemoryFleet();
  fleet.replace();
  const options = {
    ...newPhone(fetch),
    profile: fleet.optionsFor('dana').profile,
    signal: controller.signal,
  };
  await expect(connect(options)).rejects.toMatchObject({ code: 'aborted' });
  expect(fetch.mock.calls[0]![1].signal?.aborted).toBe(true);
  await expect(connect({ ...options, libraries: {} as never })).rejects.toThrow('lacks "crypto"');
  const { secureStore: _, ...libraries } = options.libraries;
  expect(() => openBackupAccount({ ...options, userId: 'dana', libraries })).toThrow('lacks "secureStore"');
});

it.each(['getItem', 'setItem'])(
  "`connect` reports a failure of the storage's %s as `device-storage`, without quoting its message",
  async (name) => {
    const options = newPhone(toFleet);
    const storage = { ...options.libraries.storage, [name]: () => Promise.reject(new Error('hush')) };
    await expect(connect({ ...options, libraries: { ...options.libraries, storage } })).rejects.toMatchObject(
      {
        code: 'device-storage',
        message: expect.not.stringContaining('hush'),
      },
    );
  },
);
