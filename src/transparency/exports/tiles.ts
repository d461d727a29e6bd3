/** Reads the leaves and hashes of a log that is served as tiles (c2sp.org/tlog-tiles). */

export { leafAt, leavesOf, type Tile, tilePath, tileReader } from '../tiles/tile.ts';
