/** Tests the question "which backup?". */
import '../fast-crypto.ts';
import { describe, expect, it } from 'vitest';
import { agreeing } from './messenger.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, World } from './world.ts';

const linesOf = ({ message }: { message: string }) => message.split('\n').slice(1);
const proposedTo = async (phone: Phone) =>
  /^Restore the backup of (\w+)/.exec((await phone.backups.restore()).message)?.[1];

describe('the proposal', () => {
  /** Makes a device whose app has only created its tables. */
  async function unused(world: World): Promise<Phone> {
    const phone = await world.phone({ device: 'unused' });
    phone.database.exec('CREATE VIRTUAL TABLE search USING fts5(body)');
    for (const _ of [1, 2]) {
      world.fleet.advance(DAY_MS);
      expect(await phone.backups.backUp()).toMatchObject({ kind: 'done' });
    }
    return phone;
  }

  it('passes over a backup that has been empty since its device was set up', async () => {
    const world = new World();
    await world.device('laptop');
    await unused(world);
    const fresh = await world.phone();
    expect(await proposedTo(fresh)).toBe('laptop');
    const question = await fresh.backups.restore();
    expect(question.message).not.toContain('newer data');
    expect(linesOf(question).filter((line) => line.endsWith('empty'))).toHaveLength(1);
  });

  it.each<[string, (phone: Phone) => unknown]>([
    ['a row', (phone) => phone.say('first', 1)],
    ['a row in a search index', (phone) => phone.database.exec("INSERT INTO search VALUES ('a note')")],
    ['a file', (phone) => phone.shoot('first', 1)],
    [
      'had a row',
      async (phone) => {
        await phone.live(1);
        phone.database.exec('DELETE FROM messages');
      },
    ],
  ])('takes the newest backup once that has %s', async (_, use) => {
    const world = new World();
    await world.device('laptop');
    const phone = await unused(world);
    await use(phone);
    await phone.backups.backUp();
    expect(await proposedTo(await world.phone())).toBe('unused');
  });

  it('passes over a date in the future', async () => {
    const world = new World();
    const hasty = await world.phone({ device: 'hasty' });
    hasty.clockOffsetMs = 400 * DAY_MS;
    expect(await hasty.live(1)).toMatchObject({ kind: 'done' });
    await world.device('laptop');
    expect(await proposedTo(await world.phone())).toBe('laptop');
  });
});

it('after a lost device, each device is listed once, and its earlier days stay in `list`', async () => {
  const world = new World();
  for (const name of ['laptop', 'tablet']) await (await world.device(name)).live(4);
  const fresh = await world.phone();
  await agreeing((options) => fresh.account.reportLostDevice('tiger 592816', options));
  const question = await fresh.backups.restore();
  expect(linesOf(question).map((line) => line.split(',')[0])).toEqual(['- tablet', '- laptop']);
  expect(question.message).toContain('an earlier day');
  expect([(await fresh.backups.devices()).length, (await fresh.backups.list()).length]).toEqual([2, 10]);
});

it('after a rotation, the backup from before a loss is still listed', async () => {
  const world = new World();
  const laptop = await world.usedPhone();
  const beforeLoss = await laptop.newestId();
  laptop.database.exec('DELETE FROM messages');
  await laptop.live(2);
  const fresh = await world.phone();
  await agreeing((options) => fresh.account.reportLostDevice('tiger 592816', options));
  expect((await fresh.backups.devices()).map(({ id }) => id)).toEqual([await fresh.newestId(), beforeLoss]);
});

it("two devices of one name are told apart by marking this device's backup", async () => {
  const world = new World();
  const [, own] = [await world.device('laptop'), await world.device('laptop')];
  const devices = await own.backups.devices();
  expect(devices.map(({ isThisDevice }) => isThisDevice)).toEqual([true, undefined]);
  for (const { id, isThisDevice = false } of devices)
    expect((await own.backups.deleteBackup(id)).message.includes('this device')).toBe(isThisDevice);
});

it("after a cancelled restore, the device's own earlier backup stays on offer", async () => {
  const world = new World();
  await world.device('tablet');
  const phone = await world.device('phone');
  const [own, wrong] = await phone.backups.devices();
  phone.leaveNoRoomForFiles();
  expect(await phone.restore(wrong!.id)).toMatchObject({ kind: 'unavailable' });
  phone.onWrite = undefined;
  expect((await phone.backups.cancelRestore()).message).toContain('now has the data of the backup of tablet');
  phone.options = { ...phone.options, keepDays: 1 };
  phone.restart();
  await phone.live(9);
  expect((await phone.backups.devices()).map(({ id }) => id)).toContain(own!.id);
  expect(await phone.restore(own!.id)).toMatchObject({ kind: 'done' });
  expect(phone.count('phone')).toBe(100);
});

it('that backup also stays on offer if the restore is cancelled before the replaced data is uploaded', async () => {
  const world = new World();
  await world.device('tablet');
  const phone = await world.device('phone');
  const [own, wrong] = await phone.backups.devices();
  const stop = new AbortController();
  phone.backups.subscribe(({ restoring }) => restoring === 'files' && stop.abort());
  const restore = phone.backups.restore({ id: wrong!.id, accept: ['device-data'], signal: stop.signal });
  await expect(restore).rejects.toMatchObject({ code: 'aborted' });
  await phone.backups.cancelRestore();
  expect((await phone.backups.list()).some(({ isReplaced }) => isReplaced)).toBe(false);
  await phone.live(3);
  expect((await phone.backups.devices()).map(({ id }) => id)).toContain(own!.id);
});

it('the question carries its proposal and its choices as data', async () => {
  const world = new World();
  await world.device('laptop', { appVersion: '4.0' });
  await world.device('desktop', { appVersion: '5.0' });
  const { backups } = await world.phone();
  const choices = [
    { device: 'desktop', isProposed: true },
    { device: 'laptop', appVersion: '4.0' },
  ];
  expect(await backups.restore()).toMatchObject({
    proposal: { device: 'desktop', appVersion: '5.0' },
    choices,
  });
  expect(await backups.devices()).toMatchObject(choices);
});

it('an app that synchronises its devices gets no alert about another’s backup, but still about its own', async () => {
  const world = new World();
  await world.device('laptop');
  const desktop = await world.device('desktop', { syncsDevices: true });
  expect(desktop.kinds).toEqual([]);
  desktop.close();
  desktop.remove('messages.db');
  await desktop.live(1);
  expect(desktop.alert('other-backup')).toMatchObject({ device: 'desktop' });
});

it('a device whose only rows list its migrations counts as empty', async () => {
  const phone = await new World().phone();
  phone.database.exec('CREATE TABLE __drizzle_migrations AS SELECT 1');
  await phone.backups.backUp();
  expect(await phone.backups.devices()).toMatchObject([{ isEmpty: true }]);
});
