/** Tests that `erase` removes deleted data from the storage, and nothing else. */
import '../fast-crypto.ts';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { stride } from '../../sweep.ts';
import { agreeing } from './messenger.ts';
import type { Phone } from './phone.ts';
import { World } from './world.ts';

const SECRET = 'the spare key is under the pot';
const erase = (phone: Phone) => agreeing((options) => phone.backups.erase(options));

async function withDeletedSecret(world: World): Promise<Phone> {
  const phone = await world.usedPhone(20e3);
  phone.database.exec(`INSERT INTO messages VALUES ('secret', '${SECRET}')`);
  phone.say('later', 100);
  await phone.live(1);
  // This leaves the row in the file, as an app with an earlier release did.
  phone.database.exec("PRAGMA secure_delete = OFF; DELETE FROM messages WHERE tag = 'secret'");
  await phone.live(1);
  return phone;
}

const hasSecret = async (world: World): Promise<boolean> =>
  Buffer.from(await (await world.history().open()).read('messages.db')).includes(SECRET);

describe('erase', () => {
  it('requires verifyPerson, even just after backups were turned off and on', async () => {
    const world = new World();
    const phone = await withDeletedSecret(world);
    world.fleet.advance(600_000);
    await phone.account.turnOff({ accept: ['backups'] });
    expect(await phone.account.turnOn({ passcode: 'tiger 592816' })).toMatchObject({ kind: 'done' });
    phone.isWithOwner = false;
    const before = await world.history().list();
    expect(await erase(phone)).toMatchObject({ kind: 'refused', reason: 'not-verified' });
    expect(await world.history().list()).toEqual(before);
  });

  it('asks for confirmation before it sends anything', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    world.bucket.failAfter(0);
    expect(await phone.backups.erase()).toMatchObject({ kind: 'confirm', losses: ['backed-up-data'] });
  });

  it('leaves one snapshot that shares no pack with earlier ones, and has nothing of a deleted row', async () => {
    const world = new World();
    const phone = await withDeletedSecret(world);
    expect(await hasSecret(world)).toBe(true);
    const packs = world.bucket.namesIn('packs');
    expect(await erase(phone)).toMatchObject({ kind: 'done' });
    expect(world.bucket.namesIn('packs').filter((name) => packs.includes(name))).toEqual([]);
    expect(await world.find('old')).toMatchObject({
      snapshots: 1,
      inNewest: { messages: 3000, photos: 50 },
    });
    await phone.live(1);
    expect([await hasSecret(world), phone.kinds]).toEqual([false, []]);
  });

  it('does not report the pages that its own VACUUM frees as a loss', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.database.exec('UPDATE messages SET body = substr(body, 1, 45)');
    await phone.live(1);
    expect([await erase(phone), phone.kinds]).toMatchObject([{ kind: 'done' }, []]);
  });

  it('does not report the pages that its own VACUUM frees as a loss if it is interrupted', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.database.exec('UPDATE messages SET body = substr(body, 1, 45)');
    await phone.live(1);
    const pages = () => Number(phone.database.prepare('PRAGMA page_count').get()?.['page_count']);
    const before = pages();
    world.bucket.failAfter(0, () => 2 * pages() < before);
    expect(await erase(phone)).toMatchObject({ kind: 'unavailable' });
    world.bucket.hook = undefined;
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
  });

  it('deletes nothing if the database is emptied between its two backups', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const { lastBackupAtMs } = phone.backups.state;
    world.fleet.advance(1000);
    world.bucket.hook = () => {
      if (phone.backups.state.lastBackupAtMs === lastBackupAtMs) return;
      world.bucket.hook = undefined;
      phone.database.exec('DELETE FROM messages');
    };
    expect(await erase(phone)).toMatchObject({ reason: 'open-alerts' });
    expect([phone.kinds, (await world.find('old')).messages]).toEqual([['vanished-data'], 3000]);
  });

  it.each([
    ['files have vanished since the last backup', (phone: Phone) => phone.remove(phone.photos[0]!)],
    ['a migration has emptied the database', (phone: Phone) => phone.database.exec('DELETE FROM messages')],
  ])('deletes nothing if %s', async (_, event) => {
    const world = new World();
    const phone = await world.usedPhone();
    event(phone);
    const snapshots = world.bucket.namesIn('snapshots');
    expect(await erase(phone)).toMatchObject({ kind: 'refused', reason: 'open-alerts' });
    expect(world.bucket.namesIn('snapshots')).toEqual(expect.arrayContaining(snapshots));
    expect(phone.kinds).toHaveLength(1);
  });

  it('deletes nothing if files vanish between its two backups', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const [name] = phone.photos as [string];
    world.bucket.hook = (verb, object) =>
      verb === 'put' && object.startsWith('snapshots/') && phone.remove(name);
    expect(await erase(phone)).toMatchObject({ reason: 'open-alerts' });
    expect((await world.find('old')).photos).toBe(50);
  });

  it('deletes and uploads nothing while the fleet is unavailable', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const objects = [...world.bucket.objects.keys()];
    world.fleet.stop(1, 2);
    expect(await erase(phone)).toMatchObject({ kind: 'unavailable' });
    expect([...world.bucket.objects.keys()]).toEqual(objects);
  });

  it('deletes nothing if the storage damages the new copy', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const before = world.bucket.namesIn('packs');
    world.bucket.hook = (verb, name) => {
      if (verb !== 'get' || before.includes(name) || !(world.bucket.objects.get(name)!.length > 200e3))
        return;
      before.push(name);
      world.bucket.corrupt(name);
    };
    expect(await erase(phone)).toMatchObject({ reason: 'damaged' });
    expect((await world.history().check()).intact.length).toBeGreaterThan(1);
  });

  it('refuses at a full quota instead of omitting files, and keeps older backups if deleting them would not help', async () => {
    const world = new World();
    const phone = await world.usedPhone(100e3);
    world.bucket.quotaBytes = world.bucket.usedBytes + 2e6;
    expect(await erase(phone)).toMatchObject({ reason: 'storage-full' });
    phone.shoot('video', 1, 4e6);
    expect(await erase(phone)).toMatchObject({ reason: 'storage-full' });
    expect((await world.find('old')).snapshots).toBeGreaterThan(2);
  });

  it('deletes the older daily backups first if that makes room for the new copy', async () => {
    const world = new World();
    const phone = await world.usedPhone(40e3);
    const film = phone.shoot('film', 1, 6e6);
    await phone.live(1);
    await phone.backups.noteDeleted(film);
    phone.remove(...film);
    world.bucket.quotaBytes = world.bucket.usedBytes + 1e6;
    expect(await erase(phone)).toMatchObject({ kind: 'done' });
    expect([(await world.find('old')).snapshots, phone.kinds]).toEqual([1, []]);
  });

  it('names the backup of another device that backs up meanwhile', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const other = await world.phone({ device: 'Tablet' });
    world.bucket.hook = async (verb, name) => {
      if (verb !== 'delete' || !name.startsWith('snapshots/')) return;
      world.bucket.hook = undefined;
      await other.live(1, 'other');
    };
    expect(await erase(phone)).toMatchObject({
      message: expect.stringMatching(/may still have it.\n- Tablet/),
    });
    expect((await world.find('other')).messages).toBe(20);
  });

  it('keeps the snapshots that another device has made since the restore, with its vanished files', async () => {
    const world = new World();
    const laptop = await world.device('laptop');
    const phone = await world.phone();
    await phone.restore();
    await phone.live(1);
    laptop.remove(laptop.photos[0]!);
    await laptop.live(2, 'later');
    const own = (await laptop.backups.list()).filter(({ device }) => device === 'laptop');
    expect(await erase(phone)).toMatchObject({ kind: 'done' });
    const later = own.slice(0, 2).map(({ id }) => id);
    expect((await laptop.backups.list()).slice(1).map(({ id }) => id)).toEqual(later);
    await laptop.answer('vanished-files', 'restore');
    expect(laptop.photos).toHaveLength(2);
  });

  it('asks separately before it deletes the backups of another key', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    await agreeing((options) => phone.account.turnOff(options));
    await phone.account.turnOn({ passcode: '271828' });
    expect(await phone.backups.erase({ accept: ['backed-up-data'] })).toMatchObject({
      losses: ['backed-up-data', 'other-key-backups'],
    });
    expect(await erase(phone)).toMatchObject({ kind: 'done' });
    expect(world.bucket.records()).toHaveLength(1);
  });

  it('leaves a restorable backup after a kill at any step, and finishes when it is called again', async () => {
    for (let steps = 0, isKilled = true; isKilled; steps += stride(11)) {
      const world = new World();
      const phone = await withDeletedSecret(world);
      isKilled = await phone.killedAfter(steps, () => erase(phone));
      expect((await world.find('old')).inNewest, `step ${steps}`).toEqual({ messages: 3000, photos: 50 });
      expect(await erase(phone), `step ${steps}`).toMatchObject({ kind: 'done' });
      expect(await hasSecret(world)).toBe(false);
    }
  });
});

it('a failed erase does not suppress the alert for a later loss of the database', async () => {
  const world = new World();
  const phone = await world.usedPhone(50e3);
  world.bucket.quotaBytes = world.bucket.usedBytes + 1e6;
  expect(await agreeing((options) => phone.backups.erase(options))).toMatchObject({ reason: 'storage-full' });
  phone.database.exec('DELETE FROM messages');
  await phone.live(1);
  expect(phone.kinds).toContain('vanished-data');
});

it('repeatedly interrupted erase calls do not accumulate uploads in the storage', async () => {
  const world = new World();
  const phone = await world.usedPhone(100e3);
  const { usedBytes } = world.bucket;
  for (let left = 3; left > 0; left -= 1) {
    world.bucket.failAfterUpload(2e6);
    expect(await erase(phone)).toMatchObject({ kind: 'unavailable' });
  }
  expect(world.bucket.usedBytes).toBeLessThan(2 * usedBytes);
});

it('erase deletes no backup of another key while files have vanished', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const id = await phone.newestId();
  await agreeing((options) => phone.account.turnOff(options));
  await phone.account.turnOn({ passcode: '271828' });
  await phone.live(1);
  phone.remove(phone.photos[0]!);
  expect(await erase(phone)).toMatchObject({ reason: 'open-alerts' });
  expect(world.bucket.namesIn('snapshots')).toContain(`snapshots/${id}`);
});

it('erase fails with open-alerts only while the state shows an unanswered alert', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const [name, other] = phone.photos;
  phone.remove(name!);
  symlinkSync(join(phone.folder, other!), join(phone.folder, name!));
  await phone.live(1);
  expect([await erase(phone), phone.kinds]).toMatchObject([{ reason: 'open-alerts' }, ['unreadable-files']]);
  await phone.answer('unreadable-files', 'dismiss');
  await phone.live(1);
  expect([await erase(phone), phone.kinds]).toMatchObject([{ kind: 'done' }, []]);
  expect((await world.find('old')).inNewest.photos).toBe(50);
});
