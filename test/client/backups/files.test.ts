/** Checks `Backups` with small disks, links, and files that are written during a backup. */
import '../fast-crypto.ts';
import {
  appendFileSync,
  cpSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { World } from './world.ts';

describe('a restore onto a small disk', () => {
  it('brings the files that fit, leaves room for the app, and brings the others once there is space', async () => {
    const world = new World();
    const old = await world.usedPhone(100e3);
    const phone = await world.phone();
    phone.disk = { totalBytes: 10e6, otherBytes: 5e6 };
    expect(await phone.restore()).toMatchObject({
      kind: 'unavailable',
      message: expect.stringMatching(/too little space\. Free 3 MB/),
    });
    expect(phone.count('old')).toBe(3000);
    expect(phone.photos.length).toBeGreaterThan(20);
    expect(phone.alert('unrestored-files')).toMatchObject({ names: { length: 50 - phone.photos.length } });
    expect(await phone.live(1)).toMatchObject({ kind: 'done' });
    expect(phone.freeBytes).toBeGreaterThan(1.4e6);
    phone.disk.otherBytes -= 3e6;
    await phone.live(1);
    expect(phone.digests).toEqual(old.digests);
    expect(phone.kinds).toEqual([]);
  });

  it('is refused before any change if the database does not fit', async () => {
    const world = new World();
    await world.usedPhone();
    const phone = await world.phone();
    phone.say('own', 10);
    phone.disk = { totalBytes: 10e6, otherBytes: 8.8e6 };
    expect(await phone.restore()).toMatchObject({ kind: 'refused', reason: 'no-room' });
    expect(phone.count('own')).toBe(10);
    expect(phone.backups.state.restoring).toBeUndefined();
  });

  it('stops when another app takes the room during the download', async () => {
    const world = new World();
    const old = await world.phone();
    old.say('old', 10);
    old.write('media/film', new Uint8Array(34e6));
    await old.live(1);
    const phone = await world.phone();
    const disk = { totalBytes: 100e6, otherBytes: 0 };
    let measurements = 0;
    // The first two measurements plan the database and the files.
    phone.disk = Object.defineProperty(disk, 'otherBytes', { get: () => (++measurements > 2 ? 70e6 : 0) });
    expect(await phone.restore()).toMatchObject({ kind: 'unavailable', code: 'device-storage' });
    expect(phone.photos).toEqual([]);
  });
});

/** Moves the photos to another file system, and leaves a link. */
function moveMedia(phone: Phone): string {
  const target = mkdtempSync('/dev/shm/holdfast-media-');
  onTestFinished(() => {
    for (const path of [target, `${target}.away`]) rmSync(path, { recursive: true, force: true });
  });
  const media = join(phone.folder, 'media');
  mkdirSync(media, { recursive: true });
  cpSync(media, target, { recursive: true });
  phone.remove('media');
  symlinkSync(target, media);
  return target;
}

describe('a link to a folder', () => {
  it('is skipped unless it is listed in followLinks, and the files that were backed up before stay in the backups', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    moveMedia(phone);
    phone.shoot('late', 5);
    expect(await phone.live(2)).toMatchObject({
      kind: 'partial',
      message: 'Your data is backed up, except for 1 whole folder.',
      urgentAlerts: [{ kind: 'unreadable-files', names: ['media/'] }],
    });
    expect((await world.find('old')).inNewest.photos).toBe(50);
    expect((await world.find('late')).photos).toBe(0);
  });

  it('is followed if it is listed in followLinks, and its files do not count as vanished while its target is missing', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.options = { followLinks: ['media'] };
    phone.restart();
    const target = moveMedia(phone);
    phone.shoot('late', 5);
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    renameSync(target, `${target}.away`);
    expect(await phone.live(2)).toMatchObject({ kind: 'partial', urgentAlerts: [{ names: ['media/'] }] });
    const next = await world.phone(phone.options);
    expect((await next.restore()).message).toMatch(
      /^Restored .*\. That backup has skipped 1 file or folder\.$/,
    );
    expect(next.photos).toHaveLength(55);
    expect(lstatSync(join(next.folder, 'media')).isDirectory()).toBe(true);
  });

  it('receives the restored files if it is listed in followLinks, and a file that is overwritten there stays in the backups', async () => {
    const world = new World();
    const old = await world.usedPhone();
    const phone = await world.phone({ followLinks: ['media/'] });
    moveMedia(phone);
    phone.write('media/old-1000.jpg', 'edited');
    expect(await phone.restore()).toMatchObject(RESTORED);
    expect(await phone.live(1)).toMatchObject({ kind: 'done' });
    phone.remove('media/.holdfast-backups');
    expect(phone.digests).toEqual(old.digests);
    expect(await world.versionsOf('media/old-1000.jpg')).toContain('edited');
  });

  it('receives no restored file unless it is listed in followLinks', async () => {
    const world = new World();
    await world.usedPhone();
    const phone = await world.phone();
    const target = moveMedia(phone);
    expect(await phone.restore()).toMatchObject({ message: expect.stringContaining('except for 50 files') });
    expect(readdirSync(target)).toEqual([]);
    expect(phone.has('messages.db')).toBe(true);
  });
});

it('a file that grows while it is read raises only a quiet alert, which the next backup ends', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  phone.write('download', 'start');
  phone.onRead = (path) => path.endsWith('download') && appendFileSync(path, '.');
  expect(await phone.live(1)).toMatchObject({ kind: 'partial', urgentAlerts: [] });
  expect(phone.alerts).toMatchObject([{ kind: 'changing-files', names: ['download'] }]);
  phone.onRead = undefined;
  expect(await phone.live(1)).toMatchObject({ kind: 'done' });
  expect(phone.kinds).toEqual([]);
});
