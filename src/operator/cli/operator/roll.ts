/**
 * `holdfast operator roll`: changes the nodes of a fleet one at a time (operator/rolling-restart.ts), to another release or
 * configuration, or back to an older release. The operator passes the command that changes a node, over ssh
 * or in any other way.
 */
import { spawn } from 'node:child_process';
import { Command, InvalidArgumentError } from 'commander';
import { print, say } from '#platform/output';
import { readJsonLine, readText } from '#platform/system';
import { fail } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { probeClient } from '../../clients/readiness.ts';
import { rollingRestart } from '../../rolling-restart.ts';
import { selectFleet } from './select-fleet.ts';

/**
 * The default time to wait for a node. It is long, because a node that rebuilds its store first reads all records
 * of the other nodes.
 */
const WAIT_SECONDS = 1800;

interface Options {
  readonly entry: string;
  readonly fleet?: string;
  readonly authority?: string;
  readonly only?: readonly string[];
  readonly wait: number;
}

export function roll(): Command {
  return new Command('roll')
    .description('restart or upgrade the nodes of a fleet one at a time, each only while all others vote')
    .argument(
      '<command...>',
      'changes one node, and returns when that is done; {} stands for the name of the node',
    )
    .requiredOption('--entry <file>', 'the fleet entry, which lists the nodes')
    .option('--fleet <id>', 'the id of the fleet, or a prefix of it, if the entry names several')
    .option(
      '--authority <file>',
      "PEM: the authority of the nodes' TLS certificates, if the system does not trust it",
    )
    .option('--only <node...>', 'only these nodes, in this order')
    .option('--wait <seconds>', 'how long to wait for a node to vote', seconds, WAIT_SECONDS)
    .action(async (command: readonly string[], { entry, fleet, authority, only, wait }: Options) => {
      const selected = selectFleet(parseEntry(readJsonLine(entry, '--entry')), fleet);
      await using client = probeClient(
        authority === undefined ? undefined : readText(authority, { key: '--authority' }),
      );
      const failChanged = await rollingRestart(selected, {
        only,
        client,
        waitMs: wait * 1000,
        change: (name) => run(command, name),
        say,
      });
      print(`Done: ${failChanged.join(', ')} changed, and all nodes vote.`);
    })
    .addHelpText(
      'after',
      `
You may interrupt it and run it again: it starts with a node that does not vote. So your command must do nothing on a node that it
already changed. Change a fleet from one place at a time.

Examples:
  holdfast operator roll --entry fleet-entry.json -- ssh {} sudo /usr/local/sbin/turn-release 0.10.0
  holdfast operator roll --entry fleet-entry.json --only node-2 -- sh -c 'read -p "Change $0, then press Enter " _' {}`,
    );
}

function seconds(text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1)
    throw new InvalidArgumentError('Expected a whole number of seconds.');
  return value;
}

/**
 * Runs the operator's command for one node.
 * @throws `configuration` unless it exits with 0
 */
async function run(command: readonly string[], name: string): Promise<void> {
  const [program = '', ...args] = command.map((word) => word.replaceAll('{}', name));
  const problem = await new Promise<string | undefined>((resolve) => {
    const child = spawn(program, args, { stdio: 'inherit' });
    child.once('error', ({ message }) => resolve(message));
    child.once('close', (code, signal) =>
      resolve(code === 0 ? undefined : `the command ended with ${signal ?? code}`),
    );
  });
  if (problem !== undefined)
    fail(
      'configuration',
      `${name}: ${problem}. The other nodes are left alone: repair this one, then run this again`,
    );
}
