/**
 * Reads a log from disk at the start. It compares the tiles, the published checkpoint, the recorded head
 * (head.ts) and what the witness cosigned. The log may be one recorded entry ahead of its checkpoint, and
 * then continues from there. Everything else is refused, because a folder that was rolled back would make
 * this witness sign a second tree.
 */

import { alarm, type Evidence, equalBytes, fromUtf8, HoldfastError, toHex } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { parseNote, signaturesOf, type Vkey } from '#protocol/notes';
import {
  leafHash,
  MemoryTree,
  openCheckpoint,
  type SignedCheckpoint,
  type TreeHead,
  treeRoot,
} from '#protocol/tlog';
import { parseSignedEntry } from '#protocol/trust';
import { newTiles, parseEntries, type Tile, tileBytes, tilePath } from '../../tiles/tile.ts';
import type { Files } from '../files.ts';
import { readHead } from './head.ts';
import { CHECKPOINT, PUBLIC } from './tiles.ts';

export interface Recovered {
  readonly tree: MemoryTree;
  readonly leaves: readonly Uint8Array[];
  readonly entries: readonly FleetEntry[];
  /** The published checkpoint. Undefined before the first one. */
  readonly published: SignedCheckpoint | undefined;
}

/**
 * @param keys all keys that the log has had, the newest last. A checkpoint under an earlier one is still valid.
 * @param cosigned the tree of this log that the witness cosigned last
 * @throws `alarm` naming the inconsistency
 */
export async function recoverLog(
  files: Files,
  keys: readonly Vkey[],
  cosigned: TreeHead,
): Promise<Recovered> {
  const head = (await readHead(files)) ?? refuse('the record of what was decided is gone');
  const published = await readPublished(files, keys);
  const size = published?.size ?? 0;
  if (head.size < size || head.size > size + 1)
    refuse('the log went back', { published: size, decided: head.size });
  const leaves = await readLeaves(files, size);
  const tree = new MemoryTree();
  for (const leaf of leaves) tree.append(leafHash(leaf));
  if (published !== undefined)
    await requireRoot(tree, published, 'the entries do not hash to the published checkpoint');
  await requireTiles(files, tree);
  if (head.size > size) {
    const leaf = Buffer.from(head.entry ?? refuse('the decided entry is missing'), 'utf8');
    leaves.push(leaf);
    tree.append(leafHash(leaf));
  }
  await requireRoot(tree, head, 'the entries do not hash to what was decided');
  if (cosigned.size > tree.size)
    refuse('the log is shorter than the one that this witness cosigned', {
      log: tree.size,
      cosigned: cosigned.size,
    });
  await requireRoot(tree, cosigned, 'this witness cosigned another tree');
  return { tree, leaves, entries: leaves.map(parseLeaf), published };
}

async function readPublished(files: Files, keys: readonly Vkey[]): Promise<SignedCheckpoint | undefined> {
  const bytes = await files.read(CHECKPOINT);
  if (bytes === undefined) return undefined;
  return parseOrFail('the published checkpoint', () => {
    const text = fromUtf8(bytes);
    const { signatures } = parseNote(text);
    const key = keys.findLast((vkey) => signaturesOf({ signatures }, vkey).length > 0) ?? keys.at(-1);
    return openCheckpoint(text, key ?? alarm('a log without a key'));
  });
}

async function readLeaves(files: Files, size: number): Promise<Uint8Array[]> {
  const bundles = newTiles(0, size).filter(({ level }) => level === 'entries');
  const leaves: Uint8Array[] = [];
  for (const tile of bundles) {
    const bytes = await readTile(files, tile);
    leaves.push(...parseOrFail(tilePath(tile), () => parseEntries(bytes, tile.width)));
  }
  return leaves;
}

async function requireTiles(files: Files, tree: MemoryTree): Promise<void> {
  for (const tile of newTiles(0, tree.size)) {
    if (tile.level === 'entries') continue;
    if (!equalBytes(await readTile(files, tile), await tileBytes(tile, tree.read)))
      refuse('a tile does not match its entries', { tile: tilePath(tile) });
  }
}

async function readTile(files: Files, tile: Tile): Promise<Buffer> {
  return (
    (await files.read(`${PUBLIC}/${tilePath(tile)}`)) ?? refuse('a tile is missing', { tile: tilePath(tile) })
  );
}

async function requireRoot(tree: MemoryTree, { size, root }: TreeHead, message: string): Promise<void> {
  const got = await treeRoot(size, tree.read);
  if (!equalBytes(got, root)) refuse(message, { size, got: toHex(got), expected: toHex(root) });
}

function parseLeaf(leaf: Uint8Array, index: number): FleetEntry {
  return parseOrFail(`entry ${index}`, () => parseSignedEntry(fromUtf8(leaf)).entry);
}

function parseOrFail<T>(what: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return refuse(`${what} is damaged: ${error.message}`, error.evidence);
  }
}

function refuse(message: string, evidence: Evidence = {}): never {
  return alarm(
    `the log on disk differs from the signed log: ${message}. Restore all of dataDir from its newest copy`,
    evidence,
  );
}
