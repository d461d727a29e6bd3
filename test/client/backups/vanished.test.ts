/** Tests that a snapshot carries the files that have vanished, and nothing else of its ancestors. */
import '../fast-crypto.ts';
import { truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { noise } from '../history/site.ts';
import { agreeing, RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { HOUR_MS, World } from './world.ts';

const textOf = (phone: Phone, name: string): string => phone.read(name).toString('latin1');

it('files that vanish one by one raise one quiet alert, keep no old snapshot, and come back only on request', async () => {
  const world = new World();
  const phone = await world.device('phone', { keepDays: 1 });
  const names = phone.shoot('brief', 11);
  const { digests } = phone;
  await phone.live(1, 'deleted');
  phone.database.exec("DELETE FROM messages WHERE tag = 'deleted'");
  for (const name of names) {
    phone.remove(name);
    expect((await phone.live(1)).urgentAlerts).toEqual([]);
  }
  expect(await world.find('deleted')).toMatchObject({ messages: 0, snapshots: 7 });
  expect(await agreeing((options) => phone.backups.erase(options))).toMatchObject({ reason: 'open-alerts' });

  await phone.account.reportLostDevice('another passcode 83');
  world.rotateTo((await phone.account.exportKey())!);
  const next = await world.phone();
  expect(await next.restore()).toMatchObject({ kind: 'done' });
  for (const _ of ['after the restore', 'after a backup']) {
    expect(next.photos).toHaveLength(2);
    expect(next.alert('vanished-files')).toMatchObject({ names, isUrgent: false });
    await next.live(1);
  }
  await next.answer('vanished-files', 'restore');
  expect([next.digests, next.kinds.includes('vanished-files')]).toEqual([digests, false]);
});

it('ten files that vanish at once are urgent, also on the next phone', async () => {
  const world = new World();
  const phone = await world.usedPhone();
  phone.remove(...phone.photos.slice(0, 10));
  expect((await phone.live(1)).urgentAlerts).toMatchObject([{ kind: 'vanished-files' }]);
  const next = await world.phone();
  await next.restore();
  expect(next.alerts).toMatchObject([{ kind: 'vanished-files', isUrgent: true }]);
});

it.each([[[0]], [[700]], [[1 << 20]], [[1_500_000, 900]]])(
  'a file that is cut to %j bytes comes back whole',
  async (sizes) => {
    const phone = await new World().device('phone');
    const [name] = phone.shoot('film', 1, 2e6) as [string];
    const { digests } = phone;
    await phone.live(1);
    for (const size of sizes) {
      truncateSync(join(phone.folder, name), size);
      await phone.live(1);
      expect(phone.alerts).toMatchObject([{ kind: 'vanished-files', names: [name] }]);
    }
    const question = await phone.backups.answer(phone.alert('vanished-files').id, 'restore');
    expect(question.kind).toBe(sizes[0] === 0 ? 'done' : 'confirm');
    if (question.kind === 'confirm') await phone.answer('vanished-files', 'restore');
    expect([phone.digests, phone.kinds]).toEqual([digests, []]);
  },
);

it('no alert comes for a file that is written anew, one in `rewrites`, or one of the system', async () => {
  const phone = await new World().device('phone', { rewrites: ['*.log'] });
  const system = ['media/.DS_Store', 'media/deep/Thumbs.db', 'media/._1.jpg', 'desktop.ini'];
  for (const name of ['settings.json', 'logs/app.log', ...system])
    phone.write(name, `the first text of ${name}`);
  await phone.live(1);
  phone.write('settings.json', '{}');
  phone.write('logs/app.log', 'the first');
  phone.remove(...system);
  await phone.live(1);
  expect(phone.kinds).toEqual([]);
});

it('a file that loses most of the data by getting other content still protects its snapshot', async () => {
  const phone = await new World().device('phone');
  phone.write('store.json', noise('store', 500e3));
  await phone.live(1);
  phone.write('store.json', '[]');
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-data']);
});

it('a vanished file stays if the app reuses its name, and then deletes the new file', async () => {
  const phone = await new World().device('phone');
  for (const step of [
    () => phone.write('17.jpg', 'original'),
    () => phone.remove('17.jpg'),
    () => phone.write('17.jpg', 'another'),
  ]) {
    step();
    await phone.live(1);
  }
  await phone.backups.noteDeleted(['17.jpg']);
  phone.remove('17.jpg');
  await phone.live(2);
  await phone.answer('vanished-files', 'restore');
  expect([textOf(phone, '17.jpg'), phone.kinds]).toEqual(['original', []]);
});

it('vanished files go back to their alert if their restore is cancelled after another backup', async () => {
  const world = new World();
  const phone = await world.device('phone');
  const names = phone.photos;
  phone.remove('media');
  await phone.live(1);
  phone.leaveNoRoomForFiles();
  await phone.answer('vanished-files', 'restore');
  await phone.live(1);
  await phone.backups.cancelRestore();
  phone.onWrite = undefined;
  await phone.live(1);
  expect(phone.alerts).toMatchObject([{ kind: 'vanished-files', names }]);
  expect(await world.devices()).toHaveLength(1);
});

it('a vanished file that the storage hides for some weeks is not given up', async () => {
  const world = new World();
  const phone = await world.device('phone', { keepDays: 1 });
  const [name] = phone.shoot('film', 1, 300e3) as [string];
  const { digests } = phone;
  await phone.live(1);
  const pack = world.bucket
    .namesIn('packs')
    .find((other) => world.bucket.objects.get(other)!.length > 300e3)!;
  const hidden = world.bucket.objects.get(pack)!;
  world.bucket.objects.delete(pack);
  phone.remove(name);
  await phone.live(12, 'new', 4 * 24 * HOUR_MS);
  world.bucket.objects.set(pack, hidden);
  await phone.live(1);
  expect(await phone.answer('vanished-files', 'restore')).toEqual(RESTORED);
  expect(phone.digests).toEqual(digests);
});

async function withVanishedOriginal(): Promise<{ world: World; phone: Phone }> {
  const world = new World();
  const phone = await world.device('phone');
  phone.write('17.jpg', 'original');
  await phone.live(1);
  phone.remove('17.jpg');
  await phone.live(1);
  return { world, phone };
}

it('a vanished file stays if its name is reused and deleted between two backups', async () => {
  const { phone } = await withVanishedOriginal();
  phone.write('17.jpg', 'another');
  await phone.backups.noteDeleted(['17.jpg']);
  phone.remove('17.jpg');
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-files']);
});

it('a large log in `rewrites` raises no alert when it is shortened', async () => {
  const phone = await new World().device('phone', { rewrites: ['*.log'] });
  phone.write('app.log', noise('log', 500e3));
  await phone.live(1);
  truncateSync(join(phone.folder, 'app.log'), 100);
  await phone.live(1);
  expect(phone.kinds).toEqual([]);
});

it('a device that excludes a folder does not give up the vanished files in it', async () => {
  const world = new World();
  const phone = await world.device('phone');
  phone.remove('media');
  await phone.live(1);
  const tablet = await world.phone({ device: 'tablet', exclude: ['media'], keepDays: 1 });
  await tablet.restore();
  await tablet.live(1);
  const history = world.history();
  const names: string[] = [];
  for (const { id } of await world.devices())
    names.push(...(await history.open({ id })).items.map(({ name }) => name));
  expect(names.filter((name) => name.includes('media/'))).toHaveLength(2);
});

it('a photo that is deleted on purpose does not come back as vanished with late replaced data', async () => {
  const world = new World();
  const phone = await world.device('phone');
  const id = await phone.newestId();
  phone.write('secret.jpg', 'token100001');
  await phone.live(1);
  world.bucket.failAfter(0, (verb, name) => verb === 'put' && name.startsWith('packs/'));
  await phone.restore(id);
  world.bucket.hook = undefined;
  await phone.backups.noteDeleted(['secret.jpg']);
  phone.remove('secret.jpg');
  await phone.live(2);
  expect(phone.alerts).toEqual([]);
});

it('a restore keeps a vanished file although the backup has another of its name and size', async () => {
  const { world, phone } = await withVanishedOriginal();
  const laptop = await world.device('laptop');
  laptop.write('17.jpg', 'differen');
  await laptop.live(1);
  await phone.restore(await laptop.newestId());
  await phone.live(1);
  expect(phone.kinds).toContain('vanished-files');
});

it('a full quota does not offer to delete the snapshot of a vanished file that cannot be carried', async () => {
  const world = new World();
  const phone = await world.phone();
  const large = phone.shoot('large', 1, 2e6);
  await phone.live(1);
  const before = world.bucket.namesIn('packs');
  const film = phone.shoot('film', 1, 300e3);
  await phone.live(1);
  const isOfFilm = (pack: string) => !before.includes(pack) && world.bucket.objects.get(pack)!.length > 300e3;
  world.bucket.objects.delete(world.bucket.namesIn('packs').find(isOfFilm)!);
  await phone.backups.noteDeleted(large);
  phone.remove(...large, ...film);
  await phone.live(1);
  world.bucket.quotaBytes = world.bucket.usedBytes + 300e3;
  phone.shoot('new', 1, 1e6);
  await phone.live(1);
  expect(phone.answersTo('storage-full')).not.toContain('delete-backups');
});

it('a vanished file whose name was reused survives a kill late in the next backup', async () => {
  const { world, phone } = await withVanishedOriginal();
  phone.write('17.jpg', 'another');
  await phone.live(1);
  await phone.backups.noteDeleted(['17.jpg']);
  phone.remove('17.jpg');
  const count = world.bucket.namesIn('snapshots').length;
  for (let step = 0; world.bucket.namesIn('snapshots').length === count; step += 1)
    await phone.killedAfter(step, () => phone.backups.backUp());
  await phone.live(1);
  expect(phone.kinds).toEqual(['vanished-files']);
});

it('giving up vanished files frees a full quota', async () => {
  const world = new World();
  const phone = await world.phone({ keepDays: 1 });
  const names = phone.shoot('film', 10, 300e3);
  await phone.live(1);
  phone.remove(...names);
  await phone.live(1);
  world.bucket.quotaBytes = world.bucket.usedBytes - 100e3;
  await phone.answer('vanished-files', 'give-up');
  await phone.live(2);
  if (phone.kinds.includes('storage-full')) await phone.answer('storage-full', 'delete-backups');
  expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
});
