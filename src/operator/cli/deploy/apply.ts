/** `holdfast deploy apply`: installs the generated folders over ssh, from the deployment's folder or an admin's. */
import { existsSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { Command } from 'commander';
import { withLockFile } from '#platform/deployment';
import { seconds } from '#platform/prompts';
import { readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import { apply } from '../../apply/apply.ts';
import type { Source } from '../../apply/local-folder.ts';
import type { ApplyOptions } from '../../apply/run.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import { DEPLOYMENT_FILE } from '../../deployment/file/read.ts';
import { withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { Generation } from '../../deployment/generate.ts';
import { deliveredTokens, markDelivered, TOKEN_FOLDERS } from '../../deployment/machines/delivered-tokens.ts';
import {
  INVENTORY_FILE,
  inventoryOf,
  inventorySchema,
  ownRevisions,
} from '../../deployment/machines/inventory.ts';
import { load } from './steps.ts';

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
    .action(applyFolder);
}

async function applyFolder(
  names: string[],
  options: ApplyOptions & { readonly file: string },
): Promise<void> {
  const inventoryFile = resolve(dirname(options.file), INVENTORY_FILE);
  if (!existsSync(options.file) && existsSync(inventoryFile)) {
    const lock = `${inventoryFile}.lock`;
    process.exitCode = await withLockFile(lock, () => apply(adminSource(inventoryFile), names, options));
    return;
  }
  const context = await load(options);
  process.exitCode = await withLineageLock(context.deployment, () =>
    apply(deploymentSource(context), names, options),
  );
}

function adminSource(inventoryFile: string): Source {
  const folder = dirname(inventoryFile);
  return {
    folder,
    inventory: readConfiguration(inventoryFile, inventorySchema).value,
    isDelivered: () => false,
    markDelivered(target) {
      for (const name of TOKEN_FOLDERS)
        rmSync(join(folder, target.folder, name), { recursive: true, force: true });
    },
  };
}

/** @throws `configuration` if the generated files are out of date with the deployment file */
function deploymentSource(context: Context): Source {
  const { deployment, ceremonies } = context;
  if (ceremonies.all.length === 0)
    fail('configuration', 'there is no fleet yet: run "holdfast deploy ceremony"');
  const { revisions } = new Generation(context, { isPreview: true });
  const outdated = ownRevisions(context, revisions).filter(({ isWritten }) => !isWritten);
  if (outdated.length > 0)
    fail(
      'configuration',
      `the folders of ${outdated.map(({ machine }) => machine.name).join(', ')} are not those of the deployment file: run "holdfast deploy generate"`,
    );
  return {
    folder: deployment.folder,
    inventory: inventoryOf(context, revisions),
    isDelivered: ({ token }) => token !== undefined && deliveredTokens(deployment).includes(token.name),
    markDelivered: ({ token }) => token && markDelivered(deployment, token.name),
  };
}
