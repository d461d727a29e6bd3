/** Starts all that a server has on the network: TLS, connections to peers, three listeners, and their tasks. */

import { setTimeout as pause } from 'node:timers/promises';
import type { Address, Listener } from '#platform/http';
import { fastVerify } from '#platform/openssl';
import { type LogOutput, servePages } from '#platform/server';
import type { SignedHttpMessage } from '#platform/system';
import { fileCredentials, tokenKey } from '#platform/tls';
import { systemClock as clock, type Id } from '#protocol/base';
import type { EntryFleet, FleetEntry } from '#protocol/fleet';
import type { Signed } from '#protocol/statements';
import { parseBundle, parseSignedEntry } from '#protocol/trust';
import type { WithdrawalVotes } from '#protocol/votes';
import type { Config } from '../../core/config/config.ts';
import { publicationPolicy } from '../../core/fleet/bundle-check.ts';
import { requirePeers } from '../../core/fleet/entry-check.ts';
import { pinMembers } from '../../core/fleet/incarnation.ts';
import { type LogEvent, messageOf, type NodeNames } from '../../core/log.ts';
import type { Call } from '../../core/socket/channel.ts';
import type { CoreOperations } from '../../core/socket/protocol.ts';
import { Tasks } from '../../core/tasks/tasks.ts';
import type { CoreClient } from '../core-socket/core-client.ts';
import { SnapshotAges } from '../fleet-snapshots/ages.ts';
import { startPublicListener } from '../http/public-listener.ts';
import { logReadiness } from '../http/readiness.ts';
import { tooFewDescriptors, watchHost } from '../monitoring/host-health.ts';
import { operatorPages } from '../monitoring/metrics.ts';
import { createMetrics } from '../monitoring/request-metrics.ts';
import { type SelfCheck, startSelfCheck } from '../monitoring/self-check.ts';
import { Admission } from '../overload/admission.ts';
import { tenantBudget } from '../overload/tenant-budget.ts';
import { connectPeers } from '../peers/client.ts';
import { comparePeerClocks } from '../peers/clock-skew.ts';
import { leafCredentials } from '../peers/credentials.ts';
import { startPeerListener } from '../peers/listener.ts';
import { startBundleTask } from '../replication/bundle.ts';
import type { Healing } from '../replication/healing.ts';
import { KnownSpares, sparesTask } from '../replication/spares.ts';
import { NodeService } from '../service.ts';
import type { DatabaseHealth } from '../store/postgres/postgres.ts';
import { startDelivery } from '../webhooks/notices.ts';
import type { Starting } from './starting.ts';

/** `startNetwork` sets these, for the core's calls. */
export interface Hooks {
  service?: NodeService;
  onNotice?: () => void;
}

/** A server that has its store and its core. */
export interface OpenServer {
  readonly config: Config;
  readonly configFile: string | undefined;
  readonly entry: FleetEntry;
  readonly entryFleet: EntryFleet;
  readonly self: Id;
  readonly tlsKey: Uint8Array;
  readonly names: NodeNames;
  readonly log: LogOutput;
  readonly logEvent: LogEvent;
  readonly core: CoreClient;
  readonly call: Call<CoreOperations>;
  readonly healer: Healing | undefined;
  readonly closers: AsyncDisposableStack;
  readonly stop: AbortSignal;
  readonly hooks: Hooks;
  readonly starting: Starting;
  readonly database: DatabaseHealth;
}

const TOKEN_RETRY_MS = 2_000;

export async function startNetwork(server: OpenServer) {
  const { config, entry, entryFleet, self, names, log, logEvent, core, call, healer, closers, hooks } =
    server;
  const { fleet } = entryFleet;
  const { logger } = log;
  const { accessTokens, publication } = core;
  const { timing, tenants } = config;
  const { toPeers, toClients, peers, clocks } = await connect(server);
  const verify = fastVerify();
  const { served } = publication;
  const successions = pinMembers(
    config,
    entryFleet,
    served ? parseSignedEntry(parseBundle(served.text).entry).entry : entry,
  );
  const exchange = (known: readonly WithdrawalVotes[]) => call('withdrawals', known);
  const spares = new KnownSpares(fleet, verify, config.dataDir, await exchange([]));
  // Also take withdrawals from the succession files. The token that withdrew a spare may have died before it
  // told anybody.
  for (const { spare, withdrawn } of successions.flatMap(({ steps }) => steps))
    if (withdrawn)
      spares.learn(
        [spare],
        withdrawn.map(({ votes }) => votes),
      );
  const vault = closers.adopt(
    new NodeService({
      fleet,
      self,
      core,
      peers,
      clock,
      verify,
      spares,
      logEvent,
      timing,
      healing: healer,
      othersAbsent: async () => (await call('restoreState', {})).othersAbsent,
      tokenSessions: config.tokenSessions,
    }),
    (service) => service.close(),
  );
  const { catchUpIntervalMs: intervalMs, peerLimitMs: limitMs } = timing;
  const own = () => call('spare', undefined);
  closers
    .adopt(new Tasks(logEvent, undefined), (tasks) => tasks.stop())
    .start(
      'spares',
      sparesTask(spares, { own, exchange, peers, others: vault.members.others, intervalMs, limitMs }),
      intervalMs,
    );
  if (config.transparency !== undefined) {
    const pace = { intervalMs: config.transparency.intervalMs, limitMs };
    closers.adopt(
      startBundleTask({ publication, peers, others: vault.members.others, ...pace, logEvent }),
      (task) => task.stop(),
    );
  }
  const delivery = closers.adopt(
    startDelivery({ tenants, notices: core.notices, clock, logEvent }),
    async (task) => {
      await task.stop();
    },
  );
  Object.assign(hooks, { service: vault, onNotice: delivery.wake } satisfies Hooks);

  let stopping = false;
  let stopByMs = 0;
  let selfCheck: SelfCheck | undefined;
  const closeListener = (listener: Listener) => listener.close(Math.max(0, stopByMs - clock()));
  const forPeers = {
    credentials: toPeers,
    accessTokens,
    forward: core.forward,
    publication,
    ...config.peer,
    address: config.peer,
    logger,
  };
  const peer = closers.adopt(await startPeerListener(vault, forPeers), closeListener);
  const admission = new Admission(config.public.latencyTargetMs);
  const meter = createMetrics(() => core.latest.token, admission);
  const node = {
    vault,
    accessTokens,
    limitTenant: tenantBudget(config.tenants),
    admission,
    tenants: {
      accountServices: () => core.latest.accountServices,
      notices: () =>
        [...core.latest.notices].map(([tenant, counts]) => ({
          tenant,
          trouble: delivery.trouble(tenant),
          ...counts,
        })),
    },
    voteWithdrawal: (request: Signed) => call('voteWithdrawal', request),
    entryLine: entry.line,
    lostSharesAccepted: config.lostSharesAccepted,
    pinnedRoot: publicationPolicy(config)?.root,
    database: server.database,
    publication,
    get token() {
      return core.latest.token;
    },
    clock,
    stopping: () => stopping,
    clocks,
    deaf: () => selfCheck?.deaf(),
    names,
    logOutput: {
      get dropped() {
        return log.dropped + core.latest.droppedLogLines;
      },
    },
    surroundings: closers.adopt(
      watchHost(config, () => String(toClients.current().cert)),
      (watcher) => watcher.stop(),
    ),
  };
  closers.adopt(logReadiness(node, logger), (stop) => stop());
  const support = ({ headers, body }: SignedHttpMessage) =>
    call('support', {
      headers: Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, String(value)])),
      body,
    });
  const { measurement } = core.latest.member;
  const isAppliance = process.env['HOLDFAST_QUOTES'] !== undefined;
  const image = isAppliance ? measurement : undefined;
  const ages = new SnapshotAges({ image, fleet, verify, spares, names, dataDir: config.dataDir });
  const forSnapshots = {
    call,
    vault,
    spares,
    ages,
    testWebhooks: delivery.test,
    secretDigest: config.snapshotSecretDigest,
  };
  const pages = operatorPages(meter, node, support, config.dataDir, forSnapshots);
  const forClients = {
    ...config.public,
    address: config.public,
    credentials: toClients,
    logger,
    meter,
    ...(config.public.operatorRoutes && { operator: { pages, secretDigest: config.snapshotSecretDigest } }),
    ...(server.configFile !== undefined && {
      installation: {
        configFile: server.configFile,
        dataDir: config.dataDir,
        measurement,
        secretDigest: config.snapshotSecretDigest,
      },
    }),
  };
  const clients = closers.adopt(await startPublicListener(node, forClients), closeListener);
  selfCheck = closers.adopt(startSelfCheck(clients.address, logEvent), (task) => task.stop());
  await server.starting.close();
  const metrics = config.metrics && closers.adopt(await servePages(pages, config.metrics), closeListener);
  // Do this last, because the core takes this call as proof that the server has started successfully.
  await vault.start();
  const addresses = { public: clients.address, peer: peer.address };
  logger.info({ fleet: fleet.id, self, measurement, ...addresses, metrics: metrics?.address }, 'started');
  return {
    addresses,
    /** Makes `/ready` report that the node is not ready. */
    drain: () => {
      stopping = true;
    },
    /** Sets how long running requests may take when the listeners close. */
    setDeadline: (ms: number) => {
      stopByMs = clock() + ms;
    },
  };
}

/** Gets the TLS certificates, and connects to the other nodes. */
async function connect({
  config,
  entryFleet,
  self,
  tlsKey,
  log: { logger },
  logEvent,
  call,
  closers,
  stop,
}: OpenServer) {
  const { fleet } = entryFleet;
  const addresses = peerAddresses(config, entryFleet, self);
  const { key } = closers.adopt(
    tokenKey(tlsKey, (bytes) => call('handshake', bytes)),
    (opened) => opened.close(),
  );
  const failed = (error: unknown) => logger.warn({ why: messageOf(error) }, 'TLS renewal failed');
  const issue = () => call('certificate', undefined);
  // Retry until the HSM is available. If the server exited instead, its parent, the core, would lose the PIN.
  const firstLeaf = async () => {
    for (;;) {
      const credentials = await leafCredentials(issue, clock, { key }, failed).catch(failed);
      if (credentials) return credentials;
      await pause(TOKEN_RETRY_MS, undefined, { signal: stop });
    }
  };
  const toPeers = closers.adopt(await firstLeaf(), (credentials) => credentials.stop());
  const toClients = closers.adopt(await fileCredentials(config.public, { key }, failed), (credentials) =>
    credentials.stop(),
  );
  const clocks = comparePeerClocks((peer, aheadMs) =>
    logEvent('clock-differs', { peer, aheadSeconds: Math.round(aheadMs / 1000) }),
  );
  const toOthers = (config.peerCalls.connectionsMax + 1) * (fleet.nodes.length - 1);
  const tooFew = tooFewDescriptors(config.public.connectionsMax + config.peer.connectionsMax + toOthers);
  if (tooFew)
    logger.warn(
      tooFew,
      'the limit of open files is too low for connectionsMax: raise it, as with LimitNOFILE of systemd',
    );
  const options = {
    fleet,
    self,
    addresses,
    credentials: toPeers,
    callLimitMs: config.timing.limitMs,
    clocks,
  };
  const peers = closers.adopt(await connectPeers({ ...options, ...config.peerCalls }), (connections) =>
    connections.close(),
  );
  return { toPeers, toClients, peers, clocks };
}

function peerAddresses(config: Config, entryFleet: EntryFleet, self: Id): Map<Id, Address> {
  requirePeers(config, entryFleet);
  const addresses = new Map<Id, Address>();
  for (const { id, name } of entryFleet.nodes) {
    const text = config.peers[name];
    if (id === self || text === undefined) continue;
    const at = text.lastIndexOf(':');
    addresses.set(id, {
      host: text.slice(0, at).replace(/^\[(.*)\]$/, '$1'),
      port: Number(text.slice(at + 1)),
    });
  }
  return addresses;
}
