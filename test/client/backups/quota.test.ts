/**
 * Tests that messages are still backed up at a full quota, and that the person is offered only answers that
 * make room.
 */
import '../fast-crypto.ts';
import { describe, expect, it } from 'vitest';
import { HoldfastError } from '../../../src/client/index.ts';
import { agreeing, RESTORED } from './messenger.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

describe('a video that does not fit into the quota', () => {
  it('is skipped, while messages and small photos are backed up and older daily backups are kept', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    await phone.live(4, 'early');
    world.bucket.quotaBytes = world.bucket.usedBytes + 4e6;
    const names = phone.shoot('video', 1, 8e6);
    phone.shoot('new', 3);
    const days = await phone.backups.list();
    expect(await phone.live(2)).toMatchObject({
      kind: 'partial',
      urgentAlerts: [{ kind: 'storage-full', names }],
    });
    expect((await world.find('new')).inNewest).toEqual({ messages: 40, photos: 3 });
    expect((await phone.backups.list()).map(({ id }) => id)).toEqual(
      expect.arrayContaining(days.map(({ id }) => id)),
    );
    expect(phone.answersTo('storage-full')).toEqual(['retry']);

    world.bucket.quotaBytes += 9e6;
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect((await world.find('video')).inNewest.photos).toBe(1);
  });

  it('is retried only weekly or on request, if each attempt wastes much traffic', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    world.bucket.quotaBytes = 25e6;
    phone.shoot('video', 1, 30e6);
    await phone.live(1);
    const before = world.bucket.uploadedBytes;
    await phone.live(6);
    expect(world.bucket.uploadedBytes - before).toBeLessThan(2e6);
    await phone.live(1);
    expect(world.bucket.uploadedBytes - before).toBeGreaterThan(15e6);
    world.bucket.quotaBytes = 50e6;
    await phone.answer('storage-full', 'retry');
    expect(phone.kinds).toEqual([]);
  });

  it('keeps its last copy if it has grown, while a duplicate of a stored file is still backed up', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    world.bucket.quotaBytes = world.bucket.usedBytes + 700e3;
    const grown = phone.shoot('old', 1, 3e6);
    phone.write('media/old-copy.jpg', await (await world.history().open()).read('media/old-1001.jpg'));
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ kind: 'storage-full', names: grown }]);
    expect((await world.find('old')).inNewest.photos).toBe(51);
  });
});

describe('at a full quota, Backups', () => {
  it('deletes the leftovers of an interrupted upload without asking', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const video = phone.shoot('video', 1, 12e6);
    world.bucket.failAfter(0, () => world.bucket.usedBytes > 7e6);
    await phone.live(1);
    world.bucket.hook = undefined;
    world.bucket.quotaBytes = world.bucket.usedBytes + 100e3;
    phone.remove(...video);
    phone.shoot('next', 10, 200e3);
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
  });

  it('offers to delete older daily backups if that makes room, once the person and the fleet have confirmed', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const film = phone.shoot('film', 1, 6e6);
    await phone.live(1);
    await phone.backups.noteDeleted(film);
    phone.remove(...film);
    await phone.live(1);
    world.bucket.quotaBytes = world.bucket.usedBytes + 1e6;
    phone.shoot('video', 1, 4e6);
    await phone.live(1);
    expect(phone.answersTo('storage-full')).toEqual(['delete-backups', 'retry']);
    const { length } = await phone.backups.list();
    expect(await phone.backups.answer(phone.alert('storage-full').id, 'delete-backups')).toMatchObject({
      kind: 'confirm',
    });
    world.fleet.stop(1, 2);
    expect(await phone.answer('storage-full', 'delete-backups')).toMatchObject({ kind: 'unavailable' });
    expect(await phone.backups.list()).toHaveLength(length);
    world.fleet.start(1, 2);
    expect(await phone.answer('storage-full', 'delete-backups')).toEqual({
      kind: 'done',
      message: 'Your data is backed up.',
    });
    expect([phone.kinds, (await world.find('video')).inNewest.photos]).toEqual([[], 1]);
  });

  it('does not offer to delete the daily backups that have the last copy of vanished files', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const film = phone.shoot('film', 1, 3e6);
    phone.shoot('other', 1, 4e6);
    await phone.live(1);
    phone.remove(...film);
    await phone.live(1);
    world.bucket.quotaBytes = world.bucket.usedBytes + 700e3;
    phone.shoot('video', 1, 1.2e6);
    await phone.live(1);
    expect(phone.answersTo('storage-full')).toEqual(['retry']);
    expect(phone.alert('storage-full')).toMatchObject({
      message: expect.stringMatching(/\n- device .*\n- Vanished files: \d+ MB/),
      holders: [{ kind: 'device' }, { kind: 'vanished-files' }],
    });
  });

  it('offers to delete older daily backups when not even the changes in the database fit', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    await phone.live(10);
    world.bucket.quotaBytes = world.bucket.usedBytes;
    expect(await phone.live(1)).toMatchObject({
      kind: 'failed',
      isRetryable: false,
      urgentAlerts: [{ names: [] }],
    });
    await phone.answer('storage-full', 'delete-backups');
    expect([phone.kinds, (await world.find('new')).inNewest.messages]).toEqual([[], 220]);
  });

  it('mentions a pinned snapshot in its confirmation prompt only if room cannot be made without deleting it', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const id = await phone.newestId();
    phone.say('own', 40_000);
    await phone.restore(id);
    await phone.live(1);
    world.bucket.quotaBytes = world.bucket.usedBytes + 500e3;
    phone.shoot('video', 1, 2e6);
    await phone.live(1);
    const asked = await phone.backups.answer(phone.alert('storage-full').id, 'delete-backups');
    expect(asked.message).toMatch(/what a restore has replaced/);
    await phone.answer('storage-full', 'delete-backups');
    expect(phone.kinds).toEqual([]);
  });

  it('offers to delete another device’s backup that leaves no room for this device’s first one', async () => {
    const world = new World();
    await world.usedPhone(50e3);
    world.bucket.quotaBytes = 0.8 * world.bucket.usedBytes;
    const phone = await world.phone();
    expect(await phone.live(1)).toMatchObject({ kind: 'failed' });
    expect(phone.alert('storage-full')).toMatchObject({ holders: [{ kind: 'device' }] });
    await phone.answer('storage-full', 'delete-device-backup');
    expect([phone.kinds, (await world.find('new')).inNewest.messages]).toEqual([[], 20]);
  });

  it('keeps the snapshots that this device’s data descends from when it deletes another device’s backup', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const shared = await old.backups.list();
    const phone = await world.phone();
    await phone.restore();
    old.shoot('late', 1, 2e6);
    await old.live(2, 'late');
    world.bucket.quotaBytes = world.bucket.usedBytes;
    await phone.live(1);
    await phone.answer('storage-full', 'delete-device-backup');
    expect((await phone.backups.list()).map(({ id }) => id)).toEqual(
      expect.arrayContaining(shared.map(({ id }) => id)),
    );
    expect([(await world.find('late')).messages, phone.kinds]).toEqual([0, []]);
  });

  it('offers to delete the backups from before a reset, which a device with the old key can still restore', async () => {
    const world = new World();
    const phone = await world.usedPhone(50e3);
    const id = await phone.newestId();
    await agreeing((options) => phone.account.turnOff(options));
    world.fleet.advance(DAY_MS);
    await phone.account.turnOn({ passcode: '271828' });
    phone.close();
    phone.remove('');
    expect(await phone.restore()).toMatchObject({ kind: 'done' });
    world.bucket.quotaBytes = world.bucket.usedBytes + 1.5e6;
    expect(await phone.live(1)).toMatchObject({ kind: 'partial' });
    expect((await phone.backups.list()).map((info) => info.id)).toContain(id);
    await phone.answer('storage-full', 'delete-other-key-backups');
    world.key = (await phone.account.exportKey())!;
    expect([phone.kinds, (await world.find('old')).inNewest]).toEqual([[], { messages: 3000, photos: 50 }]);
  });
});

it('after a reset, the preliminary snapshot without files does not count as a backup', async () => {
  const world = new World();
  const phone = await world.usedPhone(100e3);
  await agreeing((options) => phone.account.turnOff(options));
  world.fleet.advance(DAY_MS);
  await phone.account.turnOn({ passcode: '271828' });
  world.key = (await phone.account.exportKey())!;
  phone.close();
  phone.remove('');
  await phone.restore();
  world.bucket.failAfterUpload(1e6);
  expect(await phone.live(1)).toMatchObject({ kind: 'failed' });
  expect(phone.backups.state.lastBackupAtMs).toBeUndefined();
});

it('a confirmation to delete backups covers only the backups that it named', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const first = phone.shoot('precious', 1, 4e6);
  await phone.live(1);
  const pinned = await phone.newestId();
  await phone.restore(pinned);
  await phone.backups.noteDeleted(first);
  phone.remove(...first);
  const film = phone.shoot('film', 1, 4e6);
  await phone.live(1);
  await phone.backups.noteDeleted(film);
  phone.remove(...film);
  await phone.live(1);
  world.bucket.quotaBytes = world.bucket.usedBytes + 1e6;
  phone.shoot('video', 1, 3e6);
  await phone.live(1);
  const { id } = phone.alert('storage-full');
  expect((await phone.backups.answer(id, 'delete-backups')).message).not.toMatch(/restore/);
  phone.shoot('more', 1, 3e6);
  await phone.live(1, 'new', HOUR_MS);
  await phone.backups.answer(id, 'delete-backups', { accept: ['backed-up-data'] });
  expect((await phone.backups.list()).map((info) => info.id)).toContain(pinned);
});

it('the backups of another key cannot be deleted while a restore still needs them', async () => {
  const world = new World();
  const phone = await world.usedPhone(50e3);
  await agreeing((options) => phone.account.turnOff(options));
  await phone.account.turnOn({ passcode: '271828' });
  phone.close();
  phone.remove('');
  phone.write('media/old-1000.jpg/in the way', 'a folder');
  await phone.restore();
  world.bucket.quotaBytes = world.bucket.usedBytes + 1.5e6;
  await phone.live(1);
  expect(phone.answersTo('storage-full')).not.toContain('delete-other-key-backups');
});

it('deleting older daily backups keeps a pinned snapshot with the last copy of vanished files', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const id = await phone.newestId();
  phone.say('own', 40_000);
  await phone.restore(id);
  const names = phone.shoot('today', 1);
  await phone.live(1);
  phone.remove(...names);
  await phone.live(1);
  world.bucket.quotaBytes = world.bucket.usedBytes + 500e3;
  phone.shoot('video', 1, 2e6);
  await phone.live(1);
  await phone.answer('storage-full', 'delete-backups');
  expect(await phone.answer('vanished-files', 'restore')).toEqual(RESTORED);
});

it('the old key’s backups are not offered for deletion while they hold data that has vanished from the phone', async () => {
  const world = new World();
  const phone = await world.usedPhone(50e3);
  phone.database.exec('DELETE FROM messages');
  await phone.live(1);
  await agreeing((options) => phone.account.turnOff(options));
  await phone.account.turnOn({ passcode: '271828' });
  world.bucket.quotaBytes = world.bucket.usedBytes + 1.5e6;
  await phone.live(1);
  expect(phone.kinds).toContain('vanished-data');
  expect(phone.answersTo('storage-full')).not.toContain('delete-other-key-backups');
  expect(await phone.answer('vanished-data', 'restore')).toMatchObject({ kind: 'done' });
});

it('at a full quota, the old key’s backups can be deleted once vanished photos have come back', async () => {
  const world = new World();
  const phone = await world.usedPhone(50e3);
  phone.remove('media');
  await phone.live(1);
  await agreeing((options) => phone.account.turnOff(options));
  world.fleet.advance(DAY_MS);
  await phone.account.turnOn({ passcode: '271828' });
  await phone.live(1);
  phone.shoot('old', 50, 50e3);
  world.bucket.quotaBytes = world.bucket.usedBytes + 2e6;
  const result = await phone.live(1);
  expect(result).toMatchObject({ kind: 'partial' });
  if (phone.kinds.includes('vanished-files')) await phone.answer('vanished-files', 'give-up');
  expect(phone.answersTo('storage-full')).toContain('delete-other-key-backups');
  await phone.answer('storage-full', 'delete-other-key-backups');
  world.key = (await phone.account.exportKey())!;
  expect([phone.kinds, (await world.find('old')).inNewest.photos]).toEqual([[], 50]);
});

it('after a reset on a phone that keeps its data, the database is backed up if it fits', async () => {
  const world = new World();
  const phone = await world.usedPhone(50e3);
  await agreeing((options) => phone.account.turnOff(options));
  world.fleet.advance(DAY_MS);
  await phone.account.turnOn({ passcode: '271828' });
  world.bucket.quotaBytes = world.bucket.usedBytes + 2e6;
  expect(await phone.live(3)).toMatchObject({ kind: 'partial' });
});

it('files that are left out raise an alert even if each backup fails after its partial snapshot', async () => {
  const world = new World();
  const phone = await world.device('phone');
  world.bucket.quotaBytes = world.bucket.usedBytes + 1e6;
  const names = phone.shoot('video', 1, 2e6);
  world.bucket.hook = (verb, name) => {
    if (verb === 'list' && name === 'damaged/' && phone.backups.state.lastBackupAtMs! > savedAtMs)
      throw new HoldfastError('unreachable', 'no network');
  };
  const savedAtMs = phone.backups.state.lastBackupAtMs!;
  expect((await phone.live(1)).urgentAlerts).toMatchObject([{ kind: 'storage-full', names }]);
});

it('the restore of a partial backup says how many files the backup has skipped', async () => {
  const world = new World();
  const former = await world.device('former');
  world.bucket.quotaBytes = world.bucket.usedBytes + 1e6;
  former.shoot('video', 2, 1.5e6);
  await former.live(1);
  const phone = await world.phone();
  expect(await phone.backups.devices()).toMatchObject([{ skippedFiles: 2 }]);
  expect((await phone.restore()).message).toMatch(/ That backup has skipped 2 files or folders\.$/);
});
