/**
 * Computes the root of a Merkle tree, and makes the proofs that merkle.ts verifies.
 *
 * All functions read a tree through a `HashReader`, so they work alike on memory, on tiles on disk and on
 * tiles of a web server. The reader need not be trusted, because callers compare the result with a signed
 * root.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { assert } from '../base/errors.ts';
import { nodeHash, odd, splitOf } from './merkle.ts';

/** Returns the hash of the complete subtree over the 2^level leaves that begin at index * 2^level. */
export type HashReader = (level: number, index: number) => Promise<Uint8Array>;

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
