/**
 * Tests that a backup in a folder is read back from the disk, bypassing the system's cache where possible.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, type TestContext } from 'vitest';
import { folderTarget } from '../../src/backup/storage/folder.ts';
import { all, inPieces } from './streams.ts';

const BLOCK_BYTES = 4 << 20;
/** The magic number of ext4, from statfs(2). */
const EXT4 = 0xef53;
const root = mkdtempSync(join(tmpdir(), 'holdfast-direct-'));
const bytes = randomBytes(3 * BLOCK_BYTES + 1000);
afterAll(() => rmSync(root, { recursive: true, force: true }));

async function writeAndRead(folder: string, from = 0): Promise<void> {
  const target = folderTarget(folder);
  await target.write('name', inPieces(bytes, 700_001));
  expect((await all(target.read('name', from, 'uncached'))).equals(bytes.subarray(from))).toBe(true);
}

function mounted({ skip, onTestFinished }: TestContext, ...how: readonly string[]): string {
  const folder = mkdtempSync(join(root, 'mounted-'));
  skip(spawnSync('mount', [...how, folder]).status !== 0, 'this user may not mount');
  onTestFinished(() => void execFileSync('umount', [folder]));
  return folder;
}

function opensIn(folder: string, fd: string): boolean {
  return existsSync(`/proc/self/fd/${fd}`) && readlinkSync(`/proc/self/fd/${fd}`).startsWith(folder);
}

it('a backup is verified by reading it back from the disk, and not from the page cache', async ({ skip }) => {
  skip(statfsSync(root).type !== EXT4, 'other file systems may have no disk, or ignore O_DIRECT');
  const before = process.resourceUsage().fsRead;
  await writeAndRead(root);
  expect(512 * (process.resourceUsage().fsRead - before)).toBeGreaterThanOrEqual(bytes.length);
});

it('a read that O_DIRECT refuses falls back to the page cache', () => writeAndRead(root, 1));

it('a backup opens only one handle on other file systems, because some upload the file once for each handle', async (context) => {
  const folder = mounted(context, '-t', 'tmpfs', 'none');
  const handles: string[] = [];
  await folderTarget(folder).write('name', inPieces(bytes, BLOCK_BYTES), () => {
    handles.push(...readdirSync('/proc/self/fd').filter((fd) => opensIn(folder, fd)));
  });
  expect(new Set(handles).size).toBe(1);
  await writeAndRead(folder);
});

it.for([1.5, 3])(
  'a backup that is larger than a disk of %d blocks fails, and leaves nothing behind',
  async (blocks, context) => {
    const image = join(root, `disk-${blocks}`);
    context.skip(
      spawnSync('mkfs.ext4', [image, `${(blocks * BLOCK_BYTES) / 1024}k`]).status !== 0,
      'mkfs.ext4 is missing',
    );
    const folder = join(mounted(context, '-o', 'loop', image), 'backups');
    await expect(writeAndRead(folder)).rejects.toMatchObject({ code: 'ENOSPC' });
    expect(readdirSync(folder)).toEqual([]);
  },
);
