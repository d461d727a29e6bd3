/**
 * A tree of counters whose nodes are on an untrusted disk. The tree accepts a node only if its parent names
 * its hash, and the token keeps the root hash. (Attacks: alter a node, restore an old one, put one in
 * the place of another, remove one.) Memory holds a bounded number of nodes, and those that are not on the
 * disk yet.
 */
import { equalBytes, fail, HoldfastError, LruCache, toHex } from '#protocol/base';
import type { Counters } from '#protocol/votes';
import { decodeCounters, JOURNAL_ENTRY_BYTES as ENTRY_BYTES, KEY_BYTES } from '../entry.ts';
import {
  byNibble,
  CHILDREN,
  childHash,
  childPath,
  EMPTY_HASH,
  hashOf,
  isEmptyHash,
  isInner,
  isLeaf,
  merge,
  nibbleAt,
  offsetOf,
  ROOT_PATH,
  withChildren,
} from './node.ts';

/**
 * How many inner nodes and leaves to cache: at most 64 and 20 MiB. Every commit needs inner nodes, and those
 * of ten million slots take 36 MiB. Each commit needs a different leaf, so leaves must not evict inner nodes.
 */
const CACHED = { inner: 131_072, leaves: 8192 };

/** The changes that one write makes to the tree. */
export interface TreeUpdate {
  readonly rootHash: Uint8Array;
  /** Number of slots that are new. */
  readonly added: number;
  readonly nodes: ReadonlyMap<number, Uint8Array>;
}

export class Tree {
  readonly #load: (path: number) => Uint8Array | undefined;
  readonly #inner: LruCache<number, Uint8Array>;
  readonly #leaves: LruCache<number, Uint8Array>;
  /** Nodes that the disk does not have yet. */
  #dirty = new Map<number, Uint8Array>();
  #rootHash: Uint8Array;

  /**
   * @param load reads a node from the disk
   * @param rootHash the hash of the root node
   * @param cached how many nodes to cache
   */
  constructor(load: (path: number) => Uint8Array | undefined, rootHash: Uint8Array, cached = CACHED) {
    this.#load = load;
    this.#rootHash = rootHash;
    this.#inner = new LruCache(cached.inner);
    this.#leaves = new LruCache(cached.leaves);
  }

  get rootHash(): Uint8Array {
    return this.#rootHash;
  }

  get dirty(): ReadonlyMap<number, Uint8Array> {
    return this.#dirty;
  }

  /**
   * @returns undefined for an unknown key
   * @throws `token-unsuitable` if a node on the path to it does not match its hash
   */
  read(key: Uint8Array): Counters | undefined {
    let path = ROOT_PATH;
    let hash = this.#rootHash;
    for (let depth = 0; !isEmptyHash(hash); depth += 1) {
      const node = this.#node(path, hash);
      if (!isInner(node)) {
        const at = offsetOf(node, key);
        return at === undefined ? undefined : decodeCounters(node, at + KEY_BYTES);
      }
      const nibble = nibbleAt(key, depth);
      [path, hash] = [childPath(path, nibble), childHash(node, nibble)];
    }
    return undefined;
  }

  /**
   * Yields all leaves under these nibbles. The tree may be updated between two leaves, so each node is looked
   * up from the current root. An inner node never becomes a leaf.
   * @throws as `read`
   */
  *leaves(nibbles: readonly number[] = []): Generator<Uint8Array> {
    let path = ROOT_PATH;
    let hash = this.#rootHash;
    for (const nibble of nibbles)
      [path, hash] = [childPath(path, nibble), childHash(this.#node(path, hash), nibble)];
    if (isEmptyHash(hash)) return;
    const node = this.#node(path, hash);
    if (!isInner(node)) yield node;
    else for (let nibble = 0; nibble < CHILDREN; nibble += 1) yield* this.leaves([...nibbles, nibble]);
  }

  /** Whether all nodes match their hashes. It reads every node. */
  isIntact(): boolean {
    const check = (path: number, hash: Uint8Array): void => {
      if (isEmptyHash(hash)) return;
      const node = this.#dirty.get(path) ?? this.#read(path, hash);
      for (let nibble = 0; isInner(node) && nibble < CHILDREN; nibble += 1)
        check(childPath(path, nibble), childHash(node, nibble));
    };
    try {
      check(ROOT_PATH, this.#rootHash);
      return true;
    } catch (error) {
      if (error instanceof HoldfastError) return false;
      throw error;
    }
  }

  /**
   * Computes the tree with these entries, and changes nothing.
   * @param entries sorted by key, each key once
   */
  prepareUpdate(entries: Uint8Array): TreeUpdate {
    const nodes = new Map<number, Uint8Array>();
    let added = 0;
    const write = (path: number, node: Uint8Array): Uint8Array => {
      nodes.set(path, node);
      return hashOf(path, node);
    };
    const build = (path: number, depth: number, all: Uint8Array): Uint8Array => {
      if (isLeaf(all)) return write(path, new Uint8Array(all));
      const children = Array.from(
        byNibble(all, depth),
        ([nibble, some]) => [nibble, build(childPath(path, nibble), depth + 1, some)] as const,
      );
      return write(path, withChildren(undefined, children));
    };
    const put = (path: number, depth: number, hash: Uint8Array, some: Uint8Array): Uint8Array => {
      const node = isEmptyHash(hash) ? new Uint8Array() : this.#node(path, hash);
      if (!isInner(node)) {
        const all = merge(node, some);
        added += (all.length - node.length) / ENTRY_BYTES;
        return build(path, depth, all);
      }
      const children = Array.from(
        byNibble(some, depth),
        ([nibble, part]) =>
          [nibble, put(childPath(path, nibble), depth + 1, childHash(node, nibble), part)] as const,
      );
      return write(path, withChildren(node, children));
    };
    const rootHash = entries.length === 0 ? this.#rootHash : put(ROOT_PATH, 0, this.#rootHash, entries);
    return { rootHash, added, nodes };
  }

  /** Applies what `prepareUpdate` has computed on this tree. */
  applyUpdate({ rootHash, nodes }: TreeUpdate): void {
    this.#rootHash = rootHash;
    for (const [path, node] of nodes) this.#dirty.set(path, node);
  }

  /** Moves the changed nodes to the cache. Call it when they have been written to the disk. */
  written(): void {
    for (const [path, node] of this.#dirty) this.#cache(path, node);
    this.#dirty = new Map();
  }

  #node(path: number, hash: Uint8Array): Uint8Array {
    const cached = this.#dirty.get(path) ?? this.#inner.find(path) ?? this.#leaves.find(path);
    return cached ?? this.#cache(path, this.#read(path, hash));
  }

  #cache(path: number, node: Uint8Array): Uint8Array {
    // A leaf that is full becomes an inner node. Drop the cached leaf, or it would reappear when the inner
    // node is evicted.
    if (isInner(node)) this.#leaves.drop(path);
    (isInner(node) ? this.#inner : this.#leaves).keep(path, node);
    return node;
  }

  #read(path: number, hash: Uint8Array): Uint8Array {
    const node = this.#load(path);
    if (node !== undefined && equalBytes(hashOf(path, node), hash)) return node;
    const advice =
      'Other nodes still serve these accounts. Put its folder back, or have this node heal, as docs/troubleshooting.md says';
    return fail(
      'token-unsuitable',
      `some counters outside of the token were ${node === undefined ? 'lost' : 'changed'}. ${advice}`,
      {
        path: path.toString(16),
        expected: toHex(hash),
      },
    );
  }
}

export const emptyTree = (load: (path: number) => Uint8Array | undefined): Tree => new Tree(load, EMPTY_HASH);
