/** Tests the sample of docs/integrate/history-erase.md, which erases deleted data. */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { sequenceOf } from '../../../src/client/history/format/epoch.ts';
import { ALL, Phone } from './marked.ts';
import { importOldPage, newFolder } from './samples.ts';
import { interruptibleDevice } from './scenarios.ts';
import { absent, contentOf, KEY, noise, Site } from './site.ts';

async function afterDeletion() {
  const app = {
    ...(await importOldPage('history', 'history-erase')),
    ...(await importOldPage('history-databases')),
  };
  const site = new Site();
  const home = newFolder();
  const media = `${home}/data/media`;
  mkdirSync(media, { recursive: true });
  for (const name of ['a', 'b']) writeFileSync(`${media}/${name}`, noise(name, 500));
  const database = app.openDatabase(`${home}/data/messages.db`);
  onTestFinished(() => database.close());
  database.exec("CREATE TABLE messages AS SELECT 'a regretted message' AS text");
  const history = app.historyOf(site.vault, KEY, site.storage, home);
  await app.copySqlite(database, `${home}/copy.db`);
  const { id } = await app.backUp(history, home, ['a', 'b']);
  database.exec('DELETE FROM messages');
  rmSync(`${media}/b`);
  await app.copySqlite(database, `${home}/copy.db`);
  return {
    site,
    id,
    media,
    erase: (confirm = (_lost: string[]) => true) => app.erase(history, home, readdirSync(media), confirm),
  };
}

it('erase leaves no deleted row and no earlier object, not even of an interrupted backup', async () => {
  const { site, erase } = await afterDeletion();
  await interruptibleDevice(site, false).interruptBackup([{ name: 'b', data: noise('b', 500) }, ...ALL]);
  const before = site.names('');
  expect(await erase()).toBe(true);
  // Only the progress of the scheduled checks may remain, which holds none of the data.
  expect(before.filter((name) => site.objects.has(name))).toEqual([expect.stringMatching(/^checks\//)]);
  const snapshot = await site.device().open();
  expect(sequenceOf(snapshot.info.id), "above the interrupted backup's manifest").toBe(3);
  expect(Object.keys(await site.restored())).toEqual(['messages.db', 'media/a']);
  expect(Buffer.from(await snapshot.read('messages.db')).includes('regretted')).toBe(false);
});

it('erase deletes nothing if the person declines, the new backup is damaged, or a snapshot conflicts', async () => {
  const { site, id, media, erase } = await afterDeletion();
  writeFileSync(`${media}/a`, 'shrunk');
  for (const _ of [1, 2])
    expect(await erase((lost) => String(lost.sort()) !== 'media/a,media/b')).toBe(false);
  await expect(erase(() => site.objects.delete(site.names('packs/').at(-1)!))).rejects.toThrow('damaged');
  await new Phone(site).backUp();
  await expect(erase()).rejects.toThrow('rivals');
  expect(await site.restored(id)).toHaveProperty('media/b');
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
