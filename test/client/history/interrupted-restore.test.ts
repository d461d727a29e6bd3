/**
 * Tests restores into a folder that still has files. The invariant: wherever a restore is interrupted, the
 * next backup and prune lose no item that it had not brought back. Once an item is back, the app may delete
 * it again.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { FileSystem } from '../../../src/client/history/files/file-system.ts';
import { restoreFiles } from '../../../src/client/history/files/restore-files.ts';
import type { ItemInfo } from '../../../src/client/history/index.ts';
import { nodeFileSystem } from '../../../src/client/history/node/file-system.ts';
import { restoreToFolder } from '../../../src/client/history/node/index.ts';
import { database, type Given, photo, photos, Site } from './site.ts';

const top = mkdtempSync(join(tmpdir(), 'holdfast-interrupted-restore-'));
afterAll(() => rmSync(top, { recursive: true }));

const PHOTOS = photos(10, 1000);
const ALL = [database(4), ...PHOTOS];
const WITH_LARGE_DATABASE = [database(40), ...PHOTOS];
const isDatabase = ({ name }: ItemInfo) => name === 'db';

/** A device that has backed up `items`, and has the files `present`. */
class Phone {
  readonly history = new Site().device();
  readonly folder = mkdtempSync(join(top, 'phone-'));
  #items: readonly Given[] = [];

  static async with(items: readonly Given[], present: readonly Given[]): Promise<Phone> {
    const phone = new Phone();
    phone.#items = items;
    await phone.history.backup(items);
    mkdirSync(join(phone.folder, 'media'));
    for (const { name, data } of present) writeFileSync(join(phone.folder, name), data);
    return phone;
  }

  remove(...names: string[]): void {
    for (const name of names) rmSync(join(this.folder, name));
  }

  async restore(only?: (item: ItemInfo) => boolean): Promise<void> {
    await restoreToFolder(await this.history.open(), this.folder, { ...(only && { only }) });
  }

  /**
   * Restores with a file system whose calls all fail from this step on.
   * @returns whether the restore got that far
   */
  async restoreUntil(step: number, only: (item: ItemInfo) => boolean = () => true): Promise<boolean> {
    let steps = 0;
    const failing = Object.entries(nodeFileSystem).map(([name, call]) => [
      name,
      (...given: unknown[]) => {
        if (name !== 'sha256' && steps++ >= step) throw new Error('interrupted');
        return call(...given);
      },
    ]);
    const files = Object.fromEntries(failing) as FileSystem;
    await restoreFiles(files, await this.history.open(), this.folder, { only }).catch((error) =>
      expect(error.message).toBe('interrupted'),
    );
    return steps > step;
  }

  async scheduledBackup() {
    const present = this.#items.filter(({ name }) => existsSync(join(this.folder, name)));
    const current = present.map((item) => {
      const data = readFileSync(join(this.folder, item.name));
      return { ...item, data, ...(item.version && !data.equals(item.data) && { version: '2' }) };
    });
    const { isDefault, rivals = [] } = await this.history.backup(current);
    await this.history.prune({ keep: 1 });
    const kept = new Set<string>();
    for (const { id } of await this.history.list())
      for (const { name } of (await this.history.open({ id })).items) kept.add(name);
    const lost = this.#items.map(({ name }) => name).filter((name) => !kept.has(name));
    return { isDefault, rivals: rivals.length, lost };
  }
}

describe('an interrupted restore loses no item at the next backup and prune, if', () => {
  it.each<[string, () => Promise<Phone>]>([
    ['three photos are missing', () => Phone.with(PHOTOS, PHOTOS.slice(3))],
    ['the database has grown', () => Phone.with(ALL, [database(5), ...PHOTOS.slice(3)])],
    [
      'half of the photos were edited',
      () => Phone.with(PHOTOS, [...PHOTOS.slice(2, 5), ...photos(10, 1100).slice(5)]),
    ],
    [
      'the missing photos were restored once before',
      async () => {
        const phone = await Phone.with(ALL, []);
        await phone.restore();
        phone.remove('media/0', 'media/9');
        return phone;
      },
    ],
  ])('%s', async (_, prepare) => {
    let isInterrupted = true;
    for (let step = 0; isInterrupted; step += 5) {
      const phone = await prepare();
      isInterrupted = await phone.restoreUntil(step);
      expect((await phone.scheduledBackup()).lost, `step ${step}`).toEqual([]);
    }
  });

  it('it has selected only the database, which is already there', async () => {
    const phone = await Phone.with(ALL, ALL.slice(0, -3));
    await phone.restoreUntil(5, isDatabase);
    expect((await phone.scheduledBackup()).lost).toEqual([]);
  });

  it('a downloaded file could not be renamed', async () => {
    const phone = await Phone.with(PHOTOS, PHOTOS.slice(1));
    const rename = () => {
      throw new Error('interrupted');
    };
    const restoring = restoreFiles(
      { ...nodeFileSystem, rename },
      await phone.history.open(),
      phone.folder,
      {},
    );
    await expect(restoring).rejects.toThrow('interrupted');
    expect((await phone.scheduledBackup()).lost).toEqual([]);
  });

  it('the app has meanwhile replaced its database with a new one', async () => {
    const phone = await Phone.with(ALL, PHOTOS);
    await phone.restoreUntil(0);
    writeFileSync(join(phone.folder, 'db'), database(5).data);
    expect((await phone.scheduledBackup()).rivals).toBe(1);
  });
});

it.each([
  ['downloaded', PHOTOS.slice(3)],
  ['found in its place', ALL.slice(0, -3)],
])('backup keeps the photos if only the database was %s', async (_, present) => {
  const phone = await Phone.with(ALL, present);
  await phone.restore(isDatabase);
  expect(await phone.scheduledBackup()).toEqual({ isDefault: false, rivals: 1, lost: [] });
});

it('backup keeps the one photo that an interrupted restore has not downloaded, and becomes the default snapshot', async () => {
  const phone = await Phone.with(PHOTOS, PHOTOS.slice(1));
  await phone.restoreUntil(3, ({ name }) => name === 'media/0');
  expect(await phone.scheduledBackup()).toEqual({ isDefault: true, rivals: 1, lost: [] });
});

it('backup keeps the snapshot of a small database whose restore was skipped because another database existed', async () => {
  const phone = await Phone.with(ALL, [database(5), ...PHOTOS]);
  await phone.restore();
  expect(await phone.scheduledBackup()).toMatchObject({ isDefault: true, rivals: 1 });
});

it('restoreFiles also syncs the files that are already in place', async () => {
  const phone = await Phone.with(PHOTOS, PHOTOS);
  const synced: string[] = [];
  const syncFile = async (path: string) => void synced.push(path);
  await restoreFiles({ ...nodeFileSystem, syncFile }, await phone.history.open(), phone.folder, {});
  expect(synced).toHaveLength(10);
});

describe('deleting a photo creates no conflicting snapshot', () => {
  it.each<[string, (phone: Phone) => Promise<unknown>]>([
    ['after a whole restore', (phone) => phone.restore()],
    [
      'after a restore that was interrupted, and repeated',
      async (phone) => {
        await phone.restoreUntil(9);
        await phone.restore();
      },
    ],
    ['after a restore that left one out', (phone) => phone.restore(({ name }) => name !== 'media/1')],
    ['after a restore of one photo', (phone) => phone.restore(({ name }) => name === 'media/0')],
    [
      'after an interrupted restore of one photo, and its repetition',
      (phone) =>
        phone
          .restoreUntil(3, ({ name }) => name === 'media/1')
          .then(() => phone.restore(({ name }) => name === 'media/1')),
    ],
    [
      'after new messages, and a restore of the database and then of the rest',
      async (phone) => {
        writeFileSync(join(phone.folder, 'db'), database(41).data);
        await phone.restore(isDatabase);
        await phone.restore((item) => !isDatabase(item));
      },
    ],
  ])('%s', async (_, restore) => {
    const phone = await Phone.with(WITH_LARGE_DATABASE, [database(40), ...PHOTOS.slice(1)]);
    await restore(phone);
    phone.remove('media/5');
    expect(await phone.scheduledBackup()).toMatchObject({ isDefault: true, rivals: 0 });
  });
});

it('a backup becomes the default snapshot if a photo is deleted after one interrupted and one finished restore', async () => {
  const phone = await Phone.with(ALL, ALL);
  const { id } = (await phone.history.open()).info;
  await phone.history.backup(ALL.slice(0, -1));
  await phone.restoreUntil(0);
  await restoreToFolder(await phone.history.open({ id }), phone.folder);
  phone.remove('media/5');
  expect(await phone.scheduledBackup()).toEqual({ isDefault: true, rivals: 1, lost: [] });
});

it('fetching one photo does not mark an interrupted restore as finished', async () => {
  const phone = await Phone.with(PHOTOS, PHOTOS.slice(3));
  await phone.restoreUntil(0);
  await phone.restore(({ name }) => name === 'media/0');
  expect((await phone.scheduledBackup()).lost).toEqual([]);
});

it('a backup becomes the default snapshot although it lacks an item, if the restored snapshot lacks it too', async () => {
  const phone = await Phone.with(PHOTOS, []);
  const snapshot = await phone.history.open();
  await phone.history.backup([...PHOTOS, photo(99, 1000)]);
  await restoreToFolder(snapshot, phone.folder);
  expect(await phone.scheduledBackup()).toMatchObject({ isDefault: true });
});
