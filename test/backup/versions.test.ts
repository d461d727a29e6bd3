/**
 * Tests that whatever happens to a folder, a new backup leaves its earlier backups in place and restorable.
 */
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { writeVersion } from '../../src/backup/create/archive.ts';
import { backUpWithKey64, enterKey64, openWithKey64 } from '../../src/backup/device/account/key64.ts';
import { listBackups } from '../../src/backup/device/backups/list.ts';
import { type BackupOptions, DEFAULT_OPTIONS } from '../../src/backup/device/backups/preflight.ts';
import { checkBackup, restoreInto } from '../../src/backup/device/backups/restore.ts';
import { DeviceHome } from '../../src/backup/device/home.ts';
import { recipientOf } from '../../src/backup/format/key.ts';
import { recordKeyOf } from '../../src/backup/format/record.ts';
import { folderTarget } from '../../src/backup/storage/folder.ts';
import { openTarget } from '../../src/backup/storage/open-target.ts';
import type { Target } from '../../src/backup/storage/target.ts';
import { listVersions } from '../../src/backup/storage/versions.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { restoreWithKey64 } from './device/restore.ts';
import { type ObjectStore, startStore, storeInstalled } from './s3/object-store.ts';

/**
 * Simulates a disk that cannot read the film beyond this offset. It must be installed before the code under
 * test loads.
 */
const dying = vi.hoisted(() => {
  const [fs, { promisify }] = [process.getBuiltinModule('node:fs'), process.getBuiltinModule('node:util')];
  const disk = { beyond: Number.POSITIVE_INFINITY };
  const readAsync = promisify(fs.read) as (fd: number, options: { position: number }) => Promise<unknown>;
  const read = async (fd: number, options: { position: number }) => {
    if (options.position >= disk.beyond && fs.readlinkSync(`/proc/self/fd/${fd}`).endsWith('/film.mp4'))
      throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', syscall: 'read' });
    return readAsync(fd, options);
  };
  Object.defineProperty(fs.read, promisify.custom, { value: read });
  return disk;
});

const silent = { log: () => undefined, bytes: () => undefined };
const DIGITS = 'a1'.repeat(32);
const OTHERS = 'b2'.repeat(32);
const typing = (digits: string) => async () => digits;

let store: ObjectStore | undefined;
beforeAll(async () => {
  if (!storeInstalled) return;
  store = await startStore();
  await store.ask('PUT', '/backups');
  const { endpoint, accessKeyId, secretAccessKey } = store.settings;
  process.env['AWS_ENDPOINT_URL'] = endpoint.href;
  process.env['AWS_ACCESS_KEY_ID'] = accessKeyId;
  process.env['AWS_SECRET_ACCESS_KEY'] = secretAccessKey.reveal();
});
afterAll(() => store?.[Symbol.asyncDispose]());

let root = '';
let laptop: DeviceHome;
const path = (...names: string[]) => join(root, ...names);
const put = (name: string, text: string) => writeFileSync(path(name), text);

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-versions-'));
  for (const name of ['letters', 'photos']) mkdirSync(path(name));
  put('letters/bob.txt', 'Dear Bob,');
  put('letters/eve.txt', 'Dear Eve,');
  put('letters/long.txt', 'x'.repeat(1000));
  put('photos/cat.jpg', 'meow');
  laptop = new DeviceHome(path('laptop'));
  await enterKey64(laptop, typing(DIGITS));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

let restored = 0;
async function runRestore(
  from: string,
  wanted?: string,
  digits = DIGITS,
  only?: string[],
): Promise<readonly string[]> {
  restored += 1;
  const to = path(`back-${restored}`);
  await openWithKey64(from, wanted, typing(digits), (backup) =>
    restoreInto(backup, to, silent, only && { only }),
  );
  return (readdirSync(to, { recursive: true }) as string[]).sort();
}

const places: [string, boolean, () => string][] = [
  ['a folder', true, () => path('usb')],
  ['an S3-compatible store', storeInstalled, () => `s3://backups/${root.split('-').at(-1)?.toLowerCase()}`],
];

describe.each(places)('in %s', (_, there, place) => {
  it.skipIf(!there)(
    'every backup stays until the retention rule removes it, and the rule applies to each folder separately',
    async () => {
      const to = place();
      const backUp = (folder: string, options: Partial<BackupOptions> = {}) =>
        backUpWithKey64(laptop, path(folder), to, silent, {
          ...DEFAULT_OPTIONS,
          confirm: async () => undefined,
          ...options,
        });
      const first = await backUp('letters');
      await backUp('photos');
      for (const name of readdirSync(path('letters'))) rmSync(path('letters', name));
      const empty = await backUp('letters');
      expect(await runRestore(to)).toEqual([]);
      expect(await runRestore(to, first.version)).toEqual(['bob.txt', 'eve.txt', 'long.txt']);
      // One wrong name does not stop the restore of the others.
      expect(await runRestore(to, first.version, DIGITS, [path('letters/bob.txt'), 'rob.txt'])).toEqual([
        'bob.txt',
      ]);
      await expect(runRestore(to, first.version, DIGITS, ['rob.txt'])).rejects.toMatchObject({
        code: 'path',
      });
      const second = await backUp('letters', { keep: 2 });
      expect(second.removed).toEqual([first.version]);
      const listed = await listBackups(laptop, to);
      expect(listed.map(({ record, bytes }) => [record?.folder, record?.files, bytes > 1000])).toEqual([
        [path('letters'), 0, true],
        [path('letters'), 0, true],
        [path('photos'), 1, true],
      ]);
      expect(
        listed
          .map(({ version }) => version)
          .slice(0, 2)
          .sort(),
      ).toEqual([empty.version, second.version].sort());
    },
  );

  it.skipIf(!there)(
    'a version with an unreadable file or other gaps never replaces a complete one',
    async () => {
      const to = place();
      const backUp = () =>
        backUpWithKey64(laptop, path('letters'), to, silent, { ...DEFAULT_OPTIONS, keep: 2 });
      const film = Buffer.alloc(10 << 20, 'film');
      writeFileSync(path('letters/film.mp4'), film);
      const whole = await backUp();
      dying.beyond = 4 << 20;
      const made = [await backUp(), await backUp(), await backUp()];
      dying.beyond = Number.POSITIVE_INFINITY;
      expect(made.map(({ leftOut, changed }) => [leftOut.map((one) => one.path), changed])).toEqual(
        Array(3).fill([['film.mp4'], []]),
      );
      expect(made.map(({ removed }) => removed)).toEqual([[], [], [made[0]?.version]]);
      await runRestore(to, whole.version);
      expect(readFileSync(path(`back-${restored}`, 'film.mp4')).equals(film)).toBe(true);
    },
  );

  it.skipIf(!there)(
    'a version that skips a folder as a cache does not replace an earlier one that contains the folder',
    async () => {
      const to = place();
      const backUp = () =>
        backUpWithKey64(laptop, path('letters'), to, silent, {
          ...DEFAULT_OPTIONS,
          confirm: async () => undefined,
          keep: 2,
        });
      mkdirSync(path('letters/old'));
      put('letters/old/aunt.txt', 'Dear aunt,');
      const whole = await backUp();
      put('letters/old/CACHEDIR.TAG', 'Signature: 8a477f597d28d172789f06886806bc55');
      for (let i = 0; i < 3; i += 1) await backUp();
      expect(await runRestore(to, whole.version)).toContain('old/aunt.txt');
    },
  );

  it.skipIf(!there)(
    'backups of different devices and keys do not interfere, and each device restores its own',
    async () => {
      const to = place();
      const other = new DeviceHome(path('other'));
      await enterKey64(other, typing(OTHERS));
      await backUpWithKey64(laptop, path('letters'), to, silent);
      await Promise.all([
        backUpWithKey64(laptop, path('letters'), to, silent, { ...DEFAULT_OPTIONS, keep: 2 }),
        backUpWithKey64(other, path('photos'), to, silent, { ...DEFAULT_OPTIONS, keep: 2 }),
      ]);
      expect(await runRestore(to)).toContain('bob.txt');
      expect(await runRestore(to, undefined, OTHERS)).toEqual(['cat.jpg']);
      await expect(runRestore(to, undefined, 'c3'.repeat(32))).rejects.toMatchObject({ code: 'malformed' });
      // A device sees the versions of other devices, but not their source folders.
      expect(
        (await listBackups(other, to))
          .map(({ record }) => record?.folder)
          .filter((folder) => folder !== undefined),
      ).toEqual([path('photos')]);
    },
  );
});

describe('a backup that looks like an accident is not made unless the person confirms it:', () => {
  const backUp = (folder: string) => backUpWithKey64(laptop, path(folder), path('usb'), silent);
  const refused = (option: string) => ({
    code: 'other-than-before',
    message: expect.stringContaining(option),
  });

  it.each([
    ['an empty folder', ['bob.txt', 'eve.txt', 'long.txt']],
    ['a folder without most of its files', ['bob.txt', 'eve.txt']],
    ['a folder whose files lost most of their content', ['long.txt']],
  ])('%s', async (_, lost) => {
    await backUp('letters');
    for (const name of lost) rmSync(path('letters', name));
    await expect(backUp('letters')).rejects.toMatchObject(refused('--smaller'));
    expect(await runRestore(path('usb'))).toHaveLength(3);
  });

  it('a target that no longer has the earlier backups, such as a disk that is not mounted', async () => {
    await backUp('letters');
    renameSync(path('usb'), path('drawer'));
    await expect(backUp('letters')).rejects.toMatchObject(refused('--new-place'));
    expect(existsSync(path('usb'))).toBe(false);
  });

  it('a folder that differs from that of all earlier backups', async () => {
    await backUp('letters');
    await expect(backUp('photos')).rejects.toMatchObject(refused('--other-folder'));
    await expect(listVersions(openTarget(path('usb')))).resolves.toHaveLength(1);
  });
});

describe('a version', () => {
  it('that reads back differently than it was written is removed, and the earlier ones stay', async () => {
    await backUpWithKey64(laptop, path('letters'), path('usb'), silent);
    const faulty = (target: Target): Target => ({
      ...target,
      subfolder: (inside) => faulty(target.subfolder(inside)),
      async *read(name) {
        for await (const chunk of target.read(name))
          yield chunk.map((byte, i) => (i === 500 ? byte ^ 1 : byte));
      },
    });
    const recipient = await recipientOf(new Secret(new Uint8Array(32).fill(7)));
    const author = { device: '01234567', recordKey: undefined };
    const written = writeVersion(
      path('photos'),
      faulty(folderTarget(path('usb'))),
      { recipient },
      author,
      () => undefined,
    );
    await expect(written).rejects.toMatchObject({ code: 'storage-unfaithful' });
    expect(readdirSync(path('usb'))).toHaveLength(1);
  });

  it('whose backup was killed before it was read back is removed by the next one', async () => {
    const here = (file: string) => join(import.meta.dirname, '../../src/backup/device', file);
    const program = `
      import { readdirSync } from 'node:fs';
      import { DeviceHome } from '${here('home.ts')}';
      import { backUpWithKey64 } from '${here('account/key64.ts')}';
      const stored = () => readdirSync('${root}', { recursive: true }).some((name) => name.endsWith('holdfast-backup.json'));
      const kill = () => stored() && process.kill(process.pid, 'SIGKILL');
      await backUpWithKey64(new DeviceHome('${laptop.path}'), '${path('letters')}', '${path('usb')}', { log() {}, bytes: kill });`;
    expect(spawnSync(process.execPath, ['--input-type=module-typescript', '-e', program]).signal).toBe(
      'SIGKILL',
    );
    expect(await listBackups(laptop, path('usb'))).toMatchObject([{ record: undefined }]);
    const { version } = await backUpWithKey64(laptop, path('letters'), path('usb'), silent);
    expect(readdirSync(path('usb'))).toEqual([version]);
  });

  it('that somebody replaced is refused, although it opens with the key, and so is an old one under a new name', async () => {
    const old = await backUpWithKey64(laptop, path('letters'), path('usb'), silent);
    const look = () =>
      openWithKey64(path('usb'), undefined, typing(DIGITS), async (backup) => ({
        ...backup,
        files: await checkBackup(backup, silent),
      }));
    expect((await look()).files).toHaveLength(4);
    const forged = await backUpWithKey64(laptop, path('photos'), path('elsewhere'), silent);
    cpSync(path('elsewhere', forged.version, 'backup.tar.age'), path('usb', old.version, 'backup.tar.age'));
    await expect(look()).rejects.toMatchObject({
      code: 'storage-unfaithful',
      message: expect.stringContaining('replaced'),
    });
    const kept = await backUpWithKey64(laptop, path('letters'), path('usb'), silent);
    rmSync(path('usb', old.version), { recursive: true });
    renameSync(path('elsewhere', forged.version), path('usb', '20991231T000000.000Z-00000000-00000000'));
    expect(await look()).toMatchObject({
      version: { name: kept.version },
      skipped: [{ name: expect.stringMatching(/^2099/) }],
    });
  });

  it('of an earlier release, which is stored directly in the target, is listed and restored', async () => {
    const made = await backUpWithKey64(laptop, path('letters'), path('usb'), silent);
    for (const name of ['backup.tar.age', 'holdfast-backup.json'])
      renameSync(path('usb', made.version, name), path('usb', name));
    rmSync(path('usb', made.version), { recursive: true });
    expect(await listBackups(laptop, path('usb'))).toMatchObject([{ version: 'undated', record: undefined }]);
    await restoreWithKey64(path('usb'), path('back'), typing(DIGITS), silent);
    expect(readFileSync(path('back/bob.txt'), 'utf8')).toBe('Dear Bob,');
  });

  it('reveals neither folder names nor device names to the storage', async () => {
    const { version } = await backUpWithKey64(laptop, path('letters'), path('usb'), silent);
    for (const name of readdirSync(path('usb', version)))
      expect(readFileSync(path('usb', version, name), 'latin1')).not.toContain('letters');
    expect(recordKeyOf(new Secret(new Uint8Array(32))).reveal()).toHaveLength(32);
  });
});
