/** A lock holds while its command runs, and no longer. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { tryLock, withFolderLock } from '../../../src/platform/files/lock.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-lock-'));
const file = join(folder, 'lock.held');
const enter = () => withFolderLock(folder, async () => 'in');
afterAll(() => rmSync(folder, { recursive: true }));

test('a second command is refused the folder lock, and told which lock file blocks it', async () => {
  await withFolderLock(folder, () =>
    expect(enter()).rejects.toMatchObject({ code: 'overloaded', evidence: { lock: file } }),
  );
  expect(readdirSync(folder)).toEqual([]);
});

test('the lock is released if the work fails', async () => {
  await expect(withFolderLock(folder, () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(await enter()).toBe('in');
});

test('the lock file of a killed command blocks no later command', async () => {
  writeFileSync(file, '');
  expect(await enter()).toBe('in');
});

test("tryLock follows no symbolic link, because root would hand its target over to the folder's owner", () => {
  const link = join(folder, 'link');
  symlinkSync('target', link);
  expect(() => tryLock(link)).toThrow('ELOOP');
  rmSync(link);
});

test('the folder lock never has two holders, while processes take it, release it, and are killed holding it', async () => {
  const program = join(import.meta.dirname, 'lock-program.ts');
  const exits = [100, 200, 300, 400].map((turns) =>
    once(spawn(process.execPath, [program, folder, `${turns}`], { stdio: 'inherit' }), 'exit'),
  );
  expect(await Promise.all(exits)).toEqual(Array(4).fill([null, 'SIGKILL']));
  expect(readFileSync(join(folder, 'turns'), 'utf8')).toBe('()'.repeat(1000));
});
