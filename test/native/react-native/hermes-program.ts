/** Makes every call inside Hermes. Nothing outside can answer synchronously, so the doubles compute in JavaScript. */
import '../../client/react-native/globals.ts';
import { gcm } from '@noble/ciphers/aes.js';
import { p256 } from '@noble/curves/nist.js';
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';
import {
  type Libraries,
  type MobileBackupAccount,
  openBackupAccount,
} from '../../../src/client/platforms/react-native/index.ts';
import { native } from '../../client/react-native/globals.ts';
import type { Settings } from '../backend.ts';
import { openApp } from './app.ts';
import { expoFileSystem } from './expo-file-system.ts';
import { SecureStore } from './expo-secure-store.ts';
import { memoryDisk } from './memory-disk.ts';
import { quickCrypto } from './quick-crypto.ts';

const random = crypto.getRandomValues as (bytes: Uint8Array) => Uint8Array;
// The app needs no polyfill.
Reflect.deleteProperty(globalThis, 'crypto');

const verified = new Map<string, boolean>();
const texts = new Map<string, string>();
const disk = memoryDisk();

const libraries: Libraries = {
  crypto: quickCrypto({
    random,
    sha256,
    hmac: (key, data) => hmac(sha256, key, data),
    encrypt: (key, nonce, data) => gcm(key, nonce).encrypt(data),
    decrypt: (key, nonce, data) => gcm(key, nonce).decrypt(data),
    publicKey: (scalar) => p256.getPublicKey(scalar, false),
    ecdh: (scalar, point) =>
      p256.Point.fromBytes(point).multiplyUnsafe(p256.Point.Fn.fromBytes(scalar)).toBytes().subarray(1),
    verify(point, message, signature) {
      const name = [point, message, signature].join(' ');
      if (!verified.has(name)) verified.set(name, p256.verify(signature, message, point, { lowS: false }));
      return verified.get(name)!;
    },
    argon2id: async ({ message, nonce, ...costs }) =>
      hexToBytes(await native('argon2id', bytesToHex(message), bytesToHex(nonce), costs)),
  }),
  files: expoFileSystem(disk, 57),
  storage: { getItem: (name) => texts.get(name), setItem: (name, text) => texts.set(name, text) },
  /** As expo/fetch, it gives the body as a stream. */
  async fetch(url, { method, headers, body }: RequestInit) {
    const sent = body instanceof Uint8Array ? { hex: bytesToHex(body) } : { body };
    const got = await native<{ headers: [string, string][]; hex: string }>('fetch', url, {
      method,
      headers,
      ...sent,
    });
    const steps = [{ value: hexToBytes(got.hex) }];
    return {
      ...got,
      headers: new Map(got.headers),
      body: { getReader: () => ({ read: async () => steps.pop() ?? { done: true } }) },
      text: async () => decodeURIComponent(got.hex.replace(/../g, '%$&')),
    };
  },
};

/** Those that no step makes. The account has no key afterwards. */
async function otherCalls({ vault, openHistory }: Awaited<ReturnType<typeof openApp>>, passcode: string) {
  const { account } = vault;
  await vault.prepare();
  const { key, history } = await openHistory();
  await vault.removeContact(key, 'nobody');
  await account.requireWritable();
  await account.dismissConflicts();
  return {
    areTrue: [await vault.checkPasscode(passcode, key), await vault.flush(), await account.usesOwner(key)],
    areEmpty: [
      await vault.residualAccess(key),
      await vault.announced(),
      await account.cancel(key),
      await account.conflicts(),
      await account.resume(),
      (await account.planMove()).unmoved,
    ].flat(),
    cancelled: await vault.cancel(key),
    states: [
      await account.checkOwner(key),
      await account.lastRotation(),
      (await account.health(key)).access.kind,
    ],
    areOne: [
      (await account.methods()).length,
      (await account.registration((await account.methods())[0]!.method))?.generation,
      (await history.delete((await history.list())[0]!)).removed.length,
      (await history.deleteHistory(await history.usage())).removed.length,
      (await account.delete({ owners: [key] })).length,
    ],
  };
}

/** Backs up a folder, and answers the alert about a vanished file. Hermes has no SQLite. */
async function backupsResults(account: MobileBackupAccount, { server, user, data }: Settings) {
  const folder = `${data}/notes`;
  const headers = () => ({ authorization: `Bearer ${user}` });
  const backups = account.openBackups({ url: `${server}/history`, headers, folder });
  const unsubscribe = backups.subscribe(() => undefined);
  disk.makeFolder(folder);
  for (const name of ['kept', 'deleted', 'lost']) disk.write(`${folder}/${name}`, 0, new Uint8Array(900));
  const kinds: string[] = [(await backups.backUp()).kind];
  await backups.noteDeleted(['deleted']);
  for (const name of ['deleted', 'lost']) disk.remove(`${folder}/${name}`);
  await backups.backUp();
  for (const { id, kind } of backups.state.alerts.filter(({ answers }) => answers.length > 0))
    kinds.push(kind, (await backups.answer(id, 'restore')).kind);
  kinds.push((await backups.restore({ accept: ['device-data'] })).kind);
  unsubscribe();
  const names: string[] = JSON.parse(disk.list(folder));
  return [...kinds, ...names.filter((name) => !name.startsWith('.')).sort()];
}

/** The account has no key before and afterwards. */
async function accountCalls({ options }: Awaited<ReturnType<typeof openApp>>, settings: Settings) {
  const { user, passcode } = settings;
  const withStore = { ...libraries, secureStore: new SecureStore() };
  const account = openBackupAccount({
    ...options,
    userId: user,
    libraries: withStore,
    verifyPerson: () => true,
  });
  const screens = new Set<string>();
  account.subscribe(({ screen }) => screens.add(screen));
  await account.turnOn({ passcode });
  await account.unlock({ key: (await account.prepareBackup()).key! });
  const backups = await backupsResults(account, settings);
  await account.turnOff({ accept: ['backups'] });
  await account.signOut({ accept: ['keys-on-device', 'unsaved-data'] });
  return { screens: [...screens], backups };
}

async function main(): Promise<object> {
  const settings = await native<Settings>('settings');
  const app = await openApp(libraries, settings);
  const restored = await app.steps.restore();
  disk.write(`${settings.data}/media/new`, 0, new Uint8Array(9000).fill(7));
  await app.steps.backup();
  await native('backedUp');
  return {
    restored,
    ...(await otherCalls(app, settings.passcode)),
    tour: await app.steps.tour(),
    ...(await accountCalls(app, settings)),
  };
}

void main().then(
  (result) => native('end', result),
  (error: Error) => native('end', { error: `${error.stack}` }),
);
