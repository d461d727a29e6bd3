/**
 * A member keeps its node id for ever. Its tokens are its incarnations 0, 1, 2... Each certifies the next one
 * with a link, and a successor sends all links with each statement. So whoever knows the fleet can verify the
 * statement, and needs no list of replacements that could be stale (docs/spec/formats.md, "Chains").
 *
 *   link k = 33 identity key of incarnation k | 64 signature of incarnation k-1 over node/successor
 *   chain  = link 1 | ... | link k
 *
 * An honest token signs another link only after a quorum has withdrawn its spare (quorum/withdrawal.ts). So a
 * chain that leaves the known keys is refused, however long it is.
 * Otherwise somebody with a retired token's PIN could sign a second, longer chain, and outrank the real successor.
 */
import { concatBytes, equalBytes, type Id, toBase64url } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { LruCache } from '../base/lru-cache.ts';
import { encodeMessage } from './message.ts';
import type { Signed, Verify } from './signed.ts';

const KEY_BYTES = 33;
export const LINK_BYTES = KEY_BYTES + 64;
export const INCARNATION_MAX = 15;
/** For each site, over all its incarnations. Each withdrawn spare may still have the site's shares. */
export const WITHDRAWALS_MAX = 3;

/** The top byte of a commit sequence is the incarnation of its token. */
export const INCARNATION_SHIFT = 56n;

/** Which incarnation signed a statement, if it verifies. */
export function incarnationOf({ chain }: { readonly chain?: Uint8Array | undefined }): number {
  return (chain?.length ?? 0) / LINK_BYTES;
}

/** Adds the signer's chain. Statements of incarnation 0 have none. */
export function withChain({ bytes, signature }: Signed, chain: Uint8Array | undefined): Signed {
  return { bytes, signature, ...(chain !== undefined && chain.length > 0 && { chain }) };
}

/** What the previous incarnation signs for a link. */
export function linkStatement(fleet: Id, node: Id, incarnation: number, identityKey: Uint8Array): Uint8Array {
  return encodeMessage('node/successor', { fleet, signer: node, incarnation, identityKey });
}

type FleetId = { readonly id: Id };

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

interface Known {
  /** By node: the identity keys of incarnations 1, 2... */
  readonly keys: Map<Id, readonly Uint8Array[]>;
  /** By node: the highest incarnation that is known to have taken over. */
  readonly inForce: Map<Id, number>;
  /** Both keys of each withdrawn spare, by `nameOf`. */
  readonly withdrawn: Set<string>;
  /** Chains that were accepted. A browser needs 2 ms for each link. */
  accepted: LruCache<string, Uint8Array>;
  onFork?: (fork: Fork) => void;
}

/** What this program has learned of each fleet, for as long as it keeps that object. */
const knownOf = new WeakMap<FleetId, Known>();
const CACHE_SIZE = 128;

function known(fleet: FleetId): Known {
  const found: Known = knownOf.get(fleet) ?? {
    keys: new Map(),
    inForce: new Map(),
    withdrawn: new Set(),
    accepted: new LruCache(CACHE_SIZE),
  };
  knownOf.set(fleet, found);
  return found;
}

/** @returns the index of the first key that differs from the known one; -1 if none does */
export function firstOther(fleet: FleetId, node: Id, keys: readonly Uint8Array[]): number {
  return (known(fleet).keys.get(node) ?? []).findIndex((key, i) => !equalBytes(key, keys[i] ?? key));
}

export const knownInForce = (fleet: FleetId, node: Id): number => known(fleet).inForce.get(node) ?? 0;

export function noteInForce(fleet: FleetId, node: Id, incarnation: number): void {
  known(fleet).inForce.set(node, Math.max(incarnation, knownInForce(fleet, node)));
}

export interface WithdrawnKeys {
  readonly spareIncarnation: number;
  readonly identityKey: Uint8Array;
  readonly sealingKey: Uint8Array;
}

const nameOf = (node: Id, incarnation: number, key: Uint8Array): string =>
  `${node} ${incarnation} ${toBase64url(key)}`;

/** @param key an identity key or a sealing key */
export function isWithdrawn(fleet: FleetId, node: Id, incarnation: number, key: Uint8Array): boolean {
  return known(fleet).withdrawn.has(nameOf(node, incarnation, key));
}

export function noteWithdrawn(fleet: FleetId, node: Id, spare: WithdrawnKeys): void {
  for (const key of [spare.identityKey, spare.sealingKey])
    known(fleet).withdrawn.add(nameOf(node, spare.spareIncarnation, key));
}

/**
 * Sets the keys of a member's later tokens, from a fleet entry or a succession file. They take the place of
 * other keys that were only seen. A source from before a withdrawal does not bring that spare back.
 * @param inForce by default the last key is a spare's
 */
export function pinSuccessors(
  fleet: FleetId,
  node: Id,
  listed: readonly Uint8Array[],
  inForce: number = listed.length - 1,
): void {
  const state = known(fleet);
  const keys = listed.filter((key, i) => i < inForce || !isWithdrawn(fleet, node, i + 1, key));
  const isOther = firstOther(fleet, node, keys) >= 0;
  if (isOther) {
    state.accepted = new LruCache(CACHE_SIZE);
    state.inForce.delete(node);
  }
  if (isOther || keys.length > (state.keys.get(node)?.length ?? 0)) state.keys.set(node, keys);
  noteInForce(fleet, node, inForce);
}

export function onFork(fleet: FleetId, report: (fork: Fork) => void): void {
  known(fleet).onFork = report;
}

export const keysIn = (chain: Uint8Array): Uint8Array[] =>
  Array.from({ length: incarnationOf({ chain }) }, (_, i) =>
    concatBytes(chain.subarray(i * LINK_BYTES, i * LINK_BYTES + KEY_BYTES)),
  );

/**
 * Remembers the keys of a verified chain.
 * @param spareKey the key that the last token of the chain named as its spare's
 * @throws `not-signed` if other keys are known
 */
export function rememberChain(fleet: FleetId, node: Id, chain: Uint8Array, spareKey?: Uint8Array): void {
  const keys = [...keysIn(chain), ...(spareKey ? [spareKey] : [])];
  const at = firstOther(fleet, node, keys);
  if (at < 0) return pinSuccessors(fleet, node, keys);
  const state = known(fleet);
  const incarnation = at + 1;
  if (isWithdrawn(fleet, node, incarnation, keys[at] as Uint8Array))
    fail('not-signed', 'this spare was withdrawn', { incarnation });
  state.onFork?.({ node, incarnation, known: state.keys.get(node)?.[at] as Uint8Array, chain });
  fail('not-signed', 'a token of this node certified a second successor, so somebody misused its PIN', {
    incarnation,
  });
}

/**
 * @returns the identity key at the end of a member's chain
 * @throws `not-signed`, `malformed`
 */
export function followChain(
  fleet: FleetId,
  node: { readonly id: Id; readonly identityKey: Uint8Array },
  chain: Uint8Array | undefined,
  verify: Verify,
): Uint8Array {
  if (chain === undefined) return node.identityKey;
  const length = incarnationOf({ chain });
  if (!Number.isInteger(length) || length < 1 || length > INCARNATION_MAX)
    fail('malformed', `a chain has 1 to ${INCARNATION_MAX} links of ${LINK_BYTES} bytes`);
  return known(fleet).accepted.get(node.id + toBase64url(chain), () => {
    const last = keysIn(chain).reduce((key, next, i) => {
      const signature = chain.subarray(i * LINK_BYTES + KEY_BYTES, (i + 1) * LINK_BYTES);
      return verify(key, linkStatement(fleet.id, node.id, i + 1, next), signature)
        ? next
        : fail('not-signed', 'a link of the chain does not verify', { incarnation: i + 1 });
    }, node.identityKey);
    rememberChain(fleet, node.id, chain);
    return last;
  });
}
