/** Tests that whoever only holds a device gets nothing from the backups that the app does not already show. */
import '../fast-crypto.ts';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { agreeing, RESTORED } from './messenger.ts';
import { Phone } from './phone.ts';
import { HOUR_MS, PASSCODE, World } from './world.ts';

const MINUTE_MS = 60_000;
const UNVERIFIED = { kind: 'refused', reason: 'not-verified' };
const notAllowed = (reason: string) => ({ code: 'not-allowed', evidence: { reason } });

/** Makes a phone whose owner has deleted messages and a photo since the snapshot `earlier`, and has a laptop too. */
async function heldPhone() {
  const world = new World();
  const laptop = await world.device('laptop');
  const phone = await world.device('phone');
  phone.say('deleted', 5);
  phone.shoot('deleted', 1);
  await phone.live(1);
  const earlier = await phone.newestId();
  phone.database.exec("DELETE FROM messages WHERE tag = 'deleted'");
  await phone.backups.noteDeleted(['media/deleted-1000.jpg']);
  phone.remove('media/deleted-1000.jpg');
  await phone.live(1);
  const latest = await phone.newestId();
  const others = (await phone.backups.devices()).find(({ device }) => device === 'laptop')!.id;
  phone.isWithOwner = false;
  phone.verified.length = 0;
  return { world, phone, laptop, earlier, latest, others };
}

const dataOf = (phone: Phone) => [phone.count('deleted'), phone.count('laptop'), phone.photos];

describe('a person whom verifyPerson refuses', () => {
  it('restores no snapshot, and changes nothing by trying', async () => {
    const { phone, earlier, latest, others } = await heldPhone();
    const before = dataOf(phone);
    for (const id of [earlier, latest, others, undefined])
      expect(await phone.restore(id)).toMatchObject(UNVERIFIED);
    expect([dataOf(phone), phone.backups.state.restoring]).toEqual([before, undefined]);
    expect(phone.verified).toEqual(Array(4).fill('restore'));
    expect(await phone.live(1)).toMatchObject({ kind: 'done' });
  });

  it("opens neither an earlier snapshot nor another device's", async () => {
    const { phone, earlier, others } = await heldPhone();
    for (const id of [earlier, others])
      await expect(phone.backups.open(id)).rejects.toMatchObject(notAllowed('not-verified'));
    expect(phone.verified).toEqual(['openBackup', 'openBackup']);
  });

  it.each([
    ['a message', (phone: Phone) => phone.database.exec('DELETE FROM messages WHERE rowid = 1')],
    ['a photo', (phone: Phone) => phone.remove(phone.photos[0]!)],
  ])('opens the last snapshot only until %s of it is deleted', async (_, remove) => {
    const { world, phone, latest } = await heldPhone();
    expect((await phone.backups.open(latest)).info.id).toBe(latest);
    remove(phone);
    await expect(phone.backups.open(latest)).rejects.toMatchObject(notAllowed('not-verified'));
    world.bucket.failAfter(0, (verb) => verb === 'put');
    expect(await phone.backups.backUp()).toMatchObject({ kind: 'failed' });
    world.bucket.hook = undefined;
    await expect(phone.backups.open(latest)).rejects.toMatchObject(notAllowed('not-verified'));
  });

  it("opens nothing through the record of another account's folder", async () => {
    const { phone, latest } = await heldPhone();
    phone.userId = 'renamed';
    phone.restart();
    await phone.account.refresh();
    await expect(phone.backups.open(latest)).rejects.toMatchObject(notAllowed('not-verified'));
  });

  it('can resume the download of a database, also after another restore was refused', async () => {
    const { world, phone, earlier, others } = await heldPhone();
    phone.isWithOwner = true;
    world.bucket.failAfter(0, (verb) => verb === 'get' && phone.backups.state.restoring === 'database');
    expect(await phone.restore(earlier)).toMatchObject({ kind: 'unavailable' });
    world.bucket.hook = undefined;
    world.fleet.advance(HOUR_MS);
    phone.isWithOwner = false;
    expect(await phone.restore(others)).toMatchObject(UNVERIFIED);
    expect([(await phone.restore()).kind, phone.count('deleted')]).toEqual(['done', 5]);
  });

  it('cannot restore by answering an alert', async () => {
    const world = new World();
    const phone = await world.usedPhone();
    phone.remove(...phone.photos);
    await phone.live(1);
    phone.isWithOwner = false;
    expect(await phone.answer('vanished-files', 'restore')).toMatchObject(UNVERIFIED);
    phone.database.exec('DELETE FROM messages; VACUUM');
    await phone.live(1);
    expect(await phone.answer('vanished-data', 'restore')).toMatchObject(UNVERIFIED);
    expect([phone.count('old'), phone.photos]).toEqual([0, []]);
  });

  it('can resume the download of files, but can neither open their snapshot nor begin another restore', async () => {
    const world = new World();
    const former = await world.usedPhone(250e3);
    const [latest, earlier] = (await former.backups.list()).map(({ id }) => id);
    const phone = await world.halfRestored();
    world.fleet.advance(HOUR_MS);
    phone.isWithOwner = false;
    phone.restart();
    expect(await phone.restore(earlier)).toMatchObject(UNVERIFIED);
    await expect(phone.backups.open(latest!)).rejects.toMatchObject(notAllowed('not-verified'));
    phone.verified.length = 0;
    expect(await phone.backups.restore()).toMatchObject(RESTORED);
    expect([phone.digests, phone.verified]).toEqual([former.digests, []]);
  });

  it('gets no deleted data by any sequence of calls', async () => {
    const { world, phone, earlier, latest, others } = await heldPhone();
    const ids = [earlier, latest, others];
    const calls: ((id: string) => Promise<unknown>)[] = [
      (id) => phone.restore(id),
      (id) => phone.backups.restore({ id }),
      () => phone.restore(),
      () => agreeing((options) => phone.backups.cancelRestore(options)),
      () => phone.live(1, 'new', HOUR_MS),
      async () => phone.restart(),
      () => phone.account.unlock({ key: '07'.repeat(32) }),
      () => phone.account.checkPasscode('not the passcode'),
      () => phone.account.turnOn({ passcode: 'tiger 592816' }),
      (id) => phone.killedAfter(2, () => phone.restore(id)),
      async () => {
        for (const { kind, answers } of phone.alerts) await phone.answer(kind, answers[0]!.id);
      },
    ];
    const steps = fc.tuple(fc.constantFrom(...calls), fc.constantFrom(...ids));
    for (const [call, id] of await fc.sample(steps, { seed: 1, numRuns: 60 })) {
      await call(id);
      expect([phone.count('deleted'), phone.count('laptop')]).toEqual([0, 0]);
      expect(phone.photos.filter((name) => /deleted|laptop/.test(name))).toEqual([]);
      for (const hidden of [earlier, others]) await expect(phone.backups.open(hidden)).rejects.toThrow();
    }
    expect((await world.find('laptop')).messages).toBeGreaterThan(0);
  });
});

it.each<[string, (phone: Phone, id: string) => Promise<unknown>]>([
  ['an unlock', (phone) => phone.account.unlock({ passcode: PASSCODE })],
  ['a right answer to checkPasscode', (phone) => phone.account.checkPasscode(PASSCODE)],
  [
    'a yes from verifyPerson',
    async (phone, id) => {
      phone.isWithOwner = true;
      await phone.backups.open(id);
      phone.isWithOwner = false;
    },
  ],
])('%s serves restore and open for five minutes', async (_, prove) => {
  const { world, phone, earlier, others } = await heldPhone();
  await prove(phone, others);
  world.fleet.advance(4 * MINUTE_MS);
  expect((await phone.backups.open(others)).info.id).toBe(others);
  expect(await phone.restore(earlier)).toMatchObject({ kind: 'done' });
  expect(phone.count('deleted')).toBe(5);
  world.fleet.advance(MINUTE_MS);
  expect(await phone.restore(others)).toMatchObject(UNVERIFIED);
});

it('turning backups off and on does not serve a restore', async () => {
  const { phone, earlier } = await heldPhone();
  phone.isWithOwner = true;
  await phone.account.turnOff({ accept: ['backups'] });
  phone.hasScreenLock = false;
  phone.restart();
  expect(await phone.account.turnOn({ passcode: 'tiger 592816' })).toMatchObject({ kind: 'done' });
  expect(await phone.restore(earlier)).toMatchObject({ kind: 'refused', reason: 'needs-unlock' });
});

it.each<[string, (world: World, old: Phone) => unknown]>([
  ['the fleet is gone', ({ fleet }) => fleet.stop(1, 2, 3)],
  ['backups are off', (_, { account }) => account.turnOff({ accept: ['backups'] })],
])('a printed key restores in an app without verifyPerson, although %s', async (_, befall) => {
  const world = new World();
  const old = await world.device('old');
  const id = await old.newestId();
  await befall(world, old);
  const phone = new Phone(world);
  phone.hasScreenLock = false;
  phone.restart();
  await phone.account.unlock({ key: world.key.toUpperCase() });
  expect((await phone.backups.open(id)).info.id).toBe(id);
  expect([(await phone.restore(id)).kind, phone.count('old')]).toEqual(['done', 100]);
  world.fleet.advance(5 * MINUTE_MS);
  expect(await phone.restore(id)).toMatchObject({ reason: 'needs-unlock' });
});

it('an app without verifyPerson is asked for an unlock', async () => {
  const { phone, earlier } = await heldPhone();
  phone.hasScreenLock = false;
  phone.restart();
  expect(await phone.restore(earlier)).toMatchObject({ kind: 'refused', reason: 'needs-unlock' });
  await expect(phone.backups.open(earlier)).rejects.toMatchObject(notAllowed('needs-unlock'));
  await phone.account.unlock({ passcode: PASSCODE });
  expect((await phone.backups.open(earlier)).info.id).toBe(earlier);
  expect(await phone.restore(earlier)).toMatchObject({ kind: 'done' });
});
