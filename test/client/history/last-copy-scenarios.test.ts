/**
 * Tests which copy an unreadable item keeps, and when that copy is in doubt
 * (src/client/history/unmarked/README.md, "Unreadable items").
 */
import { describe, expect, it } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import { type History, type Item, openHistory } from '../../../src/client/history/index.ts';
import { day, interruptibleDevice, isKept, killed, NO_RIVAL, pages } from './scenarios.ts';
import { backUpTwiceAndPrune } from './scheduled-backups.ts';
import {
  absent,
  contentOf,
  database,
  type Given,
  NEW_KEY,
  noise,
  photo,
  photos,
  restored,
  Site,
} from './site.ts';

const COMMON = photos(10, 100);
const X = photo(20, 100);
const SKIP = { skipUnreadable: true };
const DATABASE = absent(day(0));
const MEDIA: Item = { name: 'media', mayBeFolder: true, data: killed };
/** Another phone's database, which differs in more pages than a day changes. */
const THEIRS = pages(...Array.from({ length: 12 }, (_, at) => `their page ${at}`));

const settings = (number: number): Given => ({
  name: 'settings',
  version: '1',
  fingerprint: () => String(number),
  data: noise(`settings ${number}`, 100),
});
const SETTINGS: Item = { ...absent(settings(0)), fingerprint: killed };

const named = (wanted: string) => (item: { name: string }) => item.name === wanted;

const withoutState = ({ storage, keys, vault }: Site) => openHistory({ storage, key: keys[0]!, vault });

const KINDS: [string, (number: number) => Given, Item][] = [
  ['a database', day, DATABASE],
  ['a file whose fingerprint fails', settings, SETTINGS],
];

async function expectCopies(site: Site, history: History, given: Item[], expected: Given[]): Promise<void> {
  expect(await site.restored((await history.backup(given, SKIP)).id)).toEqual(contentOf(expected));
}

async function goneBack(history: History): Promise<History> {
  const { id } = await history.backup([day(1), ...COMMON]);
  await history.backup([day(2), ...COMMON]);
  await restored(await history.open({ id }));
  return history;
}

describe('the copy that backup keeps for an unreadable item', () => {
  it.each(KINDS)(
    "is the device's own copy for %s, even after the device read a photo from a newer snapshot",
    async (_, itemOf, unreadable) => {
      const site = new Site();
      const history = site.device();
      await history.backup([itemOf(1), ...COMMON]);
      const { id } = await site.device().backup([itemOf(2), ...COMMON]);
      await (await history.open({ id })).read('media/3');
      await expectCopies(site, history, [unreadable, ...COMMON], [itemOf(1), ...COMMON]);
    },
  );

  it("is the device's own copy, even if the device's restore of media ended after that backup began", async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    const snapshot = await history.open();
    await restored(snapshot, named('db'));
    const data = () => restored(snapshot, ({ name }) => name !== 'db').then(() => day(2).data);
    await history.backup([{ ...day(2), data }]);
    await expectCopies(site, history, [DATABASE, ...COMMON], [day(2), ...COMMON]);
  });

  it('has the version that the app passes', async () => {
    const site = new Site();
    const history = site.device();
    await history.backup([settings(1), ...COMMON]);
    const next = { ...settings(2), version: '2' };
    await site.device().backup([next, ...COMMON]);
    await expectCopies(site, history, [{ ...next, fingerprint: killed }, ...COMMON], [next, ...COMMON]);
  });

  it.each(['restore', 'read'])("is the former phone's copy, after a %s of only the database", async (how) => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    const snapshot = await history.open();
    await (how === 'read' ? snapshot.read('db') : restored(snapshot, named('db')));
    await expectCopies(site, history, [day(2), MEDIA], [day(2), ...COMMON]);
  });

  it('comes from the snapshot being restored, if the restore of a photo was interrupted', async () => {
    const site = new Site();
    await site.device().backup([...COMMON, X]);
    const history = site.device();
    await expect((await history.open()).restore(killed, { only: named(X.name) })).rejects.toThrow(
      'interrupted',
    );
    await expectCopies(site, history, [MEDIA], [...COMMON, X]);
  });

  it("comes from the last snapshot, if the device's list of sources is damaged", async () => {
    const [site, state] = [new Site(), memoryTexts()];
    const history = site.device({ state });
    await history.backup([day(1), ...COMMON]);
    await state.setItem('holdfast.history.main.activity', 'damaged');
    await expectCopies(site, history, [DATABASE, MEDIA], [day(1), ...COMMON]);
  });

  it('never comes from an interrupted backup under an earlier key, whose record a thief may have replaced', async () => {
    const [site, state] = [new Site(), memoryTexts()];
    const { history, interruptBackup } = interruptibleDevice(site, true, state);
    await history.backup([day(1), ...COMMON]);
    await interruptBackup([day(2), ...COMMON]);
    site.keys.unshift(NEW_KEY);
    await expectCopies(site, site.device({ state }), [DATABASE, ...COMMON], [day(1), ...COMMON]);
  });

  it('never comes from a snapshot under an earlier key, on a device without saved state', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    site.keys.unshift(NEW_KEY);
    await expectCopies(site, withoutState(site), [DATABASE, ...COMMON], COMMON);
  });

  it("is not matched by version to a copy under an earlier key, if only the item's fingerprint is unreadable", async () => {
    const site = new Site();
    await site.device().backup([settings(1), ...COMMON]);
    site.keys.unshift(NEW_KEY);
    const history = site.device();
    await restored(await history.open());
    await expectCopies(site, history, [{ ...settings(2), fingerprint: killed }], [settings(2)]);
  });

  it('does not exist if the device has never had or requested the item', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    await (await history.open()).read('media/3');
    await expectCopies(site, history, [DATABASE, ...COMMON], COMMON);
  });

  it.each([
    ['exists for a photo that was read', false, 'media/0', true],
    ['does not exist for its neighbour under an earlier key', true, 'media/1', false],
  ])('%s, if a part of the manifest is damaged', async (_, rotates, name, kept) => {
    const site = new Site();
    await site.device({ format: 2 }).backup([database(300), ...photos(600, 10)]);
    if (rotates) site.keys.unshift(NEW_KEY);
    const history = site.device({ format: 2 });
    await (await history.open()).read('media/0');
    site.flip(site.names('packs/').at(-1)!);
    expect((await history.backup([{ name, data: killed }], SKIP)).skipped).toMatchObject([{ kept }]);
  });
});

describe.each([1, 2])('after %i backups with unreadable items, prune keeps', (rounds) => {
  async function afterBackups(history: History, unreadable: Item[], next: Given[]) {
    for (let round = 0; round < rounds; round++) await history.backup(unreadable, SKIP);
    return backUpTwiceAndPrune(history, next);
  }

  it.each(KINDS)(
    'the later state of %s, if the device restored an older snapshot',
    async (_, itemOf, unreadable) => {
      const site = new Site();
      const history = site.device();
      const { id } = await history.backup([itemOf(1), ...COMMON]);
      await history.backup([itemOf(2), ...COMMON]);
      await restored(await history.open({ id }));
      const outcome = await afterBackups(history, [unreadable, ...COMMON], [itemOf(3), ...COMMON]);
      expect(outcome).toMatchObject({ isDefault: true, rivals: 1 });
      expect(await isKept(site, itemOf(2))).toBe(true);
    },
  );

  it.each([false, true])(
    'a photo that the restored older snapshot lacks (the first backup is interrupted: %s)',
    async (isInterrupted) => {
      const site = new Site();
      const { history, interruptBackup } = interruptibleDevice(site);
      const { id } = await history.backup(COMMON);
      await history.backup([...COMMON, X]);
      await restored(await history.open({ id }));
      if (isInterrupted) await interruptBackup([MEDIA], SKIP);
      for (let round = Number(isInterrupted); round < rounds; round++) await history.backup([MEDIA], SKIP);
      await backUpTwiceAndPrune(history, COMMON);
      expect(await isKept(site, X)).toBe(true);
    },
  );

  it.each([THEIRS, X])("another phone's $name that the app has only displayed", async (shown) => {
    const site = new Site();
    const history = site.device();
    const mine = shown === X ? COMMON : [day(1), ...COMMON];
    await history.backup(mine);
    const { id } = await site.device().backup([shown, ...COMMON]);
    await (await history.open({ id })).read(shown.name);
    await afterBackups(history, [DATABASE, MEDIA].slice(Number(shown === X)), mine);
    expect(await isKept(site, shown)).toBe(true);
  });

  it('the later database, if the older snapshot that the device restored was pruned', async () => {
    const site = new Site();
    const history = await goneBack(site.device());
    await history.prune({ keep: 1 });
    await afterBackups(history, [DATABASE, ...COMMON], [day(3), ...COMMON]);
    expect(await isKept(site, day(2))).toBe(true);
  });

  it("another phone's database that was only displayed, if the device's own snapshot was pruned", async () => {
    const site = new Site();
    const [history, other] = [site.device(), site.device()];
    await history.backup([day(1), ...COMMON]);
    await restored(await other.open());
    await other.backup([day(2), ...COMMON]);
    await other.prune({ keep: 1 });
    await (await history.open()).read('db');
    await afterBackups(history, [DATABASE, ...COMMON], [day(3), ...COMMON]);
    expect(await isKept(site, day(2))).toBe(true);
  });

  it.each(['snapshots', 'manifests'])(
    'the later database, if the newest object in %s is damaged',
    async (folder) => {
      const site = new Site();
      const history = await goneBack(site.device());
      // The database then has another position than in the snapshots before.
      await history.backup([...COMMON, DATABASE], SKIP);
      for (let round = 1; round < rounds; round++) await history.backup([DATABASE, ...COMMON], SKIP);
      const ids = site
        .names('snapshots/')
        .map((name) => name.slice('snapshots/'.length))
        .sort();
      site.flip(`${folder}/${ids.at(-1)}`, 50);
      for (const round of [3, 4]) await history.backup([day(round), ...COMMON]);
      await history.prune({ keep: 1 });
      expect(await site.restored(ids.at(-2))).toEqual(contentOf([day(2), ...COMMON]));
    },
  );

  it("another phone's file of the same name and version", async () => {
    const site = new Site();
    const history = site.device();
    await history.backup(COMMON);
    await site.device().backup([settings(1), ...COMMON]);
    await afterBackups(history, [SETTINGS, ...COMMON], [settings(2), ...COMMON]);
    expect(await isKept(site, settings(1))).toBe(true);
  });

  it("another phone's database, even if the backups ran without saved device state", async () => {
    const site = new Site();
    await site.device().backup([THEIRS, ...COMMON]);
    await afterBackups(withoutState(site), [DATABASE, ...COMMON], [day(3), ...COMMON]);
    expect(await isKept(site, THEIRS)).toBe(true);
  });
});

describe('skipping unreadable items creates no conflicting snapshot', () => {
  it.each([false, true])('on a new phone (after a rotation: %s)', async (rotates) => {
    const site = new Site();
    await site.device().backup([day(1), settings(1), ...COMMON]);
    if (rotates) site.keys.unshift(NEW_KEY);
    const history = site.device();
    await restored(await history.open());
    await expectCopies(site, history, [DATABASE, SETTINGS, MEDIA], [day(1), settings(1), ...COMMON]);
    expect(await backUpTwiceAndPrune(history, [day(2), settings(1), ...COMMON.slice(1)])).toMatchObject(
      NO_RIVAL,
    );
  });

  it('on a new phone that has fetched a photo during its first backup', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    const snapshot = await history.open();
    await restored(snapshot, ({ name }) => name !== 'media/3');
    const data = () => snapshot.read('media/3').then(() => day(2).data);
    await history.backup([{ ...day(2), data }, ...COMMON]);
    await expectCopies(site, history, [DATABASE, ...COMMON], [day(2), ...COMMON]);
    expect(await backUpTwiceAndPrune(history, [day(3), ...COMMON])).toMatchObject(NO_RIVAL);
  });

  it('on a new phone that has fetched its database with read()', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    await (await history.open()).read('db');
    await history.backup([DATABASE, ...COMMON], SKIP);
    expect(await backUpTwiceAndPrune(history, [day(2), ...COMMON])).toMatchObject(NO_RIVAL);
  });

  it.each([false, true])(
    'on a new phone without media, whose backups are interrupted (the record arrives: %s)',
    async (arrives) => {
      const site = new Site();
      await site.device().backup([day(1), ...COMMON]);
      const { history, interruptBackup } = interruptibleDevice(site, arrives);
      await restored(await history.open(), named('db'));
      for (const round of [2, 3]) {
        for (let tries = 0; tries < 9; tries++) await interruptBackup([day(round), MEDIA], SKIP);
        await expectCopies(site, history, [day(round), MEDIA], [day(round), ...COMMON]);
      }
      expect(await backUpTwiceAndPrune(history, [day(4), ...COMMON])).toMatchObject(NO_RIVAL);
    },
  );

  it('if the person deletes a photo after its delayed restore', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    await restored(await history.open(), named('db'));
    await history.backup([day(2), MEDIA], SKIP);
    await (await history.open()).read('media/0');
    expect(await backUpTwiceAndPrune(history, [day(2), ...COMMON.slice(1)])).toMatchObject(NO_RIVAL);
  });

  it('if the person deletes a late-restored photo after a backup has read it, while a memory card was out', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON, X]);
    const history = site.device();
    await restored(await history.open(), ({ name }) => name !== X.name);
    await history.backup([day(1), MEDIA], SKIP);
    expect((await history.backup([day(1), X])).isDefault).toBe(false);
    expect(await backUpTwiceAndPrune(history, [day(1), ...COMMON])).toMatchObject(NO_RIVAL);
  });

  it("if the app once read a photo from a tablet's snapshot", async () => {
    const site = new Site();
    const history = site.device();
    await history.backup([day(1), ...COMMON]);
    const tablet = await site.device().backup([database(5, 'tablet'), ...COMMON]);
    await (await history.open({ id: tablet.id })).read('media/3');
    const { id } = await history.backup([day(2), ...COMMON]);
    await restored(await history.open({ id }), named('media/4'));
    await history.backup([DATABASE, ...COMMON], SKIP);
    expect((await history.backup([day(3), ...COMMON])).rivals).toMatchObject([{ id: tablet.id }]);
  });

  it('after a failed open()', async () => {
    const history = new Site().device();
    await history.backup([day(1), ...COMMON]);
    await expect(history.open({ signal: AbortSignal.abort() })).rejects.toThrow();
    await history.backup([DATABASE, ...COMMON], SKIP);
    expect(await backUpTwiceAndPrune(history, [day(2), ...COMMON])).toMatchObject(NO_RIVAL);
  });

  it('on a new phone without media, if it fails to fetch a photo from a pruned snapshot', async () => {
    const site = new Site();
    await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    const snapshot = await history.open();
    await restored(snapshot, named('db'));
    await history.backup([day(2), MEDIA], SKIP);
    await history.prune({ keep: 1 });
    await expect(snapshot.restore(killed, { only: named('media/3') })).rejects.toThrow();
    expect((await history.backup([day(3), MEDIA], SKIP)).rivals).toEqual([]);
  });

  it("other than the former phone's, on a new phone that lists only the photos that it has fetched", async () => {
    const site = new Site();
    const { id } = await site.device().backup([day(1), ...COMMON]);
    const history = site.device();
    await restored(await history.open(), named('db'));
    await history.backup([day(2)]);
    await restored(await history.open({ id }), named('media/0'));
    await history.backup([DATABASE, COMMON[0]!], SKIP);
    expect((await history.backup([day(3), COMMON[0]!])).rivals).toMatchObject([{ id }]);
  });

  it('if a restore has fetched one photo from a snapshot that lacks another photo', async () => {
    const history = new Site().device();
    const { id } = await history.backup(COMMON);
    await history.backup([...COMMON, X]);
    await restored(await history.open({ id }), named('media/3'));
    await history.backup([MEDIA], SKIP);
    expect(await backUpTwiceAndPrune(history, COMMON)).toMatchObject(NO_RIVAL);
  });
});

it('prune keeps the later database after a rollback, through many interrupted backups that cannot read it', async () => {
  const site = new Site();
  const { history, interruptBackup } = interruptibleDevice(site, false);
  await goneBack(history);
  for (let tries = 0; tries < 9; tries++) await interruptBackup([DATABASE, ...COMMON], SKIP);
  await backUpTwiceAndPrune(history, [day(3), ...COMMON]);
  expect(await isKept(site, day(2))).toBe(true);
});
