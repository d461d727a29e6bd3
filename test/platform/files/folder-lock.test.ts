/** A lock holds while its command runs, and no longer. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { withFolderLock } from '../../../src/platform/exports/deployment.ts';
import { tryLock } from '../../../src/platform/files/lock.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-lock-'));
const file = join(folder, 'lock');
const enter = () => withFolderLock(folder, async () => readFileSync(file, 'utf8'));
afterAll(() => rmSync(folder, { recursive: true }));

test('a second command is refused the folder lock, and told which lock file blocks it', async () => {
  await withFolderLock(folder, () =>
    expect(enter()).rejects.toMatchObject({ code: 'overloaded', evidence: { pid: process.pid, lock: file } }),
  );
  expect(readdirSync(folder)).toEqual([]);
});

test('a folder lock of an earlier release, which names no boot, is respected', async () => {
  writeFileSync(file, `${process.pid}`);
  await expect(enter()).rejects.toMatchObject({ code: 'overloaded' });
  rmSync(file);
});

test('release 0.4, which reads the lock file as a number, finds the pid', async () => {
  expect(Number(await enter())).toBe(process.pid);
});

test('a lock from before a power cut is ignored, even if a program has its pid now', async () => {
  const own = await enter();
  writeFileSync(file, `${own.slice(1)}7`);
  expect(await enter()).toBe(own);
});

test('the lock of a killed command is ignored, even if a program in a new container has its pid', async () => {
  const own = await enter();
  writeFileSync(file, own);
  expect(await enter()).toBe(own);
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
