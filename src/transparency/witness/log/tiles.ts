/**
 * Publishes a log as files, which any web server can serve too. Tiles are written first, and the checkpoint
 * that needs them last.
 */

import type { MemoryTree } from '#protocol/tlog';
import {
  encodeEntries,
  narrowed,
  newTiles,
  TILE_WIDTH,
  type Tile,
  tileBytes,
  tilePath,
} from '../../tiles/tile.ts';
import type { Files } from '../files.ts';

export const PUBLIC = 'log/public';
export const CHECKPOINT = `${PUBLIC}/checkpoint`;

/** Writes the tiles that a tree of `oldSize` leaves did not have. @param leaves all leaves of the tree */
export async function publishTiles(
  files: Files,
  oldSize: number,
  tree: MemoryTree,
  leaves: readonly Uint8Array[],
): Promise<void> {
  for (const tile of newTiles(oldSize, tree.size)) {
    const bytes = tile.level === 'entries' ? bundleOf(tile, leaves) : await tileBytes(tile, tree.read);
    await files.write(`${PUBLIC}/${tilePath(tile)}`, bytes);
  }
}

/**
 * Removes partial tiles once the full ones are published (tlog-tiles allows it). Otherwise a log of large
 * entries would store each entry up to 255 times. Call it only after the checkpoint is written, because until
 * then a start reads the partial tiles.
 */
export async function removePartialTiles(files: Files, oldSize: number, size: number): Promise<void> {
  for (const tile of newTiles(oldSize, size))
    if (tile.width === TILE_WIDTH) await files.removeFolder(`${PUBLIC}/${tilePath(tile)}.p`);
}

/** Reads a tile. If a partial tile was removed, it is cut from the full one. */
export async function readTile(files: Files, tile: Tile): Promise<Uint8Array | undefined> {
  const stored = await files.read(`${PUBLIC}/${tilePath(tile)}`);
  if (stored !== undefined || tile.width === TILE_WIDTH) return stored;
  const full = await files.read(`${PUBLIC}/${tilePath({ ...tile, width: TILE_WIDTH })}`);
  return full && narrowed(tile, full);
}

function bundleOf({ index, width }: Tile, leaves: readonly Uint8Array[]): Uint8Array {
  return encodeEntries(leaves.slice(index * TILE_WIDTH, index * TILE_WIDTH + width));
}
