/**
 * Tests that disk errors fail a write. The system reports a failed flush only once, so a later successful
 * sync proves nothing.
 */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { writeChunks } from '../../src/backup/files/disk.ts';
import { once } from '../../src/backup/format/streams.ts';
import { folderTarget } from '../../src/backup/storage/folder.ts';
import { MIB } from '../sizes.ts';

const EIO = Object.assign(new Error('i/o error'), { code: 'EIO' });
const root = mkdtempSync(join(tmpdir(), 'holdfast-disk-errors-'));
afterEach(() => vi.restoreAllMocks());
afterAll(() => rmSync(root, { recursive: true }));

test.for([
  ['the last', 1.5 * MIB],
  ['an earlier', 4 * MIB],
] as const)('`writeChunks` reports a failure of %s background flush', async ([name, length]) => {
  const file = await open(join(root, name), 'w');
  vi.spyOn(file, 'datasync').mockRejectedValueOnce(EIO);
  const writing = writeChunks(file, once(new Uint8Array(length)), { flushBytes: MIB });
  await expect(writing.finally(() => file.close())).rejects.toBe(EIO);
});

test('a file whose sync fails is never renamed to its final name', async () => {
  const any = await open(root);
  await any.close();
  vi.spyOn(Object.getPrototypeOf(any) as FileHandle, 'sync').mockRejectedValueOnce(EIO);
  const folder = join(root, 'store');
  await expect(folderTarget(folder).write('name', once(new Uint8Array(1)))).rejects.toBe(EIO);
  expect(readdirSync(folder)).toEqual([]);
});
