/** `holdfast deploy delete-copy`: deletes the deployment folder's copies of the SoftHSM that a node runs on. */
import { existsSync, rmSync } from 'node:fs';
import { Command } from 'commander';
import { print } from '#platform/output';
import { confirmed } from '#platform/prompts';
import { fail } from '#protocol/base';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import { siteNamed } from '../../deployment/ceremonies/later-ceremonies.ts';
import { madeFolderOf, nodeCopies } from '../../deployment/custodians/old-copies.ts';
import type { Deployment, Site } from '../../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import type { Folder } from '../../deployment/fleet-lineage/lineage.ts';
import { withLineageLock } from '../../deployment/fleet-lineage/links.ts';
import { shownPath } from '../../deployment/layout.ts';
import { hasPassedDrill } from '../../deployment/spares/drills.ts';

interface Options {
  readonly file: string;
  readonly yes?: true;
}

export function deleteCopyCommand(): Command {
  return new Command('delete-copy')
    .description("delete this folder's copies of the SoftHSM that a node runs on; its spare stays")
    .argument('<node>', 'the site, such as node-1')
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .option('--yes', 'do not ask for confirmation')
    .action(deleteCopy);
}

async function deleteCopy(node: string, { file, yes }: Options): Promise<void> {
  const deployment = readDeployment(file);
  const copies = deletableCopies(deployment, node);
  if (copies.length === 0) return print(`This folder has no copy of the token of ${node}.`);
  const listed = copies.map((path) => shownPath(deployment, path)).join(', ');
  const question = `Does ${node} run on its own copy, on its host? If that is lost, only its spare can replace it. Delete ${listed}?`;
  const agrees =
    yes ??
    (await confirmed(question)) ??
    fail('configuration', 'there is no terminal to confirm at: pass --yes');
  if (!agrees) return print('Nothing is deleted.');
  await withLineageLock(deployment, async () => {
    // Check again, because a ceremony may have been held while the question was open.
    if (deletableCopies(deployment, node).join() !== copies.join())
      fail('not-allowed', `the tokens of ${node} have changed meanwhile, so nothing is deleted`);
    for (const path of copies) rmSync(path, { recursive: true });
  });
  print(
    `Deleted ${listed}. Now replace your copies of this folder. If you have installed the host by hand, delete ${node}/softhsm there too.`,
  );
}

/**
 * Returns the copies of a node's token that may be deleted.
 * @throws `not-allowed` unless the site can do without them
 */
function deletableCopies(deployment: Deployment, node: string): string[] {
  const folder = { deployment, ceremonies: new CeremonyHistory(deployment) };
  const { ceremonies } = folder;
  const site = siteNamed(folder, node);
  const { active } = ceremonies.tokensOf(site.name);
  if (!('softhsm' in ceremonies.locationOf(active)) || ceremonies.tpmCustodyOf(active))
    fail('not-allowed', `${active} is not a SoftHSM with cards: delete any copy of its files by hand`);
  if (ceremonies.unfinished)
    fail('not-allowed', `finish the ceremony in ${ceremonies.unfinished.folder} first`);
  const copies = nodeCopies(folder, site);
  if (copies.length > 0) requireDrilledSpare(folder, site);
  return copies;
}

function requireDrilledSpare({ ceremonies }: Folder, { name }: Site): void {
  const { spare = fail('not-allowed', `${name} has no spare. Run: holdfast deploy spare ${name}`) } =
    ceremonies.tokensOf(name);
  const files = madeFolderOf(ceremonies, spare);
  if (files !== undefined && !existsSync(files))
    fail('not-allowed', `${spare} is missing from ${files}: put it back`);
  if (!hasPassedDrill(ceremonies, spare))
    fail(
      'not-allowed',
      `${spare} has passed no drill with today's cards. Run: holdfast deploy drill ${name}`,
    );
}
