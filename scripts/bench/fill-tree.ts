/**
 * Fills a counter tree with dummy slots, as many as a node has after years. Entries come in the order of
 * their keys, so each node of the tree is written once. Commits would write most nodes again and again, and
 * take hours.
 */
import { randomBytes } from 'node:crypto';
import { encodeCounters, JOURNAL_ENTRY_BYTES, KEY_BYTES } from '../../src/hsm/counters/entry.ts';
import type { TokenStorage } from '../../src/hsm/counters/token-objects.ts';
import type { Disk } from '../../src/hsm/counters/tree/disk.ts';
import { Tree } from '../../src/hsm/counters/tree/tree.ts';
import { NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';

/** The first two bytes of a key name its range. */
const RANGES = 65_536;
/** The maximum number of tree nodes in memory that are not written yet. */
const FRESH_MAX = 50_000;

/** @param disk its log must be empty: open a store on it and close it first */
export function plant(storage: TokenStorage, disk: Disk, count: number): void {
  const [held] = storage.findAll('tree');
  if (held?.verified?.kind !== 'tree') throw new Error('the token names no tree');
  const { storeId, body } = held.verified;
  const tree = new Tree(disk.node, body.rootHash);
  const sealed = disk.base() ?? new Uint8Array();
  let planted = 0;
  for (let range = 0; range < RANGES; range += 1) {
    const wanted = Math.round(((range + 1) * count) / RANGES) - planted;
    tree.applyUpdate(tree.prepareUpdate(entriesIn(range, wanted)));
    planted += wanted;
    if (tree.dirty.size < FRESH_MAX) continue;
    disk.flush(tree.dirty, sealed);
    tree.written();
  }
  const merkleRoot = {
    ...body,
    sequence: body.sequence + 1n,
    rootHash: tree.rootHash,
    slots: body.slots + planted,
  };
  disk.flush(tree.dirty, storage.create(storeId, 'tree', merkleRoot).value);
  storage.destroy(held.handle);
}

function entriesIn(range: number, count: number): Uint8Array {
  const drawn = randomBytes(count * KEY_BYTES);
  const keys = Array.from({ length: count }, (_, i) => drawn.subarray(i * KEY_BYTES, (i + 1) * KEY_BYTES));
  for (const key of keys) key.writeUInt16BE(range);
  const counters = encodeCounters({ ...NEW_COUNTERS, voted: 1, active: 1 });
  const entries = Buffer.alloc(count * JOURNAL_ENTRY_BYTES);
  for (const [i, key] of keys.sort(Buffer.compare).entries()) {
    entries.set(key, i * JOURNAL_ENTRY_BYTES);
    entries.set(counters, i * JOURNAL_ENTRY_BYTES + KEY_BYTES);
  }
  return entries;
}
