/** Publishes a development fleet when it starts, or refreshes its bundle, with the operator's own command. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fail, systemClock } from '#protocol/base';
import {
  type FleetLayout,
  inheritedEnvironment,
  MAIN,
  TRANSPARENCY_FILES,
  tokenEnvironment,
} from '../../local/layout.ts';

/** Age at which the bundle is refreshed: half of what clients accept. */
const REFRESH_AFTER_MS = 7 * 24 * 3_600_000;

/**
 * Publishes the fleet, or refreshes its bundle if that is old.
 * @param say called for each line that the command prints
 * @throws `configuration` with the last line if the command fails
 */
export async function publishOrRefresh({ folder }: FleetLayout, say: (line: string) => void): Promise<void> {
  const operator = join(folder, TRANSPARENCY_FILES.operator);
  const bundle = statSync(join(operator, 'state', 'bundle.json'), { throwIfNoEntry: false });
  if (bundle !== undefined && systemClock() - bundle.mtimeMs < REFRESH_AFTER_MS) return;
  await runOperator(folder, bundle === undefined ? 'publish' : 'refresh', say);
}

/**
 * Runs `holdfast operator publish` or `refresh` for this fleet.
 * @throws as `publishOrRefresh`
 */
export async function runOperator(
  folder: string,
  command: 'publish' | 'refresh',
  say: (line: string) => void,
): Promise<void> {
  const operator = join(folder, TRANSPARENCY_FILES.operator);
  const config = join(operator, TRANSPARENCY_FILES.operatorConfig);
  await runHoldfast(['operator', command, '--config', config], operator, { say }).catch((error: Error) =>
    fail('configuration', `the fleet's keys are not published: ${error.message}`, {
      again: `holdfast operator publish --config ${config}`,
    }),
  );
}

interface RunOptions {
  /** Called for each line that the command writes to stderr. */
  readonly say?: (line: string) => void;
  readonly input?: string;
  readonly signal?: AbortSignal;
}

/**
 * Runs a command in a child process, because SoftHSM reads its token directory only once per process.
 * @param folder the folder with the command's token
 * @returns the command's output
 * @throws the command's line that begins with "error:"
 */
export async function runHoldfast(
  args: readonly string[],
  folder: string,
  { say, input, signal }: RunOptions = {},
): Promise<string> {
  const child = spawn(process.execPath, [MAIN, ...args], {
    env: { ...inheritedEnvironment(), ...tokenEnvironment(folder) },
    signal,
  });
  // Ignore write errors: if the command ends without reading its input, its exit code says why.
  child.stdin.on('error', () => undefined).end(input);
  let error = '';
  createInterface(child.stderr).on('line', (line) => {
    if (line.startsWith('error:')) error = line;
    say?.(line);
  });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  return code === 0
    ? output
    : fail('configuration', error || `holdfast ${args.join(' ')} failed: ${output.trim()}`);
}
