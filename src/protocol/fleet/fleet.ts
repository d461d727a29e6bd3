/**
 * A fleet: its nodes in order, the quorum and the threshold. The fleet id is the hash of all that must never
 * change during the fleet's life. TLS keys, code and evidence may change, so they are not part of it.
 *
 *   fleet id = SHA-256( u8 length | "holdfast/v1/fleet" | u16 suite | text namespace | u8 n | u8 q | u8 t
 *                       | n x ( 32 node id | 33 identity key | 33 sealing key ) )
 *   node id  = SHA-256( identity key )
 */

import { concatBytes, type Id } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { domainTag, id, list, point, struct, text, u8, u16 } from '../statements/field.ts';
import { SUITE } from '../statements/message.ts';
import { hash, keyId } from '../statements/signed.ts';
import { SuccessorKeys } from '../statements/successor-keys.ts';

/**
 * The ways in which an HSM token derives the key that unwraps its shares (see seal.ts). Tokens support different
 * mechanisms, so each node has its own suite.
 */
export const SEALING_SUITES = ['aes-cbc', 'x963'] as const;
export type SealingSuite = (typeof SEALING_SUITES)[number];

export interface FleetNode {
  readonly id: Id;
  /** 33 bytes, compressed. Verifies the node's statements. */
  readonly identityKey: Uint8Array;
  /** 33 bytes, compressed. Clients seal shares to it. */
  readonly sealingKey: Uint8Array;
  /** By default `aes-cbc`. It is not part of the fleet id: a token may switch to another suite. */
  readonly sealing?: SealingSuite;
}

export interface Fleet {
  readonly id: Id;
  readonly namespace: string;
  /** The number of votes that a certificate needs: a majority of the nodes. */
  readonly quorum: number;
  /** How many shares open a key. Fewer hosts than this learn nothing. */
  readonly threshold: number;
  readonly nodes: readonly FleetNode[];
  /**
   * The known keys of replacement tokens. Mutable: verifying a replaced node's statement adds its keys. Shallow
   * copies of a fleet share this object.
   */
  readonly successors: SuccessorKeys;
}

const DOMAIN = domainTag('holdfast/v1/fleet');
const layout = struct({
  suite: u16,
  namespace: text(255),
  size: u8,
  quorum: u8,
  threshold: u8,
  nodes: list(struct({ id, identityKey: point, sealingKey: point })),
});

/** @throws `malformed` unless the quorum is a majority, equals the threshold, and all keys differ */
export function makeFleet(
  namespace: string,
  quorum: number,
  threshold: number,
  keys: readonly Omit<FleetNode, 'id'>[],
): Fleet {
  const size = keys.length;
  if (![3, 5, 7].includes(size)) fail('malformed', 'a fleet has 3, 5 or 7 nodes', { got: size });
  // Any two quorums must share a node. Otherwise two registrations could be certified under one number.
  if (quorum <= size / 2 || quorum > size)
    fail('malformed', 'the quorum must be a majority of the nodes', { size, quorum });
  // With t < q an attempt could succeed at nodes that no quorum has counted.
  if (threshold !== quorum) fail('malformed', 'the threshold must equal the quorum', { quorum, threshold });
  const keyIds = keys.flatMap((node) => [keyId(node.identityKey), keyId(node.sealingKey)]);
  if (new Set(keyIds).size !== keyIds.length)
    fail('malformed', 'every identity and sealing key must be different');
  const nodes = keys.map(({ identityKey, sealingKey, sealing }) => {
    return { id: keyId(identityKey), identityKey, sealingKey, ...(sealing && { sealing }) };
  });
  const bytes = layout.write({ suite: SUITE, namespace, size, quorum, threshold, nodes });
  return {
    id: hash(concatBytes(DOMAIN, bytes)),
    namespace,
    quorum,
    threshold,
    nodes,
    successors: new SuccessorKeys(),
  };
}

/**
 * Returns a copy of the fleet that knows no successor tokens. What is learned through the copy does not
 * change `fleet`.
 */
export function withoutSuccessors(fleet: Fleet): Fleet {
  return { ...fleet, successors: new SuccessorKeys() };
}

export function nodeOf(fleet: Fleet, node: Id): FleetNode | undefined {
  return fleet.nodes.find((candidate) => candidate.id === node);
}

/** Shares are numbered from 1, in the order of the nodes. */
export function shareIndex(fleet: Fleet, node: Id): number {
  const at = fleet.nodes.findIndex((candidate) => candidate.id === node);
  return at < 0 ? fail('malformed', 'this node does not belong to this fleet') : at + 1;
}
