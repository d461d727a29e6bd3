/**
 * Today's code goes on with the rotated accounts and the native apps of each release. They share a fleet
 * (writers/rotation-program.ts). The native app ended while it changed its passcode: the nodes had taken the new one.
 *
 * @needs clock
 */
import '../client/fast-signatures.ts';
import { hash } from 'node:crypto';
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { openHistory, serverStorage } from '../../src/client/history.ts';
import { folderStorage } from '../../src/client/platforms/node/history/index.ts';
import { fileStorage } from '../../src/client/platforms/node/index.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { Host } from '../client/embedded/host.ts';
import { SERVER, withServer } from '../client/embedded/server.ts';
import { contentsOf, withoutDefault } from './history-contents.ts';
import { fetchFrom, loginOf, newDevice, recoveredKey, storedDevice } from './stored-devices.ts';
import { releasesWith } from './stored-fixtures.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { keyOf, PASSCODES, SEED } from './stored-secrets.ts';

useCheapKdf();

describe.each(releasesWith('apps', '0.5'))('release $version', ({ version }) => {
  let stored: StoredFleet;
  beforeAll(async () => {
    stored = await StoredFleet.of(version, { part: 'apps' });
    await stored.start(['accounts', ...NODES]);
  });
  afterAll(() => stored?.remove());

  describe('an account that its CLI rotated', () => {
    test('the new passcode opens the archives under both keys, and the next one, on a new device', async () => {
      await stored.succeeds('backup files --to alice.next --home alice');
      await stored.succeeds('setup --profile fleet/profile.json --user alice --home new');
      for (const archive of ['alice.backup', 'alice.rotated', 'alice.next'])
        await stored.restores(`${archive} --home new --passcode-fd 3`, PASSCODES.second);
    });

    test('the lost device makes no further backup', async () => {
      const { code, err } = await stored.holdfast('backup files --to lost.next --home alice.lost');
      expect(code, err).toBe(1);
      expect(err).toContain('superseded');
    });
  });

  describe('a native app that kept its key itself, and now has only `BackupAccount` and `Backups`', () => {
    /** Opens the account on a state folder. The key store is empty. */
    async function openAccount(userId: string, folder: string, profile: object) {
      const login = vi.fn(({ nonce, clientKey }: { nonce: string; clientKey: string }) =>
        loginOf(stored, userId)({ nonce, clientKey: JSON.parse(clientKey) }),
      );
      const items = new Map<string, string>();
      const onFile = vi.fn();
      const host = new Host({ fetch: withServer(fetchFrom(stored)), clock: stored.now, onFile });
      const account = await host.root.create('holdfast.openBackupAccount', {
        profile: JSON.stringify(profile),
        folder,
        userId,
        patienceMs: 120_000,
        keyStore: ({ name, text }: { name: string; text?: string }) =>
          text === undefined ? (items.get(name) ?? null) : void items.set(name, text),
        onState: () => undefined,
        login,
      });
      const call = (name: string, args: object = {}) => account.call(`backupAccount.${name}`, args);
      return { account, call, login, onFile };
    }

    // Version 1 of the embedded interface left the storage to its host. Version 2 has a file for each item.
    test('it keeps its client key, and finishes the change of passcode that its storage holds', async () => {
      const { options, storage, login: firstLogin } = stored.readJson('embedded-storage.json');
      const folder = stored.path('devices/native');
      mkdirSync(`${folder}/holdfast-state/vault`, { recursive: true });
      for (const [name, text] of Object.entries<string>(storage))
        writeFileSync(`${folder}/holdfast-state/vault/${name}`, text);
      const { call, login } = await openAccount('native', folder, options.profile);
      const key = keyOf('native');

      // The stored note of the interrupted change saves the person a guess with the former passcode.
      expect(await call('unlock', { passcode: PASSCODES.first })).toMatchObject({ kind: 'state-changed' });
      expect(await call('refresh')).toMatchObject({ screen: 'needs-unlock', guessesLeft: 10 });
      expect(await call('unlockWithKey', { text: key })).toMatchObject({ kind: 'done' });
      expect(await call('prepareBackup')).toEqual({ key, urgentAlerts: [] });
      expect(await recoveredKey(stored, 'native', PASSCODES.second)).toBe(key);
      expect((await call('secrets')).secrets).toEqual({ seed: Buffer.from(SEED).toString('base64url') });
      expect(login.mock.calls[0]?.[0].nonce).toBe(firstLogin.nonce);
    });

    test('it keeps its trust state, gets its earlier keys, restores a snapshot from before two rotations, and continues it', async () => {
      const { profile } = stored.readJson('embedded-storage.json').options;
      const folder = stored.path('devices/erin-native');
      cpSync(stored.path('devices/erin-phone'), `${folder}/holdfast-state/vault`, { recursive: true });
      const headers = () => ({ user: `erin-${version}` });
      const storage = serverStorage({ url: SERVER, headers, fetch: withServer(fetchFrom(stored)) });
      for (const name of globSync('*/*', { cwd: stored.path('erin.history') }))
        await storage.put(name, readFileSync(stored.path('erin.history', name)), {});
      const [trustState] = globSync(`${folder}/holdfast-state/vault/holdfast.known.*`);
      const { account, call, onFile } = await openAccount('erin', folder, profile);

      expect(await call('unlockWithKey', { text: keyOf('erin', 2) })).toMatchObject({ kind: 'done' });
      expect(onFile).toHaveBeenCalledWith('read', trustState);
      expect(await call('keysForRestore')).toEqual([keyOf('erin', 2), keyOf('erin', 1), keyOf('erin')]);
      const options = { url: SERVER, folder: `${folder}/data`, headers, onState: () => undefined };
      const backups = await account.create('backupAccount.openBackups', options);
      const [{ info, items }] = stored.readJson('erin.json').history;
      expect(await backups.call('backups.restore', { id: info.id })).toMatchObject({ kind: 'done' });
      expect(hash('sha256', readFileSync(`${folder}/data/messages.db`))).toBe(items[0].content);
      expect(await backups.call('backups.backUp')).toMatchObject({ kind: 'done' });
      expect(await backups.call('backups.list')).toMatchObject([
        { earlierKey: false },
        { id: info.id, status: 'ok' },
      ]);
    });
  });

  describe('an account that its SDK rotated twice', () => {
    const key = keyOf('erin', 2);
    const earlierKeys = [keyOf('erin', 1), keyOf('erin')];

    test('a new device finds the key, the earlier keys and the secrets', async () => {
      const vault = await newDevice(stored, 'erin');
      expect(await vault.recover(PASSCODES.third)).toMatchObject({ key, stale: false });
      expect(await vault.recoverWithCode(stored.readJson('erin.json').codes.current)).toMatchObject({ key });
      expect(await vault.earlierKeys(key)).toEqual(earlierKeys);
      expect(await vault.secrets(key)).toEqual(new Map([['seed', SEED]]));
      expect(await vault.account.lastRotation()).toBe('rotated');
    });

    test('the first key and its recovery methods control nothing', async () => {
      const tablet = await storedDevice(stored, 'erin', 'devices/erin-tablet');
      expect(await tablet.checkKey(keyOf('erin'))).toBe('replaced');
      await expect(tablet.delete(keyOf('erin'))).rejects.toMatchObject({ code: 'not-allowed' });
      expect((await tablet.recoverWithCode(stored.readJson('erin.json').codes.ended)).kind).toBe('wrong');
      expect((await tablet.contacts(key)).names).toEqual([]);
      expect(await tablet.residualAccess(key)).toEqual([]);
    });

    test('the phone rotates again, and continues the history that is under the first key', async () => {
      const vault = await storedDevice(stored, 'erin');
      await expect(vault.rotate(key, PASSCODES.third)).rejects.toMatchObject({ code: 'weak-passcode' });
      const { key: next } = await vault.rotate(key, '47205918');
      expect(await recoveredKey(stored, 'erin', '47205918')).toBe(next);
      expect(await vault.earlierKeys(next)).toEqual([key, ...earlierKeys]);

      const storage = folderStorage(stored.path('erin.history'));
      const history = openHistory({
        vault,
        key: next,
        storage,
        state: fileStorage(stored.path('devices/erin-phone')),
      });
      expect(await contentsOf(history)).toMatchObject(withoutDefault(stored.readJson('erin.json').history));
      const item = { name: 'messages.db', data: Buffer.from('See you at one') };
      expect(await history.backup([item], { marks: [crypto.randomUUID()] })).toMatchObject({
        keyChecked: true,
        missing: [],
      });
      expect((await openHistory({ key: next, storage }).check()).intact).toHaveLength(2);
    });
  });
});
