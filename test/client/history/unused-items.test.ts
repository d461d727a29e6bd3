/**
 * An app may fetch another snapshot's items only to show or export them (docs/spec/history.md, "Lineage").
 * The law: if most of the items that the device has gained miss its backup, later prunes keep them all.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { memoryTexts } from '../../../src/client/device-state/versioned-json.ts';
import type { History } from '../../../src/client/history/index.ts';
import { restoreToFolder } from '../../../src/client/history/node/index.ts';
import { newFolder } from './samples.ts';
import { database, type Given, noise, photo, photos, restored, Site } from './site.ts';

const COMMON = photos(10, 100);
const ONLY_THEIRS = [20, 21, 22].map((seed) => photo(seed, 100));
const namesOf = (items: readonly { name: string }[]) => items.map(({ name }) => name);

/** Another device has backed up more than this one has. */
async function phoneWithRival(hasBackedUp: boolean) {
  const site = new Site();
  const { id } = await site.device().backup([...COMMON, ...ONLY_THEIRS]);
  const history = site.device({ state: memoryTexts() });
  if (hasBackedUp) await history.backup(COMMON);
  return { history, theirs: await history.open({ id }) };
}

/** The second night shows whether the first has left a way to continue the other snapshot after all. */
async function nights(history: History, items: readonly Given[]) {
  const { rivals = [] } = await history.backup(items);
  await history.backup(items);
  await history.prune({ keep: 1 });
  const kept: string[] = [];
  for (const { id } of await history.list()) kept.push(...namesOf((await history.open({ id })).items));
  return { rivals: rivals.length, kept };
}

it('keeps the items of a rival that was restored into another folder', async () => {
  const { history, theirs } = await phoneWithRival(true);
  expect((await restoreToFolder(theirs, newFolder())).failed).toEqual([]);
  expect((await nights(history, COMMON)).kept).toEqual(expect.arrayContaining(namesOf(ONLY_THEIRS)));
});

it('keeps what was only fetched, and continues a snapshot whose items the app has taken over', async () => {
  const fetches = fc.array(fc.constantFrom('read', 'restore'), { minLength: 3, maxLength: 3 });
  const law = fc.asyncProperty(fetches, fc.subarray(ONLY_THEIRS), fc.boolean(), async (how, taken, isAll) => {
    const { history, theirs } = await phoneWithRival(true);
    if (isAll) await restored(theirs);
    for (const [at, { name }] of ONLY_THEIRS.entries())
      await (how[at] === 'read' ? theirs.read(name) : restored(theirs, (item) => item.name === name));
    const { rivals, kept } = await nights(history, [...COMMON, ...taken]);
    if (taken.length > 1) expect(rivals).toBe(0);
    else expect(kept).toEqual(expect.arrayContaining(namesOf(ONLY_THEIRS)));
  });
  await fc.assert(law, { seed: 81, numRuns: 40, examples: [[['read', 'read', 'read'], [], false]] });
});

it('keeps them on a phone that has got its other items from the former phone', async () => {
  const { history, theirs } = await phoneWithRival(false);
  for (const { name } of ONLY_THEIRS) await theirs.read(name);
  expect((await nights(history, COMMON)).kept).toEqual(expect.arrayContaining(namesOf(ONLY_THEIRS)));
});

it('makes no rival of a gained database that has grown', async () => {
  const site = new Site();
  const { id } = await site.device().backup([...COMMON, database(40)]);
  const history = site.device();
  await history.backup(COMMON);
  await restored(await history.open({ id }));
  expect((await nights(history, [...COMMON, database(41)])).rivals).toBe(0);
});

it('makes no rival on a new phone whose only item has changed altogether', async () => {
  const site = new Site();
  await site.device().backup([{ name: 'notes', data: noise(1, 100) }]);
  const history = site.device();
  await restored(await history.open());
  expect((await nights(history, [{ name: 'notes', data: noise(2, 100) }])).rivals).toBe(0);
});

it.each([
  ['keeps a database that has shrunk', 50, 1],
  ['continues one that has grown', 61, 0],
])('after its own snapshot was pruned, a phone %s', async (_, chunks, rivals) => {
  const site = new Site();
  const [old, next] = [site.device(), site.device()];
  await old.backup([database(50)]);
  await restored(await next.open());
  await next.backup([database(60)]);
  await next.prune({ keep: 1 });
  await restored(await old.open());
  expect((await nights(old, [database(chunks)])).rivals).toBe(rivals);
});

it("keeps a file that the app moves away in the guide's order, if it is killed before the second call", async () => {
  const [history, folder] = [new Site().device({ state: memoryTexts() }), newFolder()];
  const items = COMMON.map((item) => ({ ...item, name: item.name.replace('/', '-') }));
  await history.backup(items);
  for (const { name, data } of items) writeFileSync(join(folder, name), name === 'media-0' ? 'torn' : data);
  const snapshot = await history.open();
  expect(namesOf((await restoreToFolder(snapshot, folder)).failed)).toEqual(['media-0']);
  renameSync(join(folder, 'media-0'), join(newFolder(), 'media-0'));
  expect((await nights(history, items.slice(1))).kept).toContain('media-0');
  expect((await restoreToFolder(await history.open(), folder)).failed).toEqual([]);
  expect(readFileSync(join(folder, 'media-0'))).toEqual(Buffer.from(items[0]!.data));
});
