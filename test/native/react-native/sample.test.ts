/** The sample of docs/integrate/react-native.md, and what `connect` adds there. */
import '../../client/fast-signatures.ts';
import { expect, it, vi } from 'vitest';
import { generateKey } from '../../../src/client/index.ts';
import { connect } from '../../../src/client/react-native/index.ts';
import { MemoryFleet } from '../../../src/client/testing/index.ts';
import { startStore } from '../../backup/s3/object-store.ts';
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
  const host = {
    isRestoring: vi.fn(async () => false),
    setRestoring: async (isSet: boolean) => void host.isRestoring.mockResolvedValue(isSet),
    tell: vi.fn(),
  };
  const marks: string[] = [];
  const backUp = (history: unknown, media: string) => {
    marks.push(crypto.randomUUID());
    return app.backUp(history, `${before.data}/messages.db`, media, marks, host);
  };
  await backUp(await unlock(), `${before.data}/media`);

  const history = await unlock();
  await expect(app.restore(history, `${before.data}/messages.db/folder`, host)).rejects.toThrow();
  await backUp(history, newFolder());
  expect(host.tell).toHaveBeenLastCalledWith(expect.objectContaining({ isDefault: true, gone: [] }));
  await app.restore(history, `file://${after.data}/`, host);
  expect(await host.isRestoring()).toBe(false);
  expect(digestsOf(after)).toEqual(digestsOf(before));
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
