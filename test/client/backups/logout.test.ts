/** Tests that a logout loses nothing, whichever objects are open. */
import '../fast-crypto.ts';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, onTestFinished } from 'vitest';
import { Backups } from '../../../src/client/backups/backups.ts';
import { memoryTexts } from '../../../src/client/index.ts';
import { openBackups, sqliteDatabase } from '../../../src/client/platforms/node/history/index.ts';
import { newFolder } from '../history/samples.ts';
import { Bucket } from './bucket.ts';
import { agreeing, RESTORED } from './messenger.ts';
import { PASSCODE, World } from './world.ts';

const UNSAVED = { kind: 'confirm', losses: ['unsaved-data'] };

it.each(['backed up', 'restored'])(
  'signOut asks if a folder that this device has %s is not open',
  async (how) => {
    const world = new World();
    const first = await world.device('first');
    const phone = how === 'restored' ? await world.phone() : first;
    if (how === 'restored') await phone.restore();
    phone.restart();
    Backups.release(phone.backups);
    expect(await phone.account.signOut()).toMatchObject(UNSAVED);
    phone.restart();
    phone.say('today', 5);
    expect(await phone.account.signOut({ accept: ['keys-on-device'] })).toMatchObject({ kind: 'done' });
    expect((await world.find('today')).messages).toBe(5);
  },
);

it('signOut asks about a folder that is not open, also if every backup of it has failed', async () => {
  const world = new World();
  const phone = await world.phone();
  await phone.account.turnOff({ accept: ['backups'] });
  expect(await phone.live(1)).toMatchObject({ kind: 'skipped' });
  Backups.release(phone.backups);
  expect(await phone.account.signOut()).toMatchObject(UNSAVED);
});

it('signOut does not ask about data on a device that has never used `Backups`', async () => {
  const account = new World().fleet.openBackupAccount('dana', { storage: memoryTexts() });
  await account.turnOn({ passcode: PASSCODE });
  expect(await account.signOut()).toMatchObject({ kind: 'done' });
});

it('a signed-out account object does not disturb the next restore into its folder', async () => {
  const world = new World();
  const phone = await world.device('phone');
  const { account: signedOut, photos } = phone;
  await agreeing((options) => signedOut.signOut(options));
  phone.close();
  phone.remove('.');
  phone.restart();
  await phone.account.unlock({ passcode: PASSCODE });
  world.bucket.hook = async () => void (await signedOut.refresh().catch(() => undefined));
  expect(await phone.restore()).toMatchObject(RESTORED);
  expect(phone.photos).toEqual(photos);
});

it('a database outside the folder names its owner just after a restore, also from a snapshot that names none', async () => {
  const world = new World();
  const laptop = await world.device('laptop');
  // Release 0.9 named no owner in a database inside the folder.
  laptop.database.exec('DROP TABLE holdfast_owner');
  const withoutOwner = (sql: string) =>
    /^(CREATE|INSERT).*holdfast_owner/.test(sql) ? [] : laptop.database.prepare(sql).all();
  laptop.options = {
    database: {
      path: 'messages.db',
      withConnection: (use) => use(withoutOwner),
      whileClosed: (replace) => replace(),
    },
  };
  laptop.restart();
  await laptop.live(1);
  const home = newFolder();
  async function start(user: string, bucket: Bucket) {
    const account = world.fleet.openBackupAccount(user);
    await (user === 'dana' ? account.unlock({ passcode: PASSCODE }) : account.turnOn({ passcode: PASSCODE }));
    let db: DatabaseSync;
    const open = () => (db = new DatabaseSync(join(home, 'messages.db')));
    onTestFinished(() => db.close());
    const folders = { folder: join(home, user), stateFolder: newFolder() };
    return openBackups({
      account,
      remote: bucket.storage(),
      ...folders,
      database: sqliteDatabase(open(), open),
    });
  }
  const dana = await start('dana', world.bucket);
  expect(await agreeing((options) => dana.restore(options))).toMatchObject(RESTORED);
  expect(await (await start('bob', new Bucket())).backUp()).toMatchObject({ kind: 'skipped' });
});
