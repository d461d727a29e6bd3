/** Tests that no device shortens another device's backups, unless a question has named that device. */
import '../fast-crypto.ts';
import { expect, it } from 'vitest';
import { openHistory } from '../../../src/client/platforms/node/history/main.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

async function daysOf(phone: Phone, name: string): Promise<number> {
  const snapshots = (await phone.backups.list()).filter(({ device }) => device === name);
  return new Set(snapshots.map(({ timeMs }) => Math.floor(timeMs! / DAY_MS))).size;
}

async function restored(world: World, device: string, keepDays: number): Promise<Phone> {
  const phone = await world.phone({ device, keepDays });
  expect(await phone.restore()).toMatchObject({ kind: 'done' });
  return phone;
}

it("a sleeping device keeps its days, whatever another device's `keepDays` and clock", async () => {
  const world = new World();
  await (await world.device('desktop', { keepDays: 8 })).live(9);
  const phone = await world.device('phone', { keepDays: 2 });
  for (let jumps = 0; jumps < 12; jumps += 1) {
    phone.clockOffsetMs = (jumps % 2) * 50 * DAY_MS;
    await phone.live(1, 'new', HOUR_MS);
  }
  expect(await daysOf(phone, 'desktop')).toBe(8);
});

it('a device in use keeps its days from before another was restored from it', async () => {
  const world = new World();
  const desktop = await world.device('desktop', { keepDays: 6 });
  await desktop.live(4);
  const phone = await restored(world, 'phone', 6);
  await desktop.live(1);
  await phone.live(10);
  expect(await daysOf(phone, 'desktop')).toBe(6);
});

it("the days of a replaced device expire by its own `keepDays`, counted in its successor's line", async () => {
  const world = new World();
  await (await world.device('old', { keepDays: 12 })).live(3);
  const phone = await restored(world, 'new', 2);
  await phone.live(8);
  expect(await daysOf(phone, 'old')).toBe(4);
  await phone.live(2);
  expect(await daysOf(phone, 'old')).toBe(2);
  // The restore has pinned the last one for 30 days.
  await phone.live(21);
  expect(await daysOf(phone, 'old')).toBe(0);
});

it('a lower `keepDays` applies to the earlier snapshots of its own device', async () => {
  const phone = await new World().device('phone', { keepDays: Number.POSITIVE_INFINITY });
  await phone.live(10);
  phone.options = { ...phone.options, keepDays: 8 };
  phone.restart();
  await phone.live(1);
  expect(await daysOf(phone, 'phone')).toBe(8);
});

it('`erase` names the device that this one was restored from, before it deletes its snapshots', async () => {
  const world = new World();
  await world.device('laptop');
  const phone = await restored(world, 'phone', 30);
  for (const _ of ['before its first backup', 'after it']) {
    const question = await phone.backups.erase({ accept: ['backed-up-data'] });
    expect(question).toMatchObject({ kind: 'confirm', message: expect.stringContaining('laptop') });
    expect(await daysOf(phone, 'laptop')).toBe(1);
    await phone.live(1);
  }
  expect(await phone.backups.erase({ accept: ['backed-up-data', 'other-device-backups'] })).toMatchObject({
    kind: 'done',
  });
  expect(await daysOf(phone, 'laptop')).toBe(0);
  expect(await phone.backups.erase({ accept: ['backed-up-data'] })).toMatchObject({ kind: 'done' });
});

it('a device that records no `keepDays`, as with release 0.9, keeps all days that its own prunes have left', async () => {
  const world = new World();
  const phone = await world.device('phone', { keepDays: 2 });
  const clock = () => world.fleet.nowMs;
  const history = openHistory({ key: world.key, storage: world.bucket.storage(), device: 'old', clock });
  const marks: string[] = [];
  for (let day = 0; day < 34; day += 1) {
    world.fleet.advance(DAY_MS);
    marks.push(`the mark of day ${1000 + day}`);
    await history.backup([{ name: 'note', data: Buffer.from('hello') }], { marks });
  }
  await phone.live(8, 'new', HOUR_MS);
  expect(await daysOf(phone, 'old')).toBe(34);
});
