/** Names the worst problem of a node, for its `/ready`, the operator's page and `holdfast doctor`. */
import { type Problem, troubleName } from '../base/remedies.ts';

export interface NodeState {
  /** Why the node did not answer. If set, the node's figures are missing. */
  readonly silent?: string | undefined;
  readonly ready: boolean;
  readonly membership?: 'voting' | 'starting' | 'quarantined' | 'replaced' | undefined;
  /** Whether its security module answers. */
  readonly token?: boolean | undefined;
  /** Only there while its store does not answer, or its disk is full. */
  readonly store?: false | undefined;
  readonly inReach?: number | undefined;
  /** The problems that need the operator's attention, as `/ready` reports them. */
  readonly troubles?: readonly string[] | undefined;
  /** Why the node's metrics could not be read. If set, the figures from the metrics are missing. */
  readonly metricsFault?: string | undefined;
  /** Whether the node's HSM token has room for new accounts. */
  readonly hasRoom?: boolean | undefined;
  /** Number of changes at other nodes that it has not learnt yet. */
  readonly behind?: number | undefined;
}

/** Whether this trouble already explains why a node is not ready. */
const explainsOutage = (name: string): boolean =>
  ['deaf', 'disk-full', 'certificate-expired', 'shares-lost'].includes(name) || name.startsWith('waits-for-');

/** Returns a node's worst problem, apart from those that it lists in `troubles`. */
export function stateProblem(node: NodeState) {
  const names = (node.troubles ?? []).map(troubleName);
  const isExplained = !node.ready && names.some(explainsOutage);
  // A server that has not started yet knows nothing of its token.
  const isStarted = !names.some((name) => name.startsWith('waits-for-'));
  const mayLackOnlyRecords = names.includes('records-dropped') && !names.includes('peer-unreachable');
  const checks = [
    ['node-silent', node.silent !== undefined],
    ['token-unavailable', node.token === false && isStarted],
    [undefined, isExplained],
    ['store-unavailable', node.store === false],
    ['quarantined', node.membership === 'quarantined'],
    ['replaced', node.membership === 'replaced'],
    ['starting', node.membership === 'starting'],
    ['too-few-peers', !node.ready && !mayLackOnlyRecords],
    ['metrics-unreadable', node.metricsFault !== undefined],
    ['token-full', node.hasRoom === false],
    ['catching-up', (node.behind ?? 0) > 0],
  ] as const satisfies readonly (readonly [Problem | undefined, boolean])[];
  return checks.find(([, applies]) => applies)?.[0];
}
