/**
 * `holdfast node start` and `holdfast node core`: the entry of a node's trusted process. run.ts comes here
 * without loading any other command, so the imports of this file are all that runs beside the PIN.
 * In TPM custody, src/appliance/core.ts adds its own.
 */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { foreground, tryAgain } from '#hsm/config';
import { hashWithOpenSsl, verifyEd25519WithOpenSsl } from '#platform/openssl';
import { exitCodeOf, printError } from '#platform/output';
import { useNativeBase64url } from '#platform/system';
import { readConfig } from '../core/config/config.ts';
import { ServerFailed } from '../core/socket/servers.ts';
import type { HostAgent } from '../core/startup/host-agent.ts';

export interface NodeOptions {
  readonly config: string;
  readonly heal?: boolean | undefined;
  readonly resync?: boolean | undefined;
  readonly standby?: boolean | undefined;
  readonly exitOnChange?: boolean | undefined;
}

/**
 * Extra shutdown time in TPM custody. The core records a clean stop only after its server has ended, which
 * may take the whole usual time limit. A core that is killed before then starts in quarantine, and uses one
 * of its host's few unclean starts.
 */
const CLEAN_STOP_MS = 120_000;

/** Runs the core until it is stopped. With `start` it also starts the server. Prints its errors. */
export async function runCore(
  verb: 'start' | 'core',
  { config: file, heal = false, resync, standby }: NodeOptions,
  agent?: HostAgent,
): Promise<void> {
  const server = (isFirst: boolean) => [
    ...process.execArgv,
    ...process.argv.slice(1, 2),
    ...['node', 'server', '--config', file],
    ...(heal && isFirst ? ['--heal'] : []),
    ...(standby ? ['--standby'] : []),
  ];
  // Ignore SIGHUP now, as `foreground` does later. After a restart in place, this process already has the
  // PIN, and must not lose it.
  process.on('SIGHUP', () => undefined);
  useNativeBase64url();
  hashWithOpenSsl();
  verifyEd25519WithOpenSsl();
  try {
    // Inside the `try`, because the addon for PKCS#11 may be missing.
    const { startCore } = await import('../core/main.ts');
    const config = await (async () => readConfig(file))().catch(async (error: unknown) => {
      await tryAgain(error, ['configuration']);
      throw error;
    });
    // A file named `resync` has the effect of --resync, because a service cannot be given a flag for a single
    // start.
    const request = config.core && join(config.core.dataDir, 'resync');
    const isAsked = request !== undefined && existsSync(request);
    const options = { heal, resync: resync || isAsked, agent, ...(verb === 'start' && { server }) };
    await foreground(
      (stop) =>
        startCore(config, stop, options).then((core) => {
          if (isAsked) rmSync(request);
          return core;
        }),
      config.public.drainMs + config.shutdownMs + (agent ? CLEAN_STOP_MS : 0),
      () => `core of ${config.self}: the token is open`,
      config.token.pin?.custodians && ['token-unavailable', 'configuration', 'disk-full'],
    );
  } catch (error) {
    if (!(error instanceof ServerFailed)) printError(error, false);
    process.exitCode = error instanceof ServerFailed ? error.exitCode : exitCodeOf(error);
  }
}
