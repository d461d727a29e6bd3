/** Tests `Backups` through the app's handler, with its quota, against a real S3 server. */
import '../fast-crypto.ts';
import { expect, it } from 'vitest';
import { startStore, storeInstalled } from '../../backup/s3/object-store.ts';
import { handlerFor, meteredStorage } from '../history/metered.ts';
import { agreeing } from './messenger.ts';
import { World } from './world.ts';

it.runIf(storeInstalled).each([8e6, 30e6])(
  'a quota of %d bytes holds the messages of every day, although a larger video does not fit',
  async (quotaBytes) => {
    await using store = await startStore();
    const handler = await handlerFor(store, 'histories', quotaBytes);
    const world = new World();
    const [old, phone] = [await world.phone(), await world.phone()];
    for (const device of [old, phone]) {
      device.options = { remote: meteredStorage(handler, 'dana').storage };
      device.restart();
    }
    old.say('old', 3000);
    old.shoot('old', 20);
    const video = old.shoot('video', 1, 1.3 * quotaBytes);
    for (let day = 0; day < 3; day += 1)
      expect(await old.live(1), `day ${day}`).toMatchObject({ kind: 'partial' });
    expect(old.alerts).toMatchObject([{ kind: 'storage-full', names: video }]);
    old.remove(...video);
    expect(await agreeing((options) => old.backups.erase(options))).toMatchObject({ kind: 'done' });

    expect(await phone.restore()).toMatchObject({ kind: 'done' });
    expect([phone.count('new'), phone.digests]).toEqual([60, old.digests]);
  },
);
