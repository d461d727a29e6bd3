/** Tests what `openBackupAccount` and `connect` add in React Native. */
import '../../client/fast-signatures.ts';
import { expect, it, onTestFinished, vi } from 'vitest';
import { generateKey } from '../../../src/client/index.ts';
import { connect, openBackupAccount } from '../../../src/client/platforms/react-native/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { SERVER as HISTORY_URL, MemoryBucket } from '../../client/history/memory-bucket.ts';
import { newFolder } from '../../client/history/samples.ts';
import { digestsOf, writeData } from '../scenario.ts';
import { librariesWith } from './libraries.ts';

const { profile, login, fetch: toFleet } = new MemoryFleet().optionsFor('dana');

function newPhone(fetch: (url: string, init: RequestInit) => Promise<unknown>) {
  const folder = newFolder();
  return { profile, login, folder, libraries: librariesWith(folder, fetch) };
}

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
    return history.backup(
      ['messages.db', 'media'].map((name) => ({ name, file: `${before.data}/${name}` })),
      { marks: [crypto.randomUUID()] },
    );
  };
  return { bucket, history, backUp, before, after: { data: newFolder() } };
}

it('a history backs up and restores, with a retry, while Android has suspended the timers', async () => {
  const { bucket, history, backUp, before, after } = await phonesInMemory();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await backUp();
  bucket.fault = vi.fn().mockRejectedValueOnce(new TypeError('fetch failed'));
  await history.restore(after.data);
  expect(digestsOf(after)).toEqual(digestsOf(before));
});

it('the secure store keeps the key, and signing out asks first if that store is damaged', async () => {
  const { login, profile, fetch, argon2id } = new MemoryFleet().optionsFor('dana');
  const options = { ...newPhone(fetch), login, profile, argon2id: argon2id!, userId: 'dana' };
  const account = openBackupAccount({ ...options, verifyPerson: () => true });
  await account.turnOn({ passcode: '830947' });
  const key = (await account.exportKey())!;
  const { secureStore } = options.libraries;
  expect([...secureStore.disk.values()].join('')).toContain(key);

  secureStore.spoil();
  expect(await account.refresh()).toMatchObject({ canBackUp: false, problem: { code: 'device-storage' } });
  expect(await account.signOut()).toMatchObject({ kind: 'confirm' });
  expect(await account.signOut({ accept: ['keys-on-device'] })).toMatchObject({ kind: 'done' });
  expect(await openBackupAccount(options).unlock({ key })).toMatchObject({ kind: 'done' });
});

it('nothing changes if `verifyPerson` refuses', async () => {
  const { login, profile, fetch, argon2id } = new MemoryFleet().optionsFor('dana');
  const options = { ...newPhone(fetch), login, profile, argon2id: argon2id!, userId: 'dana' };
  await openBackupAccount(options).turnOn({ passcode: '830947' });
  const verifyPerson = vi.fn(async () => false);
  const held = openBackupAccount({ ...options, verifyPerson });
  expect(await held.changePasscode('55190273')).toMatchObject({ kind: 'refused', reason: 'not-verified' });
  expect(await held.exportKey()).toBeUndefined();
  expect(verifyPerson.mock.calls).toEqual([[{ action: 'changePasscode' }], [{ action: 'exportKey' }]]);
  expect(await held.unlock({ passcode: '830947' })).toMatchObject({ kind: 'done' });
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
