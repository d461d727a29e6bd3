/** Tests which alerts a background backup raises, and what each answer does. */
import '../fast-crypto.ts';
import { mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import type { BackupsState } from '../../../src/client/history.ts';
import { stride } from '../../sweep.ts';
import { RESTORED } from './messenger.ts';
import { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

describe('vanished files', () => {
  it('raise an alert that survives a restart, and can be restored even after a day of hourly backups', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const names = phone.shoot('today', 3);
    const { digests } = phone;
    await phone.live(1, 'new', HOUR_MS);
    phone.remove(names[0]!);
    phone.write(names[1]!, '');
    await phone.live(9, 'new', HOUR_MS);
    const { alerts } = phone;
    expect(alerts).toMatchObject([{ kind: 'vanished-files', names: names.slice(0, 2) }]);
    phone.restart();
    expect((await phone.backups.status()).alerts).toContainEqual(alerts[0]);
    expect(await phone.answer('vanished-files', 'restore')).toMatchObject({ kind: 'done' });
    expect([phone.digests, phone.kinds]).toEqual([digests, []]);
  });

  it('are reported after a kill at any step of the backup that finds them gone', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    for (let steps = 0, isKilled = true; isKilled; steps += stride(2)) {
      const [name] = phone.shoot(`step${steps}`, 1) as [string];
      await phone.backups.backUp();
      phone.remove(name);
      isKilled = await phone.killedAfter(steps, () => phone.backups.backUp());
      await phone.backups.backUp();
      expect(phone.alerts, `step ${steps}`).toMatchObject([{ kind: 'vanished-files', names: [name] }]);
      await phone.backups.noteDeleted([name]);
    }
  });

  it('raise no alert if the app reports them with noteDeleted, before or after the backup, however many', async () => {
    const world = new World();
    const phone = await world.usedPhone(100e3);
    const [late, ...named] = phone.photos as [string];
    await phone.backups.noteDeleted(named.map((name) => join(phone.folder, name)));
    phone.remove(late, ...named);
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ names: [late] }]);
    await phone.backups.noteDeleted([late]);
    await phone.live(33);
    expect([phone.kinds, (await world.find('old')).photos]).toEqual([[], 0]);
  });

  it('raise an alert if a file reuses the name of a deleted one, and then vanishes', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    await phone.backups.noteDeleted(['media']);
    phone.remove('media');
    await phone.live(1);
    const names = phone.shoot('old', 1);
    await phone.live(1);
    phone.remove(...names);
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ names }]);
  });

  it('raise no alert if the app reports and deletes one while a backup runs', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    const [name] = phone.photos as [string];
    world.bucket.hook = async () => {
      world.bucket.hook = undefined;
      await phone.backups.noteDeleted([name]);
      phone.remove(name);
    };
    expect(await phone.live(1)).toMatchObject({ kind: 'done' });
    await phone.live(2);
    expect([phone.kinds, (await world.find('old')).inNewest.photos]).toEqual([[], 49]);
  });

  it('are not uploaded again when the memory card is back, and the alert ends by itself', async () => {
    const world = new World();
    const phone = await world.usedPhone(100e3);
    await phone.live(9);
    const { usedBytes, uploadedBytes } = world.bucket;
    const [media, card] = [join(phone.folder, 'media'), join(phone.folder, '../card')];
    renameSync(media, card);
    await phone.live(1);
    expect(phone.kinds).toEqual(['vanished-files']);
    renameSync(card, media);
    await phone.live(2);
    expect(world.bucket.uploadedBytes - uploadedBytes).toBeLessThan(usedBytes / 5);
    expect(phone.kinds).toEqual([]);
    expect((await phone.backups.list()).filter(({ isRival }) => isRival)).toEqual([]);
  });

  it.each([1, 50])(
    'stay in the storage until the person answers, even on the next phone (%i)',
    async (count) => {
      const world = new World();
      const old = await world.usedPhone();
      const { digests } = old;
      old.remove(...old.photos.slice(0, count));
      await old.live(1);
      const phone = await world.phone({ keepDays: 1 });
      expect(await phone.backups.restore()).toEqual(RESTORED);
      await phone.live(3, 'new', 20 * DAY_MS);
      await phone.live(8, 'new', HOUR_MS);
      expect(phone.kinds).toEqual(['vanished-files']);
      await phone.answer('vanished-files', 'restore');
      expect([phone.digests, phone.kinds]).toEqual([digests, []]);
    },
  );

  it('do not include a renamed or an excluded file', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.write('cache/thumbnail', 'small');
    await phone.live(1);
    renameSync(join(phone.folder, 'media'), join(phone.folder, 'pictures'));
    phone.options = { exclude: ['cache'] };
    phone.restart();
    expect([await phone.live(1), phone.kinds]).toMatchObject([{ kind: 'done' }, []]);
    phone.remove('pictures/old-1000.jpg');
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ names: ['pictures/old-1000.jpg'] }]);
  });

  it('can all be restored, from a bounded number of snapshots, if one vanishes before each backup', async () => {
    const world = new World();
    const phone = await world.phone({ keepDays: 1 });
    phone.shoot('old', 37, 100);
    const { digests } = phone;
    for (const name of phone.photos) {
      await phone.live(1, 'new', 60_000);
      phone.remove(name);
    }
    await phone.live(1, 'new', 60_000);
    expect(phone.alerts).toMatchObject([{ kind: 'vanished-files', names: { length: 37 } }]);
    expect((await phone.backups.list()).length).toBeLessThanOrEqual(7);
    await phone.answer('vanished-files', 'restore');
    expect([phone.digests, phone.kinds]).toEqual([digests, []]);
  });

  it('are accepted as lost only if the alert that the person answered named them', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.remove(phone.photos[0]!);
    await phone.live(1);
    const { id } = phone.alert('vanished-files');
    expect(await phone.backups.answer(id, 'give-up')).toMatchObject({
      kind: 'confirm',
      message: expect.stringMatching(/^1 file will/),
    });
    phone.remove(phone.photos[0]!);
    await phone.live(1);
    expect(await phone.backups.answer(id, 'give-up', { accept: ['backed-up-data'] })).toMatchObject({
      kind: 'state-changed',
    });
    expect(phone.alert('vanished-files')).toMatchObject({ names: { length: 2 } });
  });
});

describe('an emptied database', () => {
  it.each([5e3, 200e3])(
    'is reported next to photos of %d bytes, and its last snapshot is kept until the person answers',
    async (bytes) => {
      const world = new World();
      const phone = await world.usedPhone(bytes);
      phone.say('import', 5000);
      await phone.live(1);
      phone.database.exec('DELETE FROM messages');
      expect((await phone.live(1, 'new', HOUR_MS)).urgentAlerts).toMatchObject([{ kind: 'vanished-data' }]);
      phone.say('regrown', 9000);
      await phone.live(34);
      expect(phone.kinds).toEqual(['vanished-data']);
      expect(await phone.answer('vanished-data', 'restore')).toMatchObject({ kind: 'done' });
      expect([phone.count('import'), phone.kinds]).toEqual([5000, []]);
      expect((await world.find('import')).inNewest.messages).toBe(5000);
      expect((await world.find('regrown')).messages).toBe(9000);
    },
  );

  it('expires from the backups once the person says that they deleted it', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.database.exec('DELETE FROM messages');
    await phone.live(1);
    await phone.answer('vanished-data', 'give-up');
    await phone.live(32);
    expect([phone.kinds, (await world.find('old')).messages]).toEqual([[], 0]);
  });

  it('is not reported if less than half of its pages become free', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.database.exec('DELETE FROM messages WHERE rowid < 1300');
    await phone.live(1);
    expect(phone.kinds).toEqual([]);
  });
});

describe('a damaged storage', () => {
  it('is reported by the next backup if it has lost a pack, and that backup can be restored', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    world.bucket.objects.delete(
      world.bucket.namesIn('packs').find((name) => world.bucket.objects.get(name)!.length > 200e3)!,
    );
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [{ kind: 'damaged-backups' }] });
    const id = await phone.newestId();
    expect((await world.history().check({ id })).damage).toEqual([]);
    await phone.answer('damaged-backups', 'dismiss');
    await phone.live(8);
    expect(phone.kinds).toEqual([]);
  });

  it('is found by the weekly check if a pack has changed, and the same run makes an intact snapshot', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    for (const name of world.bucket.namesIn('packs'))
      if (world.bucket.objects.get(name)!.length > 200e3) world.bucket.corrupt(name);
    await phone.live(5);
    expect(phone.kinds).toEqual([]);
    expect((await phone.live(1)).urgentAlerts).toMatchObject([{ kind: 'damaged-backups' }]);
    const id = await phone.newestId();
    expect((await world.history().check({ id })).damage).toEqual([]);
  });

  it('is reported if it hides a snapshot', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    world.bucket.objects.delete(world.bucket.records()[0]!);
    expect((await phone.live(1)).urgentAlerts).toMatchObject([
      { kind: 'damaged-backups', snapshotIds: { length: 1 } },
    ]);
  });
});

describe('going three days without a backup', () => {
  it('raises an alert with the cause of the last failure', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    world.bucket.failAfter(0);
    expect(await phone.live(2)).toMatchObject({ kind: 'failed', isRetryable: true, urgentAlerts: [] });
    expect((await phone.live(1)).urgentAlerts).toMatchObject([
      { kind: 'no-recent-backup', message: expect.stringMatching(/unavailable/) },
    ]);
    world.bucket.hook = undefined;
    expect(await phone.answer('no-recent-backup', 'retry')).toMatchObject({ kind: 'done' });
    expect(phone.backups.state).not.toHaveProperty('problem');
    expect(phone.kinds).toEqual([]);
  });

  it('raises an urgent alert on a phone that lacks the key, and a non-urgent one if backups were never on', async () => {
    const world = new World();
    const phone = new Phone(world);
    await phone.live(4);
    expect(phone.alerts).toMatchObject([{ kind: 'no-recent-backup', isUrgent: false }]);
    await world.phone();
    expect((await phone.live(3)).urgentAlerts).toMatchObject([
      { kind: 'no-recent-backup', message: expect.stringContaining('lacks your current key') },
    ]);
  });

  it('raises an alert that says if the system kills each backup, or never starts one', async () => {
    const world = new World();
    const phone = await world.phone();
    phone.say('new', 1);
    await phone.backups.status();
    world.fleet.advance(3 * DAY_MS);
    expect(phone.alert('no-recent-backup').message).toMatch(/not made a backup yet.*background/);
    await phone.killedAfter(12, () => phone.backups.backUp());
    await phone.backups.status();
    expect(phone.alert('no-recent-backup').message).toMatch(/interrupted/);
  });
});

describe('the result of backUp', () => {
  it('includes the urgent alerts about the key, even if the backup is aborted', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    await world.fleet.openBackupAccount('dana').requestReset();
    world.fleet.advance(2 * DAY_MS);
    const controller = new AbortController();
    world.bucket.hook = () => controller.abort();
    expect(await phone.backups.backUp({ signal: controller.signal })).toMatchObject({
      kind: 'failed',
      isRetryable: true,
      urgentAlerts: [{ kind: 'pending-change', actions: ['cancelPendingChanges'], answers: [] }],
    });
  });

  it('is partial if a file is a link or has an invalid name, and that alert can be dismissed', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    mkdirSync(join(phone.folder, '../elsewhere'));
    symlinkSync('../elsewhere', join(phone.folder, 'videos'));
    phone.write('a\\b', 'text');
    expect(await phone.live(1)).toMatchObject({
      kind: 'partial',
      urgentAlerts: [{ names: ['videos/', 'a\\b'] }],
    });
    await phone.answer('unreadable-files', 'dismiss');
    expect(await phone.live(1)).toMatchObject({ kind: 'partial', urgentAlerts: [] });
  });
});

describe('a subscription to Backups', () => {
  it('gets each state change until it is cancelled, and an unchanged state is the same object', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.restart();
    const states: BackupsState[] = [];
    const unsubscribe = phone.backups.subscribe((state) => states.push(state));
    await vi.waitUntil(() => states.at(-1)?.lastBackupAtMs && !states.at(-1)?.isBusy);
    phone.remove(phone.photos[0]!);
    await phone.live(1);
    await vi.waitUntil(() => states.at(-1) === phone.backups.state);
    expect(states.filter(({ isBusy, problem }) => isBusy && problem)).toEqual([]);
    expect(states.at(-1)?.alerts.map(({ kind }) => kind)).toContain('vanished-files');
    unsubscribe();
    const { length } = states;
    await phone.live(1);
    expect(states).toHaveLength(length);
  });
});

it('deleting photos to free a full phone raises no alert, although noteDeleted cannot write', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  phone.onWrite = () => {
    throw Object.assign(new Error('full'), { code: 'ENOSPC' });
  };
  const names = phone.photos.slice(0, 10);
  await phone.backups.noteDeleted(names);
  phone.remove(...names);
  phone.onWrite = undefined;
  await phone.backups.status();
  phone.restart();
  await phone.live(1);
  expect(phone.kinds).toEqual([]);
});

it('a new phone still raises the alert about an emptied database, even if the database has grown again', async () => {
  const world = new World();
  const old = await world.usedPhone();
  old.database.exec('DELETE FROM messages');
  await old.live(1);
  const names = old.photos.slice(0, 2);
  await old.backups.noteDeleted(names);
  old.remove(...names);
  old.say('since', 3000);
  await old.live(1);
  expect(old.kinds).toEqual(['vanished-data']);
  const phone = await world.phone();
  await phone.restore();
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-data']);
  await phone.live(33);
  expect([phone.kinds, (await world.find('old')).messages]).toEqual([['vanished-data'], 3000]);
});

it('an alert about vanished files outlasts the restore of an emptied database', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  phone.remove(...phone.photos.slice(0, 10));
  await phone.live(1);
  phone.database.exec('DELETE FROM messages');
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-data', 'vanished-files']);
  await phone.answer('vanished-data', 'restore');
  await phone.live(1);
  await phone.answer('vanished-files', 'restore');
  expect([phone.photos.length, phone.kinds]).toEqual([50, []]);
});
