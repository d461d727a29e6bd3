/** Tests that a thief with a store's credentials cannot destroy backups that the store has locked. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Device } from '../../cli/person.ts';
import { garageInstalled, type ObjectStore, startStore, storeInstalled } from '../s3/object-store.ts';

const BUSY_MS = 600_000;
const KEY = { key64: 'c3'.repeat(32) };
// Create no folder if all tests are skipped, because nothing would remove it.
const root = storeInstalled ? mkdtempSync(join(tmpdir(), 'holdfast-locked-')) : '';
const path = (...parts: string[]) => join(root, ...parts);
/** Large enough for an upload in several parts. */
const film = Buffer.alloc(66 << 20, systemRandom(65_521));

let store: ObjectStore | undefined;
beforeAll(async () => {
  if (!storeInstalled) return;
  store = await startStore();
  Object.assign(process.env, store.environment);
  await store.request('PUT', '/locking', { 'x-amz-bucket-object-lock-enabled': 'true' });
  await store.request('PUT', '/plain');
  mkdirSync(path('notes'));
  await new Device(path('home')).json(['key64', 'enter'], KEY);
}, BUSY_MS);
afterAll(async () => {
  await store?.[Symbol.asyncDispose]();
  if (root !== '') rmSync(root, { recursive: true });
});

it.skipIf(!storeInstalled)(
  'a locked backup can be restored after somebody with stolen credentials deleted or overwrote it',
  async () => {
    if (store === undefined) throw new Error('the store is not there');
    const ask = store.request;
    mkdirSync(path('films'));
    writeFileSync(path('films', 'film'), film);
    const device = new Device(path('home'));
    const { version } = await device.json<{ version: string }>([
      'backup',
      path('films'),
      '--to',
      's3://locking/me',
      '--key64',
      '--lock',
      '1',
    ]);

    const versionsOf = async () => [
      ...(await ask('GET', '/locking?versions&prefix=me/')).text.matchAll(
        /<Key>([^<]*)<.*?<VersionId>([^<]*)</g,
      ),
    ];
    const stored = await versionsOf();
    expect(stored).toHaveLength(3);
    for (const [, key, id] of stored)
      expect((await ask('DELETE', `/locking/${key}?versionId=${id}`)).status, key).toBeGreaterThanOrEqual(
        400,
      );
    for (const [, key] of stored) expect((await ask('DELETE', `/locking/${key}`)).status).toBe(204);
    await ask('PUT', `/locking/me/${version}/backup.tar.age`);

    expect((await device.run(['backups', 's3://locking/me'])).err).toMatch(/^error: path: .*me\?deleted/m);
    expect(await device.json(['backups', 's3://locking/me?deleted'])).toMatchObject([
      { version, record: { folder: path('films') } },
    ]);
    await device.json(['restore', 's3://locking/me?deleted', '--to', path('back')], KEY);
    expect(readFileSync(path('back', 'film')).equals(film)).toBe(true);
  },
  BUSY_MS,
);

it.skipIf(!storeInstalled)(
  'locked backups are refused for a folder, and for a bucket without object lock',
  { timeout: BUSY_MS },
  async () => {
    const device = new Device(path('home'));
    const backUp = async (to: string) =>
      (await device.run(['backup', path('notes'), '--to', to, '--key64', '--lock', '1'])).err;
    expect(await backUp('s3://plain/me')).toMatch(/^error: configuration: plain cannot lock/m);
    expect(await backUp(path('usb'))).toMatch(/^error: configuration: a folder cannot lock/m);
  },
);

it.skipIf(!storeInstalled)(
  '--keep says that a bucket with versioning keeps what it removes',
  { timeout: BUSY_MS },
  async () => {
    const backUp = async (to: string) => {
      const device = new Device(path('home'));
      for (let i = 0; i < 2; i += 1) await device.json(['backup', path('notes'), '--to', to, '--key64']);
      return device.run(['backup', path('notes'), '--to', to, '--key64', '--keep', '2']);
    };
    expect(await backUp('s3://locking/notes')).toMatchObject({
      out: expect.stringContaining('Hid 1'),
      err: expect.stringContaining('no space was freed'),
    });
    expect(await backUp('s3://plain/notes')).toMatchObject({
      out: expect.stringContaining('Removed 1'),
      err: expect.not.stringContaining('freed'),
    });
  },
);

it.skipIf(!storeInstalled || !garageInstalled)(
  'Garage takes a backup, but not one that is to be locked',
  { timeout: BUSY_MS },
  async () => {
    await using garage = await startStore('garage');
    Object.assign(process.env, garage.environment);
    await garage.ask('PUT', '/backups');
    const device = new Device(path('home'));
    const backup = ['backup', path('notes'), '--to', "s3://backups/Ann's (old)", '--key64'];
    expect((await device.run([...backup, '--lock', '1'])).err).toMatch(
      /^error: configuration: backups cannot lock/m,
    );
    await device.json(backup);
    await device.json(['check', "s3://backups/Ann's (old)"], KEY);
  },
);
