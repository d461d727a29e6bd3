/**
 * Runs a witness: builds the token, folder, cosigner, log and listeners from a configuration. `holdfast
 * witness start` calls it. It refuses to start if the folder was not set up for the token's keys, if another
 * process uses the folder, or if the log was rolled back.
 */

import { type RestartReason, whenRestartNeeded } from '#hsm/config';
import type { Address, Listener } from '#platform/http';
import { openLogOutput } from '#platform/server';
import { fileCredentials, tlsThread } from '#platform/tls';
import { type Clock, fail, HoldfastError, type Id, systemClock } from '#protocol/base';
import { NOTE_KEY, parseVkey } from '#protocol/notes';
import type { TreeHead } from '#protocol/tlog';
import type { Config } from './config.ts';
import type { WitnessedLog } from './cosigner/add-checkpoint.ts';
import { Cosigner } from './cosigner/cosigner.ts';
import { rollbackGuardIn } from './cosigner/rollback-guard.ts';
import { Files } from './files.ts';
import { lockDataFolder } from './folder-lock.ts';
import { startWitnessMetrics } from './http/metrics.ts';
import { startOperatorListener } from './http/operator-listener.ts';
import { startWitnessListener } from './http/public-listener.ts';
import { openTlsKey } from './keys/tls.ts';
import { openWitnessToken, type WitnessKeys } from './keys/token.ts';
import { openLog } from './log/open-log.ts';
import { isStandingBy } from './log/roots.ts';
import { requireSetUp } from './setup.ts';
import { startWatchers } from './standby/start-watchers.ts';

export interface RunningWitness {
  /** The name in its cosignatures. */
  readonly name: string;
  /** The actual address, even if the configured port was 0. */
  readonly public: Address;
  /** The address of the operator's listener. Only if the witness keeps a log. */
  readonly operator?: Address;
  /** Resolves with the reason when this process cannot continue and must be restarted. */
  readonly spent: Promise<RestartReason>;
  /** Accepts nothing new, lets running requests finish within the configured time, and stops. */
  close(): Promise<void>;
}

/**
 * @param stop aborts the wait for custodians
 * @throws `configuration` naming the key; `alarm` if the log was rolled back; errors of the token
 */
export async function startWitness(
  config: Config,
  stop: AbortSignal,
  clock: Clock = systemClock,
): Promise<RunningWitness> {
  if (config.log && isStandingBy(config.log))
    fail('configuration', 'a standby runs only after it has joined with the request for its takeover');
  const closers = new AsyncDisposableStack();
  try {
    return await assemble(config, stop, clock, closers);
  } catch (error) {
    await closers.disposeAsync();
    throw error;
  }
}

async function assemble(
  config: Config,
  stop: AbortSignal,
  clock: Clock,
  closers: AsyncDisposableStack,
): Promise<RunningWitness> {
  const { logger } = openLogOutput({ level: config.trace.level, base: { witness: config.name } });
  const token = closers.adopt(await openWitnessToken(config, { logger, stop }), (opened) => opened.close());
  const files = new Files(config.dataDir);
  const { keys, signAsWitness: sign, mlDsa } = token;
  await requireSetUp(files, keys);
  closers.adopt(lockDataFolder(config.dataDir), (lock) => lock.release());
  const logs = logsOf(config, keys);
  const onInconsistent = (checkpoint: string, { size }: TreeHead, why: string) =>
    logger.warn(
      { checkpoint, cosigned: size, why },
      'a log signed a checkpoint that was not cosigned: keep it, it may be proof of two histories',
    );
  const cosigner = closers.adopt(
    new Cosigner({
      vkey: keys.witness,
      sign,
      mlDsa,
      logs,
      files,
      rollbackGuard: rollbackGuardIn(token),
      clock,
      onInconsistent,
    }),
    (opened) => opened.idle(),
  );
  await cosigner.requireNoRollback();
  const stopped = Promise.withResolvers<RestartReason>();
  const onFailure = (error: unknown) => {
    logger.error({ why: messageOf(error) }, 'the log stopped');
    stopped.resolve({
      why: new HoldfastError('alarm', `the log stopped: ${messageOf(error)}`),
      inPlace: false,
    });
  };
  const log =
    config.log && (await openLog(config.log, { token, cosigner, files, clock, logger, onFailure }, closers));
  const watchers = await startWatchers(
    config.watched,
    { vkey: keys.witness, sign, files, clock, logger },
    closers,
  );

  const renewalFailed = (error: unknown) => logger.warn({ why: messageOf(error) }, 'TLS renewal failed');
  const tls = closers.adopt(await openTlsKey(config, { logger, stop }), (opened) => opened.close());
  const credentials = closers.adopt(
    await fileCredentials(config.public, tls.key, renewalFailed),
    (credentials) => credentials.stop(),
  );
  const tokens = tls.token === undefined ? [token] : [token, tls.token];
  let stopByMs = 0;
  const closeListener = (listener: Listener) => listener.close(Math.max(0, stopByMs - clock()));
  const witness = {
    addCheckpoint: (body: string) => cosigner.addCheckpoint(body),
    signSubtree: (body: string) => cosigner.signSubtree(body),
    cosignedCheckpoint: (originHash: Id) => cosigner.cosignedCheckpoint(originHash),
    silence: async (originHash: Id, id: Id) =>
      watchers.find((watcher) => watcher.watches(originHash, id))?.report(),
    tokenState: () => token.state,
  };
  const publicListener = closers.adopt(
    await startWitnessListener(witness, log, {
      ...config.public,
      address: config.public,
      configFile: config.file,
      credentials,
      logger,
    }),
    closeListener,
  );
  const { requestLimitMs } = config.public;
  const operator =
    config.log &&
    log &&
    closers.adopt(
      await startOperatorListener(log, {
        ...config.log.operator,
        address: config.log.operator,
        credentials,
        requestLimitMs,
        logger,
      }),
      closeListener,
    );
  const metrics =
    config.metrics &&
    closers.adopt(
      await startWitnessMetrics(witness, log, config.metrics, config.public.tlsCertificateFile),
      closeListener,
    );
  logger.info(
    {
      public: publicListener.address,
      metrics: metrics?.address,
      operator: operator?.address,
      cosigns: logs.map(({ origin }) => origin),
    },
    'started',
  );
  return {
    name: config.name,
    public: publicListener.address,
    ...(operator && { operator: operator.address }),
    spent: Promise.race([stopped.promise, whenRestartNeeded(tokens, 'witness', tlsThread())]),
    close: async () => {
      logger.info({}, 'stopping');
      stopByMs = clock() + config.shutdownMs;
      await closers.disposeAsync();
      logger.info({}, 'stopped');
    },
  };
}

/** @throws `configuration` if `witnessed` names this witness's own log, which has only one key at a time */
function logsOf({ witnessed }: Config, { log }: WitnessKeys): readonly WitnessedLog[] {
  const logs = new Map<string, WitnessedLog>(
    log === undefined ? [] : [[log.name, { origin: log.name, vkeys: [log] }]],
  );
  for (const { origin: configuredOrigin, vkey: text } of witnessed) {
    const vkey = parseVkey(text);
    if (vkey.type !== NOTE_KEY)
      fail('configuration', 'witnessed: expected vkeys of type 0x01', { got: vkey.name });
    const origin = configuredOrigin ?? vkey.name;
    if (origin === log?.name)
      fail('configuration', 'witnessed: do not list the log of this witness itself', { origin });
    logs.set(origin, { origin, vkeys: [...(logs.get(origin)?.vkeys ?? []), vkey] });
  }
  return [...logs.values()];
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : 'unknown');
