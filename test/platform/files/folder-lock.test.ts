/** A lock holds while its command runs, and no longer. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { withFolderLock } from '../../../src/platform/exports/deployment.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-lock-'));
const file = join(folder, 'lock');
const enter = () => withFolderLock(folder, async () => readFileSync(file, 'utf8'));
afterAll(() => rmSync(folder, { recursive: true }));

test('a second command is refused, and told which file holds it up', async () => {
  await withFolderLock(folder, () =>
    expect(enter()).rejects.toMatchObject({ code: 'overloaded', evidence: { pid: process.pid, lock: file } }),
  );
  expect(readdirSync(folder)).toEqual([]);
});

test('the lock of an earlier release, which names no boot, holds', async () => {
  writeFileSync(file, `${process.pid}`);
  await expect(enter()).rejects.toMatchObject({ code: 'overloaded' });
  rmSync(file);
});

test('release 0.4, which reads the file as a number, finds the pid', async () => {
  expect(Number(await enter())).toBe(process.pid);
});

test('a lock from before a power cut does not hold, although a program has its pid now', async () => {
  const own = await enter();
  writeFileSync(file, `${own}7`);
  expect(await enter()).toBe(own);
});
