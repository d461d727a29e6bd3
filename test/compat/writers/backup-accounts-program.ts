/**
 * Turns backups on, on each platform, and replaces the key three times. React Native's record then needs several
 * items. In Node, a messenger also backs up: a tablet has restored, and so pinned, its first snapshot, and one of its
 * photos has vanished since.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ActionResult, BackupAccount, ConfirmOptions } from '../../../src/client/index.ts';
import type * as History from '../../../src/client/platforms/node/history/index.ts';
import { loginAt } from '../login.ts';
import { Messenger } from '../messenger.ts';
import { type Account, type Device, OPEN_ON, openInNode, type Platform } from '../platform-accounts.ts';
import { PASSCODES } from '../stored-secrets.ts';
import { importClient, RELEASE, readProfile, sdk, writeJson } from './release-sdk.ts';

const { openBackups, folderStorage }: typeof History = await importClient('/history/node');
const { tenant, entryFile, caFile, accounts } = readProfile();
const profile = { tenant, entry: readFileSync(entryFile, 'utf8').trim(), allowSimulated: true };
const { fetch } = sdk.fetchWith(readFileSync(caFile, 'utf8'));

const deviceOf = (platform: Platform, name: string = platform): Device => ({
  checkout: RELEASE,
  folder: resolve('devices', name),
  profile,
  fetch,
  clock: Date.now,
  login: loginAt(accounts, platform),
});

async function confirmed(action: (options: ConfirmOptions) => Promise<ActionResult>): Promise<void> {
  let result = await action({});
  if (result.kind === 'confirm') result = await action({ accept: result.losses });
  assert.equal(result.kind, 'done', result.message);
}

const turnOn = (account: Account) => confirmed(() => account.turnOn({ passcode: '47205918' }));

/** @returns the keys, the current one first */
async function replaceKey(account: Account): Promise<readonly string[]> {
  for (const passcode of Object.values(PASSCODES))
    await confirmed((options) => account.reportLostDevice(passcode, options));
  return account.keysForRestore();
}

const backupsOf = (account: BackupAccount, { folder, database }: Messenger) =>
  openBackups({ account, folder, database, remote: folderStorage('cloud') });

async function restoreOnTablet(): Promise<void> {
  const account = await openInNode(deviceOf('node', 'tablet'));
  await confirmed(() => account.unlock({ passcode: PASSCODES.third }));
  const tablet = new Messenger(resolve('tablet'));
  await confirmed((options) => backupsOf(account, tablet).restore(options));
  tablet.close();
  for (const folder of ['tablet', 'devices/tablet']) rmSync(folder, { recursive: true });
}

async function writeNode(): Promise<readonly string[]> {
  const device = deviceOf('node');
  const account = await openInNode(device);
  const messenger = new Messenger(resolve('messenger'));
  const backups = backupsOf(account, messenger);
  async function backUp(message: string): Promise<void> {
    messenger.say(message);
    const result = await backups.backUp();
    assert.equal(result.kind, 'done', result.message);
  }

  await turnOn(account);
  for (const name of ['cat.jpg', 'dog.jpg', 'once.jpg']) writeFileSync(`messenger/${name}`, name);
  await backUp('first');
  const [pinned] = await backups.list();
  const keys = await replaceKey(account);
  await restoreOnTablet();
  process.env['XDG_STATE_HOME'] = device.folder;
  await backUp('second');
  await backUp('third');
  rmSync('messenger/dog.jpg');
  await backUp('fourth');
  await backups.noteDeleted(['once.jpg']);
  rmSync('messenger/once.jpg');
  const { alerts, lastBackupAtMs } = await backups.status();
  writeJson('backups.json', { pinned: pinned?.id, alerts, lastBackupAtMs });
  messenger.close();
  return keys;
}

const keys: Record<string, readonly string[]> = { node: await writeNode() };
for (const platform of ['react-native', 'embedded'] as const) {
  const account = await OPEN_ON[platform](deviceOf(platform));
  await turnOn(account);
  keys[platform] = await replaceKey(account);
}
writeJson('accounts.json', { profile, keys });
// The embedded script still has timers.
process.exit(0);
