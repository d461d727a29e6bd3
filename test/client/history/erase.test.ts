/** Tests `repack`, with which an app erases deleted data. */
import { expect, it } from 'vitest';
import { ALL, Phone } from './marked.ts';
import { interruptibleDevice } from './scenarios.ts';
import { absent, contentOf, isRecordName, noise } from './site.ts';

it('no earlier object outlasts a backup with repack and a prune, not even of an interrupted backup', async () => {
  const phone = new Phone();
  const { site, history } = phone;
  const { id } = await phone.backUp();
  await interruptibleDevice(site, false).interruptBackup([{ name: 'b', data: noise('b', 500) }, ...ALL]);
  // A stop record has no data, and stays.
  const before = site.names('').filter((name) => !name.startsWith('snapshots/') || isRecordName(name));
  await phone.backUp(ALL, { repack: true });
  await history.delete({ id });
  await history.prune({ keep: 1, dropUnfinished: true });
  expect(before.filter((name) => site.objects.has(name))).toEqual([]);
  expect(await site.restored()).toEqual(contentOf(ALL));
});

it('a backup with repack stores the last copy of an unreadable item again', async () => {
  const phone = new Phone();
  await phone.backUp();
  const packs = phone.site.names('packs/');
  await phone.backUp(ALL.map(absent), { repack: true, skipUnreadable: true });
  for (const pack of packs) phone.site.objects.delete(pack);
  expect(await phone.site.restored()).toEqual(contentOf(ALL));
});

it('a backup with repack reads an item again although its version is unchanged', async () => {
  const phone = new Phone();
  const photoOf = (text: string) => ({ name: 'a', version: '1', data: noise(text, 500) });
  await phone.backUp([photoOf('regretted')]);
  await phone.backUp([photoOf('redacted')], { repack: true });
  expect(await phone.site.restored()).toEqual(contentOf([photoOf('redacted')]));
});
