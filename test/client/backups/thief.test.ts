/** Tests that what a thief has stored under the old key misleads no device after a rotation. */
import '../fast-crypto.ts';
import { describe, expect, it } from 'vitest';
import type { BackupPolicy } from '../../../src/client/history/writer/policy.ts';
import { type BackupOptions, type Item, openHistory } from '../../../src/client/history.ts';
import { noise } from '../history/site.ts';
import type { Phone } from './phone.ts';
import { World } from './world.ts';

const namesIn = async (phone: Phone) => (await phone.backups.devices()).map(({ device }) => device);

const thiefIn = ({ key, bucket }: World) =>
  openHistory({ key, storage: bucket.storage(), device: 'phone', clock: () => 4e12 });

const marksOf = (phone: Phone): string[] =>
  phone.database
    .prepare('SELECT mark FROM holdfast_marks')
    .all()
    .map(({ mark }) => String(mark));

async function rotate(world: World, owner: Phone): Promise<void> {
  await owner.account.reportLostDevice('271828');
  world.rotateTo((await owner.account.exportKey())!);
}

/** Lets a thief with the key continue all snapshots under the owner's name, and then replaces the key. */
async function robbed(world: World, owner: Phone): Promise<void> {
  const thief = thiefIn(world);
  const data = await (await thief.open({ id: await owner.newestId() })).read('messages.db');
  const replaces = (await thief.list()).map(({ id }) => id);
  await thief.backup([{ name: 'messages.db', data }], {
    marks: [...marksOf(owner), crypto.randomUUID()],
    replaces,
  });
  await rotate(world, owner);
}

/** Stores a snapshot as `Backups` would, with the claims in `policy`. */
async function forge(
  world: World,
  options: BackupOptions,
  policy: Partial<BackupPolicy>,
  items: readonly Item[] = [],
) {
  const nothing = async () => undefined;
  const forged = {
    ...options,
    policy: {
      ...{ held: [], vanished: [], onOffer: [], awaited: [], otherDatabases: [], sweepBytes: 0 },
      ...{ isDeleted: () => true, isRewritten: () => false, onVanished: nothing, ...policy },
      ...{ databaseIn: nothing, onLoss: nothing, onMissingPacks: nothing, onPublished: nothing },
      yieldToEventLoop: nothing,
    },
  };
  await thiefIn(world).backup([{ name: 'messages.db', data: new Uint8Array(1) }, ...items], forged);
}

/**
 * Stores a snapshot with the mark of the owner's last one.
 * @param held the snapshots that it claims to protect
 */
const forgeTwin = (world: World, owner: Phone, items: readonly Item[], held: readonly string[] = []) =>
  forge(world, { marks: marksOf(owner).slice(-1) }, { held }, items);

describe('after a rotation', () => {
  it('restore warns that a thief may have made the only backup, and asks for confirmation', async () => {
    const world = new World();
    const phone = await world.device('phone');
    await phone.account.reportLostDevice('271828');
    expect(await phone.backups.restore({ accept: ['device-data'] })).toMatchObject({
      kind: 'confirm',
      message: expect.stringContaining('the thief may have made it'),
    });
  });

  it('a thief’s snapshot is not proposed for restore, and causes no other backup to be hidden or to expire', async () => {
    const world = new World();
    const laptop = await world.device('laptop');
    const last = await laptop.newestId();
    const phone = await world.device('phone', { keepDays: 1 });
    await robbed(world, phone);
    expect(await namesIn(phone)).toEqual(['phone', 'laptop']);
    await phone.live(9);
    const backups = await phone.backups.devices();
    expect(backups.map(({ earlierKey }) => earlierKey)).toEqual([false, true, true]);
    expect(backups.map(({ id }) => id)).toContain(last);
  });

  it('a thief’s snapshot that copies the latest lineage marker cannot hide another device’s backup, or let it expire', async () => {
    const world = new World();
    const laptop = await world.phone({ device: 'laptop' });
    await laptop.live(1, 'laptop');
    const last = await laptop.newestId();
    const phone = await world.device('phone', { keepDays: 1 });
    await forgeTwin(world, phone, [], [last]);
    await rotate(world, phone);
    for (const days of [1, 8]) {
      await phone.live(days);
      expect((await phone.backups.devices()).map(({ id }) => id)).toContain(last);
    }
  });

  it('a thief’s snapshot that claims to replace other devices’ backups removes none of them from the list', async () => {
    const world = new World();
    const ids = [
      await (await world.device('laptop')).newestId(),
      await (await world.device('tablet')).newestId(),
    ];
    const phone = await world.device('phone');
    await forge(world, { marks: [crypto.randomUUID()], replaces: ids }, { replacedBy: { mark: undefined } });
    await rotate(world, phone);
    await phone.live(1);
    expect(await namesIn(phone)).toEqual(['phone', 'tablet', 'laptop']);
  });

  it('a thief’s snapshot with a copied lineage marker hides no loss, and raises no false alert', async () => {
    const world = new World();
    const phone = await world.device('phone');
    await forgeTwin(world, phone, [{ name: 'planted', data: new Uint8Array(9) }]);
    await rotate(world, phone);
    const names = phone.photos.slice(1);
    phone.remove(...names);
    await phone.live(1);
    expect(phone.alerts).toMatchObject([{ kind: 'vanished-files', names }, { kind: 'check-due' }]);
  });

  it('a thief’s snapshot with a copied lineage marker cannot keep a new phone from asking about an emptied database', async () => {
    const world = new World();
    const lost = await world.device('phone');
    lost.say('old', 1000);
    await lost.live(1);
    const full = await lost.newestId();
    lost.database.exec('DELETE FROM messages');
    await lost.live(1);
    const last = await lost.newestId();
    await forgeTwin(world, lost, [], [full]);
    const phone = await world.phone();
    await rotate(world, phone);
    await phone.restore(last);
    expect((await phone.live(1)).urgentAlerts).toMatchObject([{ kind: 'vanished-data', snapshotId: full }]);
  });

  it('an interrupted restore asks again before it goes on with a snapshot of the old key', async () => {
    const world = new World();
    await world.device('phone');
    const phone = await world.phone();
    world.bucket.failAfter(0, (verb, name) => verb === 'get' && name.startsWith('packs/'));
    await phone.backups.restore();
    world.bucket.hook = undefined;
    await rotate(world, phone);
    expect(await phone.backups.restore()).toMatchObject({
      kind: 'confirm',
      message: expect.stringContaining('the thief may have made it'),
    });
    expect(await phone.restore()).toMatchObject({ kind: 'done' });
  });

  it('a restore whose snapshot is gone takes no file from a thief’s snapshot', async () => {
    const world = new World();
    const former = await world.device('former');
    const id = await former.newestId();
    const phone = await world.phone();
    phone.leaveNoRoomForFiles();
    await phone.restore();
    phone.onWrite = undefined;
    const items = former.photos.map((name) => ({ name, data: noise('forged', 5000) }));
    await thiefIn(world).backup(items, { marks: [crypto.randomUUID()] });
    world.bucket.objects.delete(`manifests/${id}`);
    await rotate(world, phone);
    await phone.backups.restore();
    expect([phone.photos, phone.kinds]).toEqual([[], ['unrestored-files']]);
  });
});
