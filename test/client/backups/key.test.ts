/** Tests when backups ask the fleet, and how they follow a rotation or a sign-out. */
import '../fast-crypto.ts';
import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { agreeing } from './messenger.ts';
import { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

const markersIn = (world: World) => world.bucket.namesIn('floors').filter((name) => name.endsWith('.key'));

describe('backUp', () => {
  it('says whether backups are off, or only this phone lacks the key', async () => {
    const world = new World();
    const phone = new Phone(world);
    expect(await phone.backups.backUp()).toMatchObject({ kind: 'skipped', message: 'Backups are off.' });
    await world.phone();
    await phone.account.refresh();
    expect(await phone.backups.backUp()).toMatchObject({
      kind: 'skipped',
      message: expect.stringContaining('lacks your current key'),
    });
  });

  it('reads the account once, and asks the fleet nothing else', async () => {
    const phone = await new World().device('phone');
    phone.fleetRequests = 0;
    await phone.account.refresh();
    const perReading = phone.fleetRequests;
    await phone.live(2, 'new', HOUR_MS);
    expect(phone.fleetRequests).toBe(3 * perReading);
  });

  it('downloads data for integrity checks only once a week', async () => {
    const world = new World();
    const phone = await world.usedPhone(200e3);
    phone.options = { checkBytesPerWeek: 5e6 };
    phone.restart();
    const downloads: number[] = [];
    for (let day = 0; day < 14; day += 1) {
      const before = world.bucket.downloadedBytes;
      await phone.live(1);
      downloads.push(world.bucket.downloadedBytes - before);
    }
    expect(downloads.filter((bytes) => bytes > 1.5e6)).toHaveLength(2);
    // The budget counts each object once. Reading the small packs of these days again adds up to 2 MB.
    expect(Math.max(...downloads)).toBeLessThan(5e6 + 2e6);
  });
});

describe('an outage', () => {
  it('of the fleet stops no backup, and no restore on a phone that has the key', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const phone = await world.phone();
    world.fleet.stop(1, 2, 3);
    expect(await old.live(3)).toMatchObject({ kind: 'done' });
    expect(await phone.restore()).toMatchObject({ kind: 'done' });
    expect(phone.count('new')).toBe(60);
  });

  it('of the app’s login stops no backup', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.login = () => Promise.reject(new Error('offline'));
    phone.restart();
    expect(await phone.live(3)).toMatchObject({ kind: 'done' });
  });
});

describe('a key rotation', () => {
  it('stops the old phone’s backups at once, even if that phone cannot reach the fleet', async () => {
    const world = new World();
    const stolen = await world.device('stolen');
    const phone = await world.phone();
    expect(markersIn(world)).toEqual([]);
    const snapshots = world.bucket.namesIn('snapshots');
    await phone.account.reportLostDevice('271828');
    await vi.waitUntil(() => markersIn(world).length === 1);
    world.fleet.stop(1, 2);
    expect(await stolen.live(1, 'late', HOUR_MS)).toMatchObject({ kind: 'failed' });
    expect(world.bucket.namesIn('snapshots')).toEqual(snapshots);
  });

  it('does not recreate a folder that the app deletes while the rotation marker is uploaded', async () => {
    const world = new World();
    const phone = await world.device('phone');
    phone.close();
    world.bucket.hook = (verb) => verb === 'put' && phone.remove('');
    await phone.account.reportLostDevice('271828');
    await vi.waitUntil(() => markersIn(world).length === 1);
    await phone.backups.list();
    expect(existsSync(phone.folder)).toBe(false);
  });

  it('stops the old phone’s backups at once, even if it is done on a device that has not opened Backups', async () => {
    const world = new World();
    const phone = await world.device('phone');
    const cli = world.fleet.openBackupAccount('dana');
    await cli.unlock({ key: world.key });
    await cli.reportLostDevice('271828');
    const objects = [...world.bucket.objects.keys()];
    expect(await phone.live(1, 'late', HOUR_MS)).toMatchObject({
      kind: 'skipped',
      urgentAlerts: [{ kind: 'key-replaced' }],
    });
    expect([...world.bucket.objects.keys()]).toEqual(objects);
  });

  it.each(['finishes', 'fails in an outage', 'is made on another device, and this one refreshes'])(
    'ends the uploads of a running backup if it %s',
    async (how) => {
      const world = new World();
      const phone = await world.device('phone');
      const { uploadedBytes } = world.bucket;
      world.bucket.hook = async (_, name) => {
        if (name !== 'packs/') return;
        world.bucket.hook = undefined;
        if (how.includes('outage')) world.fleet.stop(1, 2);
        const { account } = how.includes('another') ? await world.phone() : phone;
        await account.reportLostDevice('271828');
        await phone.account.refresh();
      };
      expect((await phone.live(1)).kind).not.toBe('done');
      expect(world.bucket.uploadedBytes).toBe(uploadedBytes);
    },
  );

  it('is recorded in the storage by the next backup if the storage was down, even on a phone without data', async () => {
    const world = new World();
    await world.usedPhone();
    const phone = await world.phone();
    world.bucket.failAfter(0);
    await phone.account.reportLostDevice('271828');
    phone.restart();
    await phone.backups.backUp();
    expect(markersIn(world)).toEqual([]);
    world.bucket.hook = undefined;
    await phone.backups.backUp();
    expect(markersIn(world)).toHaveLength(1);
  });

  it('keeps the earlier snapshots, uploads no file again, and asks for a check', async () => {
    const world = new World();
    const old = await world.usedPhone(50e3);
    const phone = await world.phone();
    await phone.account.reportLostDevice('271828');
    await phone.restore();
    expect(phone.digests).toEqual(old.digests);
    const before = world.bucket.uploadedBytes;
    await phone.live(1);
    expect(world.bucket.uploadedBytes - before).toBeLessThan(300e3);
    expect(phone.kinds).toEqual(['check-due']);
    expect(await phone.answer('check-due', 'verify')).toEqual({
      kind: 'done',
      message: 'All your backups are intact.',
    });
    await phone.live(1);
    expect(phone.kinds).toEqual([]);
  });

  it('stops a phone with the old key from erasing backups, even if the storage has no rotation marker', async () => {
    const world = new World();
    const stolen = await world.usedPhone();
    const other = world.fleet.openBackupAccount('dana');
    await other.unlock({ key: world.key });
    await other.reportLostDevice('271828');
    const objects = [...world.bucket.objects.keys()];
    expect(await agreeing((options) => stolen.backups.erase(options))).toMatchObject({ code: 'superseded' });
    expect([...world.bucket.objects.keys()]).toEqual(objects);
  });

  it('that an unknown key marker in the storage suggests stops backups only until the fleet confirms the current key', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    world.bucket.objects.set(
      `floors/${'a'.repeat(16)}-00000000-${'0'.repeat(24)}-${'0'.repeat(16)}.key`,
      new Uint8Array(),
    );
    world.fleet.stop(1, 2);
    expect(await phone.live(1, 'new', HOUR_MS)).toMatchObject({ kind: 'failed', isRetryable: true });
    world.fleet.start(1, 2);
    expect(await phone.live(1, 'new', HOUR_MS)).toMatchObject({ kind: 'done' });
  });
});

describe('turning backups off', () => {
  it('is not followed by any upload from another device, which would stop the deletion of the account', async () => {
    const world = new World();
    const [phone, laptop] = [await world.device('phone'), await world.device('laptop')];
    await agreeing((options) => phone.account.turnOff(options));
    const verbs = new Set<string>();
    world.bucket.hook = (verb) => verbs.add(verb);
    expect(await laptop.live(1, 'new', 3 * 24 * HOUR_MS)).toMatchObject({ kind: 'skipped' });
    expect([...verbs]).not.toContain('put');
  });

  it('stops the other devices’ backups at once, even while the fleet is down', async () => {
    const world = new World();
    const [phone, laptop] = [await world.device('phone'), await world.device('laptop')];
    await agreeing((options) => phone.account.turnOff(options));
    world.fleet.stop(1, 2);
    expect(await laptop.backups.backUp()).toMatchObject({ kind: 'failed' });
    world.fleet.start(1, 2);
    expect(await laptop.backups.backUp()).toMatchObject({ kind: 'skipped', message: 'Backups are off.' });
    expect([(await phone.live(4)).urgentAlerts, phone.kinds]).toEqual([[], []]);
  });

  it('stops the backups of all devices at once, even if it is done on a device that has not opened Backups', async () => {
    const world = new World();
    const [phone, idle] = [await world.device('phone'), await world.phone()];
    idle.say('unsaved', 10);
    await idle.backups.status();
    const cli = world.fleet.openBackupAccount('dana');
    await cli.unlock({ key: world.key });
    await agreeing((options) => cli.turnOff(options));
    const { uploadedBytes } = world.bucket;
    expect(await phone.live(1, 'new', HOUR_MS)).toMatchObject({
      kind: 'skipped',
      message: 'Backups are off.',
    });
    await idle.live(1, 'new', 4 * DAY_MS);
    expect([world.bucket.uploadedBytes, idle.kinds]).toEqual([uploadedBytes, []]);
  });
});

describe('the first backup after a reset', () => {
  async function reset(world: World, phone: Phone): Promise<void> {
    await agreeing((options) => phone.account.turnOff(options));
    await phone.account.turnOn({ passcode: '271828' });
    world.key = (await phone.account.exportKey())!;
  }

  it('asks about vanished files, and not about deleted or renamed ones', async () => {
    const world = new World();
    const phone = await world.device('phone');
    const [vanished, deleted, renamed] = phone.shoot('more', 3) as [string, string, string];
    await phone.live(1);
    await reset(world, phone);
    await phone.backups.noteDeleted([deleted]);
    phone.remove(vanished, deleted);
    renameSync(join(phone.folder, renamed), join(phone.folder, 'moved.jpg'));
    phone.shoot('same size', 1);
    const { length } = world.bucket.records();
    world.bucket.failAfter(0, (verb) => verb === 'put' && world.bucket.records().length > length);
    expect(await phone.live(1)).toMatchObject({ kind: 'failed' });
    world.bucket.hook = undefined;
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ kind: 'vanished-files', names: [vanished] }]);
    await phone.answer('vanished-files', 'restore');
    expect([phone.photos.includes(vanished), phone.kinds]).toEqual([true, []]);
  });

  it('does not take a renamed file for vanished if it is aborted while it compares them', async () => {
    const world = new World();
    const phone = await world.device('phone');
    await reset(world, phone);
    renameSync(join(phone.folder, phone.photos[0]!), join(phone.folder, 'moved.jpg'));
    const controller = new AbortController();
    phone.onRead = (path) => {
      if (path.endsWith('moved.jpg')) controller.abort();
    };
    expect(await phone.backups.backUp({ signal: controller.signal })).toMatchObject({ kind: 'failed' });
    await phone.live(1);
    expect(phone.kinds).toEqual([]);
  });

  it('does not ask about deleted files that the app now excludes', async () => {
    const world = new World();
    const phone = await world.device('phone');
    await reset(world, phone);
    phone.options = { exclude: ['media'] };
    phone.restart();
    phone.remove('media');
    expect([(await phone.live(1)).kind, phone.kinds]).toEqual(['done', []]);
  });

  it('does not report files as vanished that an unfinished restore has not downloaded yet', async () => {
    const world = new World();
    const old = await world.device('old');
    const phone = await world.phone();
    phone.leaveNoRoomForFiles();
    await phone.restore();
    await reset(world, phone);
    await phone.live(1);
    expect(phone.kinds).not.toContain('vanished-files');
    phone.onWrite = undefined;
    await phone.live(1);
    expect(phone.digests).toEqual(old.digests);
  });

  it('does not compare each new file with each deleted one of its size', async () => {
    const world = new World();
    const phone = await world.device('phone');
    const deleted = phone.shoot('deleted', 10);
    await phone.live(1);
    await reset(world, phone);
    await phone.backups.noteDeleted(deleted);
    phone.remove(...deleted);
    const [added] = phone.shoot('added', 1) as [string];
    let reads = 0;
    phone.onRead = (path) => {
      if (path.endsWith(added)) reads += 1;
    };
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect(reads).toBeLessThan(deleted.length);
  });

  it('asks about a restored database that has been emptied', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    await reset(world, phone);
    phone.close();
    phone.remove('');
    await phone.restore();
    phone.database.exec('DELETE FROM messages');
    await phone.live(1);
    expect(phone.kinds).toEqual(['vanished-data']);
    await phone.answer('vanished-data', 'restore');
    expect([phone.count('old'), phone.kinds]).toEqual([3000, []]);
  });
});
