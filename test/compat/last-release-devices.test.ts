/**
 * A device with the last release shares the storage with today's devices.
 * @needs releases
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openHistory } from '../../src/client/history.ts';
import { DAY_MS, HOUR_MS, World } from '../client/backups/world.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { sdkEntry } from '../sdk-entry.ts';
import { LAST_RELEASE, releasesSince } from './releases.ts';

function oldDeviceIn({ key, bucket, fleet }: World, commit = LAST_RELEASE.commit) {
  const release: { openHistory: typeof openHistory } = createRequire(import.meta.url)(
    sdkEntry('/history', checkOut(commit)),
  );
  return release.openHistory({ key, storage: bucket.storage(), device: 'old', clock: () => fleet.nowMs });
}

/** Begins the storage with a backup of an old release, so that today's devices write what that release reads. */
async function beginWithOldBackup(world: World, commit?: string, marks = [crypto.randomUUID()]) {
  await world.phone();
  return oldDeviceIn(world, commit).backup([{ name: 'notes', data: new Uint8Array(1) }], { marks });
}

// An app of 0.8 is not supported, but it may still run on a forgotten device, and must not delete the others' backups.
it.for(releasesSince('0.8'))(
  'a prune by $version removes no device’s last backup and no protected snapshot',
  async ({ commit }) => {
    const world = new World();
    const marks = [crypto.randomUUID()];
    await beginWithOldBackup(world, commit, marks);
    const drawer = await world.device('drawer');
    const cancelled = await world.phone({ device: 'cancelled' });
    cancelled.leaveNoRoomForFiles();
    await cancelled.restore();
    await cancelled.backups.cancelRestore();
    await cancelled.live(1);
    const phone = await world.device('phone');
    const clone = await phone.clone();
    clone.say('clone', 3000);
    await clone.live(1);
    clone.database.exec('DELETE FROM messages');
    await clone.live(1);
    phone.say('replaced', 5);
    await phone.restore(await world.device('laptop').then((laptop) => laptop.newestId()));
    await phone.live(1);
    phone.remove(phone.photos.at(-1)!);
    await phone.live(1);
    const backups = (await world.devices()).filter(({ device }) => device !== 'old');
    expect(backups).toHaveLength(5);

    const old = oldDeviceIn(world, commit);
    async function pruneAfter(waitMs: number): Promise<void> {
      world.fleet.advance(waitMs);
      marks.push(crypto.randomUUID());
      await old.backup([{ name: 'notes', data: new Uint8Array(1) }], { marks });
      await old.prune({ keep: 1, keepDays: 0, dropUnfinished: true });
    }
    await pruneAfter(HOUR_MS);
    expect((await world.find('replaced')).messages).toBe(5);
    for (const _ of [1, 2, 3]) await pruneAfter(31 * DAY_MS);
    expect((await world.devices()).slice(1)).toEqual(backups);
    expect((await world.history().check()).damage).toEqual([]);
    expect((await world.find('drawer')).photos).toBe(drawer.photos.length);
    await phone.answer('vanished-files', 'restore');
    await clone.answer('vanished-data', 'restore');
    expect([phone.photos.length, clone.count('clone')]).toEqual([4, 3000]);
  },
);

it('a restore by the last release ignores replaced data, and lets the person choose between two devices', async () => {
  const world = new World();
  const { id } = await beginWithOldBackup(world);
  const former = await world.device('former');
  const vault = { checkKey: async () => 'current' as const, earlierKeys: async () => [] };
  await openHistory({ key: world.key, vault, storage: world.bucket.storage() }).delete({ id });
  const phone = await world.phone({ device: 'phone' });
  phone.say('replaced', 1);
  await phone.restore();
  expect((await oldDeviceIn(world).open()).info.device).toBe('former');
  await phone.live(1);
  world.fleet.advance(HOUR_MS);
  await former.backups.backUp();
  await expect(oldDeviceIn(world).open()).rejects.toMatchObject({ code: 'not-allowed' });
  const rivals = (await oldDeviceIn(world).list()).filter(({ isRival }) => isRival);
  expect(rivals.map(({ device }) => device).sort()).toEqual(['former', 'phone']);
});

it('a new phone keeps an emptied file whose snapshot the last release has protected', async () => {
  const world = new World();
  const next = await world.phone({ keepDays: 1 });
  const release = checkOut(LAST_RELEASE.commit);
  const { Phone } = await import(`${release}/test/client/backups/phone.ts`);
  const { MemoryFleet } = await import(`${release}/src/client/testing/fleet.ts`);
  const fleet = {
    optionsFor: (user: string) => world.fleet.optionsFor(user),
    advance: (ms: number) => world.fleet.advance(ms),
    openBackupAccount: MemoryFleet.prototype.openBackupAccount,
  };
  const old = new Phone({ fleet, bucket: world.bucket }, { device: 'old' });
  await old.account.unlock({ key: world.key });
  for (const content of ['the only copy', '']) {
    old.write('diary.txt', content);
    await old.live(1);
  }
  await next.restore();
  await next.live(2);
  await next.answer('vanished-files', 'restore');
  expect(readFileSync(join(next.folder, 'diary.txt'), 'utf8')).toBe('the only copy');
});
