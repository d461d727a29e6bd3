/**
 * Tiles (c2sp.org/tlog-tiles): a log as files that never change. A tile of level L holds the hashes of up to
 * 256 complete subtrees of 256^L leaves. An entry bundle holds up to 256 leaves, those of the level-0 tile
 * with the same index.
 *
 *   tile/<L>/<N>[.p/<W>]        <W> x 32 bytes
 *   tile/entries/<N>[.p/<W>]    <W> x ( u16 length | leaf )
 *
 * <N> is the index in groups of three digits, and all groups but the last begin with an x. .p/<W> is the
 * width of a partial tile.
 *
 * The witness writes tiles. Auditors read hashes from them with `tileReader`, and compare what they compute
 * with a signed root.
 */

import { concatBytes, fail } from '#protocol/base';
import { type HashReader, LEAF_BYTES_MAX, nodeHash } from '#protocol/tlog';

export const TILE_WIDTH = 256;
const TILE_HEIGHT = 8;
const HASH_BYTES = 32;

export interface Tile {
  /** 0 to 63 for hashes, `entries` for the leaves themselves. */
  readonly level: number | 'entries';
  readonly index: number;
  /** 1 to 256. A full tile has 256. */
  readonly width: number;
}

type FetchTile = (tile: Tile) => Promise<Uint8Array>;

/** @returns the path relative to the log's address, without a leading slash */
export function tilePath({ level, index, width }: Tile): string {
  const digits = String(index).padStart(Math.ceil(String(index).length / 3) * 3, '0');
  const groups = digits.match(/[0-9]{3}/g) ?? [];
  const encoded = groups.map((group, i) => (i === groups.length - 1 ? group : `x${group}`)).join('/');
  return `tile/${level}/${encoded}${width === TILE_WIDTH ? '' : `.p/${width}`}`;
}

const PATH =
  /^tile\/(entries|[0-9]|[1-5][0-9]|6[0-3])\/((?:x[0-9]{3}\/)*[0-9]{3})(?:\.p\/([1-9][0-9]{0,2}))?$/;

/** @throws `malformed` unless `path` is the canonical path of a tile */
export function parseTilePath(path: string): Tile {
  const [, level, groups, width] = PATH.exec(path) ?? [];
  if (level === undefined || groups === undefined)
    return fail('malformed', 'expected the path of a tile: tile/<L>/<N>[.p/<W>]');
  const tile: Tile = {
    level: level === 'entries' ? level : Number(level),
    index: Number(groups.replaceAll(/[x/]/g, '')),
    width: width === undefined ? TILE_WIDTH : Number(width),
  };
  return Number.isSafeInteger(tile.index) && tilePath(tile) === path
    ? tile
    : fail('malformed', 'the path of a tile is not in canonical form');
}

/**
 * Returns the tile that has the hash at `position` of `level`, with the width that it has in a tree of `size`
 * leaves.
 */
function tileAt(level: number, position: number, size: number): Tile {
  const index = Math.floor(position / TILE_WIDTH);
  const there = Math.floor(size / TILE_WIDTH ** level) - index * TILE_WIDTH;
  return { level, index, width: Math.min(there, TILE_WIDTH) };
}

/**
 * Lists the tiles and entry bundles that are new or wider in a tree of `size` leaves, compared with `oldSize`. A
 * log writes them before it signs `size`. A client that has seen `oldSize` fetches them.
 */
export function newTiles(oldSize: number, size: number): Tile[] {
  const tiles: Tile[] = [];
  for (let level = 0; TILE_WIDTH ** level <= size; level += 1) {
    const had = Math.floor(oldSize / TILE_WIDTH ** level);
    const has = Math.floor(size / TILE_WIDTH ** level);
    for (let position = had - (had % TILE_WIDTH); position < has && had < has; position += TILE_WIDTH)
      tiles.push(tileAt(level, position, size));
  }
  const entries = tiles
    .filter(({ level }) => level === 0)
    .map((tile) => ({ ...tile, level: 'entries' as const }));
  return [...tiles, ...entries];
}

/** @returns the bytes of a tile of hashes */
export async function tileBytes({ level, index, width }: Tile, read: HashReader): Promise<Uint8Array> {
  if (level === 'entries') return fail('malformed', 'a bundle of entries has no hashes');
  const hashes: Uint8Array[] = [];
  for (let i = 0; i < width; i += 1) hashes.push(await read(level * TILE_HEIGHT, index * TILE_WIDTH + i));
  return concatBytes(...hashes);
}

/**
 * Reads the hashes of a tree of `size` leaves from its tiles. Fetches each tile once.
 * @param fetchTile returns the bytes at `tilePath(tile)`; it may return the full tile if the partial one is
 * gone
 * @throws `malformed` if a tile has another width than its path says
 */
export function tileReader(size: number, fetchTile: FetchTile): HashReader {
  const fetched = new Map<string, Promise<Uint8Array>>();
  const bytesOf = async (tile: Tile): Promise<Uint8Array> => {
    const path = tilePath(tile);
    const cached = fetched.get(path) ?? fetchTile(tile);
    fetched.set(path, cached);
    const bytes = await cached;
    const fits = bytes.length === tile.width * HASH_BYTES || bytes.length === TILE_WIDTH * HASH_BYTES;
    return fits
      ? bytes
      : fail('malformed', 'the width of a tile does not match its path', { path, got: bytes.length });
  };
  return async (level, index) => {
    const inTile = level % TILE_HEIGHT;
    const first = index * 2 ** inTile;
    const tile = tileAt((level - inTile) / TILE_HEIGHT, first, size);
    const bytes = await bytesOf(tile);
    const at = (first % TILE_WIDTH) * HASH_BYTES;
    return subtree(bytes.subarray(at, at + 2 ** inTile * HASH_BYTES));
  };
}

/** Computes the Merkle root of adjacent hashes. Their number must be a power of two. */
function subtree(hashes: Uint8Array): Uint8Array {
  if (hashes.length === HASH_BYTES) return hashes.slice();
  const middle = hashes.length / 2;
  return nodeHash(subtree(hashes.subarray(0, middle)), subtree(hashes.subarray(middle)));
}

/**
 * @returns the bytes of an entry bundle
 * @throws `too-large`
 */
export function encodeEntries(leaves: readonly Uint8Array[]): Uint8Array {
  return concatBytes(
    ...leaves.flatMap((leaf) => {
      if (leaf.length > LEAF_BYTES_MAX)
        fail('too-large', `a leaf has at most ${LEAF_BYTES_MAX} bytes`, { got: leaf.length });
      return [Uint8Array.of(leaf.length >> 8, leaf.length & 0xff), leaf];
    }),
  );
}

/** Cuts a full tile to the width of the partial tile that it replaced. */
export function narrowed({ level, width }: Tile, full: Uint8Array): Uint8Array {
  return level === 'entries'
    ? encodeEntries(parseEntries(full, TILE_WIDTH).slice(0, width))
    : full.subarray(0, width * HASH_BYTES);
}

/** @throws `malformed` unless `bytes` has exactly `width` leaves */
export function parseEntries(bytes: Uint8Array, width: number): Uint8Array[] {
  const leaves: Uint8Array[] = [];
  let at = 0;
  while (at < bytes.length) {
    const length = ((bytes[at] as number) << 8) | (bytes[at + 1] ?? 0);
    const end = at + 2 + length;
    if (end > bytes.length) fail('malformed', 'a bundle of entries ends early', { at });
    leaves.push(bytes.slice(at + 2, end));
    at = end;
  }
  return leaves.length === width
    ? leaves
    : fail('malformed', 'the width of a bundle of entries does not match its path', {
        got: leaves.length,
        expected: width,
      });
}

/** Yields all leaves of a tree of `size` leaves, in order. @throws `malformed` */
export async function* leavesOf(size: number, fetchTile: FetchTile): AsyncGenerator<Uint8Array> {
  for (let first = 0; first < size; first += TILE_WIDTH) yield* await bundleAt(first, size, fetchTile);
}

/** Reads one leaf of a tree of `size` leaves. @throws `malformed` */
export async function leafAt(index: number, size: number, fetchTile: FetchTile): Promise<Uint8Array> {
  const leaves = await bundleAt(index, size, fetchTile);
  return leaves[index % TILE_WIDTH] as Uint8Array;
}

async function bundleAt(position: number, size: number, fetchTile: FetchTile): Promise<Uint8Array[]> {
  const tile: Tile = { ...tileAt(0, position, size), level: 'entries' };
  return parseEntries(await fetchTile(tile), tile.width);
}
