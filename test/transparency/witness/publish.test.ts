/** A log removes partial tiles once the full one exists, and can still serve them. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { leafHash } from '../../../src/protocol/tlog/merkle.ts';
import { MemoryTree } from '../../../src/protocol/tlog/merkle-tree.ts';
import { type Tile, tilePath } from '../../../src/transparency/tiles/tile.ts';
import { Files } from '../../../src/transparency/witness/files.ts';
import {
  PUBLIC,
  publishTiles,
  readTile,
  removePartialTiles,
} from '../../../src/transparency/witness/log/tiles.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-tiles-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('every tile that was published can still be read with its width', async () => {
  const files = new Files(folder);
  const tree = new MemoryTree();
  const leaves: Uint8Array[] = [];
  const grow = async (size: number): Promise<void> => {
    const before = leaves.length;
    while (leaves.length < size) {
      const leaf = utf8(`leaf ${leaves.length}`);
      leaves.push(leaf);
      tree.append(leafHash(leaf));
    }
    await publishTiles(files, before, tree, leaves);
  };
  const narrow: Tile[] = [1, 100, 255].flatMap((width) => [
    { level: 0, index: 0, width },
    { level: 'entries', index: 0, width },
  ]);
  const read = () =>
    Promise.all(narrow.map(async (tile) => Buffer.from((await readTile(files, tile)) ?? []).toString('hex')));
  const isThere = ({ level, index }: Tile) =>
    existsSync(join(folder, PUBLIC, `${tilePath({ level, index, width: 256 })}.p`));
  for (const size of [1, 100, 255]) await grow(size);
  const before = await read();
  expect(before.every((bytes) => bytes.length > 0)).toBe(true);
  await removePartialTiles(files, 0, 255);
  expect(narrow.every(isThere)).toBe(true);
  await grow(257);
  await removePartialTiles(files, 255, 257);
  expect(narrow.some(isThere)).toBe(false);
  expect(await read()).toEqual(before);
  // The last tile is partial, and stays.
  expect(await readTile(files, { level: 'entries', index: 1, width: 1 })).toBeDefined();
  expect(await readTile(files, { level: 'entries', index: 1, width: 2 })).toBeUndefined();
  await removePartialTiles(files, 0, 257);
  expect(existsSync(join(folder, PUBLIC, tilePath({ level: 0, index: 1, width: 1 })))).toBe(true);
});
