/** Files are written whole, or not at all. */
import { execFileSync } from 'node:child_process';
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

it('a file is written into new folders that a relative path names', () => {
  const program = `import { writeAtomically } from '${new URL('../../../src/platform/files/atomic-write.ts', import.meta.url)}';
    writeAtomically('a/b/file', 'text');`;
  execFileSync(process.execPath, ['--input-type=module', '-e', program], { cwd: folder, timeout: 60_000 });
  expect(readdirSync(join(folder, 'a/b'))).toEqual(['file']);
});
