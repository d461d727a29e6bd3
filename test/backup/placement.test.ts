/** What a file system refuses goes into a folder of its own, and overwrites nothing. Other errors end a restore. */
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
  'a full disk is no refusal of one entry: %s',
  async (codes) => {
    await expect(placement.put(['a'], failing(...codes))).rejects.toThrow('ENOSPC');
    expect(placement.notRestored).toEqual([]);
  },
);

it('a name that is refused again gets a plainer one, and an entry that fits nowhere is reported', async () => {
  expect(await placement.put(['é:b. .'], failing('EILSEQ'))).toMatch(/\/1 é_b$/);
  expect(await placement.put(['é:b'], failing('EILSEQ', 'EILSEQ'))).toMatch(/\/2 __b$/);
  expect(await placement.put(['c'], failing(...Array(9).fill('EFBIG')))).toBeUndefined();
  expect(placement.notRestored.at(-1)).toEqual({ path: 'c', why: 'it is too large for this file system' });
});

it("the backup's own folder of that name gets nothing", async () => {
  const usual = dirname((await placement.put([LONG], write))!);
  rmSync(usual, { recursive: true });
  mkdirSync(usual);
  expect(dirname((await new Placement(root).put([LONG], write))!)).toBe(`${usual} 2`);
  expect(readdirSync(usual)).toEqual([]);
});

it('a hard link finds a file that had to move, and can itself have to move', async () => {
  const file = (await placement.put([LONG], write))!;
  await placement.put(['taken'], (path) => writeFile(path, 'other'));
  for (const name of ['short', `${LONG}y`, 'taken'])
    expect(statSync((await placement.link([LONG], [name]))!).ino).toBe(statSync(file).ino);
  expect(readFileSync(join(root, 'taken'), 'utf8')).toBe('other');
});
