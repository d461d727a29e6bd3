/** Tests that a download of the web client is one file, which the CLI reads like a folder of versions. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, expect, it } from 'vitest';
import { ARCHIVE_FILE } from '../../src/backup/format/header.ts';
import { once } from '../../src/backup/format/streams.ts';
import { downloadName, packDownload, VERSION_FILES } from '../../src/backup/storage/download.ts';
import { openTarget } from '../../src/backup/storage/open-target.ts';

const VERSION = '20261218T165229.123Z-1a2b3c4d-5e6f7a8b';
const folder = mkdtempSync(join(tmpdir(), 'holdfast-download-'));
afterAll(() => rmSync(folder, { recursive: true }));

const contentOf = (path: string) => (path.endsWith(ARCHIVE_FILE) ? ARCHIVE : Buffer.from(path));
const ARCHIVE = randomBytes(3_000_001);

async function download(): Promise<string> {
  const file = join(folder, downloadName(VERSION));
  const parts = packDownload(VERSION, (path) => new Blob([contentOf(path)]), 0);
  writeFileSync(file, await new Blob(parts).bytes());
  return file;
}

it('a web client download contains the files of one backup version, readable by the CLI and by tar', async () => {
  const file = await download();
  execFileSync('tar', ['-xf', file, '-C', folder]);
  expect(readdirSync(join(folder, VERSION)).sort()).toEqual(VERSION_FILES.toSorted());
  expect(await openTarget(file).listFolders()).toEqual([VERSION]);
  const version = openTarget(file).subfolder(VERSION);
  for (const name of VERSION_FILES) {
    const content = contentOf(`${VERSION}/${name}`);
    expect(readFileSync(join(folder, VERSION, name)).equals(content)).toBe(true);
    expect((await buffer(version.read(name, 7))).equals(content.subarray(7))).toBe(true);
  }
});

it('an interrupted web client download yields the bytes that have arrived, and is never written to', async () => {
  const file = await download();
  truncateSync(file, 2_000_000);
  const version = openTarget(file).subfolder(VERSION);
  const { bytes = 0 } = (await version.stat(ARCHIVE_FILE)) ?? {};
  expect(bytes).toBeGreaterThan(1_990_000);
  expect((await buffer(version.read(ARCHIVE_FILE))).equals(ARCHIVE.subarray(0, bytes))).toBe(true);
  await expect(version.write('record', once(ARCHIVE))).rejects.toMatchObject({ code: 'path' });
});

it('a web client download is refused if it is not a tar file', async () => {
  writeFileSync(join(folder, 'other.tar'), ARCHIVE);
  await expect(openTarget(join(folder, 'other.tar')).listFolders()).rejects.toMatchObject({
    code: 'malformed',
  });
});
