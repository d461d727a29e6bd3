/**
 * The keys of the spare and replacement tokens of one fleet's nodes, as a verifier has learned them from fleet
 * entries, succession files, withdrawals and the chains that it has verified (chain.ts). It is the only mutable
 * part of a `Fleet`.
 *
 * An honest token certifies another successor only after a quorum has withdrawn its spare (quorum/withdrawal.ts).
 * So a chain that departs from these keys is refused, however long it is. Otherwise somebody with a retired
 * token's PIN could sign a second, longer chain, and outrank the real successor.
 */
import { equalBytes, type Id, toBase64url } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { LruCache } from '../base/lru-cache.ts';

/** Proof that a token certified two successors: `chain` verifies, and has another key than `known`. */
export interface Fork {
  /** The id of the node. */
  readonly node: Id;
  /** The first incarnation that has two keys. */
  readonly incarnation: number;
  /** The identity key that was pinned or seen before. */
  readonly known: Uint8Array;
  /** The refused chain. */
  readonly chain: Uint8Array;
}

export interface WithdrawnKeys {
  readonly spareIncarnation: number;
  readonly identityKey: Uint8Array;
  readonly sealingKey: Uint8Array;
}

const CACHE_SIZE = 128;

const nameOf = (node: Id, incarnation: number, key: Uint8Array): string =>
  `${node} ${incarnation} ${toBase64url(key)}`;

export class SuccessorKeys {
  /** By node: the identity keys of incarnations 1, 2... */
  readonly #keys = new Map<Id, readonly Uint8Array[]>();
  readonly #inForce = new Map<Id, number>();
  /** Both keys of each withdrawn spare, by `nameOf`. */
  readonly #withdrawn = new Set<string>();
  /** Caches the last key of each accepted chain, because a browser needs 2 ms to verify a link. */
  readonly #accepted = new LruCache<string, Uint8Array>(CACHE_SIZE);
  readonly #listeners: { onFork?: (fork: Fork) => void } = {};

  constructor() {
    // Freeze the instance, because an app may keep a fleet entry in reactive state. Vue wraps all but frozen
    // objects in a proxy, which has no private fields. React Native's compiler turns private fields into
    // properties, which this freezes too. So all fields must be `readonly`: an assignment would be silently
    // lost there.
    Object.freeze(this);
  }

  /** @returns the index of the first of `keys` that differs from the key known for it; -1 if none does */
  firstMismatch(node: Id, keys: readonly Uint8Array[]): number {
    return (this.#keys.get(node) ?? []).findIndex((key, i) => !equalBytes(key, keys[i] ?? key));
  }

  /** The highest incarnation of this node that is known to have taken over. */
  inForce(node: Id): number {
    return this.#inForce.get(node) ?? 0;
  }

  noteInForce(node: Id, incarnation: number): void {
    this.#inForce.set(node, Math.max(incarnation, this.inForce(node)));
  }

  /** @param key an identity key or a sealing key */
  isWithdrawn(node: Id, incarnation: number, key: Uint8Array): boolean {
    return this.#withdrawn.has(nameOf(node, incarnation, key));
  }

  noteWithdrawn(node: Id, spare: WithdrawnKeys): void {
    for (const key of [spare.identityKey, spare.sealingKey])
      this.#withdrawn.add(nameOf(node, spare.spareIncarnation, key));
  }

  /**
   * Sets the keys of a node's later tokens, from a fleet entry or a succession file. They override keys that were
   * only learned from chains. A withdrawn spare stays withdrawn, even if an older source lists it.
   * @param inForce the active incarnation. By default it is the last but one, because the last key is the spare's.
   */
  pin(node: Id, listed: readonly Uint8Array[], inForce: number = listed.length - 1): void {
    const keys = listed.filter((key, i) => i < inForce || !this.isWithdrawn(node, i + 1, key));
    const differs = this.firstMismatch(node, keys) >= 0;
    if (differs) {
      this.#accepted.clear();
      this.#inForce.delete(node);
    }
    if (differs || keys.length > (this.#keys.get(node)?.length ?? 0)) this.#keys.set(node, keys);
    this.noteInForce(node, inForce);
  }

  /**
   * Remembers the keys of a verified chain.
   * @param chain the proof, in case of a fork
   * @throws `not-signed` if other keys are known
   */
  remember(node: Id, keys: readonly Uint8Array[], chain: Uint8Array): void {
    const at = this.firstMismatch(node, keys);
    if (at < 0) return this.pin(node, keys);
    const incarnation = at + 1;
    if (this.isWithdrawn(node, incarnation, keys[at] as Uint8Array))
      fail('not-signed', 'this spare was withdrawn', { incarnation });
    this.#listeners.onFork?.({ node, incarnation, known: this.#keys.get(node)?.[at] as Uint8Array, chain });
    fail('not-signed', 'a token of this node certified a second successor, so somebody misused its PIN', {
      incarnation,
    });
  }

  /** @param verify returns the last key of the chain, or throws. It is not called for a chain in the cache. */
  lastKeyOf(node: Id, chain: Uint8Array, verify: () => Uint8Array): Uint8Array {
    return this.#accepted.get(node + toBase64url(chain), verify);
  }

  /** Replaces the function that is told of each refused fork. */
  onFork(report: (fork: Fork) => void): void {
    this.#listeners.onFork = report;
  }
}
