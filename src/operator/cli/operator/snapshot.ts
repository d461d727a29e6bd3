/** The commands of docs/operate/restore.md. */
import { Command } from 'commander';
import { EXIT, print, say } from '#platform/output';
import { readJsonLine } from '#platform/system';
import { parseEntry } from '#protocol/formats';
import { type NodeAccess, snapshotNodes } from '../../snapshot/client.ts';
import { takeSnapshot } from '../../snapshot/take.ts';
import { selectFleet } from './select-fleet.ts';

const ACCESS =
  '--secret-file snapshot.secret --metrics http://10.0.1.5:9464 http://10.0.2.5:9464 http://10.0.3.5:9464';

export function snapshotCommands(): Command[] {
  return [snapshot()];
}

function atNodes(name: string, description: string, example: string): Command {
  return new Command(name)
    .description(description)
    .requiredOption('--metrics <url...>', 'the metrics listeners of all nodes that run')
    .requiredOption(
      '--secret-file <file>',
      'the secret whose SHA-256 the nodes have as "snapshotSecretDigest"',
    )
    .addHelpText('after', `\nExample:\n  holdfast operator ${name} ${example} ${ACCESS}`);
}

function snapshot(): Command {
  return atNodes(
    'snapshot',
    'save the records of a running fleet in a file that only its spares open',
    'monday.snapshot --entry fleet-entry.json',
  )
    .argument('<file>', 'a new file')
    .requiredOption('--entry <file>', 'the fleet entry')
    .option('--fleet <id>', 'the id of the fleet, or a prefix of it, if the entry names several')
    .action(async (file: string, options: NodeAccess & { entry: string; fleet?: string }) => {
      const entry = parseEntry(readJsonLine(options.entry, '--entry'));
      const nodes = snapshotNodes(options);
      const taken = await takeSnapshot(entry, selectFleet(entry, options.fleet), nodes, file);
      for (const warning of taken.warnings) say(`warning: ${warning}`);
      print(`Saved ${taken.records} records from ${taken.parts.length} nodes: snapshot ${taken.digest}`);
      if (taken.isRestorable) return;
      say(
        'It would not restore every key, so keep the one before. Take another when "holdfast operator shares" calls the spares current.',
      );
      process.exitCode = EXIT.incomplete;
    });
}
