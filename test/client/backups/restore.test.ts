/** Tests that every restore either finishes, or refuses before it changes anything. */

import '../fast-crypto.ts';
import { readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { openHistory } from '../../../src/client/platforms/node/history/main.ts';
import { stride } from '../../sweep.ts';
import { agreeing, RESTORED } from './messenger.ts';
import { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

const LARGE = 250e3;
const bySize = (world: World) =>
  world.bucket
    .namesIn('packs')
    .sort((a, b) => world.bucket.objects.get(b)!.length - world.bucket.objects.get(a)!.length);

describe('a restore on a new phone', () => {
  it('brings the database and all files, and the next backup uploads little and raises no alert', async () => {
    const world = new World();
    const old = await world.usedPhone(20e3);
    const phone = await world.phone();
    expect(await phone.backups.restore()).toEqual(RESTORED);
    expect([phone.count('old'), phone.digests]).toEqual([3000, old.digests]);
    const before = world.bucket.uploadedBytes;
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect(world.bucket.uploadedBytes - before).toBeLessThan(200e3);
    expect(phone.backups.state).toMatchObject({ lastBackupAtMs: expect.any(Number), isBusy: false });
    expect(phone.kinds).toEqual([]);
  });

  it('is refused if there is no backup, or the phone lacks the key', async () => {
    const world = new World();
    const phone = await world.phone();
    expect(await phone.restore()).toMatchObject({ kind: 'refused', reason: 'no-backup' });
    await world.usedPhone();
    const locked = new Phone(world);
    expect(await locked.restore()).toMatchObject({ kind: 'refused', reason: 'no-key' });
    expect(await locked.backups.backUp()).toMatchObject({ kind: 'skipped' });
    expect(locked.has('messages.db')).toBe(false);
  });

  it('is neither blocked nor dropped by a scheduled backup that runs before the database has arrived', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const phone = await world.phone();
    world.bucket.failAfter(1, (verb, name) => verb === 'get' && name.startsWith('packs/'));
    expect(await phone.restore()).toMatchObject({
      kind: 'unavailable',
      message: expect.stringMatching(/^Restoring the backup of /),
    });
    world.bucket.hook = undefined;
    expect(await phone.backups.backUp()).toMatchObject({ kind: 'skipped' });
    expect(await phone.live(1, 'meanwhile')).toMatchObject({ kind: 'done' });
    phone.restart();
    expect(await phone.backups.status()).toMatchObject({ restoring: 'database' });
    expect(await phone.answer('unfinished-restore', 'restore')).toEqual(RESTORED);
    expect([phone.count('old'), phone.digests, phone.kinds]).toEqual([3000, old.digests, []]);
  });

  it('asks before it replaces a database that the app makes during the download', async () => {
    const world = new World();
    await world.usedPhone();
    const phone = await world.phone();
    world.bucket.hook = (verb, name) =>
      verb === 'get' && name.startsWith('packs/') && phone.say('meanwhile', 1);
    expect(await phone.backups.restore()).toMatchObject({ kind: 'confirm', losses: ['device-data'] });
    expect(phone.count('meanwhile')).toBeGreaterThan(0);
  });

  it('asks before it replaces a database that the app makes as it is about to close', async () => {
    const world = new World();
    await world.usedPhone();
    const phone = await world.phone();
    const whileClosed = (replace: () => Promise<void>) => {
      phone.say('meanwhile', 1);
      phone.close();
      return replace();
    };
    phone.options = { database: { path: phone.path, withConnection: () => undefined, whileClosed } };
    phone.restart();
    expect(await phone.backups.restore()).toMatchObject({ kind: 'confirm', losses: ['device-data'] });
    expect(phone.count('meanwhile')).toBe(1);
  });

  it('is refused if the snapshot’s database is damaged, and an earlier snapshot can then be restored', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const before = new Set(world.bucket.namesIn('packs'));
    await old.live(1);
    for (const name of world.bucket.namesIn('packs'))
      if (!before.has(name)) world.bucket.objects.delete(name);
    const phone = await world.phone();
    expect(await phone.restore()).toMatchObject({ kind: 'refused', reason: 'damaged' });
    expect([phone.has('messages.db'), phone.photos, phone.backups.state.restoring]).toEqual([
      false,
      [],
      undefined,
    ]);
    expect(await phone.restore((await phone.backups.list())[1]!.id)).toMatchObject({ kind: 'done' });
    expect(phone.count('old')).toBe(3000);
  });

  it('can be finished with all data after a kill at any step', async () => {
    const world = new World();
    const old = await world.phone();
    old.say('old', 300);
    old.shoot('old', 4);
    await old.live(1);
    for (let steps = 0, isKilled = true; isKilled; steps += stride(2)) {
      const phone = await world.phone();
      isKilled = await phone.killedAfter(steps, () => phone.restore());
      const { restoring } = await phone.backups.status();
      if (restoring || !phone.has('messages.db'))
        expect(await phone.backups.restore(), `step ${steps}`).toMatchObject({ kind: 'done' });
      expect([phone.count('old'), phone.digests, phone.kinds], `step ${steps}`).toEqual([
        300,
        old.digests,
        [],
      ]);
    }
  });

  it('restores no file into the SDK’s own folder, and no SQLite log beside the database', async () => {
    const world = new World();
    const old = await world.usedPhone();
    old.close();
    const data = new TextEncoder().encode('planted');
    const names = ['.holdfast-backups/delivered', 'messages.db-wal', 'notes.txt'];
    await openHistory({ key: world.key, storage: world.bucket.storage() }).backup(
      [{ name: 'messages.db', data: readFileSync(old.path) }, ...names.map((name) => ({ name, data }))],
      { marks: [crypto.randomUUID()] },
    );
    const phone = await world.phone();
    await phone.restore((await phone.backups.list())[0]!.id);
    phone.close();
    expect(names.filter((name) => phone.has(name))).toEqual(['notes.txt']);
  });
});

describe('an unfinished restore', () => {
  it('lets the app use its database, and backups keep the files that have not arrived', async () => {
    const world = new World();
    const old = await world.usedPhone(LARGE);
    const phone = await world.halfRestored();
    expect(phone.backups.state.restoring).toBe('files');
    expect(phone.alert('unrestored-files')).toMatchObject({ hasEnded: false, isUrgent: false });
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect((await world.find('old')).inNewest).toEqual({ messages: 3000, photos: 50 });
    expect([phone.digests, phone.kinds, phone.backups.state.restoring]).toEqual([old.digests, [], undefined]);
  });

  it('does not download files again that it has already restored, or that the app deleted before they arrived', async () => {
    const world = new World();
    const old = await world.usedPhone(LARGE);
    const phone = await world.halfRestored();
    const [deleted, changed] = phone.photos as [string, string];
    const expired = old.photos.find((name) => !phone.photos.includes(name))!;
    phone.remove(deleted);
    phone.write(changed, 'edited');
    await phone.backups.noteDeleted([expired]);
    phone.restart();
    expect(await phone.backups.restore()).toEqual(RESTORED);
    expect(phone.photos).toEqual(old.photos.filter((name) => name !== deleted && name !== expired));
    expect(String(phone.read(changed))).toBe('edited');
  });

  it('does not restore a file that the app reports as deleted during its download', async () => {
    const world = new World();
    const old = await world.usedPhone(LARGE);
    const phone = await world.phone();
    const expired = old.photos.at(-1)!;
    world.bucket.hook = () => phone.photos.length > 0 && phone.backups.noteDeleted([expired]);
    await phone.restore();
    expect([phone.photos, phone.kinds]).toEqual([old.photos.slice(0, -1), []]);
  });

  it('does not report a full disk as a damaged backup', async () => {
    const world = new World();
    const old = await world.usedPhone(LARGE);
    const phone = await world.phone();
    phone.onWrite = () => {
      if (phone.photos.length > 3)
        throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    };
    expect(await phone.restore()).toMatchObject({ kind: 'unavailable', code: 'device-storage' });
    expect(phone.alert('unrestored-files').message).toMatch(/free some space/);
    phone.onWrite = undefined;
    expect(await phone.backups.restore()).toMatchObject({ kind: 'done' });
    expect([phone.digests, phone.kinds]).toEqual([old.digests, []]);
  });

  it('keeps its snapshot while a former phone backs up and prunes', async () => {
    const world = new World();
    const old = await world.usedPhone(LARGE);
    const photos = old.digests;
    const phone = await world.halfRestored();
    await old.backups.noteDeleted(['media']);
    old.remove('media');
    await old.live(9, 'late', HOUR_MS);
    expect(await phone.backups.restore()).toMatchObject({ kind: 'done' });
    expect(phone.digests).toEqual(photos);
  });

  it('takes the files from other snapshots if a phone that ignores pins has pruned its snapshot', async () => {
    const world = new World();
    const old = await world.usedPhone(LARGE);
    const phone = await world.halfRestored();
    for (const name of world.bucket.namesIn('floors'))
      if (name.includes('.pin-')) world.bucket.objects.delete(name);
    const [changed] = old.photos.filter((name) => !phone.photos.includes(name)) as [string];
    const id = await old.newestId();
    const { digests } = old;
    old.write(changed, 'another file under this name');
    await old.live(8, 'late', HOUR_MS);
    expect(world.bucket.namesIn('snapshots')).not.toContain(`snapshots/${id}`);
    expect(await phone.backups.restore()).toMatchObject({ kind: 'done' });
    expect([phone.digests, phone.kinds]).toEqual([digests, []]);
  });
});

describe('files that are damaged in the storage', () => {
  it('do not keep a restore unfinished, and stay in the storage until the person accepts their loss', async () => {
    const world = new World();
    await world.usedPhone(LARGE);
    const [pack] = bySize(world) as [string];
    const intact = world.bucket.objects.get(pack)!;
    world.bucket.objects.delete(pack);
    const phone = await world.phone();
    expect(await phone.restore()).toMatchObject({
      kind: 'done',
      message: expect.stringMatching(/except for \d+ files/),
    });
    expect(phone.backups.state.restoring).toBeUndefined();
    await phone.live(40);
    expect(phone.kinds).toEqual(['unrestored-files', 'damaged-backups']);
    expect(await agreeing((options) => phone.backups.erase(options))).toMatchObject({
      reason: 'open-alerts',
    });

    world.bucket.objects.set(pack, intact);
    expect(await phone.answer('unrestored-files', 'retry')).toEqual(RESTORED);
    expect(phone.photos).toHaveLength(50);
  });

  it('are dropped from the backups once the person accepts their loss, without another alert', async () => {
    const world = new World();
    await world.usedPhone(LARGE);
    world.bucket.corrupt(bySize(world)[0]!);
    const phone = await world.phone();
    await phone.restore();
    await phone.live(1);
    expect((await world.find('old')).inNewest.photos).toBe(50);
    await phone.answer('unrestored-files', 'give-up');
    await phone.live(2);
    expect((await world.find('old')).inNewest.photos).toBe(49);
    expect(phone.kinds).toEqual([]);
  });
});

describe('a restore on a phone that has data', () => {
  it('asks first, and changes nothing on the phone or in the storage', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.say('today', 5);
    const objects = [...world.bucket.objects.keys()];
    expect(await phone.backups.restore()).toMatchObject({ kind: 'confirm', losses: ['device-data'] });
    expect([phone.count('today'), phone.backups.state.restoring]).toEqual([5, undefined]);
    expect([...world.bucket.objects.keys()]).toEqual(objects);
  });

  it('keeps the replaced data for 30 days, up to the last write before the database was closed', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const phone = await world.phone();
    const [shared] = old.photos as [string];
    phone.write(shared, 'another photo under this name');
    phone.shoot('own', 2);
    phone.say('own', 5);
    let written = 5;
    // Until the database is replaced, a message arrives with each request.
    world.bucket.hook = () => {
      if (phone.count('own') === 0) return;
      phone.say('own', 1);
      written += 1;
    };
    expect(await phone.restore()).toMatchObject({ kind: 'done' });
    world.bucket.hook = undefined;
    expect([phone.count('own'), phone.count('old')]).toEqual([0, 3000]);
    expect(phone.digests).toMatchObject(old.digests);
    expect(phone.photos).toHaveLength(52);

    await phone.live(30);
    expect([(await world.find('own')).messages, phone.kinds]).toEqual([written, []]);
    await phone.live(3);
    expect((await world.find('own')).messages).toBe(0);
    expect(world.bucket.namesIn('floors').filter((name) => name.includes('.pin-'))).toEqual([]);
  });

  it('overwrites no file that the app has changed since the database was replaced', async () => {
    const world = new World();
    const old = await world.usedPhone(LARGE);
    const phone = await world.phone();
    const last = old.photos.at(-1)!;
    phone.say('own', 5);
    phone.write(last, 'before');
    let isWritten = false;
    world.bucket.hook = () => {
      if (isWritten || phone.photos.length < 2) return;
      phone.write(last, 'after the restore began');
      isWritten = true;
    };
    await phone.restore();
    expect(String(phone.read(last))).toBe('after the restore began');
    expect(phone.alert('unrestored-files')).toMatchObject({ names: [last] });
    expect(await phone.answer('unrestored-files', 'restore')).toEqual(RESTORED);
    expect([phone.digests, phone.kinds]).toEqual([old.digests, []]);
    expect(await world.versionsOf(last)).toContain('after the restore began');
  });

  it('has either all the old data or the restored database after a kill at any step, and loses neither', async () => {
    for (let steps = 0, isKilled = true; isKilled; steps += stride(5)) {
      const world = new World();
      const phone = await world.phone();
      phone.say('old', 50);
      phone.shoot('old', 2);
      await phone.live(1);
      const id = await phone.newestId();
      phone.say('today', 5);
      isKilled = await phone.killedAfter(steps, () => phone.restore());
      // An app may open its database, and so create one, before or after its first call.
      if (steps % 2 === 0) await phone.backups.status();
      if (phone.count('today') > 0 || (await phone.backups.status()).restoring) await phone.restore();
      expect([phone.count('old'), phone.count('today')], `step ${steps}`).toEqual([50, 0]);
      await phone.live(8, 'new', HOUR_MS);
      expect((await world.find('today')).messages, `step ${steps}`).toBe(5);
      expect((await phone.backups.list()).map((info) => info.id)).toContain(id);
    }
  });

  it.each([
    ['a page', 'done', (path: string) => writeFileSync(path, readFileSync(path).fill(7, 8192, 12_288))],
    ['its end', 'failed', (path: string) => truncateSync(path, statSync(path).size >> 1)],
  ])('replaces a database that has lost %s, and keeps what is left of it', async (_, kind, damage) => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.close();
    damage(phone.path);
    expect(await phone.backups.backUp()).toMatchObject({
      kind,
      urgentAlerts: [{ kind: 'corrupt-database' }],
    });
    expect(await phone.answer('corrupt-database', 'restore')).toMatchObject({ kind: 'done' });
    expect([phone.count('old'), phone.kinds]).toEqual([3000, []]);
    expect((await phone.backups.list()).filter(({ isReplaced }) => isReplaced)).toHaveLength(1);
  });
});

describe('a snapshot that was restored', () => {
  it('is kept for 30 days from the restore, even if it is a month old and a migration empties the database', async () => {
    const world = new World();
    const former = await world.usedPhone(60e3);
    const phone = await world.phone();
    await phone.live(31);
    await phone.answer('other-backup', 'restore');
    expect(phone.digests).toEqual(former.digests);
    await phone.backups.noteDeleted(['messages.db']);
    phone.database.exec('DROP TABLE messages');
    await phone.live(1, 'new', HOUR_MS);
    await phone.live(29);
    expect([(await world.find('old')).messages, phone.kinds]).toEqual([3000, []]);
  });

  it('is not pruned if the clock jumps a year ahead', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const id = await old.newestId();
    await (await world.phone()).restore();
    await old.live(1, 'new', HOUR_MS);
    await old.live(1, 'new', 365 * DAY_MS);
    await old.live(8, 'new', HOUR_MS);
    expect((await old.backups.list()).map((info) => info.id)).toContain(id);
  });

  it('is not treated as an ancestor of a database that the app later recreates from scratch', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    await phone.restore();
    phone.close();
    phone.remove('messages.db');
    await phone.live(35);
    expect(phone.kinds).toEqual(['other-backup']);
    await phone.answer('other-backup', 'restore');
    expect(phone.count('old')).toBe(3000);
  });
});
