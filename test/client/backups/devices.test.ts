/** Tests that every device has its own backup, and that a restore never guesses. */
import '../fast-crypto.ts';
import { describe, expect, it } from 'vitest';
import type { BackupsProgress } from '../../../src/client/history.ts';
import { agreeing, RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

const namesIn = async (phone: Phone) => (await phone.backups.devices()).map(({ device }) => device);

/** Makes a laptop that has restored the desktop's backup, and has backed up once. */
async function desktopAndLaptop(world: World, keepDays?: number) {
  const desktop = await world.device('desktop', { keepDays, appVersion: '2.1' });
  const laptop = await world.phone({ device: 'laptop', keepDays });
  expect(await laptop.backups.restore()).toEqual(RESTORED);
  await laptop.backups.backUp();
  return { desktop, laptop };
}

describe('with several backups, restore', () => {
  it('proposes the backup whose data changed last, not the one uploaded last, and asks even if another loss was accepted', async () => {
    const world = new World();
    const { desktop, laptop } = await desktopAndLaptop(world);
    await desktop.live(1, 'later', 2 * DAY_MS);
    const changedAtMs = expect.closeTo(world.fleet.nowMs, -5);
    world.fleet.advance(DAY_MS);
    await laptop.backups.backUp();
    const phone = await world.phone();
    expect(await phone.backups.devices()).toMatchObject([
      { device: 'desktop', changedAtMs, appVersion: '2.1' },
      { device: 'laptop' },
    ]);
    expect(await phone.backups.restore({ accept: ['device-data'] })).toMatchObject({
      kind: 'confirm',
      message: expect.stringMatching(
        /^Restore the backup of desktop from .*\n- desktop, changed .*, \d+ kB\n- laptop, changed /,
      ),
    });
    expect((await phone.restore()).message).toMatch(/^Restored the backup of desktop from \d/);
    expect([phone.count('later'), phone.kinds, desktop.kinds, laptop.kinds]).toEqual([20, [], [], []]);
  });

  it('asks again if another backup has the newest data by the time of the answer', async () => {
    const world = new World();
    const { desktop, laptop } = await desktopAndLaptop(world);
    await desktop.live(1);
    const phone = await world.phone();
    await phone.backups.restore();
    laptop.shoot('new', 1);
    world.fleet.advance(HOUR_MS);
    await laptop.backups.backUp();
    expect(await phone.backups.restore({ accept: ['several-backups'] })).toMatchObject({
      kind: 'confirm',
      message: expect.stringMatching(/^Restore the backup of laptop/),
    });
  });

  it('also offers the snapshot from before the database was emptied', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.database.exec('DELETE FROM messages');
    await phone.live(1);
    expect(await (await world.phone()).backups.restore()).toMatchObject({ losses: ['several-backups'] });
  });

  it('shows a device’s name on one line', async () => {
    const world = new World();
    await world.phone({ device: 'a\n- b' }).then((phone) => phone.live(1));
    expect((await (await world.phone()).restore()).message).toMatch(/of a - b from/);
  });
});

it('a device that has not restored gets one alert about another device’s backup, and that device gets none', async () => {
  const world = new World();
  const desktop = await world.device('desktop');
  const laptop = await world.phone({ device: 'laptop' });
  expect((await laptop.live(1)).urgentAlerts).toMatchObject([{ kind: 'other-backup', device: 'desktop' }]);
  expect((await laptop.backups.restore()).message).toMatch(/^Restore the backup of desktop/);
  expect([(await laptop.live(1)).urgentAlerts, laptop.kinds]).toEqual([[], ['other-backup']]);
  await laptop.answer('other-backup', 'dismiss');
  for (const device of [desktop, laptop, desktop]) await device.live(1);
  expect([desktop.kinds, laptop.kinds, await namesIn(desktop)]).toEqual([[], [], ['desktop', 'laptop']]);
});

it('two phones with the same copied state each keep their own daily backups, and raise no alert', async () => {
  const world = new World();
  const phone = await world.device('phone', { keepDays: 5 });
  const clone = await phone.clone();
  for (let day = 0; day < 7; day += 1) {
    await phone.live(1, 'first');
    await clone.live(1, 'second', HOUR_MS);
  }
  expect([phone.kinds, clone.kinds, await namesIn(phone)]).toEqual([[], [], ['phone', 'phone']]);
  expect(await phone.backups.list()).toHaveLength(10);
});

describe('a device that has stopped making new backups', () => {
  it('keeps its backups, which one quiet alert offers to delete after 90 days', async () => {
    const world = new World();
    const { desktop, laptop } = await desktopAndLaptop(world, 2);
    await laptop.live(2, 'only there');
    await desktop.live(8, 'new', 11 * DAY_MS);
    expect((await desktop.backups.list()).filter(({ device }) => device === 'laptop')).toHaveLength(2);
    expect(desktop.kinds).toEqual([]);
    await desktop.live(1, 'new', 2 * DAY_MS);
    expect(desktop.alerts).toMatchObject([
      {
        kind: 'idle-backup',
        isUrgent: false,
        message: expect.stringContaining('No other device has restored'),
      },
    ]);
    const { id } = desktop.alert('idle-backup');
    expect((await desktop.backups.answer(id, 'delete-device-backup')).message).toMatch(
      /^Delete the backup of laptop/,
    );
    await desktop.answer('idle-backup', 'delete-device-backup');
    expect([desktop.kinds, await namesIn(desktop)]).toEqual([[], ['desktop']]);
  });

  it('keeps the same idle-backup alert, and is not listed as newest, if it backs up unchanged data', async () => {
    const world = new World();
    const { desktop, laptop } = await desktopAndLaptop(world);
    const ids = new Set<string>();
    for (const days of [91, 1]) {
      world.fleet.advance(days * DAY_MS);
      await desktop.backups.backUp();
      await laptop.live(1, 'new', HOUR_MS);
      expect(laptop.alerts).toMatchObject([{ kind: 'idle-backup', device: 'desktop', isRestored: true }]);
      ids.add(laptop.alert('idle-backup').id);
    }
    await desktop.backups.backUp();
    expect([ids.size, await laptop.answer('idle-backup', 'delete-device-backup')]).toMatchObject([
      1,
      { kind: 'done' },
    ]);
    await laptop.live(1);
    world.fleet.advance(HOUR_MS);
    await desktop.backups.backUp();
    expect(await namesIn(laptop)).toEqual(['laptop', 'desktop']);
    await laptop.live(1);
    expect([laptop.kinds, desktop.kinds]).toEqual([[], []]);
  });
});

it('a device whose database was deleted and recreated is offered its own backup, although another has newer data', async () => {
  const world = new World();
  const phone = await world.device('phone');
  await world.device('laptop');
  phone.close();
  phone.remove('messages.db');
  expect((await phone.live(1)).urgentAlerts).toMatchObject([{ kind: 'other-backup', device: 'phone' }]);
  await phone.answer('other-backup', 'restore');
  expect(phone.count('phone')).toBe(100);
});

it('two idle devices with the same data each get an alert, and answering one never deletes the other’s backup', async () => {
  const world = new World();
  const { desktop } = await desktopAndLaptop(world);
  await desktop.backups.backUp();
  const phone = await world.device('phone');
  await phone.answer('other-backup', 'dismiss');
  await phone.live(1, 'new', 91 * DAY_MS);
  const { id } = phone.alerts.find(({ message }) => message.includes('laptop'))!;
  expect(new Set(phone.alerts.map((alert) => alert.id)).size).toBe(2);
  expect((await phone.backups.answer(id, 'delete-device-backup')).message).toMatch(
    /^Delete the backup of laptop/,
  );
  const laptop = (await phone.backups.devices()).find(({ device }) => device === 'laptop')!;
  await agreeing((options) => desktop.backups.deleteBackup(laptop.id, options));
  await phone.backups.answer(id, 'delete-device-backup', { accept: ['backed-up-data'] });
  expect(await namesIn(phone)).toEqual(['phone', 'desktop']);
});

describe('deleteBackup', () => {
  it.each(['the same', 'another'])(
    'keeps the snapshots of the device that the deleted backup was restored from, if the deleted device has %s name',
    async (which) => {
      const world = new World();
      const desktop = await world.device('desktop');
      const id = await desktop.newestId();
      const laptop = await world.phone({ device: which === 'another' ? 'laptop' : 'desktop' });
      await laptop.restore();
      await laptop.live(2);
      const deleting = which === 'another' ? await world.phone() : desktop;
      const last = await laptop.newestId();
      await agreeing((options) => deleting.backups.deleteBackup(last, options));
      expect(await desktop.backups.list()).toMatchObject([{ id }]);
    },
  );

  it('is refused while a restore needs that backup', async () => {
    const world = new World();
    const id = await (await world.device('former')).newestId();
    const phone = await world.phone();
    phone.leaveNoRoomForFiles();
    await phone.restore();
    expect(await agreeing((options) => phone.backups.deleteBackup(id, options))).toMatchObject({
      reason: 'open-alerts',
    });
  });

  it('through an alert asks for a confirmation that names the backup, even if the loss is accepted in advance', async () => {
    const world = new World();
    await world.device('laptop');
    const phone = await world.device('phone');
    await phone.live(1, 'new', 91 * DAY_MS);
    const { id } = phone.alert('idle-backup');
    expect(
      await phone.backups.answer(id, 'delete-device-backup', { accept: ['backed-up-data'] }),
    ).toMatchObject({ kind: 'confirm' });
  });

  it('is refused for a backup from before a reset while a restore needs it', async () => {
    const world = new World();
    const phone = await world.device('phone');
    const id = await phone.newestId();
    await agreeing((options) => phone.account.turnOff(options));
    await phone.account.turnOn({ passcode: '271828' });
    phone.remove('media');
    phone.leaveNoRoomForFiles();
    await phone.restore(id);
    expect(await agreeing((options) => phone.backups.deleteBackup(id, options))).toMatchObject({
      reason: 'open-alerts',
    });
  });

  it('needs the answer to a question that names the backup, the person and the fleet', async () => {
    const world = new World();
    const [laptop, phone] = [await world.device('laptop'), await world.device('phone')];
    const id = (await phone.backups.devices())[1]!.id;
    const remove = () => agreeing((options) => phone.backups.deleteBackup(id, options));
    expect(await phone.backups.deleteBackup(id)).toMatchObject({
      kind: 'confirm',
      message: expect.stringContaining('laptop'),
    });
    phone.isWithOwner = false;
    expect(await remove()).toMatchObject({ reason: 'not-verified' });
    phone.isWithOwner = true;
    world.fleet.stop(1, 2);
    expect(await remove()).toMatchObject({ kind: 'unavailable' });
    world.fleet.start(1, 2);
    await laptop.live(1);
    expect([await remove(), await namesIn(phone)]).toMatchObject([
      { kind: 'state-changed' },
      ['laptop', 'phone'],
    ]);
  });

  it('frees the space that `usage` reported, and keeps the ancestors of another device’s snapshots', async () => {
    const world = new World();
    const { desktop, laptop } = await desktopAndLaptop(world);
    laptop.shoot('film', 1, 1e6);
    await laptop.live(2);
    await desktop.live(1);
    const before = await desktop.backups.usage();
    const { snapshotId, ownBytes } = before.holders.find(({ label }) => label === 'laptop')!;
    expect([before.bytes, ownBytes > 1e6]).toEqual([world.bucket.usedBytes, true]);
    await agreeing((options) => desktop.backups.deleteBackup(snapshotId!, options));
    expect(before.bytes - world.bucket.usedBytes).toBeGreaterThanOrEqual(ownBytes);
    expect(await desktop.backups.list()).toMatchObject([{ device: 'desktop' }, { device: 'desktop' }]);
  });
});

it('deleteAll empties the storage, also of an earlier key’s backups, and no device fills it again', async () => {
  const world = new World();
  const phone = await world.device('phone');
  await agreeing((options) => phone.account.turnOff(options));
  await phone.account.turnOn({ passcode: '271828' });
  world.key = (await phone.account.exportKey())!;
  const laptop = await world.device('laptop');
  expect(await phone.backups.deleteAll({ accept: ['backed-up-data'] })).toMatchObject({
    kind: 'confirm',
    message: expect.stringMatching(/laptop.*\n.*phone/),
  });
  world.bucket.failAfter(1, (verb) => verb === 'delete');
  expect(await agreeing((options) => phone.backups.deleteAll(options))).toMatchObject({
    kind: 'unavailable',
  });
  world.bucket.hook = undefined;
  expect(await agreeing((options) => phone.backups.deleteAll(options))).toMatchObject({ kind: 'done' });
  for (const device of [laptop, phone])
    expect(await device.backups.backUp()).toMatchObject({ kind: 'skipped' });
  expect([[...world.bucket.objects.keys()], phone.count('phone')]).toEqual([[], 100]);
});

it('deleteAll stops if another device turns backups on again meanwhile', async () => {
  const world = new World();
  const [phone, laptop] = [await world.device('phone'), await world.device('laptop')];
  world.bucket.hook = async (_, name) => {
    if (name !== 'packs/' || phone.account.state.screen !== 'off') return;
    world.bucket.hook = undefined;
    await laptop.account.turnOn({ passcode: '271828' });
    world.key = (await laptop.account.exportKey())!;
    await laptop.live(1);
  };
  expect(await agreeing((options) => phone.backups.deleteAll(options))).toMatchObject({
    kind: 'state-changed',
  });
  expect((await world.find('laptop')).inNewest).toEqual({ messages: 100, photos: 2 });
});

it('a backup is still listed for restore if the device that restored it excludes some of its files', async () => {
  const world = new World();
  await world.device('phone');
  const laptop = await world.phone({ device: 'laptop', exclude: ['media'], keepDays: 1 });
  await laptop.restore();
  await laptop.live(8);
  expect((await world.devices()).map(({ device }) => device)).toEqual(['laptop', 'phone']);
  expect([(await world.find('phone')).photos, laptop.kinds]).toEqual([2, []]);
});

it('a backup that was restored with excluded files is listed only once after its own device backs up again', async () => {
  const world = new World();
  const phone = await world.device('phone');
  const laptop = await world.phone({ device: 'laptop', exclude: ['media'] });
  await laptop.restore();
  await laptop.live(1);
  await phone.live(1);
  await laptop.live(1);
  expect((await world.devices()).map(({ device }) => device)).toEqual(['laptop', 'phone']);
  expect([(await world.find('phone')).photos, laptop.kinds]).toEqual([2, []]);
});

it('restoring an older daily backup with some files excluded does not add it to the list of device backups', async () => {
  const world = new World();
  const phone = await world.device('phone');
  const earlier = await phone.newestId();
  await phone.live(1);
  const laptop = await world.phone({ device: 'laptop', exclude: ['media'] });
  await laptop.restore(earlier);
  await laptop.live(1);
  expect((await world.devices()).map(({ id }) => id)).not.toContain(earlier);
});

it('a device that excludes files and then restores its own backup still has only one listed backup', async () => {
  const world = new World();
  const phone = await world.device('phone');
  phone.options = { ...phone.options, exclude: ['media'] };
  phone.restart();
  await phone.restore();
  await phone.live(1);
  expect(await world.devices()).toHaveLength(1);
});

it('open lists and reads the files of a snapshot, which lacks the excluded ones', async () => {
  const phone = await new World().phone({ exclude: ['cache/', '*.tmp', 'logs/a*'] });
  const kept = ['a.tmpx', 'caches', 'logs/b', 'media/cache'];
  for (const name of [...kept, 'cache/a/b', 'a.tmp', 'media/b.tmp', 'logs/a1']) phone.write(name, name);
  expect(await phone.live(1)).toMatchObject({ kind: 'done' });
  const snapshot = await phone.backups.open(await phone.newestId());
  expect(snapshot.items.map(({ name }) => name)).toEqual(['messages.db', ...kept]);
  expect(String(Buffer.from(await snapshot.read('logs/b')))).toBe('logs/b');
  await expect(phone.backups.open('other')).rejects.toMatchObject({ code: 'missing' });
});

it.each([
  { keepdays: 3 },
  { keepDays: 0 },
  { exclude: 'cache' },
  { exclude: ['/cache'] },
  { exclude: ['../a'] },
])('openBackups refuses the option %j', async (options) => {
  await expect(new World().phone(options as object)).rejects.toMatchObject({ code: 'configuration' });
});

it('a call refuses an unknown option', async () => {
  const { backups } = await new World().phone();
  await expect(backups.restore({ snapshotId: 'a' } as object)).rejects.toThrow('no option "snapshotId"');
});

it('each call reports its progress in the state, with its phase, never decreasing, and ending at 100 percent', async () => {
  const world = new World();
  const phone = await world.device('phone');
  const other = await world.device('laptop');
  const calls = [
    [['backup'], phone.backups.backUp],
    [
      ['database', 'replaced-data', 'files'],
      phone.backups.restore,
      { id: await other.newestId(), accept: ['device-data'] },
    ],
    [
      ['backup', 'repack', 'check'],
      phone.backups.erase,
      { accept: ['backed-up-data', 'other-device-backups'] },
    ],
  ] as const;
  for (const [phases, call, options] of calls) {
    const seen: BackupsProgress[] = [];
    const onProgress = (progress: BackupsProgress) => {
      expect(phone.backups.state.progress?.phase).toBe(progress.phase);
      seen.push(progress);
    };
    await Reflect.apply(call, phone.backups, [{ ...options, onProgress }]);
    const parts = seen.map(({ bytes, totalBytes }) => bytes / totalBytes);
    expect([parts, parts.at(-1)]).toEqual([parts.toSorted((a, b) => a - b), 1]);
    expect([...new Set(seen.map(({ phase }) => phase))]).toEqual(phases);
    expect(phone.backups.state.progress).toBeUndefined();
  }
});
