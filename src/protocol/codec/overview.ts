/**
 * The data of the operator's page: GET /overview.json of `holdfast operator page`. It has numbers of each
 * node, and of all accounts together. Nothing in it identifies an account.
 */
import { type Problem, troubleName } from '../base/remedies.ts';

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
  /** One for every ten minutes, oldest first. */
  readonly samples: readonly Sample[];
  /** The samples hold nothing from before this time. */
  readonly countedSinceMs?: number;
}

export interface NodeOverview {
  readonly name: string;
  readonly region: string;
  readonly operator: string;
  /** Why the node did not answer. Its numbers are then missing. */
  readonly silent?: string;
  readonly ready: boolean;
  readonly membership?: 'voting' | 'starting' | 'quarantined' | 'replaced';
  /** Whether its security module answers. */
  readonly token?: boolean;
  /** Only there while its store does not answer, or its disk is full. */
  readonly store?: false;
  readonly inReach?: number;
  /** What needs the operator, as `/ready` says it. */
  readonly troubles?: readonly string[];
  /** Why its metrics could not be read. The numbers below are then missing. */
  readonly metricsFault?: string;
  /** Whether its token takes new accounts. */
  readonly hasRoom?: boolean;
  /** Number of ways in that it keeps, of all accounts. */
  readonly slots?: number;
  /** Calls that wait for the token. */
  readonly waiting?: number;
  /** Number of changes at other nodes that it has not learnt yet. */
  readonly behind?: number;
}

export type NodeState = {
  readonly [K in Exclude<keyof NodeOverview, 'name' | 'region' | 'operator' | 'ready'>]?:
    | NodeOverview[K]
    | undefined;
} & Pick<NodeOverview, 'ready'>;

/** These troubles say themselves why a node is not ready. */
const explainsOutage = (name: string): boolean =>
  ['deaf', 'disk-full', 'certificate-expired', 'shares-lost'].includes(name) || name.startsWith('waits-for-');

/** Returns the worst problem that the state of a node shows beside its `troubles`. */
export function stateProblem(node: NodeState) {
  const names = (node.troubles ?? []).map(troubleName);
  const isExplained = !node.ready && names.some(explainsOutage);
  // A server that has not started yet knows nothing of its token.
  const isStarted = !names.some((name) => name.startsWith('waits-for-'));
  const checks = [
    ['node-silent', node.silent !== undefined],
    ['token-unavailable', node.token === false && isStarted],
    [undefined, isExplained],
    ['store-unavailable', node.store === false],
    ['quarantined', node.membership === 'quarantined'],
    ['replaced', node.membership === 'replaced'],
    ['starting', node.membership === 'starting'],
    ['too-few-peers', !node.ready],
    ['metrics-unreadable', node.metricsFault !== undefined],
    ['token-full', node.hasRoom === false],
    ['catching-up', (node.behind ?? 0) > 0],
  ] as const satisfies readonly (readonly [Problem | undefined, boolean])[];
  return checks.find(([, applies]) => applies)?.[0];
}

/** Something that somebody has to renew. */
export interface Expiry {
  readonly what: 'tls' | 'cosignatures' | 'entry' | 'root';
  /** The node, for `tls`. */
  readonly node?: string;
  readonly atMs: number;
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
