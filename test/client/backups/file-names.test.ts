/** Tests that no file is left out of a backup or a restore without a word. */
import '../fast-crypto.ts';
import { mkdirSync, readdirSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { nodeFileSystem } from '../../../src/client/platforms/node/history/file-system.ts';
import { newFolder } from '../history/samples.ts';
import { World } from './world.ts';

it.each(['!media', 'media/?.part', '*.[oa]', '*.{log,bak}'])(
  'the pattern %s in `exclude` is refused',
  async (pattern) => {
    await expect(new World().phone({ exclude: ['cache', pattern] })).rejects.toMatchObject({
      code: 'configuration',
      message: expect.stringContaining(pattern),
    });
  },
);

it('a name that is not UTF-8 makes a backup partial, and one with a real replacement character does not', async () => {
  const phone = await new World().device('phone');
  phone.write('media/caf\ufffd.png', 'a photo');
  expect(await phone.live(1)).toMatchObject({ kind: 'done' });
  writeFileSync(Buffer.concat([Buffer.from(phone.folder), Buffer.from('/caf\xe9.jpg', 'latin1')]), 'a photo');
  expect(await phone.live(1)).toMatchObject({ kind: 'partial' });
  expect(phone.alert('unreadable-files')).toMatchObject({ names: ['caf\ufffd.jpg'] });
});

it("a person's folder called holdfast-state is backed up, and a phone's state is not", async () => {
  const phone = await new World().device('phone');
  phone.write('notes/holdfast-state/todo.txt', 'notes');
  phone.write('holdfast-state/vault/known', 'state');
  phone.write('other/holdfast-state/histories/main', 'state');
  await phone.live(1);
  const { items } = await phone.backups.open(await phone.newestId());
  expect(items.map(({ name }) => name).filter((name) => name.includes('holdfast-state'))).toEqual([
    'notes/holdfast-state/todo.txt',
  ]);
});

it('a restore says that the device cannot hold a name, and offers no retry for it', async () => {
  const world = new World();
  const first = await world.device('first');
  first.write('media/what?.jpg', 'a photo');
  await first.live(1);
  const { rename } = nodeFileSystem;
  // Windows refuses such a name with this code.
  const refusing = vi.spyOn(nodeFileSystem, 'rename').mockImplementation((from, to) => {
    if (to.includes('?')) throw Object.assign(new Error('no such file'), { code: 'ENOENT' });
    void rename(from, to);
  });
  onTestFinished(() => refusing.mockRestore());
  const next = await world.phone();
  await next.restore();
  expect(next.alert('unrestored-files').message).toContain('cannot hold the name');
  expect([next.answersTo('unrestored-files'), next.photos.length]).toEqual([['give-up'], 2]);
});

it('a restore brings back the dates of files, also a changed date alone, and empty folders', async () => {
  const world = new World();
  const first = await world.device('first', { exclude: ['*.tmp'] });
  const [photo, touched] = first.photos as [string, string];
  const dateOf = ({ folder }: typeof first, name: string) => statSync(join(folder, name)).mtime.getTime();
  utimesSync(join(first.folder, photo), 0, new Date(1_500_000_000_123));
  await first.live(1);
  utimesSync(join(first.folder, touched), 0, new Date(1_000_000_000_000));
  for (const name of ['outbox/drafts', 'linked/inner', 'taken'])
    mkdirSync(join(first.folder, name), { recursive: true });
  first.write('work/a.tmp', 'left out');
  await first.live(1);

  const next = await world.phone();
  const outside = newFolder();
  next.write('taken', 'a file');
  symlinkSync(outside, join(next.folder, 'linked'));
  expect(await next.restore()).toMatchObject({ kind: 'done' });
  expect([dateOf(next, photo), dateOf(next, touched)]).toEqual([1_500_000_000_123, 1_000_000_000_000]);
  for (const path of [join(next.folder, 'outbox/drafts'), join(next.folder, 'work'), outside])
    expect(readdirSync(path)).toEqual([]);
  expect(statSync(join(next.folder, 'taken')).isFile()).toBe(true);
});
