/** `holdfast node`: one vault node in the foreground, as a service manager runs it. */

import { Command, Option } from 'commander';
import { say } from '#platform/output';
import { readConfig } from '../core/config/config.ts';
import { exportCopies } from '../server/fleet-snapshots/copies-export.ts';
import { type Destination, moveRecords } from '../server/store/move.ts';
import { type NodeOptions, runCore } from './core.ts';
import { runServer } from './server.ts';

const HEAL = 'rebuild a lost store from the other nodes before voting. Heal one node at a time';
const RESYNC = 'if the token is in quarantine, take the counters of the other nodes and vote again';
const STANDBY = 'wait while another process uses the store in the database, and take over when it dies';

export function nodeCommands(): Command {
  const group = new Command('node').description('Run one vault node');
  const running = (name: string, description: string, heal = HEAL) =>
    group
      .command(name)
      .description(description)
      .requiredOption('--config <file>', 'its configuration (docs/reference/node-configuration.md)')
      .option('--heal', heal);
  // run.ts normally runs these three commands without loading this file. They come here only if run.ts cannot
  // parse their options.
  running('start', 'run a node until SIGTERM or SIGINT; a second signal ends it at once')
    .option('--resync', RESYNC)
    .option('--standby', STANDBY)
    .action((options: NodeOptions) => runCore('start', options));
  running(
    'core',
    'run only the core, which has the PIN. The server connects to its socket',
    'begin again if the counters on the disk are lost or damaged',
  )
    .option('--resync', RESYNC)
    .action((options: NodeOptions) => runCore('core', options));
  running('server', 'run only the server, as another user than the core')
    .option('--standby', STANDBY)
    .option('--exit-on-change', 'stop when the configuration changes, for a supervisor that starts it again')
    .action(runServer);
  group
    .command('move')
    .description('move the records of a stopped node between its dataDir and its database')
    .requiredOption('--config <file>', 'its configuration, with the key "database"')
    .addOption(
      new Option('--to <place>', 'where the records go')
        .choices(['database', 'folder'])
        .makeOptionMandatory(),
    )
    .action(async ({ config, to }: { config: string; to: Destination }) => {
      const stop = new AbortController();
      process.once('SIGINT', () => stop.abort());
      const slots = await moveRecords(readConfig(config), to, stop.signal, say);
      const next =
        to === 'database'
          ? 'start the node'
          : 'remove "database" from its configuration, then start the node';
      say(`moved the records of ${slots} slots. Next: ${next}`);
    });
  group
    .command('export-copies')
    .description(
      "write a site's sealed shares into a file, for a drill of its spare; run it as root or as the server's user",
    )
    .requiredOption('--config <file>', 'the configuration of a node that runs on this machine')
    .requiredOption('--out <file>', 'a new file; destroy it after the drill')
    .option(
      '--site <name>',
      "the node whose spare is tested (default: this one). Another node's records prove more",
    )
    .action(async (options: { config: string; out: string; site?: string }) => {
      const config = readConfig(options.config);
      const name = options.site ?? config.self;
      const shares = await exportCopies(config, name, options.out);
      say(
        `exported ${shares} shares of ${name}. Next, at its spare: holdfast token drill ${options.out} --module MODULE --label SPARE`,
      );
    });
  return group.addHelpText(
    'after',
    '\nExamples:\n  holdfast node start --config /etc/holdfast/node.json\n  holdfast node start --config /etc/holdfast/node.json --heal     # its dataDir was lost\n  holdfast node start --config /etc/holdfast/node.json --resync   # its token was rolled back',
  );
}
