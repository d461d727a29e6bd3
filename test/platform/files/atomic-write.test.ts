/** Files are written whole, or not at all. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Files } from '../../../src/transparency/witness/files.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-files-'));
afterAll(() => rmSync(folder, { recursive: true }));
const files = new Files(folder);

it('an interrupted write leaves the old file, and the next write leaves no temporary file', async () => {
  const interrupted = new Files(folder, (step) => {
    if (step.startsWith('rename')) throw new Error('power cut');
  });
  await files.write('tiles/0', 'old');
  await expect(interrupted.write('tiles/0', 'a longer text')).rejects.toThrow('power cut');
  expect(`${await files.read('tiles/0')}`).toBe('old');
  await files.write('tiles/0', 'new');
  expect(`${await files.read('tiles/0')}`).toBe('new');
  expect(readdirSync(join(folder, 'tiles'))).toEqual(['0']);
});

it('a file that cannot be read is not mistaken for a missing one', async () => {
  await files.write('entries/0', 'text');
  await expect(files.read('entries')).rejects.toMatchObject({ code: 'EISDIR' });
  await files.removeFolder('entries');
  expect(await files.read('entries/0')).toBeUndefined();
});
