/**
 * The nodes of a tree of counters: a Merkle tree by the slots' keys. Pure.
 *
 *   leaf  = up to 64 x (16 key | 25 counters), in the order of their keys
 *   inner = 16 x 32 hash of the child for the next four bits of the key; all zero if there is none
 *   hash  = SHA-256("holdfast/v1/token/tree" | u64 path | leaf or inner)
 *
 * A path is a 1 and then four bits a level, so it names one place in the tree. A node is inner if and only if
 * more than 64 slots are under it. So the same counters always have the same root hash, in whatever order
 * they were written.
 */
import { hash } from 'node:crypto';
import { utf8 } from '#protocol/base';
import { u64 } from '#protocol/fields';
import { JOURNAL_ENTRY_BYTES as ENTRY_BYTES, KEY_BYTES } from '../entry.ts';

const HASH_BYTES = 32;
export const CHILDREN = 16;
const LEAF_ENTRIES_MAX = 64;
const PREFIX = utf8('holdfast/v1/token/tree');

/** The hash of a node that does not exist. */
export const EMPTY_HASH = new Uint8Array(HASH_BYTES);
export const ROOT_PATH = 1;

export const isEmptyHash = (hash: Uint8Array): boolean => hash.every((byte) => byte === 0);
/** Recognises an inner node by its length, which no leaf can have. */
export const isInner = (node: Uint8Array): boolean => node.length === CHILDREN * HASH_BYTES;

export function hashOf(path: number, node: Uint8Array): Uint8Array {
  return hash('sha256', Buffer.concat([PREFIX, u64.write(BigInt(path)), node]), 'buffer');
}

/** The child of an inner node that leads to a key. */
export const nibbleAt = (key: Uint8Array, depth: number): number =>
  ((key[depth >> 1] as number) >> (depth % 2 === 0 ? 4 : 0)) & 15;
export const childPath = (path: number, nibble: number): number => path * CHILDREN + nibble;
export const childHash = (inner: Uint8Array, nibble: number): Uint8Array =>
  inner.subarray(nibble * HASH_BYTES, (nibble + 1) * HASH_BYTES);

/** Whether these entries fit into one leaf. */
export const isLeaf = (entries: Uint8Array): boolean => entries.length <= LEAF_ENTRIES_MAX * ENTRY_BYTES;

/** Makes an inner node with some children replaced. */
export function withChildren(
  inner: Uint8Array | undefined,
  children: Iterable<readonly [number, Uint8Array]>,
): Uint8Array {
  const next = new Uint8Array(CHILDREN * HASH_BYTES);
  if (inner !== undefined) next.set(inner);
  for (const [nibble, hash] of children) next.set(hash, nibble * HASH_BYTES);
  return next;
}

/** Divides sorted entries by the child that they belong to. */
export function* byNibble(entries: Uint8Array, depth: number): Generator<readonly [number, Uint8Array]> {
  for (let from = 0; from < entries.length;) {
    const nibble = nibbleAt(entries.subarray(from), depth);
    let to = from + ENTRY_BYTES;
    while (to < entries.length && nibbleAt(entries.subarray(to, to + KEY_BYTES), depth) === nibble)
      to += ENTRY_BYTES;
    yield [nibble, entries.subarray(from, to)];
    from = to;
  }
}

/** Offset of the entry of a key in sorted entries, or undefined. */
export function offsetOf(entries: Uint8Array, key: Uint8Array): number | undefined {
  for (let at = 0; at < entries.length; at += ENTRY_BYTES) {
    const order = compareKeys(entries, at, key, 0);
    if (order === 0) return at;
    if (order > 0) return undefined;
  }
  return undefined;
}

/** Merges sorted entries. If both have a key, the newer one counts. */
export function merge(older: Uint8Array, newer: Uint8Array): Uint8Array {
  const merged = new Uint8Array(older.length + newer.length);
  let a = 0;
  let b = 0;
  let length = 0;
  while (a < older.length || b < newer.length) {
    const order = a === older.length ? 1 : b === newer.length ? -1 : compareKeys(older, a, newer, b);
    const [from, at] = order < 0 ? [older, a] : [newer, b];
    merged.set(from.subarray(at, at + ENTRY_BYTES), length);
    if (order <= 0) a += ENTRY_BYTES;
    if (order >= 0) b += ENTRY_BYTES;
    length += ENTRY_BYTES;
  }
  return merged.subarray(0, length);
}

function compareKeys(a: Uint8Array, atA: number, b: Uint8Array, atB: number): number {
  for (let i = 0; i < KEY_BYTES; i += 1) {
    const order = (a[atA + i] as number) - (b[atB + i] as number);
    if (order !== 0) return order;
  }
  return 0;
}
