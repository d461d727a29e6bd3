/** `holdfast migrate-config`: rewrites configuration files that have keys of earlier releases. */
import { Command } from 'commander';
import { print } from '#platform/output';
import { applyMigration, planMigration } from '../migration/migrate.ts';

interface Options {
  readonly proxies?: readonly string[];
  readonly dryRun?: true;
}

export function migrateConfigCommand(): Command {
  return new Command('migrate-config')
    .description("Replace the keys of earlier releases in configuration files with today's")
    .argument('<files...>', 'deployment file, node.json, witness.json or operator.json')
    .option(
      '--proxies <addresses>',
      'the addresses and subnets that replace a number of proxies, with commas',
      (list) => list.split(',').map((address) => address.trim()),
    )
    .option('--dry-run', 'list the old keys, and change nothing')
    .action((files: readonly string[], { proxies, dryRun }: Options) => {
      // Plan the migration of all files first, so that an error in one leaves all unchanged.
      for (const plan of files.map((file) => planMigration(file, proxies))) {
        if (!dryRun) applyMigration(plan);
        if (plan.found.length === 0) print(`${plan.file} has no old keys.`);
        for (const { path, successor } of plan.found)
          print(`${plan.file}: ${path.join('.')} ${dryRun ? 'would be' : 'is'} replaced by ${successor}.`);
      }
    })
    .addHelpText(
      'after',
      `
The files keep their meaning, and the last release reads them too. So run this before you upgrade.

Examples:
  holdfast migrate-config holdfast.yaml
  holdfast migrate-config /etc/holdfast/node.json --proxies 10.0.0.5,10.0.1.0/24`,
    );
}
