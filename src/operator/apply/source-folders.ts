/** Opens the two kinds of folder in which `holdfast deploy apply` runs: an admin's, and the deployment's. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readConfiguration } from '#platform/system';
import { fail } from '#protocol/base';
import type { Context } from '../deployment/ceremonies/later-ceremonies.ts';
import { Generation } from '../deployment/generate.ts';
import { deliveredTokens, markDelivered, TOKEN_FOLDERS } from '../deployment/machines/delivered-tokens.ts';
import { inventoryOf, inventorySchema, ownRevisions } from '../deployment/machines/inventory.ts';
import type { SourceFolder } from './local-folder.ts';

/** An admin's folder keeps no record of deliveries, so it deletes a token that has gone to its host. */
export function openAdminFolder(inventoryFile: string): SourceFolder {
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
export function openDeploymentFolder(context: Context): SourceFolder {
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
    markDelivered({ token }) {
      if (token !== undefined) markDelivered(deployment, token.name);
    },
  };
}
