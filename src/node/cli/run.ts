/** Starts a node's core or server. Neither loads commander, nor the other. */
import type { NodeOptions } from './core.ts';

export type RunCore = (verb: 'start' | 'core', options: NodeOptions) => Promise<void>;

const runOrdinaryCore: RunCore = async (verb, options) => (await import('./core.ts')).runCore(verb, options);

/**
 * Parses the options of a node command.
 * @returns undefined for `--help` and for wrong usage, which the full CLI then handles
 */
function readOptions(verb: 'start' | 'core' | 'server', args: readonly string[]): NodeOptions | undefined {
  const flag = { type: 'boolean' } as const;
  try {
    // Use getBuiltinModule, because importing node:util would also load all its lazily loaded parts.
    const { values } = process.getBuiltinModule('node:util').parseArgs({
      args: [...args],
      options: {
        config: { type: 'string', multiple: true },
        heal: flag,
        resync: flag,
        standby: flag,
        'exit-on-change': flag,
      },
    });
    const [config, other] = new Set(values.config);
    const exitOnChange = values['exit-on-change'];
    const isMisplaced =
      (verb === 'core' && values.standby) || (verb === 'server' ? values.resync : exitOnChange);
    return config === undefined || other !== undefined || isMisplaced
      ? undefined
      : { ...values, config, exitOnChange };
  } catch {
    return undefined;
  }
}

/**
 * Runs `node start`, `node core` or `node server`.
 * @returns false, without doing anything, if the full CLI must handle the arguments
 */
export async function runNode(
  [verb, ...args]: readonly string[],
  runCore: RunCore = runOrdinaryCore,
): Promise<boolean> {
  if (verb !== 'start' && verb !== 'core' && verb !== 'server') return false;
  const options = readOptions(verb, args);
  if (options === undefined) return false;
  if (verb === 'server') await (await import('./server.ts')).runServer(options);
  else await runCore(verb, options);
  return true;
}
