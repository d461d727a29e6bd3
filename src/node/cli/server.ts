/** `holdfast node server`: the entry of a node's process that talks to the network. */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { foreground } from '#hsm/config';
import { hashWithOpenSsl, verifyEd25519WithOpenSsl } from '#platform/openssl';
import { exitCodeOf, printError, watchOutput } from '#platform/output';
import { useNativeBase64url } from '#platform/system';
import { readConfig } from '../core/config/config.ts';
import { startServer } from '../server/main.ts';
import { whenConfigChanges } from '../server/startup/config-change.ts';
import type { NodeOptions } from './core.ts';

/** Runs the server until it is stopped. Prints its errors. */
export async function runServer({ config: file, heal, standby, exitOnChange }: NodeOptions): Promise<void> {
  watchOutput();
  useNativeBase64url();
  hashWithOpenSsl();
  verifyEd25519WithOpenSsl();
  try {
    const config = readConfig(file);
    // A file named `healing` has the effect of --heal, because a service cannot be given a flag for a single
    // start. A store in `dataDir` reads this file itself.
    const request = join(config.dataDir, 'healing');
    const isAsked = config.database !== undefined && existsSync(request);
    await foreground(
      async (stop) => {
        const server = await startServer(config, stop, { standby, heal: heal || isAsked, configFile: file });
        if (isAsked && server !== undefined) rmSync(request);
        if (server === undefined || !exitOnChange) return server;
        return { ...server, spent: Promise.race([server.spent, whenConfigChanges(file, config)]) };
      },
      config.public.drainMs + config.shutdownMs,
      (node) =>
        `node ${node.self}: clients ${node.public.host}:${node.public.port}, peers ${node.peer.host}:${node.peer.port}`,
    );
  } catch (error) {
    printError(error, false);
    process.exitCode = exitCodeOf(error);
  }
}
