/**
 * The Merkle tree of RFC 6962, section 2.1, and its proofs of inclusion and consistency. Both are special
 * cases of the proof of a subtree (draft-ietf-plants-merkle-tree-certs-03, section 4.4), so one function
 * makes all proofs, and one verifies them.
 *
 *   leaf hash = SHA-256( 0x00 | data )       node hash = SHA-256( 0x01 | left | right )
 *
 * All functions read a tree through a `HashReader`, so they work alike on memory, on tiles on disk and on
 * tiles of a web server. The reader need not be trusted, because callers compare the result with a signed
 * root.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, equalBytes } from '../base/bytes.ts';
import { assert } from '../base/errors.ts';

/** Returns the hash of the complete subtree over the 2^level leaves that begin at index * 2^level. */
export type HashReader = (level: number, index: number) => Promise<Uint8Array>;

/** The largest length that fits into the u16 before each leaf. */
export const LEAF_BYTES_MAX = 65_535;

const LEAF = Uint8Array.of(0);
const NODE = Uint8Array.of(1);

export function leafHash(data: Uint8Array): Uint8Array {
  return sha256(concatBytes(LEAF, data));
}

export function nodeHash(left: Uint8Array, right: Uint8Array): Uint8Array {
  return sha256(concatBytes(NODE, left, right));
}

/** The largest power of two below `size`. RFC 6962 splits a tree there. */
function splitOf(size: number): number {
  let split = 1;
  while (split * 2 < size) split *= 2;
  return split;
}

/**
 * The level of the complete subtree with `size` leaves; undefined if there is none. (`Math.log2` rounds, so
 * it cannot tell.)
 */
function levelOf(size: number): number | undefined {
  let level = 0;
  let leaves = 1;
  for (; leaves < size; leaves *= 2) level += 1;
  return leaves === size ? level : undefined;
}

/** MTH(D[from:from+size]). `from` must be a multiple of the size of each complete subtree in the range. */
async function rangeHash(from: number, size: number, read: HashReader): Promise<Uint8Array> {
  const level = levelOf(size);
  if (level !== undefined) return await read(level, from / size);
  const split = splitOf(size);
  return nodeHash(await rangeHash(from, split, read), await rangeHash(from + split, size - split, read));
}

/** @returns the root of the tree of the first `size` leaves */
export async function treeRoot(size: number, read: HashReader): Promise<Uint8Array> {
  return size === 0 ? sha256(new Uint8Array()) : await rangeHash(0, size, read);
}

/** @returns PATH(index, D[size]), from the leaf's sibling up */
export async function inclusionProof(index: number, size: number, read: HashReader): Promise<Uint8Array[]> {
  assert(0 <= index && index < size, 'an inclusion proof is of a leaf in the tree');
  return await subtreeProof(index, index + 1, size, read);
}

/** @returns PROOF(old, D[size]); empty if `old` is 0 or equals `size` */
export async function consistencyProof(old: number, size: number, read: HashReader): Promise<Uint8Array[]> {
  assert(0 <= old && old <= size, 'a consistency proof leads from a smaller tree to a larger');
  return await subtreeProof(0, old, size, read);
}

/**
 * Proves that the leaves [start, end) are part of the tree (section 4.4.1 of the draft).
 * @param start a multiple of a power of two that is at least `end - start`
 * @returns SUBTREE_PROOF(start, end, D[size])
 */
export async function subtreeProof(
  start: number,
  end: number,
  size: number,
  read: HashReader,
): Promise<Uint8Array[]> {
  if (start === end) return [];
  const prove = async (from: number, to: number): Promise<Uint8Array[]> => {
    // The verifier knows the hash of the whole subtree, but not those of its parts.
    if (start <= from && to === end) return start === from ? [] : [await rangeHash(from, to - from, read)];
    const middle = from + splitOf(to - from);
    if (end <= middle) return [...(await prove(from, middle)), await rangeHash(middle, to - middle, read)];
    return [...(await prove(middle, to)), await rangeHash(from, middle - from, read)];
  };
  return await prove(0, size);
}

const half = (n: number): number => Math.floor(n / 2);
const odd = (n: number): boolean => n % 2 === 1;
const isIndex = (n: number): boolean => Number.isSafeInteger(n) && n >= 0;

/** The leaves [start, end) of a tree, and the root of the tree that has only these. */
export interface Subtree {
  readonly start: number;
  readonly end: number;
  readonly hash: Uint8Array;
}

/** Whether the leaves [start, end) are a subtree of a tree of `size` leaves (section 4.1 of the draft). */
export function isSubtree({ start, end }: Pick<Subtree, 'start' | 'end'>, size: number): boolean {
  if (![start, end, size].every(isIndex) || start >= end || end > size) return false;
  return end - start === 1 || start % (2 * splitOf(end - start)) === 0;
}

export interface SubtreeClaim {
  readonly subtree: Subtree;
  readonly size: number;
  readonly root: Uint8Array;
  readonly proof: readonly Uint8Array[];
}

/** Verifies the proof of a subtree (section 4.4.3 of the draft). */
export function verifySubtree({ subtree, size, root, proof }: SubtreeClaim): boolean {
  if (!isSubtree(subtree, size)) return false;
  // Indexes at the current level: of the subtree's first and last node, and of the tree's last node.
  let first = subtree.start;
  let at = subtree.end - 1;
  let last = size - 1;
  const climb = () => {
    [first, at, last] = [half(first), half(at), half(last)];
  };
  // The path begins at the highest node of the tree that ends with the subtree and lies within it.
  while (first !== at && (odd(at) || at === last)) climb();
  // If that node is the whole subtree, the proof leaves its hash out.
  const [lowest, ...rest] = first === at ? [subtree.hash, ...proof] : proof;
  if (lowest === undefined) return false;
  let ofSubtree = lowest;
  let ofTree = lowest;
  for (const sibling of rest) {
    if (last === 0) return false;
    if (odd(at) || at === last) {
      if (first < at) ofSubtree = nodeHash(sibling, ofSubtree);
      ofTree = nodeHash(sibling, ofTree);
      while (!odd(at)) climb();
    } else {
      ofTree = nodeHash(ofTree, sibling);
    }
    climb();
  }
  return last === 0 && equalBytes(ofSubtree, subtree.hash) && equalBytes(ofTree, root);
}

export interface InclusionClaim {
  /** The hash of the leaf, not its data. */
  readonly leaf: Uint8Array;
  readonly index: number;
  readonly size: number;
  readonly root: Uint8Array;
  readonly proof: readonly Uint8Array[];
}

/** Verifies an inclusion proof (RFC 9162, section 2.1.3.2). */
export function verifyInclusion({ leaf, index, size, root, proof }: InclusionClaim): boolean {
  return verifySubtree({ subtree: { start: index, end: index + 1, hash: leaf }, size, root, proof });
}

export interface ConsistencyClaim {
  readonly oldSize: number;
  readonly oldRoot: Uint8Array;
  readonly size: number;
  readonly root: Uint8Array;
  readonly proof: readonly Uint8Array[];
}

/**
 * Verifies a consistency proof (RFC 9162, section 2.1.4.2). The proof is empty if the old tree is empty, or
 * if both are equal.
 */
export function verifyConsistency({ oldSize, oldRoot, size, root, proof }: ConsistencyClaim): boolean {
  if (oldSize === 0)
    return isIndex(size) && proof.length === 0 && equalBytes(oldRoot, sha256(new Uint8Array()));
  return verifySubtree({ subtree: { start: 0, end: oldSize, hash: oldRoot }, size, root, proof });
}

/**
 * A tree in memory, made from the hashes of its leaves. For small logs, and for proofs about a tree that was
 * just read.
 */
export class MemoryTree {
  /** Indexed by level: the hashes of the complete subtrees, from left to right. */
  readonly #levels: Uint8Array[][] = [[]];

  get size(): number {
    return this.#levels[0]?.length ?? 0;
  }

  append(leaf: Uint8Array): void {
    let hash = leaf;
    for (let level = 0; ; level += 1) {
      const hashes = this.#levels[level] ?? [];
      this.#levels[level] = hashes;
      hashes.push(hash);
      if (odd(hashes.length)) return;
      hash = nodeHash(hashes.at(-2) as Uint8Array, hash);
    }
  }

  readonly read: HashReader = async (level, index) => {
    const hash = this.#levels[level]?.[index];
    assert(hash !== undefined, 'a complete subtree of this tree');
    return hash;
  };

  /** Reads this tree as it would be with one more leaf, without changing it. */
  withLeaf(leaf: Uint8Array): HashReader {
    const { size } = this;
    const read: HashReader = async (level, index) => {
      if ((index + 1) * 2 ** level <= size) return await this.read(level, index);
      return level === 0
        ? leaf
        : nodeHash(await read(level - 1, 2 * index), await read(level - 1, 2 * index + 1));
    };
    return read;
  }
}
