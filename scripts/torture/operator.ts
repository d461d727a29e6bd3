/**
 * The operator, who refreshes the fleet's keys again and again. The witness and a cosigner must cosign
 * them.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import {
  inheritedEnvironment,
  MAIN,
  TRANSPARENCY_FILES,
  tokenEnvironment,
} from '../../src/operator/local/layout.ts';
import type { Cluster } from './cluster.ts';
import type { History } from './history.ts';

const PAUSE_MS = 10_000;

/** Works until `stop`. */
export async function operate(cluster: Cluster, history: History, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    await refresh(cluster, history);
    await sleep(PAUSE_MS, undefined, { signal: stop }).catch(() => undefined);
  }
}

/** @param verb `publish` for a new entry */
export async function refresh({ fleet }: Cluster, history: History, verb = 'refresh'): Promise<void> {
  const folder = join(fleet.folder, TRANSPARENCY_FILES.operator);
  const command = [MAIN, 'operator', verb, '--config', join(folder, TRANSPARENCY_FILES.operatorConfig)];
  const why = await promisify(execFile)(process.execPath, command, {
    env: { ...inheritedEnvironment(), ...tokenEnvironment(folder) },
  }).then(
    () => undefined,
    (error: { stderr: string }) => error.stderr.slice(-500),
  );
  history.write({ line: 'refresh', done: why === undefined, why });
}
