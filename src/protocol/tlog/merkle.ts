/**
 * Verifies proofs of inclusion and consistency in the Merkle tree of RFC 6962, section 2.1. Both are special
 * cases of the proof of a subtree (draft-ietf-plants-merkle-tree-certs-03, section 4.4), so one function
 * verifies all proofs. merkle-tree.ts makes them.
 *
 *   leaf hash = SHA-256( 0x00 | data )       node hash = SHA-256( 0x01 | left | right )
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, equalBytes } from '../base/bytes.ts';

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
export function splitOf(size: number): number {
  let split = 1;
  while (split * 2 < size) split *= 2;
  return split;
}

const half = (n: number): number => Math.floor(n / 2);
export const odd = (n: number): boolean => n % 2 === 1;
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
