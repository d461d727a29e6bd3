/** One scenario for the app of each language. React Native's app uses the low-level calls, and the others the two objects. */
import { hash, randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Backend, type Command, runApp, type Settings, startApp } from './backend.ts';

const MB = 1_000_000;
const PATIENT = { timeout: 300_000 };

export const TOUR = {
  statusAtFirst: 'nothing',
  weakPasscode: 'weak-passcode',
  refusalReason: 'date',
  guessesAfterWrong: 9,
  recovered: true,
  recoveredWithCode: true,
  showErrorIsRethrown: true,
  recoveredWithPasskey: true,
  contacts: ['Zoë 🙂'],
  recoveredWithContacts: true,
  secret: [0, 255, 128],
  methods: ['contacts', 'passcode', 'passkey', 'recovery-code', 'secrets'],
  endedByRotation: ['contacts', 'recovery-code'],
  oldKey: 'replaced',
  keepsEarlierKey: true,
  moved: 0,
  secretsAfterRemoval: 0,
  statusAtLast: 'nothing',
  unusableFolder: 'device-storage',
};

/** What the step `tour` reports in Kotlin and Swift, which have a `BackupAccount` and no `Vault`. */
const NATIVE_TOUR = {
  keepsOwnKey: true,
  printsKey: false,
  guessesAfterWrong: 9,
  unlocked: true,
  endedByRotation: ['recovery-code'],
  keepsEarlierKey: true,
  secondScreen: 'needs-unlock',
  moved: 0,
  resumed: 0,
  secret: [0, 255, 128],
  screenAtLast: 'off',
  callbackErrorIsRethrown: true,
  offlineLogin: true,
  unusableFolder: 'device-storage',
};

/** What an app without a fleet sees. It restores a backup from before it has replaced its key. */
export const WITHOUT_FLEET = { backup: 'done', secondScreen: 'needs-unlock', showsPrintedKey: true };

/** What the step `extras` reports. A second device unlocks with a contact's code, and a third has a reset order. */
export const EXTRAS = {
  contacts: ['Zoë 🙂'],
  readsSecretsWhileLocked: false,
  secret: [0, 255, 128],
  leftAfterRemoval: [0, 0],
  resetWaits: true,
  safetyNumberGroups: 12,
  seesOrder: true,
  losses: ['secret', 'secret', 'contact', 'backups'],
};

/** What the step `account` reports. It runs the manual's samples. A second device plays the thief, and then the owner. */
export const ACCOUNT = {
  screens: ['loading', 'off', 'on', 'unavailable', 'on', 'signed-out'],
  weakPasscode: 'date',
  methods: ['passcode', 'passkey', 'recovery-code'],
  secondScreens: ['reset-pending', 'needs-unlock', 'on'],
  observedAlert: 'pending-change deletion cancelPendingChanges',
  backup: 'done',
  notified: ['notification pending-change'],
  messages: ['hello'],
  cancelled: 1,
  hasSameKey: true,
  unverified: 'not-verified',
  showsKey: [false, true],
  screenAfterRefusal: 'on',
  asked: ['turnOff', 'exportKey', 'exportKey'],
  lockedStore: 'device-storage',
  keepsKey: false,
  afterClose: 'configuration',
};

export function writeData({ data }: Pick<Settings, 'data'>, videos: number): void {
  const files = {
    'messages.db': randomBytes(150_000).toString('hex'),
    'media/empty': '',
    'media/2027/Zoë 100% #1 🙂.jpg': randomBytes(70_000),
    ...Object.fromEntries(
      Array.from({ length: videos }, (_, at) => [`media/${at}.mp4`, randomBytes(3 * MB)]),
    ),
  };
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(data, name)), { recursive: true });
    writeFileSync(join(data, name), content);
  }
}

/** Hashes the app's own files. It leaves out those that `Backups` keeps in the folder. */
export function digestsOf({ data }: Pick<Settings, 'data'>): Record<string, string> {
  const paths = readdirSync(data, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((path) => !/^\.holdfast-(backups|marks)/.test(relative(data, path)));
  return Object.fromEntries(paths.map((path) => [relative(data, path), hash('sha256', readFileSync(path))]));
}

const openFilesOf = (pid: number): string[] =>
  readdirSync(`/proc/${pid}/fd`).map((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`));

/** @param builds each gives the command of one language's app. Each app's backup is restored by the next one. */
export function describeApps(builds: Record<string, () => Promise<Command>>): void {
  const names = Object.keys(builds);
  const apps: Record<string, Command> = {};
  let backend: Backend;

  beforeAll(async () => {
    for (const name of names) apps[name] = await builds[name]!();
    backend = await Backend.up();
  }, 1_500_000);
  afterAll(() => backend?.down());

  const stallAfter = (bytes: number): void => {
    backend.gate.limitBytes = backend.gate.uploadedBytes + bytes;
  };
  const stalled = () => vi.waitUntil(() => backend.gate.stalled.size > 0, PATIENT);

  describe.each(names)('%s', { timeout: 900_000 }, (name) => {
    const next = names[(names.indexOf(name) + 1) % names.length]!;

    it('uses its recovery methods, and keeps a secret through a rotation of the key', async () => {
      expect(await runApp(apps[name]!, 'tour', backend.newDevice(`${name}-tour`))).toEqual(
        name === 'react-native' ? TOUR : NATIVE_TOUR,
      );
    });

    it(`resumes a killed backup, whose key and files the next app gets back`, async () => {
      const phone = backend.newDevice(`${name}-killed`);
      writeData(phone, 20);
      stallAfter(45 * MB);
      const killed = startApp(apps[name]!, 'backup', phone);
      await Promise.race([stalled(), killed.result]);
      killed.child.kill('SIGKILL');
      await expect(killed.result).rejects.toThrow('SIGKILL');
      stallAfter(Number.POSITIVE_INFINITY);
      const { key, uploadedBytes, done, leftBytes } = await runApp(apps[name]!, 'backup', phone);
      expect(uploadedBytes).toBeLessThan(45 * MB);
      // `Backups` adds a file of lineage markers.
      expect([done, leftBytes]).toEqual([name === 'react-native' ? 23 : 24, 0]);

      const newPhone = backend.newDevice(phone.user);
      expect(await runApp(apps[next]!, 'restore', newPhone)).toEqual({ key, failed: 0, damage: 0 });
      expect(digestsOf(newPhone)).toEqual(digestsOf(phone));
    });

    it('has closed its requests and files when a cancelled backup ends, and goes on', async () => {
      const phone = backend.newDevice(`${name}-cancelled`);
      writeData(phone, 8);
      stallAfter(6 * MB);
      const { child, result } = startApp(apps[name]!, 'cancel', phone);
      backend.routes.set('/stalled', () => stalled().then(String));
      backend.routes.set('/cancelled', async () => {
        const files = await vi.waitFor(() => openFilesOf(child.pid!));
        // The end of a connection comes after all that it has sent.
        await vi.waitUntil(() => backend.gate.stalled.size === 0, { timeout: 20_000 });
        stallAfter(Number.POSITIVE_INFINITY);
        return files.filter((path) => path.startsWith(phone.data) || path.startsWith(phone.folder)).join();
      });
      expect(await result).toEqual({ wasCancelled: true, leftOpen: '', snapshots: 1 });
    });
  });
}
