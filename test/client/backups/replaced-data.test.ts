/** Tests what becomes of the data that a restore replaces, of a cancelled restore, and of the data at logout. */
import '../fast-crypto.ts';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { HoldfastError } from '../../../src/client/index.ts';
import { agreeing, RESTORED } from './messenger.ts';
import type { Phone } from './phone.ts';
import { DAY_MS, HOUR_MS, World } from './world.ts';

const namesIn = async (world: World) => (await world.devices()).map(({ device }) => device);
const textOf = (phone: Phone, name: string): string => String(phone.read(name));
const asideOn = (phone: Phone): string[] =>
  phone.namesIn('.holdfast-backups').filter((name) => name.startsWith('replaced'));

function makeReadOnly({ bucket }: World): void {
  bucket.hook = (verb) => {
    if (verb === 'put' || verb === 'delete') throw new HoldfastError('configuration', 'access denied');
  };
}

describe('the data that a restore replaces', () => {
  it('is saved without being listed as a device’s backup, and causes no request while the database is closed', async () => {
    const world = new World();
    const former = await world.device('former');
    const phone = await world.phone({ device: 'new' });
    phone.say('own', 1);
    world.bucket.hook = () => expect(phone.isLentClosed).toBe(false);
    expect(await phone.backups.restore({ accept: ['device-data'] })).toEqual(RESTORED);
    await former.live(1);
    expect([await namesIn(world), former.kinds, asideOn(phone)]).toEqual([['former'], [], []]);
    expect((await world.find('own')).messages).toBe(1);
  });

  it('removes the device’s own earlier backup from the list, but not another device’s backup that it had restored', async () => {
    const world = new World();
    const ids: string[] = [];
    for (const name of ['first', 'second', 'third']) ids.push(await (await world.device(name)).newestId());
    const phone = await world.device('own');
    await phone.restore(ids[0]);
    expect(await namesIn(world)).toEqual(['own', 'third', 'second']);
    const browsing = await world.phone({ device: 'new' });
    for (const id of ids.slice(1)) await browsing.restore(id);
    await browsing.live(1);
    expect(await namesIn(world)).toEqual(['new', 'own', 'second']);
  });

  it.each(['tablet', 'phone'])(
    'leaves the backup of a lost %s listed if the person restores it and then switches back',
    async (name) => {
      const world = new World();
      const tablet = await (await world.device(name)).newestId();
      const phone = await world.device('phone', { keepDays: 1 });
      const own = await phone.newestId();
      for (const id of [tablet, own]) await phone.restore(id);
      await phone.live(9, 'new', 5 * DAY_MS);
      expect([await namesIn(world), phone.kinds]).toEqual([['phone', name], []]);
    },
  );

  it('leaves a backup listed if the person restores it and then another one, even if one of its files has vanished', async () => {
    const world = new World();
    const tablet = await (await world.device('tablet')).newestId();
    const laptop = await (await world.device('laptop')).newestId();
    const phone = await world.phone({ device: 'phone' });
    await phone.restore(tablet);
    phone.remove(phone.photos[0]!);
    await phone.restore(laptop);
    await phone.live(1);
    expect([await namesIn(world), phone.kinds]).toEqual([['phone', 'tablet'], []]);
  });

  it('expires although its device never backs up again', async () => {
    const world = new World();
    const former = await world.device('former', { keepDays: 1 });
    const phone = await world.phone();
    phone.say('own', 1);
    await phone.restore();
    await former.live(8, 'new', 3.5 * DAY_MS);
    expect((await world.find('own')).messages).toBe(1);
    await former.live(2, 'new', 3 * DAY_MS);
    expect((await world.find('own')).messages).toBe(0);
  });

  it('raises an alert about files that had vanished from the device unnoticed before the restore', async () => {
    const world = new World();
    const id = await (await world.device('laptop')).newestId();
    const phone = await world.device('phone');
    const [name] = phone.photos as [string];
    phone.remove(name);
    await phone.restore(id);
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ kind: 'vanished-files', names: [name] }]);
  });

  /** Restores over a database and a file, while the storage can only be read. */
  async function unsaved(world: World): Promise<Phone> {
    const former = await world.phone();
    former.write('settings.json', 'of five years');
    await former.live(1, 'old');
    const phone = await world.phone();
    phone.say('own', 5);
    phone.write('settings.json', 'of today');
    makeReadOnly(world);
    expect(await phone.backups.restore({ accept: ['device-data'] })).toEqual(RESTORED);
    expect([phone.count('old'), textOf(phone, 'settings.json')]).toEqual([20, 'of five years']);
    world.bucket.hook = undefined;
    return phone;
  }

  it('stays on the device while the storage can only be read, until a backup has uploaded it', async () => {
    const world = new World();
    const phone = await unsaved(world);
    phone.restart();
    await phone.backups.status();
    expect(phone.alerts).toMatchObject([{ kind: 'replaced-data', isUrgent: false }]);
    expect(await agreeing((options) => phone.backups.erase(options))).toMatchObject({
      reason: 'open-alerts',
    });
    world.fleet.advance(3 * DAY_MS);
    expect(phone.alert('replaced-data').isUrgent).toBe(true);
    expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [] });
    expect([(await world.find('own')).messages, asideOn(phone)]).toEqual([5, []]);
    expect(await world.versionsOf('settings.json')).toContain('of today');
  });

  it('that does not fit into the quota makes backups partial, until the person gives it up', async () => {
    const world = new World();
    await world.device('former');
    const phone = await world.phone();
    phone.say('own', 20_000);
    world.bucket.quotaBytes = world.bucket.usedBytes + 1e6;
    expect(await phone.restore()).toEqual(RESTORED);
    expect(await phone.live(1)).toMatchObject({ kind: 'partial' });
    expect(await phone.account.signOut()).toMatchObject({ kind: 'confirm', losses: ['unsaved-data'] });
    expect(await phone.backups.answer(phone.alert('replaced-data').id, 'give-up')).toMatchObject({
      kind: 'confirm',
    });
    await phone.answer('replaced-data', 'give-up');
    expect([await phone.live(1), asideOn(phone), phone.kinds]).toMatchObject([{ kind: 'done' }, [], []]);
  });

  it.each([
    ['a file', 'settings.json', 'of today', []],
    ['the database', 'database/main', 'of five years', ['replaced-data']],
  ])('stays on the device if %s cannot be read for the upload', async (_, suffix, text, kinds) => {
    const world = new World();
    const former = await world.phone();
    former.write('settings.json', 'of five years');
    await former.live(1);
    const phone = await world.phone();
    phone.say('own', 5);
    phone.write('settings.json', 'of today');
    phone.onRead = (path) => {
      if (path === join(phone.folder, suffix) || path.endsWith(`-${suffix}`))
        throw Object.assign(new Error('bad sector'), { code: 'EIO' });
    };
    await phone.restore();
    expect(textOf(phone, 'settings.json')).toBe(text);
    expect(phone.kinds.filter((kind) => kind === 'replaced-data')).toEqual(kinds);
  });

  it('can be discarded only if the person is verified', async () => {
    const world = new World();
    const phone = await unsaved(world);
    world.fleet.advance(HOUR_MS);
    phone.isWithOwner = false;
    expect(await phone.answer('replaced-data', 'give-up')).toMatchObject({ reason: 'not-verified' });
    expect(asideOn(phone)).toHaveLength(2);
  });

  it('includes an overwritten file on a device without a database, so that restore also needs confirmation', async () => {
    const world = new World();
    const former = await world.phone();
    for (const name of ['settings.json', 'same']) former.write(name, 'of five years');
    await former.live(1);
    const [phone, other] = [await world.phone(), await world.phone()];
    other.write('same', 'of five years');
    expect(await other.backups.restore()).toEqual(RESTORED);
    phone.write('settings.json', 'just as long.');
    expect(await phone.backups.restore()).toMatchObject({ losses: ['device-data'] });
    expect(phone.backups.state.restoring).toBeUndefined();
    expect([await phone.restore(), textOf(phone, 'settings.json')]).toEqual([RESTORED, 'of five years']);
    expect(await world.versionsOf('settings.json')).toContain('just as long.');
  });

  it('includes no file that the app writes while the database is downloaded', async () => {
    const world = new World();
    const [name] = (await world.device('former')).photos as [string];
    const phone = await world.phone();
    phone.say('own', 1);
    phone.write(name, 'before');
    world.bucket.hook = () => {
      world.bucket.hook = undefined;
      phone.write(name, 'since');
    };
    expect((await phone.backups.restore({ accept: ['device-data'] })).message).toMatch(/except for 1 file/);
    expect(textOf(phone, name)).toBe('since');
  });
});

describe('a cancelled restore leaves its backup available', () => {
  it('before the database has arrived', async () => {
    const world = new World();
    await world.device('former');
    const phone = await world.phone({ device: 'new' });
    world.bucket.failAfter(1, (verb, name) => verb === 'get' && name.startsWith('packs/'));
    await phone.restore();
    world.bucket.hook = undefined;
    expect(await phone.answer('unfinished-restore', 'cancel-restore')).toMatchObject({ kind: 'done' });
    await phone.live(1);
    expect([phone.backups.state.restoring, await namesIn(world)]).toEqual([undefined, ['new', 'former']]);
  });

  it('if files are still arriving, and the missing files raise no alert here or on the next phone', async () => {
    const world = new World();
    const { digests } = await world.device('former');
    const phone = await world.phone({ device: 'new', keepDays: 1 });
    phone.leaveNoRoomForFiles();
    await phone.restore();
    await phone.live(1);
    phone.onWrite = undefined;
    await phone.backups.cancelRestore();
    await phone.live(9, 'new', 5 * DAY_MS);
    expect([phone.photos, phone.kinds, await namesIn(world)]).toEqual([[], [], ['new', 'former']]);
    const next = await world.phone();
    await next.restore();
    await next.live(1);
    expect(next.kinds).toEqual([]);
    await next.restore((await world.devices())[1]!.id);
    expect(next.digests).toEqual(digests);
  });
});

describe('signOut', () => {
  it('backs up first, including data that arrives meanwhile, and asks for confirmation if that backup fails', async () => {
    const world = new World();
    const phone = await world.device('phone');
    phone.say('unsaved', 5);
    world.bucket.failAfter(0);
    expect(await phone.account.signOut({ accept: ['keys-on-device'] })).toMatchObject({
      kind: 'confirm',
      losses: ['keys-on-device', 'unsaved-data'],
      message: expect.stringContaining('Your last backup is from'),
    });
    world.bucket.hook = (verb) => {
      if (verb === 'put' && phone.count('unsaved') === 5) phone.say('unsaved', 1);
    };
    expect(await phone.account.signOut({ accept: ['keys-on-device'] })).toMatchObject({ kind: 'done' });
    expect((await world.find('unsaved')).inNewest.messages).toBe(6);
  });

  it('asks if a restore could not bring files that only this device keeps in the storage', async () => {
    const world = new World();
    const [name] = (await world.device('former')).photos as [string];
    const phone = await world.phone();
    phone.onWrite = () => phone.write(name, 'in its place');
    await phone.restore();
    phone.onWrite = undefined;
    expect(await phone.account.signOut({ accept: ['keys-on-device'] })).toMatchObject({
      kind: 'confirm',
      message: expect.stringContaining('1 file could not be restored'),
    });
  });

  it('needs no further confirmation if it is called again', async () => {
    const phone = await new World().device('phone');
    await phone.account.signOut({ accept: ['keys-on-device'] });
    expect((await phone.account.signOut({ accept: ['keys-on-device'] })).kind).toBe('done');
  });

  it('ends a running backup, which then writes nothing into the deleted folder', async () => {
    const world = new World();
    const phone = await world.device('phone');
    phone.remove(phone.photos[0]!);
    const signedOut = Promise.withResolvers<void>();
    world.bucket.hook = async () => {
      world.bucket.hook = undefined;
      await agreeing((options) => phone.account.signOut(options));
      phone.close();
      phone.remove('');
      signedOut.resolve();
    };
    expect(await phone.live(1)).toMatchObject({ kind: 'failed' });
    await signedOut.promise;
    expect([existsSync(phone.folder), phone.backups.state]).toEqual([false, { alerts: [], isBusy: false }]);
  });
});

describe('another account’s folder', () => {
  /** Signs the phone in under another user id, with the key of the same account. */
  async function changeLogin(world: World, phone: Phone): Promise<void> {
    phone.userId = 'another';
    phone.restart();
    await phone.account.unlock({ key: world.key });
  }

  it('is neither backed up, replaced nor shown, until the person adopts it', async () => {
    const world = new World();
    const phone = await world.device('phone');
    phone.remove(phone.photos[0]!);
    await phone.live(1);
    await changeLogin(world, phone);
    const objects = [...world.bucket.objects.keys()];
    expect(await phone.live(1, 'new', HOUR_MS)).toMatchObject({
      kind: 'skipped',
      urgentAlerts: [{ kind: 'other-account' }],
    });
    expect(await phone.restore()).toMatchObject({ kind: 'refused', reason: 'other-account' });
    expect(await phone.account.signOut()).toMatchObject({ losses: ['unsaved-data'] });
    expect(await phone.backups.answer('other-account', 'adopt')).toMatchObject({ kind: 'confirm' });
    expect([...world.bucket.objects.keys()]).toEqual(objects);
    await phone.answer('other-account', 'adopt');
    expect([await phone.live(1), phone.kinds]).toMatchObject([{ kind: 'done' }, ['vanished-files']]);
  });

  it('can be used by the next account once it is empty', async () => {
    const world = new World();
    const phone = await world.device('phone');
    await changeLogin(world, phone);
    phone.remove('messages.db');
    expect(await phone.restore()).toMatchObject({ reason: 'other-account' });
    phone.remove('media');
    expect(await phone.restore()).toEqual(RESTORED);
  });

  it('is detected from the key id of its last backup if its record, from release 0.8, has no owner field', async () => {
    const world = new World();
    const phone = await world.device('phone');
    const path = join(phone.folder, '.holdfast-backups/record');
    const { owner: _, ...record } = JSON.parse(readFileSync(path, 'utf8'));
    const backUpWith = (last: object) => {
      writeFileSync(path, `${JSON.stringify({ ...record, last })}\n`);
      return phone.backups.backUp();
    };
    expect(await backUpWith(record.last)).toMatchObject({ kind: 'done' });
    expect(await backUpWith({ ...record.last, id: 'f'.repeat(67) })).toMatchObject({ kind: 'skipped' });
  });
});

it('a restore replaces a file although the data of an earlier restore is still to be uploaded', async () => {
  const world = new World();
  const phone = await world.device('phone');
  const { digests } = phone;
  const [name] = phone.photos as [string];
  const id = await phone.newestId();
  phone.write(name, 'edited');
  const stop = new AbortController();
  phone.backups.subscribe(({ restoring }) => restoring === 'files' && stop.abort());
  const first = phone.backups.restore({ id, accept: ['device-data'], signal: stop.signal });
  await expect(first).rejects.toMatchObject({ code: 'aborted' });
  await phone.restore(id);
  expect([phone.digests, await world.versionsOf(name)]).toEqual([
    digests,
    expect.arrayContaining(['edited']),
  ]);
});
