/** How the web client reads the chosen files, and recognises an archive that it reads back. */
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { BlockChecksum } from '../../../src/backup/web/files/block-checksum.ts';
import type { ChosenFile } from '../../../src/backup/web/files/chosen.ts';
import { readFiles } from '../../../src/backup/web/files/read-files.ts';
import { toHex } from '../../../src/protocol/base/bytes.ts';

async function readAll(files: readonly ChosenFile[]): Promise<[string, string][]> {
  const read: [string, string][] = [];
  for await (const { path, content } of readFiles(files)) read.push([path, String(await buffer(content))]);
  return read;
}

describe('readFiles', () => {
  it('gives each file its own content, also among empty files and folders', async () => {
    const expected = Array.from({ length: 250 }, (_, at) => [`${at}`, `${at},`.repeat(at % 7)] as const);
    const files = expected.map(([path, text], at) => ({
      path,
      file: at % 14 === 0 ? undefined : new File([text], path),
    }));
    expect(await readAll(files)).toEqual(expected);
  });

  it.each([3, 5])('names a file of 4 bytes that had %i when it was chosen', async (value) => {
    const changed = Object.defineProperty(new File(['abcd'], 'a'), 'size', { value });
    const files = [changed, new File(['efg'], 'b')].map((file) => ({ path: file.name, file }));
    await expect(readAll(files)).rejects.toMatchObject({ path: 'a' });
  });
});

describe('BlockChecksum', () => {
  const archive = randomBytes(3 << 20);

  async function checksumOf(bytes: Uint8Array, chunkBytes = bytes.length): Promise<string> {
    const checksum = new BlockChecksum();
    for (let at = 0; at < bytes.length; at += chunkBytes)
      await checksum.update(bytes.subarray(at, at + chunkBytes));
    return toHex(await checksum.digest());
  }

  it.each([65_552, 1 << 20])('is the same for chunks of %i bytes', async (chunkBytes) => {
    expect(await checksumOf(archive, chunkBytes)).toBe(await checksumOf(archive));
  });

  it.each([0, (1 << 20) - 1, 1 << 20, (3 << 20) - 1])('changes with the byte at %i', async (at) => {
    const damaged = Buffer.from(archive);
    damaged[at] = archive.readUInt8(at) ^ 1;
    expect(await checksumOf(damaged)).not.toBe(await checksumOf(archive));
  });

  it.each([1, 1 << 20])('changes if the last %i bytes are missing', async (bytes) => {
    expect(await checksumOf(archive.subarray(0, -bytes))).not.toBe(await checksumOf(archive));
  });
});
