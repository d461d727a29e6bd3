/**
 * Today's `BackupAccount` and `Backups` go on with what each release kept on its devices
 * (writers/backup-accounts-program.ts).
 *
 * @needs clock
 */
import '../client/fast-signatures.ts';
import { cpSync, existsSync, readFileSync, renameSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openHistory } from '../../src/client/history.ts';
import type { BackupAccount } from '../../src/client/index.ts';
import { folderStorage, openBackups } from '../../src/client/platforms/node/history/index.ts';
import { PROJECT } from '../../src/operator/local/layout.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { Messenger } from './messenger.ts';
import { type Device, OPEN_ON, openInNode, PLATFORMS, type Platform } from './platform-accounts.ts';
import { fetchFrom, loginOf, recoveredKey } from './stored-devices.ts';
import { releasesThatStored } from './stored-fixtures.ts';
import { NODES, StoredFleet } from './stored-fleet.ts';
import { PASSCODES, sha256 } from './stored-secrets.ts';

useCheapKdf();

describe.each(releasesThatStored('backup-accounts'))('the devices of $version', ({ version }) => {
  let stored: StoredFleet;
  const keysOf = (platform: Platform): [string, ...string[]] =>
    stored.readJson('accounts.json').keys[platform];
  const deviceOf = (platform: Platform, name: string = platform): Device => ({
    checkout: PROJECT,
    folder: stored.path('devices', name),
    profile: stored.readJson('accounts.json').profile,
    fetch: fetchFrom(stored),
    clock: stored.now,
    login: loginOf(stored, platform),
  });

  beforeAll(async () => {
    // Lets the end of this suite undo what `openInNode` sets.
    vi.stubEnv('XDG_STATE_HOME', undefined);
    stored = await StoredFleet.of(version, { part: 'backup-accounts' });
    // The state of a folder's backups is named after the folder's path, and the fixture has moved.
    const stateOf = (root: string): string =>
      stored.path('devices/node/holdfast-client/backups', sha256(`${root}/messenger`).slice(0, 16));
    renameSync(stateOf(stored.readJson('made.json').folder), stateOf(stored.folder));
    await stored.start(['accounts', ...NODES]);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await stored?.remove();
  });

  test.for(PLATFORMS)('%s has its keys, and shows backups as on, without a network', async (platform) => {
    const offline = () => Promise.reject(new Error('offline'));
    const account = await OPEN_ON[platform]({ ...deviceOf(platform), fetch: offline, login: offline });
    expect(await account.keysForRestore()).toEqual(keysOf(platform));
    expect(await account.refreshIfDue()).toMatchObject({ screen: 'on', methods: [{ kind: 'passcode' }] });
  });

  describe('the messenger app on Node', () => {
    function backupsOf(account: BackupAccount, name: string, cloud = 'cloud') {
      const messenger = new Messenger(stored.path(name));
      onTestFinished(() => messenger.close());
      const { folder, database } = messenger;
      const remote = folderStorage(stored.path(cloud));
      return { messenger, backups: openBackups({ account, folder, database, remote }) };
    }

    // Release 0.8 told no other device of a single vanished file.
    if (version !== '0.8')
      test('gives a new device the vanished photo, after its snapshot is pruned', async () => {
        cpSync(stored.path('cloud'), stored.path('copy'), { recursive: true });
        const account = await openInNode(deviceOf('node', 'spare'));
        const [key, ...earlierKeys] = keysOf('node');
        expect(await account.unlock({ key })).toMatchObject({ kind: 'done' });
        const { backups } = backupsOf(account, 'spare-messenger', 'copy');
        expect(await backups.restore({ accept: ['device-data'] })).toMatchObject({ kind: 'done' });
        expect(await backups.backUp()).toMatchObject({ kind: 'done' });
        expect(existsSync(stored.path('spare-messenger/dog.jpg'))).toBe(false);
        await openHistory({ key, earlierKeys, storage: folderStorage(stored.path('copy')) }).prune({
          keep: 1,
        });

        const alert = backups.state.alerts.find(({ kind }) => kind === 'vanished-files');
        expect(await backups.answer(`${alert?.id}`, 'restore')).toMatchObject({ kind: 'done' });
        expect(stored.read('spare-messenger/dog.jpg')).toBe('dog.jpg');
      });

    test('knows its last backup and its vanished photo, restores that photo, and backs up again', async () => {
      const { alerts, lastBackupAtMs } = stored.readJson('backups.json');
      const { messenger, backups } = backupsOf(await openInNode(deviceOf('node')), 'messenger');
      const state = await backups.status();
      expect(state.lastBackupAtMs).toBe(lastBackupAtMs);
      expect(state.alerts.map(({ id }) => id).sort()).toEqual(
        alerts.map(({ id }: { id: string }) => id).sort(),
      );
      const alert = state.alerts.find(({ kind }) => kind === 'vanished-files');
      expect(alert).toMatchObject({ names: ['dog.jpg'] });

      expect(await backups.answer(`${alert?.id}`, 'restore')).toMatchObject({ kind: 'done' });
      expect(stored.read('messenger/dog.jpg')).toBe('dog.jpg');
      messenger.say('fifth');
      expect(await backups.backUp()).toMatchObject({ kind: 'done' });
      // The app had announced that it deletes once.jpg.
      expect(backups.state.alerts.map(({ kind }) => kind)).not.toContain('vanished-files');
      const devices = (await backups.list()).map(({ device }) => device);
      expect(new Set(devices).size).toBe(1);
    });

    test('is restored on a new device', async () => {
      const account = await openInNode(deviceOf('node', 'new'));
      expect(await account.unlock({ passcode: PASSCODES.third })).toMatchObject({ kind: 'done' });
      const { messenger, backups } = backupsOf(account, 'new-messenger');
      expect(await backups.restore({ accept: ['device-data'] })).toMatchObject({ kind: 'done' });
      expect(messenger.messages()).toEqual(['first', 'second', 'third', 'fourth', 'fifth']);
      expect(readFileSync(`${messenger.folder}/cat.jpg`, 'utf8')).toBe('cat.jpg');
    });

    test('keeps its pinned snapshot through a prune', async () => {
      const [key, ...earlierKeys] = keysOf('node');
      const history = openHistory({ key, earlierKeys, storage: folderStorage(stored.path('cloud')) });
      const ids = async () => (await history.list()).map(({ id }) => id);
      const before = await ids();
      await history.prune({ keep: 1 });
      expect((await ids()).length).toBeLessThan(before.length);
      expect(await ids()).toContain(stored.readJson('backups.json').pinned);
    });
  });

  test.for(PLATFORMS)('%s sets a new passcode for its key', async (platform) => {
    const account = await OPEN_ON[platform](deviceOf(platform));
    expect(await account.changePasscode('90417736')).toMatchObject({ kind: 'done' });
    expect(await recoveredKey(stored, platform, '90417736')).toBe(keysOf(platform)[0]);
  });
});
