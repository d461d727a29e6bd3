/** A backup in a folder goes past the system's cache where it can. */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, type TestContext } from 'vitest';
import { DIRECT_BYTES } from '../../../src/backup/archive/direct.ts';
import { folderTarget } from '../../../src/backup/archive/folder.ts';
import { all, inPieces } from './streams.ts';

/** statfs(2). */
const EXT4 = 0xef53;
const root = mkdtempSync(join(tmpdir(), 'holdfast-direct-'));
const bytes = randomBytes(3 * DIRECT_BYTES + 1000);
afterAll(() => rmSync(root, { recursive: true, force: true }));

async function writeAndRead(folder: string, from = 0): Promise<void> {
  const target = folderTarget(folder);
  await target.write('name', inPieces(bytes, 700_001));
  expect((await all(target.read('name', from, 'uncached'))).equals(bytes.subarray(from))).toBe(true);
}

function mounted({ skip, onTestFinished }: TestContext, ...how: readonly string[]): string {
  const folder = mkdtempSync(join(root, 'mounted-'));
  skip(spawnSync('mount', [...how, 'none', folder]).status !== 0, 'this user may not mount');
  onTestFinished(() => void execFileSync('umount', [folder]));
  return folder;
}

it('a backup is read back from the disk, and not from memory', async ({ skip }) => {
  skip(statfsSync(root).type !== EXT4, 'other file systems may have no disk, or ignore O_DIRECT');
  const before = process.resourceUsage().fsRead;
  await writeAndRead(root);
  expect(512 * (process.resourceUsage().fsRead - before)).toBeGreaterThanOrEqual(bytes.length);
});

it('a read that O_DIRECT refuses goes through the cache', () => writeAndRead(root, 1));

it('a file system that refuses O_DIRECT still takes a backup', (context) => writeAndRead(mounted(context, '-t', 'ramfs')));

it.for([1.5, 3])('a disk that is full after %d blocks fails the backup, and keeps nothing of it', async (blocks, context) => {
  const folder = mounted(context, '-t', 'tmpfs', '-o', `size=${blocks * DIRECT_BYTES}`);
  await expect(writeAndRead(folder)).rejects.toMatchObject({ code: 'ENOSPC' });
  expect(readdirSync(folder)).toEqual([]);
});
