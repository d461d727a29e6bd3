/**
 * Tests that a restore puts entries that the file system refuses into a separate folder, and overwrites
 * nothing. Other errors end the restore.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Placement } from '../../src/backup/restore/placement.ts';

let root: string;
let placement: Placement;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-placement-'));
  placement = new Placement(root);
});
afterEach(() => rmSync(root, { recursive: true }));

const LONG = 'x'.repeat(300);
const write = (path: string) => writeFile(path, 'text', { flag: 'wx' });
const failing =
  (...codes: string[]) =>
  async (path: string) => {
    const code = codes.shift();
    return code === undefined ? write(path) : Promise.reject(Object.assign(new Error(code), { code }));
  };

it.each([[['ENOSPC']], [['EPERM', 'ENOSPC']]])(
  '`put` fails on a full disk instead of moving the entry aside: %s',
  async (codes) => {
    await expect(placement.put(['a'], failing(...codes))).rejects.toThrow('ENOSPC');
    expect(placement.notRestored).toEqual([]);
  },
);

it('`put` simplifies a name that is refused twice, and reports an entry that fits nowhere', async () => {
  expect(await placement.put(['é:b. .'], failing('EILSEQ'))).toMatch(/\/1 é_b$/);
  expect(await placement.put(['é:b'], failing('EILSEQ', 'EILSEQ'))).toMatch(/\/2 __b$/);
  expect(await placement.put(['c'], failing(...Array(9).fill('EFBIG')))).toBeUndefined();
  expect(placement.notRestored.at(-1)).toEqual({ path: 'c', why: 'it is too large for this file system' });
});

it('`put` moves entries to a numbered folder if the backup already has a folder with the usual name', async () => {
  const usual = dirname((await placement.put([LONG], write))!);
  rmSync(usual, { recursive: true });
  mkdirSync(usual);
  expect(dirname((await new Placement(root).put([LONG], write))!)).toBe(`${usual} 2`);
  expect(readdirSync(usual)).toEqual([]);
});

it('a hard link finds a file that was moved aside, and can itself be moved aside', async () => {
  const file = (await placement.put([LONG], write))!;
  await placement.put(['taken'], (path) => writeFile(path, 'other'));
  for (const name of ['short', `${LONG}y`, 'taken'])
    expect(statSync((await placement.link([LONG], [name]))!).ino).toBe(statSync(file).ino);
  expect(readFileSync(join(root, 'taken'), 'utf8')).toBe('other');
});
