/** The top of a tree names its counters, and nothing else. Tokens in use hold it, so it is pinned. */
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { encodeCounters } from '../../../../src/hsm/counters/entry.ts';
import { EMPTY_HASH } from '../../../../src/hsm/counters/tree/node.ts';
import { emptyTree, Tree } from '../../../../src/hsm/counters/tree/tree.ts';
import { toHex } from '../../../../src/protocol/base/bytes.ts';
import { voted } from '../small.ts';

const SLOTS = 1500;
const keys = Array.from({ length: SLOTS }, (_, i) =>
  createHash('sha256').update(`key ${i}`).digest().subarray(0, 16),
);
/** Entries in the order of their keys, as a tree takes them. */
const entriesOf = (some: readonly Buffer[], n: number) =>
  Buffer.concat(some.toSorted(Buffer.compare).map((key) => Buffer.concat([key, encodeCounters(voted(n))])));

/** Writes the counters in batches, each 1 first and then 2. */
function topOf(size: number, order: readonly Buffer[]): string {
  const tree = emptyTree(() => undefined);
  for (const n of [1, 2]) {
    for (let from = 0; from < SLOTS; from += size)
      tree.applyUpdate(tree.prepareUpdate(entriesOf(order.slice(from, from + size), n)));
  }
  return toHex(tree.rootHash);
}

it('the same counters have the same root hash, in whatever batches and order they were written', () => {
  const rootHash = topOf(SLOTS, keys);
  expect(rootHash).toBe('fe82ca4e74dcf6c307bb38991ef38a1ea5cfd129032db61b126759335fa4dcac');
  expect(topOf(100, keys)).toBe(rootHash);
  expect(topOf(7, keys.toReversed())).toBe(rootHash);
});

it('a tree with a small cache never returns a stale leaf in place of the inner node that replaced it', () => {
  const disk = new Map<number, Uint8Array>();
  const tree = new Tree((path) => disk.get(path), EMPTY_HASH, { inner: 2, leaves: 64 });
  for (const key of keys) {
    tree.applyUpdate(tree.prepareUpdate(entriesOf([key], 2)));
    for (const [path, node] of tree.dirty) disk.set(path, node);
    tree.written();
  }
  expect(toHex(tree.rootHash)).toBe(topOf(SLOTS, keys));
});
