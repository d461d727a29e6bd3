/**
 * Assesses the fleet's health for an operator on call: whether the fleet works, and what to do, worst
 * first.
 */

import type { Tone } from '#platform/web-ui';
import { stateProblem } from '#protocol/api';
import { DAY_MS, EXPIRIES, REMEDIES, remedyFor, troubleName, warningMs } from '#protocol/base';
import type { Expiry, NodeOverview, Overview } from '../status-page/overview.ts';

/**
 * The age at which an overview is outdated. The page, or the process behind it, has then lost its connection.
 */
const OLD_MS = 60_000;

export interface Alert {
  readonly tone: Exclude<Tone, 'good'>;
  readonly message: string;
  /** The next step for the operator. */
  readonly next: string;
  /** The technical cause, which may differ with each poll. */
  readonly detail?: string | undefined;
}

export interface Assessment {
  readonly tone: Tone;
  readonly title: string;
  readonly message: string;
  readonly matters: readonly Alert[];
}

export const isOutdated = ({ takenMs }: Overview, nowMs: number): boolean => nowMs - takenMs > OLD_MS;

export function assess(overview: Overview, nowMs: number): Assessment {
  const { nodes, quorum, takenMs } = overview;
  const matters = alertsOf(overview, nowMs);
  const voting = nodes.filter(isVoting).length;
  const spare = voting - quorum;
  const voters = `${voting} of ${nodes.length} nodes vote, and ${quorum} must.`;
  if (isOutdated(overview, nowMs)) {
    const message = `The last numbers are from ${new Date(takenMs).toLocaleTimeString()}. Check that "holdfast operator page" runs, and check your connection.`;
    return { tone: 'warn', title: 'No current data', message, matters };
  }
  if (spare < 0)
    return {
      tone: 'bad',
      title: 'The fleet does not work',
      message: `${voters} Nobody can unlock on a new device, or set up or change a key. Devices that are set up still back up, and those that have their key still restore.`,
      matters,
    };
  if (spare === 0 && nodes.length > quorum)
    return {
      tone: 'warn',
      title: 'The fleet works, with none to spare',
      message: `${voters} If one more fails, nobody can unlock on a new device.`,
      matters,
    };
  if (matters.some(({ tone }) => tone !== 'info'))
    return { tone: 'warn', title: 'The fleet works, but needs attention', message: voters, matters };
  return { tone: 'good', title: 'The fleet works', message: voters, matters };
}

const RANK: readonly Tone[] = ['bad', 'warn', 'info'];

function alertsOf({ nodes, quorum, keysFault, endings }: Overview, nowMs: number): readonly Alert[] {
  const silent = nodes.filter((node) => node.silent !== undefined).map(({ name }) => name);
  const lacksQuorum = nodes.length - silent.length < quorum;
  const renewals = [
    // If no node answers, nothing is known about the keys.
    ...(keysFault === undefined || silent.length === nodes.length ? [] : [keysAlert(keysFault)]),
    ...endings.flatMap((ending) => expiryAlerts(ending, nowMs)),
  ];
  const afterOutage = (alert: Alert): Alert => ({
    ...alert,
    next: `First bring the nodes back. ${alert.next}`,
  });
  return [
    ...(lacksQuorum ? [outageAlert(silent, nodes.length)] : []),
    ...nodes.flatMap((node) => nodeAlerts(node, lacksQuorum)),
    ...troubleAlerts(nodes),
    ...(lacksQuorum ? renewals.map(afterOutage) : renewals),
  ].toSorted((alert, other) => RANK.indexOf(alert.tone) - RANK.indexOf(other.tone));
}

const keysAlert = (fault: string): Alert => ({
  tone: 'bad',
  message: `New devices may refuse the fleet's keys. ${fault}`,
  next: REMEDIES['bundle-old'],
});

/** A spare takes over only with the help of a quorum. Without one, lost tokens need a snapshot. */
function outageAlert(silent: readonly string[], nodes: number): Alert {
  const next = `Start and unlock the nodes that are down. If all their tokens are lost for good, restore a snapshot: "holdfast deploy restore SNAPSHOT --dead ${silent.join(' ')}". "holdfast snapshots list" names the snapshots.`;
  if (silent.length < nodes) return { tone: 'bad', message: 'Too few nodes answer.', next };
  return {
    tone: 'bad',
    message: 'No node answers.',
    next: `Check first that this page's own host has a network. ${next}`,
  };
}

export const isVoting = ({ ready, membership }: NodeOverview): boolean => ready && membership === 'voting';

const STOPS_SERVICE: readonly string[] = ['shares-lost', 'deaf', 'disk-full'];
/** The troubles that are about expiry dates. The page shows them with the other dates, from `endings`. */
const OF_DATES: readonly string[] = ['certificate-expired', 'certificate-ends', 'bundle-old'];

function troubleAlerts(nodes: readonly NodeOverview[]): readonly Alert[] {
  const unreachable = nodes
    .filter((node) => node.silent !== undefined)
    .map(({ name }) => `peer-unreachable: ${name}:`);
  const isUnreported = (trouble: string) => !unreachable.some((known) => trouble.startsWith(known));
  return nodes.flatMap(({ name, troubles = [] }) =>
    troubles.filter(isUnreported).flatMap((trouble): Alert[] => {
      const kind = troubleName(trouble);
      const next = remedyFor(kind);
      if (next === undefined || OF_DATES.includes(kind)) return [];
      return [{ tone: STOPS_SERVICE.includes(kind) ? 'bad' : 'warn', message: `${name}: ${trouble}`, next }];
    }),
  );
}

const STATES = {
  'node-silent': ['bad', 'does not answer.'],
  'token-unavailable': ['bad', 'cannot reach its security module.'],
  'store-unavailable': ['bad', 'cannot reach the database of its store.'],
  quarantined: ['bad', 'is quarantined: its token was rolled back.'],
  replaced: ['bad', 'runs with a token that was replaced.'],
  starting: ['warn', 'is starting.'],
  'too-few-peers': ['bad', 'reaches too few other nodes.'],
  'metrics-unreadable': ['warn', 'works, but its metrics cannot be read.'],
  'token-full': ['warn', 'takes no new accounts: its token is full.'],
  'catching-up': ['info', 'catches up.'],
} as const;

/** The advice in place of remedies that need a quorum of other nodes. */
const WITHOUT_QUORUM: Partial<Record<keyof typeof STATES, string>> = {
  'node-silent':
    'Check its host, its log and the network. Start it again, unless the log ends with "pin-refused".',
  quarantined: 'First bring the other nodes back, because it cannot leave quarantine without them.',
};

function nodeAlerts(node: NodeOverview, lacksQuorum: boolean): readonly Alert[] {
  const problem = stateProblem(node);
  if (problem === undefined) return [];
  const [tone, message] = STATES[problem];
  const details: Partial<Record<typeof problem, string | undefined>> = {
    'node-silent': node.silent,
    'metrics-unreadable': node.metricsFault,
    'catching-up': `${node.behind} changes to go`,
  };
  const remedy = (lacksQuorum && WITHOUT_QUORUM[problem]) || REMEDIES[problem];
  const next = remedy.replaceAll(/\bNODE\b/g, node.name);
  return [{ tone, message: `${node.name} ${message}`, next, detail: details[problem] }];
}

const EXPIRY_NAMES: Readonly<Record<Expiry['what'], string>> = {
  tls: 'TLS certificate',
  cosignatures: 'Cosignatures of the keys',
  entry: 'Fleet entry',
  root: 'Root',
};

export const expiryName = ({ what, node }: Expiry): string =>
  node === undefined ? EXPIRY_NAMES[what] : `${node}: ${EXPIRY_NAMES[what]}`;
export const daysUntil = ({ atMs }: Expiry, nowMs: number): number => Math.floor((atMs - nowMs) / DAY_MS);

function expiryAlerts(expiry: Expiry, nowMs: number): readonly Alert[] {
  const days = daysUntil(expiry, nowMs);
  const next = REMEDIES[EXPIRIES[expiry.what].problem];
  if (days < 0) return [{ tone: 'bad', message: `${expiryName(expiry)}: expired.`, next }];
  return expiry.atMs - nowMs < warningMs(expiry.what, expiry.lifeMs)
    ? [{ tone: 'warn', message: `${expiryName(expiry)}, ${days} ${days === 1 ? 'day' : 'days'} left.`, next }]
    : [];
}
