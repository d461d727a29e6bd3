/** The database is checked at the moment that matters, and not only when a call begins. */
import '../fast-crypto.ts';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { openBackups } from '../../../src/client/platforms/node/history/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { newFolder } from '../history/samples.ts';
import { Bucket } from './bucket.ts';
import { agreeing } from './messenger.ts';
import { PASSCODE, World } from './world.ts';

/** Makes two accounts on one device. Each has its own folder, but the app keeps one database outside of both. */
async function sharedDevice() {
  const path = join(newFolder(), 'chat.db');
  const fleet = new MemoryFleet();
  const signIn = async (name: string) => {
    const account = fleet.openBackupAccount(name);
    await account.turnOn({ passcode: PASSCODE });
    const bucket = new Bucket();
    const backups = openBackups({
      account,
      folder: join(newFolder(), 'files'),
      stateFolder: newFolder(),
      remote: bucket.storage(),
      database: {
        path,
        async withConnection(use) {
          using connection = new DatabaseSync(path);
          return await use((sql) => connection.prepare(sql).all());
        },
        whileClosed: (replace) => replace(),
      },
    });
    /** Replaces the database with a new one of this person, and backs it up. */
    const takeOver = async () => {
      rmSync(path, { force: true });
      using connection = new DatabaseSync(path);
      connection.exec(`CREATE TABLE messages AS SELECT 'the secret of ${name}'`);
      expect(await backups.backUp()).toMatchObject({ kind: 'done' });
    };
    return { bucket, backups, takeOver };
  };
  return { path, dana: await signIn('dana'), erin: await signIn('erin') };
}

it("a restore does not replace another account's database that appears during the download", async () => {
  const { path, dana, erin } = await sharedDevice();
  await dana.takeOver();
  rmSync(path);
  let appearing: Promise<void> | undefined;
  dana.bucket.hook = async (verb, name) => {
    if (verb !== 'get' || !name.startsWith('packs') || dana.backups.state.restoring === undefined) return;
    appearing ??= erin.takeOver();
    await appearing;
  };
  const result = await dana.backups.restore({ accept: ['device-data'] });
  expect([appearing === undefined, result.kind]).toEqual([false, 'refused']);
  expect(readFileSync(path).includes('the secret of erin')).toBe(true);
});

it("erase neither uploads another account's database nor deletes a backup", async () => {
  const { dana, erin } = await sharedDevice();
  await dana.takeOver();
  await erin.takeOver();
  const before = [...dana.bucket.objects.keys()];
  expect(await agreeing((options) => dana.backups.erase(options))).toMatchObject({ kind: 'refused' });
  expect([...dana.bucket.objects.keys()]).toEqual(before);
});

it('a sign-out also backs up a message that arrives during its backup', async () => {
  const world = new World();
  const phone = await world.phone();
  phone.say('early', 1);
  world.bucket.hook = (verb, name) => {
    if (verb !== 'put' || !name.startsWith('packs')) return;
    world.bucket.hook = undefined;
    phone.say('late', 1);
  };
  expect(await phone.account.signOut()).toMatchObject({ kind: 'done' });
  expect((await world.find('late')).inNewest.messages).toBe(1);
});
