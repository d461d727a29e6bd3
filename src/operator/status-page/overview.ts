/**
 * The data of the operator's page: GET /overview.json of `holdfast operator page`. It has numbers of each
 * node, and of all accounts together. Nothing in it identifies an account.
 */
import type { NodeState } from '#protocol/api';

export interface Overview {
  readonly namespace: string;
  readonly fleet: string;
  readonly quorum: number;
  /** When the nodes were last asked, in milliseconds since 1970. */
  readonly takenMs: number;
  readonly nodes: readonly NodeOverview[];
  readonly endings: readonly Expiry[];
  /** Says in a sentence what is wrong with the bundle of the fleet's keys. */
  readonly keysFault?: string;
  /** One sample for every ten minutes, oldest first. */
  readonly samples: readonly Sample[];
  /** The samples hold nothing from before this time. */
  readonly countedSinceMs?: number;
}

export interface NodeOverview extends NodeState {
  readonly name: string;
  readonly region: string;
  readonly operator: string;
  /** The number of recovery methods that the node stores, over all accounts. */
  readonly slots?: number;
  /** Calls that wait for the token. */
  readonly waiting?: number;
}

/** A certificate, entry, root or set of cosignatures that somebody has to renew before it expires. */
export interface Expiry {
  readonly what: 'tls' | 'cosignatures' | 'entry' | 'root';
  /** The node, for `tls`. */
  readonly node?: string;
  readonly atMs: number;
  /** The total length of a certificate's validity. */
  readonly lifeMs?: number | undefined;
  /** When a node last showed it. Set only if none does now. */
  readonly lastSeenMs?: number;
}

/** Numbers of the whole fleet for ten minutes. */
export interface Sample {
  readonly atMs: number;
  readonly guesses: number;
  readonly successes: number;
  readonly locked: number;
  /** Number of requests that nodes refused, for any reason. */
  readonly refused: number;
  /** The length of the longest queue of any node. */
  readonly waiting: number;
}
