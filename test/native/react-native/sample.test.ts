/** The sample of docs/integrate/react-native.md, and what `connect` adds there. */
import '../../client/fast-signatures.ts';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { BackupOptions } from '../../../src/client/history/index.ts';
import { generateKey } from '../../../src/client/index.ts';
import { connect } from '../../../src/client/react-native/index.ts';
import { MemoryFleet } from '../../../src/client/testing/index.ts';
import { startStore } from '../../backup/s3/object-store.ts';
import { ALL, usedPhone } from '../../client/history/marked.ts';
import { SERVER as HISTORY_URL, MemoryBucket } from '../../client/history/memory-bucket.ts';
import { handlerFor } from '../../client/history/metered.ts';
import { importPage, newFolder } from '../../client/history/samples.ts';
import { digestsOf, writeData } from '../scenario.ts';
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
  return { restoring, setRestoring, tell: vi.fn(), mayDropDays: vi.fn(async () => false) };
}

it('restores on a new phone what the old one has backed up', async () => {
  await using store = await startStore('minio');
  const handler = await handlerFor(store, 'histories', 1e9);
  const route = (url: string, init: RequestInit) => {
    expect(init).toMatchObject({ credentials: 'omit', redirect: 'error' });
    if (url === SERVER) return handler.handle(new Request(url, init), 'dana');
    return (url.startsWith(store.settings.endpoint.origin) ? fetch : toFleet)(url, init);
  };
  const app = await importPage('react-native');
  const unlock = async () =>
    (
      await app.unlock(
        newPhone(route),
        '830947',
        SERVER,
        async () => 'dana',
        async () => null,
      )
    ).history;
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
  const [{ id }] = await history.list();
  const setRestoring = (noted: string) =>
    host.setRestoring(noted).then(() => Promise.reject(new Error('cut')));
  await expect(app.restore(history, after.data, { ...host, setRestoring })).rejects.toThrow('cut');
  expect([await host.restoring(), readdirSync(after.data)]).toEqual([id, []]);
  for (let count = 0; count < 8; count += 1) await backUp(history, newFolder());
  expect(host.tell).toHaveBeenLastCalledWith(expect.objectContaining({ isDefault: true, gone: [] }));
  // The default now lacks the photos.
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

it('keeps the note until the database has arrived, and then minds no change of it', async () => {
  const { history, backUp, before, after } = await phonesInMemory();
  const app = await importPage('react-native');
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

it('backs up and restores, with a retry, while Android holds the timers', async () => {
  const { bucket, history, backUp, before, after } = await phonesInMemory();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await backUp();
  bucket.fault = vi.fn().mockRejectedValueOnce(new TypeError('fetch failed'));
  await history.restore(after.data);
  expect(digestsOf(after)).toEqual(digestsOf(before));
});

it('gives up the earlier days at a full quota only if the person agrees, and not during a restore', async () => {
  const app = await importPage('react-native');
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

it('stores the key that the phone has, if the vault has none', async () => {
  const { login, profile, fetch } = new MemoryFleet().optionsFor('dana');
  const options = { ...newPhone(fetch), login, profile };
  const key = generateKey();
  const saved = new Map<string, string>([[(await connect(options)).account.id, key]]);
  const savedKey = async (accountId: string) => saved.get(accountId) ?? null;
  const app = await importPage('react-native');
  expect(await app.unlock(options, '830947', SERVER, async () => 'dana', savedKey)).toMatchObject({ key });
});

it('tells the app why a night was skipped', async () => {
  const bucket = new MemoryBucket();
  const { login, profile, fetch, argon2id } = new MemoryFleet().optionsFor('dana');
  const route = (url: string, init: RequestInit) =>
    (url.includes('.holdfast.') ? fetch : bucket.fetch)(url, init);
  const options = { ...newPhone(route), login, profile, argon2id: argon2id! };
  const data = newFolder();
  writeData({ data }, 0);
  const copyDatabase = async () => ({ file: `${data}/messages.db`, marks: [crypto.randomUUID()] });
  const host = { ...newHost(), copyDatabase, media: `${data}/media`, noteSkippedNight: vi.fn() };
  const key = generateKey();
  await (await connect(options)).store('830947', key);
  const { runNight } = await importPage('react-native');
  async function night(savedKey: () => Promise<unknown>, { signal } = new AbortController()) {
    const isFinished = await runNight(options, HISTORY_URL, async () => 'dana', savedKey, host, signal);
    return [isFinished, host.noteSkippedNight.mock.calls.splice(0)[0]?.[0]];
  }
  const locked = new Error('the phone is locked');
  expect(await night(() => Promise.reject(locked))).toEqual([false, locked]);
  expect(await night(async () => null)).toMatchObject([false, { message: expect.stringMatching('no key') }]);
  const expiring = new AbortController();
  bucket.fault = () => void expiring.abort();
  expect(await night(async () => key, expiring)).toMatchObject([false, { code: 'aborted' }]);
  expect(await night(async () => key)).toEqual([true, undefined]);
});

it('aborts the requests of an aborted connect, and names a missing library', async () => {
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
});

it.each(['getItem', 'setItem'])('gives a failure of %s a code, and does not quote it', async (name) => {
  const options = newPhone(toFleet);
  const storage = { ...options.libraries.storage, [name]: () => Promise.reject(new Error('hush')) };
  await expect(connect({ ...options, libraries: { ...options.libraries, storage } })).rejects.toMatchObject({
    code: 'device-storage',
    message: expect.not.stringContaining('hush'),
  });
});
