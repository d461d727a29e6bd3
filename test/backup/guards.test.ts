/**
 * Tests that no backup is lost silently: the user is told what a version lacks, and why it is skipped or
 * kept.
 */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  backUpWithKey64,
  checkKey64,
  enterKey64,
  generateKey64,
  openWithKey64,
} from '../../src/backup/device/account/key64.ts';
import { type BackupOptions, DEFAULT_OPTIONS } from '../../src/backup/device/backups/preflight.ts';
import { listSkippedVersions } from '../../src/backup/device/backups/skipped-versions.ts';
import { DeviceHome } from '../../src/backup/device/home.ts';
import { Subfolders } from '../../src/backup/retention/subfolders.ts';
import { Device } from '../cli/person.ts';

const machine = vi.hoisted(() => ({ name: 'laptop' }));
vi.mock('node:os', async (original) => ({
  ...(await original<typeof import('node:os')>()),
  hostname: () => machine.name,
}));

const silent = { log: () => undefined, bytes: () => undefined };
const DIGITS = 'a1'.repeat(32);
const TYPO = `b${DIGITS.slice(1)}`;
const typing = (digits: string) => async () => digits;
const yes = async () => undefined;

let root = '';
let home: DeviceHome;
const path = (...names: string[]) => join(root, ...names);
const backUp = (options: Partial<BackupOptions> = {}, on = home) =>
  backUpWithKey64(on, path('src'), path('usb'), silent, { ...DEFAULT_OPTIONS, x25519: true, ...options });
const select = () =>
  openWithKey64(path('usb'), undefined, typing(DIGITS), async (backup) => ({
    version: backup.version.name,
    skipped: await listSkippedVersions(home, path('usb'), backup),
  }));

function fill(folder: string, count: number): void {
  mkdirSync(path('src', folder), { recursive: true });
  for (let i = 0; i < count; i += 1) writeFileSync(path('src', folder, `${i}`), 'x'.repeat(100));
}

function empty(folder: string): void {
  rmSync(path('src', folder), { recursive: true });
  mkdirSync(path('src', folder));
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-guards-'));
  machine.name = 'laptop';
  fill('docs', 6);
  fill('nas', 5);
  home = new DeviceHome(path('home'));
  await enterKey64(home, typing(DIGITS));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

describe('the 64-digit key of a device', () => {
  it('is not replaced by a mistyped or a second generated one, unless the person confirms it', async () => {
    const before = await home.key64();
    const refusal = { code: 'not-allowed', message: expect.stringContaining('--replace') };
    await expect(enterKey64(home, typing(TYPO))).rejects.toMatchObject(refusal);
    await expect(generateKey64(home)).rejects.toMatchObject(refusal);
    await enterKey64(home, typing(DIGITS));
    expect(await home.key64()).toEqual(before);
    expect((await generateKey64(home, yes)).recipient).not.toBe(before?.recipient);
  });

  it("is reported as at risk if it was typed once and differs from the target's backups' key, until it is typed again", async () => {
    expect((await backUp()).risks).toEqual([]);
    const [right, wrong] = [new DeviceHome(path('right')), new DeviceHome(path('wrong'))];
    await enterKey64(wrong, typing(TYPO));
    for (let i = 0; i < 2; i += 1)
      expect((await backUp({}, wrong)).risks).toEqual([expect.stringContaining('a digit is wrong')]);
    await checkKey64(wrong, typing(TYPO));
    expect((await backUp({}, wrong)).risks).toEqual([]);
    await enterKey64(right, typing(DIGITS));
    expect((await backUp({}, right)).risks).toEqual([]);
  });
});

describe('the newest version', () => {
  const header = (version: string) => path('usb', version, 'holdfast-backup.json');

  it.each<[string, (file: string) => void]>([
    ['empty', (file) => writeFileSync(file, '')],
    ['not UTF-8', (file) => writeFileSync(file, Buffer.alloc(100, 0xff))],
    ['missing', (file) => rmSync(file)],
    [
      'changed in its recipient',
      (file) => writeFileSync(file, readFileSync(file, 'utf8').replace(/age1./, 'age1b')),
    ],
  ])('is restored even if its header file is %s', async (_, damage) => {
    await backUp();
    const { version } = await backUp();
    damage(header(version));
    expect(await select()).toEqual({ version, skipped: [] });
  });

  it.each<[string, RegExp, boolean, (version: string) => void]>([
    [
      'its record is damaged',
      /record is damaged/,
      true,
      (version) => truncateSync(path('usb', version, 'record'), 50),
    ],
    ['its record is missing', /no record/, true, (version) => rmSync(path('usb', version, 'record'))],
    [
      'only its archive is left',
      /json is missing/,
      true,
      (version) => [header(version), path('usb', version, 'record')].map((file) => rmSync(file)),
    ],
    [
      'it is gone',
      /deleted, or is on another disk/,
      false,
      (version) => rmSync(path('usb', version), { recursive: true }),
    ],
  ])('is reported if it is skipped because %s', async (_, why, isLoss, damage) => {
    const [older, newer] = [await backUp(), await backUp()];
    damage(newer.version);
    expect(await select()).toEqual({
      version: older.version,
      skipped: [{ name: newer.version, why: expect.stringMatching(why), isLoss }],
    });
  });

  it('is reported if it has another key, and counts as a loss only if this device made it', async () => {
    await backUp();
    const other = new DeviceHome(path('other'));
    await generateKey64(other);
    await backUp({}, other);
    const foreign = await backUp({}, other);
    await enterKey64(home, typing(TYPO), yes);
    const own = await backUp();
    expect((await select()).skipped).toMatchObject([
      { name: own.version, why: expect.stringContaining('another backup key'), isLoss: true },
      { name: foreign.version, isLoss: false },
    ]);
  });
});

describe('--keep', () => {
  it('keeps the last version of a subfolder that is now empty, until the person agrees to remove it', async () => {
    const [first, last] = [await backUp({ keep: 2 }), await backUp({ keep: 2 })];
    empty('nas');
    expect(await backUp({ keep: 2 })).toMatchObject({
      missing: [{ path: 'nas', files: 5 }],
      removed: [first.version],
    });
    for (let i = 0; i < 2; i += 1)
      expect((await backUp({ keep: 2 })).spared).toEqual([
        { version: last.version, why: expect.stringContaining('nas') },
      ]);
    expect((await backUp({ keep: 2, dropMissing: true })).removed).toContain(last.version);
  });

  it('does not keep the last version of a subfolder that was deleted', async () => {
    const first = await backUp();
    rmSync(path('src', 'nas'), { recursive: true });
    await backUp();
    expect((await backUp({ keep: 2 })).removed).toEqual([first.version]);
  });

  it('protects a mount point however small it is, even if its folder vanishes or gets a stray file', () => {
    const walked = (device: bigint | undefined, files: number) => {
      const subfolders = new Subfolders();
      subfolders.enter([], 1n);
      for (let i = 0; i < 1000; i += 1) subfolders.addFile([`${i}`], 10);
      if (device !== undefined) subfolders.enter(['usb'], device);
      for (let i = 0; i < files; i += 1) subfolders.addFile(['usb', `${i}`], 10);
      return subfolders;
    };
    const before = walked(2n, 4).watched();
    expect(
      [walked(undefined, 0), walked(1n, 1), walked(2n, 1)].map((now) => now.missing(before).length),
    ).toEqual([1, 1, 0]);
    expect(walked(1n, 4).watched()).toEqual([]);
  });

  it('does not count a truncated version among those that it keeps', async () => {
    await backUp();
    truncateSync(path('usb', (await backUp()).version, 'backup.tar.age'), 3000);
    expect((await backUp({ keep: 2 })).removed).toEqual([]);
  });

  it('keeps working after the host name changed, but never removes what a clone of this device made elsewhere', async () => {
    const first = await backUp();
    cpSync(path('home'), path('clone'), { recursive: true });
    machine.name = 'clone';
    const cloned = await backUp({}, new DeviceHome(path('clone')));
    machine.name = 'renamed';
    await backUp();
    await backUp({ keep: 2 });
    expect([first, cloned].map(({ version }) => existsSync(path('usb', version)))).toEqual([false, true]);
  });
});

it.each<[string, () => Promise<unknown>]>([
  ['has another host name', async () => Object.assign(machine, { name: 'renamed' })],
  ['has another key', () => enterKey64(home, typing(TYPO), yes)],
  [
    'lost its state',
    () => {
      renameSync(path('home'), path('lost'));
      return enterKey64(home, typing(DIGITS));
    },
  ],
])('an emptied folder is noticed although the device %s', async (_, change) => {
  await backUp();
  await change();
  for (const folder of readdirSync(path('src'))) empty(folder);
  await expect(backUp()).rejects.toMatchObject({
    code: 'other-than-before',
    message: expect.stringContaining('--smaller'),
  });
});

it('every command says that a file changed while it was read, even if its modification time was set back', async () => {
  const file = path('src', 'live');
  writeFileSync(file, Buffer.alloc(20 << 20, 1));
  utimesSync(file, 1000, 1000);
  const write = (count: number) => {
    if (count < 1 << 20) return;
    writeFileSync(file, 'changed', { flag: 'r+' });
    utimesSync(file, 1000, 1000);
  };
  expect(
    (await backUpWithKey64(home, path('src'), path('usb'), { ...silent, bytes: write })).changed,
  ).toHaveLength(1);
  const device = new Device(home.path);
  const key = { key64: DIGITS };
  const warned = { code: 9, err: expect.stringContaining('live: it changed') };
  expect(await device.run(['status'])).toMatchObject({
    code: 0,
    out: expect.stringMatching(/1 changed.*64-digit key/s),
  });
  expect((await device.run(['backups', path('usb')])).out).toContain('INCOMPLETE: 1 changed');
  expect(await device.run(['check', path('usb')], key)).toMatchObject(warned);
  expect(await device.run(['restore', path('usb'), '--to', path('all')], key)).toMatchObject(warned);
  expect(
    await device.run(['restore', path('usb'), '--to', path('some'), '--only', 'docs'], key),
  ).toMatchObject({ code: 0 });
}, 120_000);
