/** Tests that data beyond the limits of a snapshot does not stop the backup of the rest. */
import '../fast-crypto.ts';
import { statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ChunkTable } from '../../../src/client/history/format/chunk-table.ts';
import { beyondLimits } from '../../../src/client/history/writer/limits.ts';
import { World } from './world.ts';

const data = new Uint8Array();
const itemsNamed = (names: string[]) =>
  new Map(names.map((name) => [name, { name, data, inPlace: name === 'db' }]));

it('a file that no snapshot can hold is never read, and the alert says why', async () => {
  const phone = await new World().phone();
  phone.say('old', 20);
  const photos = phone.shoot('photo', 2);
  phone.write('disk.img', '');
  truncateSync(join(phone.folder, 'disk.img'), 3e12);
  expect(await phone.backups.backUp()).toMatchObject({ kind: 'partial', problem: { code: 'too-large' } });
  expect(phone.alert('unreadable-files')).toMatchObject({
    names: ['disk.img'],
    message: '1 file on this device cannot be backed up. This device has more data than a backup can hold.',
  });
  const { items } = await phone.backups.open(await phone.newestId());
  expect(items.map(({ name }) => name)).toEqual(['messages.db', ...photos]);
});

it('a file that grows beyond the limits keeps its last copy', async () => {
  const world = new World();
  const phone = await world.phone();
  phone.say('old', 20);
  phone.write('disk.img', 'small');
  const photos = phone.shoot('photo', 2);
  await phone.live(1);
  truncateSync(join(phone.folder, 'disk.img'), 3e12);
  expect(await phone.live(1)).toMatchObject({ kind: 'partial', problem: { code: 'too-large' } });
  expect(phone.kinds).toEqual(['unreadable-files']);
  const { items } = await phone.backups.open(await phone.newestId());
  expect(items.map(({ name }) => name)).toEqual(['messages.db', 'disk.img', ...photos]);
  expect(await world.versionsOf('disk.img')).toEqual(['small', 'small']);
});

it('a restore does not replace a file that no snapshot can hold', async () => {
  const world = new World();
  const [photo] = (await world.device('old')).photos;
  const phone = await world.phone();
  phone.say('own', 1);
  phone.write(photo!, '');
  truncateSync(join(phone.folder, photo!), 3e12);
  await phone.restore();
  expect(statSync(join(phone.folder, photo!)).size).toBe(3e12);
  expect(phone.alert('unrestored-files')).toMatchObject({ names: [photo] });
  expect((await world.find('own')).messages).toBe(1);
});

it('at the size limit, the database and files that are already backed up take priority over new and grown files', () => {
  const sizes = new Map([
    ['db', 8e9],
    ['new', 6e11],
    ['old', 6e11],
    ['small', 1],
  ]);
  const old = { name: 'old', version: '1', bytes: 6e11, inPlace: false, firstRow: 0 };
  const base = { items: new Map([['old', old]]), chunks: new ChunkTable() };
  const items = itemsNamed(['new', 'old', 'small', 'db']);
  expect(beyondLimits(items, sizes, base, ['db'])).toEqual([{ name: 'new', keepsCopy: false }]);
  base.items = new Map([['new', { ...old, name: 'new', bytes: 1 }], ...base.items]);
  expect(beyondLimits(items, sizes, base, ['db'])).toEqual([{ name: 'new', keepsCopy: true }]);
  expect(beyondLimits(items, sizes.set('db', 16e9), base, ['db'])).toEqual([
    { name: 'new', keepsCopy: true },
    { name: 'old', keepsCopy: false },
  ]);
});

it('a snapshot takes a million items, and fewer if their names are long', () => {
  const names = Array.from({ length: 1_000_001 }, (_, at) => String(at));
  expect(beyondLimits(itemsNamed(names), new Map(), undefined, ['0'])).toMatchObject([{ name: '1000000' }]);
  const long = names.slice(0, 100_000).map((name) => name.padEnd(1000, 'x'));
  expect(beyondLimits(itemsNamed(long), new Map(), undefined, ['db']).length).toBeGreaterThan(0);
});

it('a database beyond the limit is refused', () => {
  expect(() => beyondLimits(itemsNamed(['db']), new Map([['db', 17e9]]), undefined, ['db'])).toThrow(
    /at most 2000000 chunks/,
  );
});
