/**
 * A device with the last release shares the storage with today's devices.
 * @needs releases
 */
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { openHistory } from '../../src/client/history.ts';
import { DAY_MS, HOUR_MS, World } from '../client/backups/world.ts';
import { LAST_RELEASE } from './releases.ts';

const script = join(import.meta.dirname, '../../scripts/checkout-release');
const checkout = String(execFileSync(script, [LAST_RELEASE.commit])).trim();
const release: { openHistory: typeof openHistory } = createRequire(import.meta.url)(
  join(checkout, 'src/client/history/node/main.ts'),
);

const oldDeviceIn = ({ key, bucket, fleet }: World) =>
  release.openHistory({ key, storage: bucket.storage(), device: 'old', clock: () => fleet.nowMs });

it('a prune by the last release removes no device’s last backup and no protected snapshot', async () => {
  const world = new World();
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
  const backups = await world.devices();
  expect(backups).toHaveLength(5);

  const old = oldDeviceIn(world);
  const marks: string[] = [];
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
});

it('a restore by the last release takes the newest data, and not replaced data or an idle phone’s later backup', async () => {
  const world = new World();
  const former = await world.device('former');
  const phone = await world.phone({ device: 'phone' });
  phone.say('replaced', 1);
  await phone.restore();
  expect((await oldDeviceIn(world).open()).info.device).toBe('former');
  await phone.live(1);
  world.fleet.advance(HOUR_MS);
  await former.backups.backUp();
  expect((await oldDeviceIn(world).open()).info.device).toBe('phone');
});
