/**
 * An app may fetch another snapshot's items only to show or export them
 * (src/client/history/unmarked/README.md, "Lineage"). The invariant: if most of the newly fetched items are
 * missing from the device's backup, later prunes keep them all.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import { restoreToFolder } from '../../../src/client/history/node/index.ts';
import { newFolder } from './samples.ts';
import { killed } from './scenarios.ts';
import { backUpTwiceAndPrune } from './scheduled-backups.ts';
import { database, noise, photo, photos, restored, Site } from './site.ts';

const COMMON = photos(10, 100);
const ONLY_THEIRS = [20, 21, 22].map((seed) => photo(seed, 100));
const namesOf = (items: readonly { name: string }[]) => items.map(({ name }) => name);

/** Returns a phone, and another device's snapshot that has more items than the phone. */
async function phoneWithRival(hasBackedUp: boolean) {
  const site = new Site();
  const { id } = await site.device().backup([...COMMON, ...ONLY_THEIRS]);
  const history = site.device({ state: memoryTexts() });
  if (hasBackedUp) await history.backup(COMMON);
  return { history, theirs: await history.open({ id }) };
}

it('prune keeps the items of a conflicting snapshot that was restored into another folder', async () => {
  const { history, theirs } = await phoneWithRival(true);
  expect((await restoreToFolder(theirs, newFolder())).failed).toEqual([]);
  expect((await backUpTwiceAndPrune(history, COMMON)).kept).toEqual(
    expect.arrayContaining(namesOf(ONLY_THEIRS)),
  );
});

it('backup descends from a snapshot whose items the app uses, and keeps a snapshot that the app only fetched', async () => {
  const fetches = fc.array(fc.constantFrom('read', 'restore'), { minLength: 3, maxLength: 3 });
  const invariant = fc.asyncProperty(
    fetches,
    fc.subarray(ONLY_THEIRS),
    fc.boolean(),
    async (how, taken, isAll) => {
      const { history, theirs } = await phoneWithRival(true);
      if (isAll) await restored(theirs);
      for (const [at, { name }] of ONLY_THEIRS.entries())
        await (how[at] === 'read' ? theirs.read(name) : restored(theirs, (item) => item.name === name));
      const { rivals, kept } = await backUpTwiceAndPrune(history, [...COMMON, ...taken]);
      if (taken.length > 1) expect(rivals).toBe(0);
      else expect(kept).toEqual(expect.arrayContaining(namesOf(ONLY_THEIRS)));
    },
  );
  await fc.assert(invariant, { seed: 81, numRuns: 40, examples: [[['read', 'read', 'read'], [], false]] });
});

it('prune keeps fetched but unused items on a phone that got its other items from the former phone', async () => {
  const { history, theirs } = await phoneWithRival(false);
  for (const { name } of ONLY_THEIRS) await theirs.read(name);
  expect((await backUpTwiceAndPrune(history, COMMON)).kept).toEqual(
    expect.arrayContaining(namesOf(ONLY_THEIRS)),
  );
});

it('backup creates no conflict if a restored database has grown', async () => {
  const site = new Site();
  const { id } = await site.device().backup([...COMMON, database(40)]);
  const history = site.device();
  await history.backup(COMMON);
  await restored(await history.open({ id }));
  expect((await backUpTwiceAndPrune(history, [...COMMON, database(41)])).rivals).toBe(0);
});

it('backup creates no conflict on a new phone whose only item has changed completely', async () => {
  const site = new Site();
  await site.device().backup([{ name: 'notes', data: noise(1, 100) }]);
  const history = site.device();
  await restored(await history.open());
  expect((await backUpTwiceAndPrune(history, [{ name: 'notes', data: noise(2, 100) }])).rivals).toBe(0);
});

describe("if the phone's own last snapshot is unavailable", () => {
  /** Returns an old phone that has fetched the snapshot of its successor, which descends from its own. */
  async function oldPhone(how: string) {
    const site = new Site();
    const [old, next] = [site.device(), site.device()];
    await old.backup([database(45), ...COMMON]);
    const { id } = await old.backup([database(50), ...COMMON]);
    await restored(await next.open());
    await next.backup([database(60), ...COMMON]);
    if (how === 'pruned') await next.prune({ keep: 1 });
    else site.flip(`${how === 'without a manifest' ? 'manifests' : 'snapshots'}/${id}`);
    await restored(await old.open());
    return old;
  }

  describe.each(['pruned', 'without a manifest', 'without a record'])('%s', (how) => {
    it.each([55, 61])(
      'a backup with a database of %i chunks becomes the default, and the other database is kept',
      async (chunks) => {
        const outcome = await backUpTwiceAndPrune(await oldPhone(how), [database(chunks), ...COMMON]);
        expect(outcome.isDefault).toBe(true);
        expect(outcome.items).toContainEqual(expect.objectContaining({ name: 'db', bytes: 60 * 8192 }));
      },
    );
  });

  it('backup creates no conflict if the restored items are unchanged', async () => {
    const outcome = await backUpTwiceAndPrune(await oldPhone('pruned'), [
      database(60),
      ...COMMON,
      ...ONLY_THEIRS,
    ]);
    expect(outcome).toMatchObject({ isDefault: true, rivals: 0 });
  });
});

it('backup creates no conflict on a phone that restores a newer snapshot while its own still exists', async () => {
  const site = new Site();
  const [old, next] = [site.device(), site.device()];
  await old.backup([database(50)]);
  await restored(await next.open());
  await next.backup([database(60)]);
  await restored(await old.open());
  expect(await backUpTwiceAndPrune(old, [database(61)])).toMatchObject({ isDefault: true, rivals: 0 });
});

it('merging snapshots as the guide describes keeps the conflicting snapshot until the app passes "replaces"', async () => {
  const [site, state] = [new Site(), memoryTexts()];
  const { id } = await site.device().backup([...COMMON, ...ONLY_THEIRS]);
  const history = site.device({ state });
  await restoreToFolder(await site.device({ state, stateName: 'export' }).open({ id }), newFolder());
  const merged = [...COMMON, ...ONLY_THEIRS.slice(1)];
  expect((await backUpTwiceAndPrune(history, merged)).kept).toContain(ONLY_THEIRS[0]!.name);
  expect(await history.backup(merged, { replaces: [id] })).toMatchObject({ isDefault: true });
  expect((await backUpTwiceAndPrune(history, merged)).kept).toEqual(namesOf(merged));
});

it('prune keeps a file that the app moves aside as the guide describes, if the app dies before the second restore', async () => {
  const [history, folder] = [new Site().device({ state: memoryTexts() }), newFolder()];
  const items = COMMON.map((item) => ({ ...item, name: item.name.replace('/', '-') }));
  await history.backup(items);
  for (const { name, data } of items) writeFileSync(join(folder, name), name === 'media-0' ? 'torn' : data);
  const snapshot = await history.open();
  expect(namesOf((await restoreToFolder(snapshot, folder)).failed)).toEqual(['media-0']);
  renameSync(join(folder, 'media-0'), join(newFolder(), 'media-0'));
  expect((await backUpTwiceAndPrune(history, items.slice(1))).kept).toContain('media-0');
  expect((await restoreToFolder(await history.open(), folder)).failed).toEqual([]);
  expect(readFileSync(join(folder, 'media-0'))).toEqual(Buffer.from(items[0]!.data));
});

it.each([1, 4, 9])(
  "prune keeps %i files that the app deletes after it has cleared the device's state",
  async (count) => {
    const state = memoryTexts();
    const history = new Site().device({ state });
    await history.backup(COMMON);
    for (const key of ['holdfast.history.main', 'holdfast.history.main.activity'])
      await state.setItem(key, '');
    await history.open();
    const { kept } = await backUpTwiceAndPrune(history, COMMON.slice(count));
    expect(kept).toEqual(expect.arrayContaining(namesOf(COMMON)));
  },
);

it('prune keeps the selected files that the app deletes in "plan", whatever backups run meanwhile', async () => {
  const scenario = fc.record({
    deleted: fc.subarray(namesOf(COMMON), { minLength: 1, maxLength: 4 }),
    isWhole: fc.boolean(),
    backupsInPlan: fc.nat(2),
    // The number of backups in which the app still lists the deleted files.
    unreadableBackups: fc.nat(2),
    format: fc.constantFrom(1, 2),
  });
  const invariant = fc.asyncProperty(
    scenario,
    async ({ deleted, isWhole, backupsInPlan, unreadableBackups, format }) => {
      const history = new Site().device({ format });
      const isDeleted = ({ name }: { name: string }) => deleted.includes(name);
      await history.backup(COMMON);
      const plan = async () => {
        for (let count = 0; count < backupsInPlan; count++) await history.backup(COMMON);
        return killed();
      };
      const only = isWhole ? () => true : isDeleted;
      await expect((await history.open()).restore(killed, { only, plan })).rejects.toThrow('interrupted');
      const listed = COMMON.map((item) => (isDeleted(item) ? { ...item, version: '2', data: killed } : item));
      for (let count = 0; count < unreadableBackups; count++) {
        await history.backup([...listed].reverse(), { skipUnreadable: true });
        await history.prune({ keep: 1 });
      }
      const rest = COMMON.filter((item) => !isDeleted(item));
      expect((await backUpTwiceAndPrune(history, rest)).kept).toEqual(expect.arrayContaining(deleted));
    },
  );
  await fc.assert(invariant, { seed: 81, numRuns: 40 });
});
