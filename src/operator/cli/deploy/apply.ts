/** `holdfast deploy apply`: installs the generated folders over ssh, from the deployment's folder or an admin's. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { Command } from 'commander';
import { withLockFile } from '#platform/deployment';
import { seconds } from '#platform/prompts';
import { apply } from '../../apply/apply.ts';
import type { ApplyOptions } from '../../apply/context.ts';
import { openAdminFolder, openDeploymentFolder } from '../../apply/source-folders.ts';
import { DEPLOYMENT_FILE } from '../../deployment/file/read.ts';
import { withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { INVENTORY_FILE } from '../../deployment/machines/inventory.ts';
import { load } from './steps.ts';

interface CommandOptions extends ApplyOptions {
  readonly file: string;
}

export function applyCommand(): Command {
  return new Command('apply')
    .description('install what has changed on the machines, over ssh, with one node down at a time')
    .argument('[machine...]', 'only these: a site, snapshot-job, publisher or log-host')
    .option('--file <file>', "the deployment file; an admin's folder needs none", DEPLOYMENT_FILE)
    .option('--dry-run', 'only show the plan')
    .option('--yes', 'do not ask for confirmation')
    .option('--publish', 'also publish what has changed: custodians type their cards for "publishing"')
    .option('--without <node...>', 'these nodes are down: do not install them, and do not wait for them', [])
    .option(
      '--wait <seconds>',
      'how long to wait for the other nodes, and for a node to return',
      seconds,
      300,
    )
    .option('--force', 'restart nodes whatever the others do, in a readmission or a restore')
    .option('--discard-edits', 'replace files that were edited on a machine')
    .option('--allow-older', "install a folder that is older than a machine's, if the newest copy is lost")
    .action(async (names: string[], options: CommandOptions) => {
      process.exitCode = await applyFromFolder(names, options);
    });
}

/** @returns the exit code */
async function applyFromFolder(names: readonly string[], options: CommandOptions): Promise<number> {
  const inventoryFile = resolve(dirname(options.file), INVENTORY_FILE);
  const isAdminFolder = !existsSync(options.file) && existsSync(inventoryFile);
  if (isAdminFolder)
    return withLockFile(`${inventoryFile}.lock`, () => apply(openAdminFolder(inventoryFile), names, options));
  const context = await load(options);
  return withLineageLock(context.deployment, () => apply(openDeploymentFolder(context), names, options));
}
