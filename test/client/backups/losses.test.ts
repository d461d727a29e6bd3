/** Tests that no earlier deletion, answer or restore hides a later loss. */
import '../fast-crypto.ts';
import { renameSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { HOUR_MS, World } from './world.ts';

it('a file that was deleted on purpose and recreated raises an alert when it vanishes days later', async () => {
  const phone = await new World().usedPhone();
  phone.write('avatar.jpg', 'first');
  await phone.live(1);
  await phone.backups.noteDeleted(['avatar.jpg']);
  phone.remove('avatar.jpg');
  phone.write('avatar.jpg', 'the second');
  await phone.live(5);
  phone.remove('avatar.jpg');
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-files']);
});

it('files that were accepted as lost and then came back raise an alert when they vanish again', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  phone.remove('media');
  await phone.live(1);
  world.bucket.failAfter(0, (verb) => verb === 'put');
  await phone.answer('vanished-files', 'give-up');
  world.bucket.hook = undefined;
  phone.shoot('old', 50);
  await phone.live(3);
  phone.remove('media');
  await phone.live(8, 'new', HOUR_MS);
  expect(phone.kinds).toEqual(['vanished-files']);
});

it('noteDeleted after an interrupted backup does not hide a later loss of the database', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const names = phone.photos.slice(0, 40);
  phone.remove(...names);
  world.bucket.failAfter(0, (verb, name) => verb === 'put' && name.startsWith('snapshots/'));
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-files']);
  await phone.backups.noteDeleted(names);
  world.bucket.hook = undefined;
  phone.database.exec('DELETE FROM messages');
  await phone.live(33);
  expect([phone.kinds, (await world.find('old')).messages]).toEqual([['vanished-data'], 3000]);
});

it('a restored snapshot is kept until the person answers the alert, if its database is then emptied', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const id = await phone.newestId();
  await phone.live(2);
  await phone.restore(id);
  phone.database.exec('DELETE FROM messages');
  await phone.live(34);
  expect([phone.kinds, (await world.find('old')).messages]).toEqual([['vanished-data'], 3000]);
});

it('a new phone raises an alert about a restored database that a migration has emptied', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const id = await phone.newestId();
  await phone.live(2);
  await phone.restore(id);
  phone.database.exec('DELETE FROM messages');
  await phone.live(1);
  const next = await world.phone();
  await next.restore();
  await next.live(1);
  expect([phone.kinds, next.kinds]).toEqual([['vanished-data'], ['vanished-data']]);
});

it('the alert about an emptied database survives the restore of another device’s backup', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  await phone.restore(await phone.newestId());
  phone.database.exec('DELETE FROM messages');
  await phone.live(1);
  await (await world.phone()).live(1, 'other');
  await phone.restore(await phone.newestId());
  await phone.live(33);
  expect([phone.kinds, (await world.find('old')).messages]).toEqual([['vanished-data'], 3000]);
});

it('new photos in a folder that was just deleted on purpose raise an alert when they vanish', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  await phone.backups.noteDeleted(['media']);
  phone.remove('media');
  phone.shoot('fresh', 50);
  expect(await phone.live(1)).toMatchObject({ kind: 'done' });
  phone.remove('media');
  await phone.live(33);
  expect([phone.kinds, (await world.find('fresh')).photos]).toEqual([['vanished-files'], 50]);
});

it.each(['messages', 'photos'] as const)(
  'a restored snapshot whose %s have vanished is kept when an earlier one is restored',
  async (what) => {
    const world = new World();
    const phone = await world.usedPhone();
    const earlier = await phone.newestId();
    phone.say('mid', 3000);
    phone.shoot('mid', 100);
    await phone.live(1);
    const id = await phone.newestId();
    await phone.live(2);
    await phone.restore(id);
    if (what === 'messages') phone.database.exec('DELETE FROM messages');
    else phone.remove('media');
    await phone.live(1);
    expect(phone.kinds).toEqual([what === 'messages' ? 'vanished-data' : 'vanished-files']);
    await phone.restore(earlier);
    await phone.live(34);
    const found = await world.find('mid');
    expect([phone.kinds.length, found[what]]).toEqual([1, what === 'messages' ? 3000 : 100]);
    await phone.answer(phone.alerts[0]!.kind, 'give-up');
    // Each day's snapshot carries vanished files, so those leave as the days expire.
    await phone.live(what === 'messages' ? 3 : 31);
    expect([phone.kinds, (await world.find('mid'))[what]]).toEqual([[], 0]);
  },
);

it('the snapshot from before a data loss is kept until its alert is answered, even if the backup that raised the alert was interrupted', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  phone.database.exec('DELETE FROM messages');
  world.bucket.failAfter(0, (verb, name) => verb === 'put' && name.startsWith('snapshots/'));
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-data']);
  world.bucket.hook = undefined;
  phone.say('synced', 3200);
  await phone.live(34);
  expect([phone.kinds, (await world.find('old')).messages]).toEqual([['vanished-data'], 3000]);
  await phone.answer('vanished-data', 'give-up');
  await phone.live(2);
  expect([phone.kinds, (await world.find('old')).messages]).toEqual([[], 0]);
});

it.each([1, 50])(
  "an interrupted backup's alert about an emptied database remains when %i photos vanish too",
  async (count) => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.database.exec('DELETE FROM messages');
    world.bucket.failAfter(0, (verb, name) => verb === 'put' && name.startsWith('snapshots/'));
    await phone.live(1);
    phone.say('synced', 3200);
    phone.remove(...phone.photos.slice(0, count));
    world.bucket.failAfter(0, (verb, name) => verb === 'put' && name.startsWith('snapshots/'));
    await phone.live(1);
    world.bucket.hook = undefined;
    await phone.live(1);
    await phone.answer('vanished-files', 'restore');
    await phone.live(34);
    expect([phone.kinds, (await world.find('old')).messages]).toEqual([['vanished-data'], 3000]);
  },
);

it('a new phone raises an alert about an emptied database, even if it grew again and all photos vanished', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  phone.database.exec('DELETE FROM messages');
  world.bucket.failAfter(0, (verb, name) => verb === 'put' && name.startsWith('snapshots/'));
  await phone.live(1);
  world.bucket.hook = undefined;
  phone.say('synced', 3200);
  phone.shoot('fresh', 1);
  phone.remove(...phone.photos.filter((name) => name.includes('/old-')));
  await phone.live(1);
  const next = await world.phone();
  await next.restore();
  await next.live(1);
  expect(next.kinds).toEqual(['vanished-data', 'vanished-files']);
});

it('a new phone raises an alert about an emptied database, even after a restore to get the photos back', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  const id = await phone.newestId();
  phone.remove('media');
  await phone.live(1);
  await phone.restore(id);
  phone.database.exec('DELETE FROM messages');
  await phone.live(1);
  const next = await world.phone();
  await next.restore();
  await next.live(1);
  expect([phone.kinds, next.kinds]).toEqual([['vanished-data'], ['vanished-data']]);
});

it('a file that is renamed over another has not vanished', async () => {
  const phone = await new World().device('phone');
  const [from, to] = phone.photos.map((name) => join(phone.folder, name));
  renameSync(from!, to!);
  expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
});

it('a dismissed alert about an unreadable file comes back if the file becomes readable, and later unreadable again', async () => {
  const phone = await new World().device('phone');
  for (const _ of [1, 2]) {
    symlinkSync('media', join(phone.folder, 'link'));
    expect((await phone.live(1)).urgentAlerts).toMatchObject([{ kind: 'unreadable-files' }]);
    await phone.answer('unreadable-files', 'dismiss');
    expect((await phone.live(1)).urgentAlerts).toEqual([]);
    unlinkSync(join(phone.folder, 'link'));
    await phone.live(1);
  }
});
