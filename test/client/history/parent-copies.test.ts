/**
 * Tests rule 2 of docs/spec/history.md, "Lineage": unreadable items, and those that a restore has yet to
 * bring.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runs } from '../../sweep.ts';
import { ALL, ALONE, FEWER, PHOTOS, Phone, usedPhone } from './marked.ts';
import { absent, contentOf, database, digestOf, KEY, NEW_KEY, photo, restored } from './site.ts';

const RESTORING = { restoring: true };

describe("the parent snapshot's copy of an item", () => {
  const unreadable = [absent(database(1)), ...PHOTOS];

  it("is used for an unreadable item, instead of a newer snapshot's copy", async () => {
    const { phone, site } = await usedPhone();
    const next = phone.successor();
    await phone.backUp([database(2), ...PHOTOS]);
    const { id } = await next.backUp(unreadable, { skipUnreadable: true });
    expect(await site.restored(id)).toEqual(contentOf(ALL));
  });

  it('is not reused after a key rotation, because a thief may have made it, so the parent is protected from pruning instead', async () => {
    const { phone, site, id } = await usedPhone();
    site.keys.unshift(NEW_KEY);
    const result = await phone.successor().backUp([...FEWER, absent(photo(5))], { skipUnreadable: true });
    expect(result).toMatchObject({ skipped: [{ kept: false }], held: [id] });
  });

  it.each([KEY, NEW_KEY])('is kept only while the app passes "restoring" (%#)', async (key) => {
    const { phone, site } = await usedPhone();
    if (key !== KEY) site.keys.unshift(key);
    const next = phone.successor();
    for (const _ of [1, 2]) {
      const result = await next.backUp([database(1)], RESTORING);
      expect(result).toMatchObject({ ...ALONE, gone: [], skipped: { length: 6 } });
      await next.prune();
    }
    expect(await restored(await next.history.open())).toEqual(contentOf(ALL));
    expect(await next.backUp(FEWER)).toMatchObject({ skipped: [], gone: [{ name: 'media/5' }] });
  });

  it('is kept during an unfinished restore, whichever items have arrived, even across device transfers and rotations', () => {
    const step = fc.record({
      brought: fc.subarray(PHOTOS),
      event: fc.constantFrom('transfer', 'rotation', 'backup of other data', 'none'),
    });
    const invariant = fc.property(fc.array(step, { minLength: 1, maxLength: 4 }), async (steps) => {
      let { phone, site } = await usedPhone();
      for (const { brought, event } of steps) {
        if (event === 'transfer') phone = phone.successor();
        if (event === 'rotation') site.keys.unshift(digestOf(site.keys[0]!));
        if (event === 'backup of other data') await new Phone(site, phone.options).backUp([], RESTORING);
        const { id, skipped } = await phone.backUp([database(1), ...brought], RESTORING);
        expect(skipped).toHaveLength(PHOTOS.length - brought.length);
        await phone.prune();
        expect(await site.restored(id)).toEqual(contentOf(ALL));
      }
    });
    return fc.assert(invariant, { numRuns: runs(10, 300) });
  });

  it('comes from the nearest intact ancestor if the parent is damaged', async () => {
    const { phone, site } = await usedPhone();
    site.flip(`manifests/${(await phone.backUp()).id}`);
    expect(await site.restored((await phone.backUp(FEWER, RESTORING)).id)).toEqual(contentOf(ALL));
  });

  it('cannot be kept with a "restoring" option that is not a boolean: backup throws', async () => {
    const phone = new Phone();
    await expect(phone.backUp(ALL, { restoring: Promise.resolve(false) as never })).rejects.toThrow(
      'true or false',
    );
  });

  it('cannot be carried over if a folder has taken its name, so the parent is protected from pruning', async () => {
    const { phone, id } = await usedPhone();
    expect((await phone.backUp([...FEWER, { ...photo(5), name: 'media/5/a' }], RESTORING)).held).toEqual([
      id,
    ]);
  });

  it('cannot be carried over for an unreadable folder after a key rotation, so the parent is protected from pruning', async () => {
    const phone = new Phone();
    const { id } = await phone.backUp([database(1), photo(1, 10)]);
    phone.site.keys.unshift(NEW_KEY);
    const folder = { ...absent(photo(1)), name: 'media', mayBeFolder: true };
    expect((await phone.successor().backUp([database(1), folder], { skipUnreadable: true })).held).toEqual([
      id,
    ]);
  });

  it('is not carried over if a restore has half written the item, so the parent is protected from pruning', async () => {
    const { phone, id } = await usedPhone();
    expect((await phone.backUp([...FEWER, { ...photo(5, 50), version: undefined }], RESTORING)).held).toEqual(
      [id],
    );
  });
});

it.each([false, true])(
  "backup reports a protected snapshot that a former phone's backup descends from (pruned: %s)",
  async (prunes) => {
    const { phone: former, id } = await usedPhone();
    const phone = former.successor();
    const rival = await former.backUp();
    const items = ALL.slice(0, 2);
    expect(await phone.backUp(items)).toMatchObject({ held: [id], rivals: [{ id: rival.id }] });
    if (prunes) expect(await former.prune()).toContain(id);
    expect((await phone.backUp(items)).held).toEqual([id]);
    // The former phone's later snapshot remains a separate conflict.
    expect(await phone.backUp(items, { replaces: [id] })).toMatchObject({
      held: [],
      rivals: [{ id: rival.id }],
    });
  },
);

it('a data loss is still reported if a former phone has already pruned the snapshot from before the loss', async () => {
  const { phone: former, id } = await usedPhone();
  const phone = former.successor();
  const rival = await former.backUp();
  expect(await former.prune()).not.toContain(id);
  const items = ALL.slice(0, 2);
  expect(await phone.backUp(items)).toMatchObject({ rivals: [{ id: rival.id }] });
  expect(await phone.prune()).toContain(rival.id);
});
