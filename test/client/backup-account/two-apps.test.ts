/** Tests that Node programs which share the default key store see only the keys of their own service. */
import '../fast-crypto.ts';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { NotesRecord } from '../../../src/client/account/device/records.ts';
import { SharedStore } from '../../../src/client/account/device/shared-store.ts';
import {
  type BackupAccount,
  generateKey,
  memoryTexts,
  type Profile,
  type TextStorage,
} from '../../../src/client/index.ts';
import { defaultFolder, fileStorage } from '../../../src/client/platforms/node/files.ts';
import { openBackupAccount } from '../../../src/client/platforms/node/main.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { utf8 } from '../../../src/protocol/exports/base.ts';
import { hash } from '../../../src/protocol/exports/statements.ts';
import { replaceKey } from '../replace-key.ts';

const DONE = { kind: 'done' };
let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-apps-'));
  vi.stubEnv('XDG_STATE_HOME', folder);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

function open(fleet: MemoryFleet, changed: object = {}): BackupAccount {
  const { storage: _, ...options } = fleet.optionsFor('alice');
  return openBackupAccount({ ...options, userId: 'alice', patienceMs: 200, ...changed });
}

/** Opens the account with the records that 0.8 used for all services. */
const openAs08 = (fleet: MemoryFleet) =>
  open(fleet, { keyStore: fileStorage(join(defaultFolder(), 'keys')) });

async function turnOn(account: BackupAccount, passcode = '830947'): Promise<string> {
  expect(await account.turnOn({ passcode })).toMatchObject(DONE);
  return (await account.exportKey())!;
}

/** Returns the fleet's profile with only its newest fleet, as an app has it that skipped the time of the move. */
function profileOfNewestFleet(fleet: MemoryFleet) {
  const profile = fleet.optionsFor('alice').profile as { entry: string };
  const entry = JSON.parse(profile.entry);
  const fleets = entry.fleets.filter(({ state }: { state: string }) => state === 'active');
  return { ...profile, entry: JSON.stringify({ ...entry, fleets }) };
}

/** Returns the paths of the default stores' files whose names begin like this. */
const filesOf = (start: string): string[] =>
  readdirSync(defaultFolder(), { recursive: true, withFileTypes: true })
    .filter((file) => file.isFile() && new RegExp(`^${start}[0-9a-f]+$`).test(file.name))
    .map((file) => join(file.parentPath, file.name));

/** Makes files unreadable, also for root. @returns a function that undoes it */
function hide(files: readonly string[]): () => void {
  expect(files).not.toEqual([]);
  for (const file of files) {
    renameSync(file, `${file}.hidden`);
    mkdirSync(file);
  }
  return () => {
    for (const file of files) {
      rmSync(file, { recursive: true });
      renameSync(`${file}.hidden`, file);
    }
  };
}

const FAILING = { canBackUp: false, problem: { code: 'device-storage' } };

describe('two services with the same namespace, tenant and person', () => {
  it('neither list, replace nor remove the keys of the other', async () => {
    const [one, two] = [new MemoryFleet(), new MemoryFleet()];
    const key = await turnOn(open(one));
    const chat = open(two);
    expect(await chat.refresh()).toMatchObject({ screen: 'off', alerts: [] });
    const chatKey = await turnOn(chat, '592816');
    expect([await open(one).keysForRestore(), await chat.keysForRestore()]).toEqual([[key], [chatKey]]);
    expect(await chat.signOut()).toMatchObject(DONE);
    expect(await open(two).keysForRestore()).toEqual([]);
    expect(await open(one).prepareBackup()).toEqual({ key, urgentAlerts: [] });
  });

  it('keep separate key lists even if the person uses the same key in both', async () => {
    const [one, two] = [new MemoryFleet(), new MemoryFleet()];
    const key = await turnOn(open(one));
    await (await two.connect('alice')).store('830947', key);
    const chat = open(two);
    expect(await chat.refresh()).toMatchObject({ screen: 'needs-unlock' });
    expect(await chat.unlock({ key })).toMatchObject(DONE);
    await chat.signOut({ accept: ['keys-on-device'] });
    expect(await open(one).keysForRestore()).toEqual([key]);
  });

  it('are set up at the same time', async () => {
    const fleets = [new MemoryFleet(), new MemoryFleet()];
    const keys = await Promise.all(fleets.map((fleet) => turnOn(open(fleet))));
    expect(await Promise.all(fleets.map((fleet) => open(fleet).keysForRestore()))).toEqual(
      keys.map((key) => [key]),
    );
  });
});

describe('a changed profile of the same service', () => {
  it('finds the saved keys without a request if it lists a known fleet, even after backups were turned off', async () => {
    const fleet = new MemoryFleet();
    const account = open(fleet);
    const key = await turnOn(account);
    await account.turnOff({ accept: ['backups'] });
    fleet.replace();
    expect(await open(fleet).keysForRestore()).toEqual([key]);
  });

  it('fails with a storage error, and deletes no key, while the file that links it to the saved keys is unreadable', async () => {
    const fleet = new MemoryFleet();
    const key = await turnOn(open(fleet));
    fleet.replace();
    const show = hide(filesOf('holdfast.service.'));
    const account = open(fleet);
    await expect(account.keysForRestore()).rejects.toMatchObject({ code: 'device-storage' });
    expect(await account.refresh()).toMatchObject(FAILING);
    expect(await account.signOut({ accept: ['keys-on-device'] })).toMatchObject({ kind: 'unavailable' });
    show();
    expect(await account.keysForRestore()).toEqual([key]);
  });

  it('finds the saved keys through a recovery method if it lists no known fleet, and keeps a key that was typed meanwhile', async () => {
    const fleet = new MemoryFleet();
    const key = await turnOn(open(fleet));
    fleet.replace();
    const phone = fleet.openBackupAccount('alice');
    expect(await phone.unlock({ passcode: '830947' })).toMatchObject(DONE);
    const profile = profileOfNewestFleet(fleet);
    const updated = open(fleet, { profile });
    expect(await updated.keysForRestore()).toEqual([]);
    const typed = 'ab'.repeat(32);
    await updated.unlock({ key: typed });
    expect(await updated.prepareBackup()).toMatchObject({ key });
    expect(await open(fleet, { profile }).keysForRestore()).toEqual([key, typed]);
    await updated.signOut({ accept: ['keys-on-device'] });
    const keys = join(defaultFolder(), 'keys');
    expect(
      readdirSync(keys).filter((name) => readFileSync(join(keys, name), 'utf8').includes(typed)),
    ).toEqual([]);
  });
});

describe('the key list that release 0.8 shared between services', () => {
  it('gives the key to the profile that last read it, without a request', async () => {
    const fleet = new MemoryFleet();
    const key = await turnOn(openAs08(fleet));
    fleet.stop(1, 2, 3);
    expect(await open(fleet).exportKey()).toBe(key);
    expect(await openAs08(fleet).keysForRestore()).toEqual([]);
  });

  it('is reported while it cannot be read, and gives its key afterwards', async () => {
    const fleet = new MemoryFleet();
    const key = await turnOn(openAs08(fleet));
    const show = hide(filesOf('holdfast.keys.'));
    const account = open(fleet);
    await expect(account.keysForRestore()).rejects.toMatchObject({ code: 'device-storage' });
    expect(await account.refresh()).toMatchObject(FAILING);
    expect(await account.signOut()).toMatchObject({ kind: 'confirm' });
    expect(await account.signOut({ accept: ['keys-on-device'] })).toMatchObject({ kind: 'unavailable' });
    show();
    expect(await account.prepareBackup()).toMatchObject({ key });
  });

  it('is reported as damaged until a sign-out, which leaves it alone', async () => {
    const fleet = new MemoryFleet();
    const key = await turnOn(openAs08(fleet));
    const [list = ''] = filesOf('holdfast.keys.');
    writeFileSync(list, '{"keys');
    expect(await open(fleet).refresh()).toMatchObject({ problem: { code: 'device-storage-damaged' } });
    expect(await open(fleet).signOut({ accept: ['keys-on-device'] })).toMatchObject(DONE);
    expect(await open(fleet).unlock({ passcode: '830947' })).toMatchObject(DONE);
    expect([await open(fleet).keysForRestore(), readFileSync(list, 'utf8')]).toEqual([[key], '{"keys']);
  });

  it('loses neither its own saved state nor the service’s if the service’s state is unreadable during the migration', async () => {
    const fleet = new MemoryFleet();
    const profile = fleet.optionsFor('alice').profile as Profile;
    const [keyStore, texts] = [memoryTexts(), memoryTexts()];
    const person = hash(utf8('alice'));
    let isFailing = false;
    const storage: TextStorage = {
      getItem: (name) =>
        isFailing && !name.endsWith(person) ? Promise.reject(new Error()) : texts.getItem(name),
      setItem: (name, text) => texts.setItem(name, text),
    };
    const store = new SharedStore({ profile, person, keyStore, storage, isStorageShared: true });
    await store.notes.save({ report: {} });
    await new NotesRecord(texts, person).save({ profile: person, resetHandle: 'handle' });
    isFailing = true;
    await expect(store.open(person)).rejects.toMatchObject({ code: 'device-storage' });
    isFailing = false;
    await store.open(person);
    expect(await store.notes.load()).toMatchObject({ report: {}, resetHandle: 'handle' });
  });

  it('is not migrated while the saved state of 0.8 is unreadable, because that may report the key as stolen', async () => {
    const fleet = new MemoryFleet();
    const key = await turnOn(openAs08(fleet));
    const show = hide(filesOf('holdfast.notes.'));
    const account = open(fleet);
    expect(await account.refresh()).toMatchObject(FAILING);
    show();
    expect(await account.prepareBackup()).toMatchObject({ key });
  });

  it('gives a key that the person used in two services to both, and a sign-out removes it from only one', async () => {
    const [one, two] = [new MemoryFleet(), new MemoryFleet()];
    const key = await turnOn(openAs08(one));
    await (await two.connect('alice')).store('830947', key);
    for (const fleet of [one, two]) expect(await open(fleet).prepareBackup()).toMatchObject({ key });
    await open(two).signOut({ accept: ['keys-on-device'] });
    expect(await open(two).refresh()).toMatchObject({ screen: 'needs-unlock' });
    expect([await open(one).keysForRestore(), await open(two).keysForRestore()]).toEqual([[key], []]);
  });

  it('has its key deleted by signOut, even if that is the first call under a new profile', async () => {
    const fleet = new MemoryFleet();
    await turnOn(openAs08(fleet));
    fleet.replace();
    await open(fleet).signOut({ accept: ['keys-on-device'] });
    expect(await open(fleet).keysForRestore()).toEqual([]);
  });

  it('supplies a rotation with an earlier key that still owns a recovery method', async () => {
    const fleet = new MemoryFleet();
    const old = openAs08(fleet);
    await old.turnOn({ passcode: '830947', recoveryCode: old.newRecoveryCode() });
    const [earlier, key] = [String(await old.exportKey()), generateKey()];
    await replaceKey(await fleet.connect('alice'), '592816', key, earlier);
    await old.unlock({ key });
    const account = open(fleet);
    expect(await account.reportLostDevice('710483')).toMatchObject(DONE);
    expect(await (await fleet.connect('alice')).earlierKeys(String(await account.exportKey()))).toContain(
      earlier,
    );
  });

  it('keeps a pending reset for the service that requested it, even if another service opens the list first', async () => {
    const [one, two] = [new MemoryFleet(), new MemoryFleet()];
    await turnOn(one.openBackupAccount('alice'));
    await openAs08(one).requestReset();
    await open(two).refresh();
    one.stop(1, 2, 3);
    expect(await open(one).refresh()).toMatchObject({ screen: 'reset-pending' });
  });

  it('gives a key and its earlier keys only to the service whose fleet shows them', async () => {
    const [one, two] = [new MemoryFleet(), new MemoryFleet()];
    const old = openAs08(one);
    const earlier = await turnOn(old);
    expect(await old.reportLostDevice('592816')).toMatchObject(DONE);
    const key = await old.exportKey();
    const chat = open(two);
    expect(await chat.refresh()).toMatchObject({ screen: 'off', alerts: [] });
    expect(await chat.keysForRestore()).toEqual([key, earlier]);
    expect(await turnOn(chat)).not.toBe(key);
    expect(await chat.signOut()).toMatchObject(DONE);

    // The profile has changed since 0.8 read the account, so only the fleet can tell.
    one.replace();
    const notes = open(one);
    expect(await notes.exportKey()).toBeUndefined();
    expect(await notes.prepareBackup()).toMatchObject({ key });
    expect(await notes.keysForRestore()).toEqual([key, earlier]);
    expect(await open(two).keysForRestore()).toEqual([]);
  });
});
