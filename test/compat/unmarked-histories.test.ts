/**
 * Today's SDK continues histories without marks, which releases 0.5 and 0.6 write here.
 * @needs releases
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { memoryTexts } from '../../src/client/vault/device-state/versioned-json.ts';
import { agreeing } from '../client/backups/messenger.ts';
import { World } from '../client/backups/world.ts';
import type { openMarking } from '../client/history/site.ts';
import { absent, contentOf, database, KEY, photo, photos, restored, Site } from '../client/history/site.ts';
import { runs } from '../sweep.ts';
import { commitOf } from './releases.ts';

const PHOTOS = photos(6, 9000);
const ALL = [database(8), ...PHOTOS];

describe.each(['0.5', '0.6'])('a history of release %s', (version) => {
  const script = join(import.meta.dirname, '../../scripts/checkout-release');
  const checkout = String(execFileSync(script, [commitOf(version)])).trim();
  const release: { openHistory: typeof openMarking } = createRequire(import.meta.url)(
    join(checkout, 'src/client/history/node/main.ts'),
  );

  function phoneOf(site: Site) {
    const state = memoryTexts();
    return {
      old: release.openHistory({ storage: site.storage, key: KEY, state }),
      updated: site.device({ state }),
    };
  }

  async function usedPhone() {
    const site = new Site();
    const phone = phoneOf(site);
    return { site, ...phone, id: (await phone.old.backup(ALL)).id };
  }

  it('continues without uploading its data again, and keeps its last snapshot until the app names it in "replaces"', async () => {
    const { site, old, updated } = await usedPhone();
    const large = photo(9, 900_000);
    const { id } = await old.backup([...ALL, large]);
    const items = [database(9), ...PHOTOS.slice(1), absent(large)];
    const made = await updated.backup(items);
    expect(made.uploadedBytes).toBeLessThan(150_000);
    await updated.prune({ keep: 1 });
    expect(await site.restored(id)).toEqual(contentOf([...ALL, large]));

    const last = await updated.backup(items, { replaces: made.rivals.map((rival) => rival.id) });
    await updated.prune({ keep: 1 });
    expect(await updated.list()).toMatchObject([{ id: last.id }]);
  });

  it.each([5, 2500])(
    'is what a new phone restores, not the %i messages that another phone discarded when it restored that history',
    async (count) => {
      const world = new World();
      const first = await world.phone();
      first.say('old', 3000);
      first.close();
      const item = { name: 'messages.db', data: new Uint8Array(readFileSync(first.path)), inPlace: true };
      const old = release.openHistory({
        storage: world.bucket.storage(),
        key: world.key,
        state: memoryTexts(),
        clock: () => world.fleet.nowMs,
      });
      const { id } = await old.backup([item]);
      const second = await world.phone();
      second.say('discarded', count);
      await agreeing((options) => second.backups.restore({ id, ...options }));
      await second.live(2, 'new');
      const third = await world.phone();
      await third.restore();
      expect(['old', 'new', 'discarded'].map((tag) => third.count(tag))).toEqual([
        3000,
        second.count('new'),
        0,
      ]);
    },
  );

  it('supplies the last copy of an unreadable item to the updated phone’s backup', async () => {
    const { site, updated } = await usedPhone();
    const { id, skipped } = await updated.backup([absent(database(9)), ...PHOTOS], { skipUnreadable: true });
    expect(skipped).toMatchObject([{ name: 'db', kept: true }]);
    expect(await site.restored(id)).toEqual(contentOf(ALL));
  });

  it('supplies the items that a new phone has not restored yet to that phone’s backup', async () => {
    const { site } = await usedPhone();
    const phone = site.device();
    await (await phone.open()).read('db');
    const { id } = await phone.backup([database(9)], { restoring: true });
    expect(await site.restored(id)).toEqual(contentOf([database(9), ...PHOTOS]));
  });

  it('keeps every snapshot that has no descendant, whatever updated phones restore, back up and prune', () => {
    const data = fc.record({ phone: fc.nat(2), pages: fc.nat(9), photos: fc.subarray(PHOTOS) });
    const step = fc.tuple(data, fc.option(fc.nat()), fc.boolean());
    const steps = [
      fc.array(data, { minLength: 1, maxLength: 14 }),
      fc.array(step, { minLength: 3 }),
    ] as const;
    const property = fc.property(...steps, async (before, after) => {
      const site = new Site();
      const phones = [0, 1, 2].map(() => phoneOf(site));
      const contents = new Map<string, object>();
      for (const { phone, pages, photos } of before) {
        const items = [database(pages), ...photos];
        contents.set((await phones[phone]!.old.backup(items)).id, contentOf(items));
      }
      const listed = await site.device().list();
      const heads = listed.filter(({ isDefault, isRival }) => isDefault || isRival);
      if (version === '0.5') expect(heads).toEqual(listed);
      for (const [{ phone, pages, photos }, source, restoring] of after) {
        const { updated } = phones[phone]!;
        if (source !== null) await restored(await updated.open({ id: heads[source % heads.length]!.id }));
        await updated.backup([database(pages), ...photos], { restoring });
        await updated.prune({ keep: 1, dropUnfinished: true });
      }
      for (const { id } of heads) expect(await site.restored(id)).toEqual(contents.get(id));
    });
    return fc.assert(property, { numRuns: runs(8, 200) });
  });
});
