/**
 * Tests that only one command at a time changes a fleet's folder, and that a killed command does not keep the
 * lock.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { withFolderLock } from '../../../src/platform/files/folder-lock.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-lock-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

it('the lock keeps a second command out until the first has ended in any way', async () => {
  await withFolderLock(folder, async () => {
    await expect(withFolderLock(folder, async () => 'in')).rejects.toMatchObject({
      code: 'overloaded',
      evidence: { pid: process.pid },
    });
  });
  await expect(withFolderLock(folder, () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(await withFolderLock(folder, async () => 'in')).toBe('in');
  expect(existsSync(join(folder, 'lock'))).toBe(false);
});

it('a command takes over the lock of one that was killed', async () => {
  const { pid } = spawnSync(process.execPath, ['-e', '']);
  writeFileSync(join(folder, 'lock'), `${pid}`);
  expect(await withFolderLock(folder, async () => 'in')).toBe('in');
});
