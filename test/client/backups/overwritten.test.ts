/** Tests that a backup notices stored objects that somebody with the login has overwritten. */
import '../fast-crypto.ts';
import { expect, it } from 'vitest';
import type { HistoryStorage } from '../../../src/client/history.ts';
import { RESTORED } from './messenger.ts';
import { World } from './world.ts';

/** Makes a storage that lists when each object was written, as S3 does. */
function withDates({ bucket }: World) {
  const written = new Map<string, number>();
  const inner = bucket.storage();
  let nowMs = 0;
  const remote: HistoryStorage = {
    ...inner,
    put: (name, ...rest) => inner.put(name, ...rest).then(() => void written.set(name, ++nowMs)),
    list: async (...args) =>
      (await inner.list(...args)).map((object) => ({ ...object, modifiedMs: written.get(object.name) })),
  };
  function overwritePhotos(): void {
    const packs = bucket.namesIn('packs').filter((pack) => bucket.objects.get(pack)!.length > 100e3);
    expect(packs).not.toEqual([]);
    for (const name of packs) {
      bucket.corrupt(name);
      written.set(name, ++nowMs);
    }
  }
  return { remote, overwritePhotos };
}

async function backedUp() {
  const world = new World();
  const { remote, overwritePhotos } = withDates(world);
  const phone = await world.phone({ remote });
  phone.shoot('old', 2, 400e3);
  await phone.live(1);
  async function expectRestorable(): Promise<void> {
    const next = await world.phone({ remote });
    expect(await next.restore()).toEqual(RESTORED);
    expect(next.digests).toEqual(phone.digests);
  }
  return { world, phone, overwritePhotos, expectRestorable };
}

it('the next backup uploads the files of an overwritten pack again, and raises an alert', async () => {
  const { phone, overwritePhotos, expectRestorable } = await backedUp();
  overwritePhotos();
  expect(await phone.live(1)).toMatchObject({ kind: 'done', urgentAlerts: [{ kind: 'damaged-backups' }] });
  await expectRestorable();
});

it('so does the backup before a logout, on a device that has saved no listing', async () => {
  const { phone, overwritePhotos, expectRestorable } = await backedUp();
  phone.remove('.holdfast-backups/listing');
  overwritePhotos();
  expect(await phone.account.signOut({ accept: ['keys-on-device'] })).toMatchObject({ kind: 'done' });
  await expectRestorable();
});

it('a backup does not count until the check has ended, and the next one checks again', async () => {
  const { world, phone, overwritePhotos, expectRestorable } = await backedUp();
  overwritePhotos();
  world.bucket.failAfter(0, (verb, name) => verb === 'get' && world.bucket.objects.get(name)!.length > 100e3);
  expect(await phone.live(1)).toMatchObject({ kind: 'failed' });
  world.bucket.hook = undefined;
  expect(await phone.live(1)).toMatchObject({ kind: 'done' });
  await expectRestorable();
});

it('downloads no pack that has not changed', async () => {
  const { world, phone } = await backedUp();
  await phone.live(2);
  expect(world.bucket.downloadedBytes).toBeLessThan(400e3);
});
