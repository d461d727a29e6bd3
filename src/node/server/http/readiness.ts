/**
 * Whether a node is ready to answer clients. The public listener tells everybody, and the metrics listener
 * tells the operator, even while no client can connect because the HSM does not sign.
 */

import type { Diagnostics } from '#platform/server';
import { type Readiness, stateProblem } from '#protocol/api';
import { type Clock, EXPIRIES, remedyFor, type Trouble, troubleName } from '#protocol/base';
import type { Obstacle } from '#protocol/resync';
import { weakQuorum } from '#protocol/votes';
import type { AccountServiceHealth } from '../../core/ports.ts';
import { describeProgress, type Repair } from '../../core/tasks/repair-progress.ts';
import { medianSkewMs, type PeerClocks, SKEW_MAX_MS } from '../peers/clock-skew.ts';
import type { DatabaseHealth } from '../store/postgres/postgres.ts';
import type { Health, PublicationPort, ServicePort, TokenHealth } from './ports.ts';

/** The health of the tenants' services, as this node sees it. */
export interface TenantsHealth {
  readonly accountServices: () => readonly AccountServiceHealth[];
  readonly notices: () => readonly NoticesHealth[];
}

/** The state of notice delivery to a tenant's service (docs/integrate/support.md). */
export interface NoticesHealth {
  readonly tenant: string;
  readonly waiting: number;
  /** Number of notices lost since this node started. */
  readonly lost: number;
  /** Why the service does not accept notices now. */
  readonly trouble: string | undefined;
}

/** The host resources that a node depends on (monitoring/host-health.ts). */
export interface HostHealth {
  /**
   * The public listener's TLS certificate. `isShown` is true if devices see this certificate instead of a
   * proxy's.
   */
  readonly certificate: { readonly endsMs: number; readonly lifeMs: number; readonly isShown: boolean };
  /** Free space on the store's disk. */
  readonly diskFreeBytes: number;
  /** The fraction of this process's file descriptor limit that is in use, from 0 to 1. */
  readonly descriptorsUsed: number;
}

export interface NodeHealth {
  readonly vault: ServicePort;
  readonly token: TokenHealth;
  readonly tenants: TenantsHealth;
  readonly clock: Clock;
  /** Whether the node was asked to stop. */
  readonly stopping: () => boolean;
  readonly clocks: Pick<PeerClocks, 'aheadMs'>;
  /** Why no client can connect; undefined while clients can. */
  readonly deaf: () => string | undefined;
  readonly surroundings: HostHealth;
  readonly publication: Pick<PublicationPort, 'served'>;
  /** The text of the configured root.json, in a fleet with a transparency log. */
  readonly pinnedRoot?: string | undefined;
  readonly database?: DatabaseHealth;
  /** The names of the nodes, by id. */
  readonly names: ReadonlyMap<unknown, string>;
  /** How many lost shares the operator has accepted. */
  readonly lostSharesAccepted?: number;
  readonly logOutput: { readonly dropped: number };
}

/** A peer that has not answered for longer than this is out of reach. */
const HEARD_LATELY_MS = 30_000;

export async function readinessOf(node: NodeHealth): Promise<Readiness> {
  const { vault, token: hsm, clock, stopping, surroundings } = node;
  // This also refreshes what the server knows of the token and the tenants.
  const health = await vault.health();
  const { state, failing } = hsm;
  const { membership, peers, measurement, isFull } = health;
  const store = health.store && !isFull;
  const since = clock() - HEARD_LATELY_MS;
  const inReach = 1 + peers.filter(({ heardMs }) => heardMs !== undefined && heardMs >= since).length;
  const token = state === 'up' && failing === undefined;
  const { quorum } = vault.fleet;
  const { isShown, endsMs } = surroundings.certificate;
  const canConnect = node.deaf() === undefined && (!isShown || endsMs > clock());
  const ready =
    !stopping() &&
    token &&
    store &&
    canConnect &&
    membership === 'voting' &&
    inReach >= quorum &&
    !lacksWhatPeersHave(node, health);
  const troubles = troublesOf(node, health);
  const more = {
    ...(stopping() && { stopping: true as const }),
    ...(failing && { failing }),
    ...(!store && { store }),
    ...(troubles.length > 0 && { troubles }),
  };
  return { ready, token, membership, inReach, quorum, measurement, ...more };
}

const lacksShares = ({ lostSharesAccepted = 0 }: NodeHealth, { lostShares = 0 }: Health): boolean =>
  lostShares > lostSharesAccepted;

/**
 * Whether this node lacks shares or records that its peers can serve. Losses that affect all nodes do not
 * count: neither damage to one account, nor tokens that fill up together, may take all nodes out of service.
 */
function lacksWhatPeersHave({ lostSharesAccepted = 0 }: NodeHealth, health: Health): boolean {
  const { lostShares = 0, lostKeys = 0, recordsToFetch = 0, droppedRecords } = health;
  return (
    lostShares - lostKeys > lostSharesAccepted || recordsToFetch > 0 || droppedRecords === 'while-healing'
  );
}

const tell = (what: Trouble, message: string): string => `${what}: ${message}`;

/**
 * How long a node reports a lost start. The reports must overlap if somebody rolls back one token after
 * another.
 */
const START_LOST_SHOWN_MS = 86_400_000;

function troublesOf(node: NodeHealth, health: Health): string[] {
  const { isFull, peers, startLostMs, resync, forked = [] } = health;
  const deaf = node.deaf();
  const progressOf = (wanted: Repair['step']): string[] =>
    (health.repairs ?? []).filter(({ step }) => step === wanted).map(describeProgress);
  return [
    ...(deaf === undefined ? [] : [tell('deaf', deaf)]),
    ...(isFull ? [tell('disk-full', 'the store takes no writes')] : []),
    ...databaseTrouble(node, health),
    ...(node.token.isDiskFull ? [tell('disk-full', 'the counters take no writes')] : []),
    ...(lacksShares(node, health)
      ? [tell('shares-lost', `shares that this token lacks, and an earlier one had: ${health.lostShares}`)]
      : []),
    ...(health.droppedRecords
      ? [tell('records-dropped', 'the token had no room for records of its peers')]
      : []),
    ...hostTroubles(node),
    ...(node.token.pinNotStored ? [tell('pin-not-stored', node.token.pinNotStored)] : []),
    ...fillTrouble(health),
    ...forked.map((id) =>
      tell('chain-forked', `a token of ${node.names.get(id) ?? id} certified two successors`),
    ),
    ...peers.flatMap(({ node: id, silence }) =>
      silence === undefined ? [] : tell('peer-unreachable', `${node.names.get(id) ?? id}: ${silence}`),
    ),
    ...(startLostMs === undefined || node.clock() - startLostMs > START_LOST_SHOWN_MS
      ? []
      : [
          tell(
            'start-lost',
            `the token had forgotten its last start at ${new Date(startLostMs).toISOString()}`,
          ),
        ]),
    ...progressOf('records').map((progress) => tell('healing', progress)),
    ...(health.recordsToFetch
      ? [tell('healing', `records to fetch from peers: ${health.recordsToFetch}`)]
      : []),
    ...(resync === undefined ? [] : [resyncTrouble(node, resync, progressOf('counters'))]),
    ...clockTrouble(node),
    ...bundleTrouble(node),
    ...tenantTroubles(node.tenants),
  ];
}

/** Maximum length of a problem description in `/ready`. */
const TROUBLE_LENGTH_MAX = 512;

function databaseTrouble({ database }: NodeHealth, { store }: Health): readonly string[] {
  if (store || database?.outage === undefined) return [];
  return [tell('waits-for-store', database.outage).slice(0, TROUBLE_LENGTH_MAX)];
}

const OBSTACLE_TEXTS: Readonly<Record<Obstacle, string>> = {
  unreachable: 'does not answer',
  'catching-up': 'has records that this node has not read yet',
  'not-voting': 'is no full voter',
  preparing: 'is listing its counters',
  unsupported: 'reports counts that no certificate and too few other nodes support',
  'lacks-records': 'lacks records that its token counts',
  invalid: 'refuses, or its answer is invalid',
};

function resyncTrouble(
  { vault, names }: NodeHealth,
  obstacles: NonNullable<Health['resync']>,
  progress: readonly string[],
): string {
  const peers = [...obstacles].map(([id, why]) => `${names.get(id) ?? id} ${OBSTACLE_TEXTS[why]}`).sort();
  const needs = `it needs the counters of ${weakQuorum(vault.fleet)} full voters`;
  return tell('resync-waits', [needs, ...peers, ...progress].join('; '));
}

/**
 * Warn when less than this fraction of a certificate's lifetime is left. One that is renewed in time never
 * gets there.
 */
const LATE = 0.1;
const MANY_DESCRIPTORS = 0.9;

function hostTroubles({
  surroundings: { certificate, descriptorsUsed },
  clock,
}: NodeHealth): readonly string[] {
  const { endsMs, lifeMs } = certificate;
  const leftMs = endsMs - clock();
  const at = `at ${new Date(endsMs).toISOString()}`;
  const ends =
    leftMs <= 0
      ? tell('certificate-expired', at)
      : leftMs < lifeMs * LATE
        ? tell('certificate-ends', at)
        : undefined;
  const few =
    descriptorsUsed < MANY_DESCRIPTORS
      ? undefined
      : tell('few-descriptors', `${Math.round(descriptorsUsed * 100)} % are in use`);
  return [ends, few].filter((warning) => warning !== undefined);
}

/**
 * Warn when the token is this full. Moving the counters to disk restarts each node, so there must be time to
 * call the custodians.
 */
const FILL_WARNING_PERCENT = 70;

function fillTrouble({ fillPercent = 0 }: Health): readonly string[] {
  return fillPercent < FILL_WARNING_PERCENT
    ? []
    : [tell('token-fills', `${fillPercent} % of its room for accounts is used`)];
}

function clockTrouble({ clocks }: NodeHealth): readonly string[] {
  const aheadMs = -medianSkewMs(clocks);
  if (Math.abs(aheadMs) <= SKEW_MAX_MS) return [];
  const seconds = Math.round(Math.abs(aheadMs) / 1000);
  return [
    tell('clock-differs', `this node is ${seconds} s ${aheadMs > 0 ? 'ahead of' : 'behind'} most others`),
  ];
}

/** Warn this long before a bundle goes stale. The operator normally renews it much earlier. */
const SPARE_MS = EXPIRIES.cosignatures.warnDays * 86_400_000;

function bundleTrouble({ publication: { served }, clock }: NodeHealth): readonly string[] {
  if (served === undefined || served.freshUntilMs - clock() > SPARE_MS) return [];
  return [
    tell('bundle-old', `nobody registers new keys from ${new Date(served.freshUntilMs).toISOString()} on`),
  ];
}

function tenantTroubles({ accountServices, notices }: TenantsHealth): readonly string[] {
  return [
    ...accountServices().flatMap(({ issuer, trouble }) =>
      trouble === undefined ? [] : tell('account-service-away', `${issuer}: ${trouble}`),
    ),
    ...notices().flatMap(({ tenant, waiting, trouble }) =>
      trouble === undefined ? [] : tell('notices-wait', `${waiting} for ${tenant}: ${trouble}`),
    ),
    ...notices().flatMap(({ tenant, lost }) =>
      lost === 0 ? [] : tell('notice-lost', `${lost} for ${tenant}`),
    ),
  ];
}

/** Returns the kinds of problems that a node has, without names or details. */
export function troublesIn({ troubles = [] }: Readiness): readonly string[] {
  return [...new Set(troubles.map(troubleName))];
}

/**
 * Returns the remedies for a node's problems. They go only to the log, because the operator's tools refuse a
 * `/ready` answer with an unknown JSON member.
 */
function adviceFor(state: Readiness): readonly string[] {
  const own = state.stopping ? undefined : stateProblem(state);
  return [...(own === undefined ? [] : [own]), ...troublesIn(state)].flatMap((name) => remedyFor(name) ?? []);
}

const POLL_INTERVAL_MS = 5_000;

/**
 * Logs each change of a node's readiness, and each new problem. @returns a function that stops the logging
 */
export function logReadiness(node: NodeHealth, log: Pick<Diagnostics, 'info' | 'warn'>): () => void {
  let before = '';
  const look = async (): Promise<void> => {
    const state = await readinessOf(node);
    const { ready, measurement: _, ...why } = state;
    const now = `${ready} ${troublesIn(state)}`;
    if (now === before) return;
    before = now;
    if (ready && state.troubles === undefined) log.info({}, 'ready');
    else log.warn({ ...why, next: adviceFor(state) }, ready ? 'ready, and something needs you' : 'not ready');
  };
  const timer = setInterval(() => void look().catch(() => undefined), POLL_INTERVAL_MS).unref();
  return () => clearInterval(timer);
}
