/**
 * The untrusted process of a node: it takes the store, opens the core, connects to its peers and listens.
 * It never has the PIN. It may be killed at any instruction.
 */

import { setTimeout as pause } from 'node:timers/promises';
import type { RestartReason } from '#hsm/config';
import type { Address } from '#platform/http';
import { type LogOutput, openLogOutput, requestId } from '#platform/server';
import { tlsThread } from '#platform/tls';
import { fail, HoldfastError, type Id } from '#protocol/base';
import type { Config } from '../core/config/config.ts';
import { configuredEntry, ownPartIn } from '../core/fleet/entry-check.ts';
import { eventLogger, type NodeNames, nodeNames } from '../core/log.ts';
import { SOCKET_VERSION } from '../core/socket/protocol.ts';
import type { Tables } from '../core/store/tables.ts';
import { CORE_GONE, coreChannel, isChild, reachCore, waitForPin } from './core-socket/connect.ts';
import { CoreClient } from './core-socket/core-client.ts';
import { requireDescriptors } from './monitoring/host-health.ts';
import { healing } from './replication/healing.ts';
import { type Hooks, startNetwork } from './startup/network.ts';
import { checkAddresses, checkCertificate, checkServerFiles } from './startup/preflight.ts';
import { reportStart, type Starting } from './startup/starting.ts';
import { postgresTables, waitForDatabase } from './store/load-postgres.ts';
import type { DatabaseHealth } from './store/postgres/postgres.ts';
import { sqliteTables } from './store/sqlite.ts';

export interface ServerOptions {
  /** The file of the configuration. An installer leaves its record beside it. */
  readonly configFile?: string | undefined;
  /** Allows an empty store although the token counts slots (healing.ts). */
  readonly heal?: boolean | undefined;
  /** Waits as long as another process uses the store, and then takes over (store/postgres/owner.ts). */
  readonly standby?: boolean | undefined;
}

export interface RunningServer {
  readonly self: Id;
  /** The actual addresses, even if a configured port was 0. */
  readonly public: Address;
  readonly peer: Address;
  /**
   * Resolves when this process must end: with the reason, or without one if its parent, the core, is
   * stopping.
   */
  readonly spent: Promise<RestartReason | undefined>;
  /** Accepts nothing new, lets running requests finish within the configured time, and stops. */
  close(): Promise<void>;
}

/**
 * @returns undefined if it was stopped while it waited for the core or the store
 * @throws `configuration` naming the key; errors of the store and the core
 */
export async function startServer(
  config: Config,
  stop: AbortSignal,
  options: ServerOptions,
): Promise<RunningServer | undefined> {
  const closers = new AsyncDisposableStack();
  const coreEnds = new AbortController();
  try {
    return await assemble(config, options, closers, AbortSignal.any([stop, coreEnds.signal]), coreEnds);
  } catch (error) {
    const hasCoreEnded = coreEnds.signal.aborted || error === CORE_GONE;
    await closers.disposeAsync();
    // If the core is this process's parent, the core reports why it ends.
    if (stop.aborted || (hasCoreEnded && isChild())) return undefined;
    throw hasCoreEnded ? CORE_GONE : error;
  }
}

async function assemble(
  config: Config,
  { heal = false, standby = false, configFile }: ServerOptions,
  closers: AsyncDisposableStack,
  stop: AbortSignal,
  coreEnds: AbortController,
): Promise<RunningServer> {
  requireDescriptors();
  const entry = configuredEntry(config);
  const names = nodeNames(entry);
  const log = openServerLog(config.self, config.trace.level, names);
  const { logger } = log;
  const starting = closers.adopt(await reportStart(config, entry), (listener) => listener.close());
  const waits = (why: string) => {
    starting.waits('store', why);
    logger.warn({ why }, 'waiting for the store');
  };
  if (config.token.pin?.custodians) await preflight(config, starting, { standby, stop, waits });
  starting.waits('core', 'holdfast node core');
  const hooks: Hooks = {};
  let tables: (Tables & DatabaseHealth) | undefined;
  const early = () => fail('store-unavailable', 'the server is still starting');
  const served = {
    tables: () => tables ?? early(),
    peers: () => hooks.service ?? early(),
    onNotice: () => hooks.onNotice?.(),
    onStop: () => coreEnds.abort(),
  };
  const channel = closers.adopt(
    coreChannel(await reachCore(config.core?.socket, stop, logger), served, logger),
    (connection) => connection.close(),
  );
  void channel.closed.then(served.onStop);
  await waitForPin(channel, stop, (wait) => starting.waits(wait.for, wait.why));

  // The store comes first, because the core takes the token away from any other process when it opens.
  starting.waits('store', 'the server opens it');
  const { database, dataDir } = config;
  tables = closers.adopt(
    await (database ? postgresTables(database, { standby, stop, waits }) : sqliteTables(dataDir, heal)),
    (opened) => opened.close(),
  );
  // The core's tasks must end before the store closes.
  closers.adopt(channel, (opened) => opened.close());
  const { call } = channel;
  starting.waits('token', 'the core opens it');
  const opened = await call('open', { version: SOCKET_VERSION, heal: heal || (await tables.isHealing()) });
  const { self, tlsKey } = opened;
  const { entryFleet } =
    ownPartIn(entry, self) ?? fail('configuration', 'entryFile: the core has another fleet entry');
  const core = new CoreClient(channel, tables, opened.served, await call('health', undefined));
  const healer = await healing(opened, tables, heal || opened.takesOver === true);
  if (healer !== undefined)
    logger.warn({}, 'healing: this node votes on nothing until it has the records of the others');

  const node = {
    config,
    configFile,
    entry,
    entryFleet,
    self,
    tlsKey,
    names,
    log,
    logEvent: eventLogger(logger),
    core,
    call,
    healer,
    database: tables,
  };
  const network = await startNetwork({ ...node, closers, stop, hooks, starting });
  let isClosing = false;
  void channel.closed.then(() => {
    if (isClosing) return;
    // The core was killed. Exit at once: nothing can be answered without it, and the next server needs the
    // ports.
    logger.error({}, CORE_GONE.message);
    process.exit(1);
  });
  const coreStops = new Promise<RestartReason | undefined>((resolve) => {
    const stops = () => resolve(isChild() ? undefined : { why: CORE_GONE, inPlace: false });
    if (coreEnds.signal.aborted) stops();
    coreEnds.signal.addEventListener('abort', stops);
  });
  const tlsCrashed = tlsThread().died.then(
    () => new HoldfastError('token-unavailable', 'the TLS thread crashed: restart this server'),
  );
  closers.defer(() => {
    isClosing = true;
  });
  return {
    self,
    ...network.addresses,
    // A new process reads the store again, or finds out which process owns it.
    spent: Promise.race([
      coreStops,
      Promise.race([tables.ended, tlsCrashed]).then((why) => ({ why, inPlace: false })),
    ]),
    close: async () => {
      logger.info({}, 'stopping');
      network.drain();
      await pause(config.public.drainMs);
      network.setDeadline(config.shutdownMs);
      await closers.disposeAsync();
      logger.info({}, 'stopped');
    },
  };
}

/** Finds the mistakes that would otherwise end the start after custodians have given their cards. */
async function preflight(
  config: Config,
  { isListening }: Starting,
  options: Parameters<typeof postgresTables>[1],
): Promise<void> {
  checkCertificate(config);
  checkServerFiles(config);
  // Skip this on a standby host, whose addresses may still be assigned to the other host.
  if (!options.standby)
    await checkAddresses([config.public, config.peer, isListening ? undefined : config.metrics]);
  if (config.database) await waitForDatabase(config.database, options);
}

/** The server's log has the form of the core's (core/log.ts), and adds the id of the current request. */
function openServerLog(node: string, level: string, names: NodeNames): LogOutput {
  const mixin = () => {
    const request = requestId();
    return request === undefined ? {} : { request };
  };
  const serializers = { peer: (peer: unknown) => names.get(peer) ?? peer };
  return openLogOutput({
    level,
    base: { node },
    mixin,
    redact: { paths: ['slot'], remove: true },
    serializers,
  });
}
