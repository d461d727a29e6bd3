/** Rule 2 of docs/spec/history.md, "Lineage": unreadable items, and those that a restore has yet to bring. */
import { describe, expect, it } from 'vitest';
import { ALL, ALONE, databaseAfter, FEWER, PHOTOS, Phone, usedPhone } from './marked.ts';
import { absent, contentOf, database, KEY, NEW_KEY, photo, photos, restored } from './site.ts';

const isDatabase = ({ name }: { name: string }): boolean => name === 'db';

describe("the parent's copy", () => {
  const unreadable = [absent(database(1)), ...PHOTOS];

  it('stands in for an unreadable item, and that of a newer snapshot does not', async () => {
    const { phone, site } = await usedPhone();
    const next = phone.successor();
    await phone.backUp([database(2), ...PHOTOS]);
    const { id } = await next.backUp(unreadable, { skipUnreadable: true });
    expect(await site.restored(id)).toEqual(contentOf(ALL));
  });

  it('is not taken if a thief may have made it, so the parent is held', async () => {
    const { phone, site, id } = await usedPhone();
    site.keys.unshift(NEW_KEY);
    const result = await phone.successor().backUp([...FEWER, absent(photo(5))], { skipUnreadable: true });
    expect(result).toMatchObject({ skipped: [{ kept: false }], held: [id] });
  });

  it.each([KEY, NEW_KEY])('stays until a restore has brought the item, and no longer (%#)', async (key) => {
    const { phone, site } = await usedPhone();
    if (key !== KEY) site.keys.unshift(key);
    const next = phone.successor();
    await restored(await next.history.open(), isDatabase);
    for (const _ of [1, 2]) {
      expect(await next.backUp([database(1)])).toMatchObject({ ...ALONE, gone: [], skipped: { length: 6 } });
      await next.prune();
    }
    expect(await restored(await next.history.open())).toEqual(contentOf(ALL));
    expect(await next.backUp(FEWER)).toMatchObject({ skipped: [], gone: [{ name: 'media/5' }] });
  });

  it('stays if the restore is cut, also through a backup of other data, until the app gives it up', async () => {
    const { phone, site } = await usedPhone();
    const next = new Phone(site);
    await expect((await next.history.open()).restore(() => Promise.reject(new Error('cut')))).rejects.toThrow(
      'cut',
    );
    await next.backUp([database(1, 'empty')]);
    next.marks = phone.marks;
    const { id, skipped } = await next.backUp(FEWER);
    expect(skipped).toMatchObject([{ name: 'media/5', kept: true }]);
    expect((await next.backUp(FEWER, { replaces: [id] })).skipped).toEqual([]);
  });

  it('stays if the restore brings the item after the app has listed its files', async () => {
    const { phone } = await usedPhone();
    await restored(await phone.history.open(), isDatabase);
    async function* items() {
      yield* FEWER;
      await restored(await phone.history.open());
    }
    const marks = [...phone.marks, crypto.randomUUID()];
    expect((await phone.history.backup(items(), { marks })).skipped).toHaveLength(1);
  });

  it('stays if the app begins a second restore from a snapshot that it has kept open', async () => {
    const { phone } = await usedPhone();
    const snapshot = await phone.history.open();
    await restored(snapshot);
    await phone.backUp();
    await restored(snapshot, isDatabase);
    phone.marks.pop();
    expect((await phone.backUp(FEWER)).skipped).toMatchObject([{ name: 'media/5', kept: true }]);
  });

  it('stays if the restored snapshot is pruned', async () => {
    const { phone, site } = await usedPhone();
    await restored(await phone.history.open(), isDatabase);
    const other = phone.successor();
    await other.backUp();
    await other.prune();
    phone.marks = other.marks;
    expect(await site.restored((await phone.backUp(FEWER)).id)).toEqual(contentOf(ALL));
  });

  it('stays if a restore begins while the app lists its files', async () => {
    const { phone } = await usedPhone();
    async function* items() {
      await restored(await phone.history.open(), isDatabase);
      yield* FEWER;
    }
    const marks = [...phone.marks, crypto.randomUUID()];
    expect((await phone.history.backup(items(), { marks })).skipped).toHaveLength(1);
  });

  it('stays if a restore has begun during the backup before', async () => {
    const { phone } = await usedPhone();
    await phone.backUp([
      databaseAfter(async () => restored(await phone.history.open(), isDatabase)),
      ...PHOTOS,
    ]);
    expect((await phone.backUp(FEWER)).skipped).toHaveLength(1);
  });

  it('stays if the restore could not read its part of the manifest', async () => {
    const phone = new Phone(undefined, { format: 2 });
    const media = photos(600, 1);
    await phone.backUp([database(300), ...media]);
    const parts = phone.site.names('packs/').at(-1)!;
    phone.site.flip(parts);
    await restored(await phone.history.open({ partial: true }));
    phone.site.flip(parts);
    expect((await phone.backUp(media)).skipped).toMatchObject([{ name: 'db', kept: true }]);
  });

  it.each(['restart', 'prune'])(
    'goes after a restore in two steps, with a backup and a %s between',
    async (event) => {
      const { phone, id } = await usedPhone();
      const isFirst = ({ name }: { name: string }): boolean => name === 'db' || name === 'media/5';
      const snapshot = await phone.history.open();
      await restored(snapshot, isFirst);
      await phone.backUp(ALL.filter(isFirst));
      if (event === 'prune') await phone.prune().then(() => phone.backUp(ALL.filter(isFirst)));
      await restored(
        event === 'prune' ? snapshot : await phone.history.open({ id }),
        (item) => !isFirst(item),
      );
      expect((await phone.backUp(FEWER)).skipped).toEqual([]);
    },
  );

  it('is held if a folder has taken its name', async () => {
    const { phone, id } = await usedPhone();
    await restored(await phone.history.open(), isDatabase);
    expect((await phone.backUp([...FEWER, { ...photo(5), name: 'media/5/a' }])).held).toEqual([id]);
  });

  it('is held if it cannot be taken for an unreadable folder', async () => {
    const phone = new Phone();
    const { id } = await phone.backUp([database(1), photo(1, 10)]);
    phone.site.keys.unshift(NEW_KEY);
    const folder = { ...absent(photo(1)), name: 'media', mayBeFolder: true };
    expect((await phone.successor().backUp([database(1), folder], { skipUnreadable: true })).held).toEqual([
      id,
    ]);
  });

  it('is held if a restore has half written the item', async () => {
    const { phone, id } = await usedPhone();
    await restored(await phone.history.open(), isDatabase);
    expect((await phone.backUp([...FEWER, { ...photo(5, 50), version: undefined }])).held).toEqual([id]);
  });
});
