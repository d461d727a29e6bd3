/** `holdfast deploy drill`: finds a site's spare, has it open a snapshot, and tells the nodes (docs/operate/restore.md). */
import { Command } from 'commander';
import { resolveLocation, type TokenLocation } from '#hsm/config';
import { RemoteToken, type SnapshotDrill } from '#hsm/provisioning';
import { print, say } from '#platform/output';
import { writeAtomically } from '#platform/system';
import { decodeText, signedStatement } from '#protocol/api';
import { equalBytes, fail, HoldfastError } from '#protocol/base';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import { siteNamed, withLabel } from '../../deployment/ceremonies/later-ceremonies.ts';
import type { Site } from '../../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import type { Folder } from '../../deployment/fleet-lineage/lineage.ts';
import { siteNodes } from '../../deployment/hosts/node-access.ts';
import { saveDrill } from '../../deployment/spares/drills.ts';
import { batchesOf, scanSnapshot } from '../../fleet-snapshots/file.ts';
import { pinFromCards } from '../custodian.ts';
import { endDrill, hasPassed } from '../drill-result.ts';
import { recordDrill } from '../operator/snapshot.ts';

export function drillCommand(): Command {
  return new Command('drill')
    .description(
      "prove that a site's spare opens a snapshot, and tell the nodes; it changes nothing in the token",
    )
    .argument('<node>', 'the site, such as node-1')
    .argument('<snapshot>', 'the file')
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .action(drill);
}

async function drill(node: string, path: string, { file }: { readonly file: string }): Promise<void> {
  const deployment = readDeployment(file);
  const folder = { deployment, ceremonies: new CeremonyHistory(deployment) };
  const site = siteNamed(folder, node);
  const spare = await spareFor(folder, site, path);
  // Record a failure first, because a dead spare, or one that the cards do not open, ends the drill with an error.
  saveDrill(folder.ceremonies, spare, false);
  const result = await drillToken(folder, site, spare, path);
  endDrill(result, path, {});
  saveDrill(folder.ceremonies, spare, hasPassed(result));
  if (result.receipt !== undefined) await report(folder, spare, result.receipt);
}

/**
 * Returns the site's spare, after checking the snapshot against it. A wrong or damaged file must not look
 * like a damaged spare, and must be found before the custodians are asked.
 */
async function spareFor({ ceremonies }: Folder, { name }: Site, path: string): Promise<string> {
  const { fleetId } = ceremonies;
  const { spare, replaced } = ceremonies.tokensOf(name);
  if (spare === undefined)
    return fail('missing', `${name} has no spare: "holdfast deploy spare ${name}" makes one`);
  if (ceremonies.tpmCustodyOf(spare))
    fail('not-allowed', `${spare} is in TPM custody: use "holdfast appliance drill"`);
  const { entryFleet, recipients } = await scanSnapshot(path);
  if (entryFleet.fleet.id !== fleetId) fail('wrong-fleet', `${path} is of another fleet`);
  const key = ceremonies.successionOf(name)?.incarnations[replaced + 1]?.sealingKey;
  if (!recipients.some(({ to }) => key !== undefined && equalBytes(to, key)))
    fail('not-allowed', `${path} was not made for ${spare}: take a new snapshot`);
  return spare;
}

/**
 * Locates a spare. Its ceremony identifies the token, and the deployment file says how this machine loads its
 * module today.
 */
function locationOf({ ceremonies }: Folder, site: Site, spare: string): TokenLocation {
  const made = withLabel(ceremonies.locationOf(spare));
  const named = site.spare?.token;
  if ('softhsm' in made || named === undefined || 'softhsm' in named) return made;
  const { module, environment, initString, profile } = named;
  return { ...made, module, environment, initString, profile };
}

async function drillToken(folder: Folder, site: Site, spare: string, path: string): Promise<SnapshotDrill> {
  const { ceremonies } = folder;
  const { ceremony } = ceremonies.custodyOf(spare);
  const { location, environment } = resolveLocation(
    ceremonies.folder,
    spare,
    locationOf(folder, site, spare),
  );
  const pin = async () => ({
    pin: (await pinFromCards({ token: spare, ceremony }, [ceremonies.folder])).reveal(),
  });
  const token = new RemoteToken(location, { environment, pin });
  try {
    if (!(await token.readSlot())['initialised'])
      fail(
        'token-unavailable',
        `${spare} is not there: connect it. If it is dead, run "holdfast deploy spare ${site.name} --replace ${spare}"`,
      );
    let isFirst = true;
    for await (const lines of batchesOf(path)) {
      await token.drillSnapshot(lines, isFirst);
      isFirst = false;
    }
    return (await token.drillSnapshot([], isFirst)) ?? fail('alarm', 'a drill without a result');
  } finally {
    token.close();
  }
}

/**
 * Sends a drill's receipt to the nodes. They may be unreachable, because a spare is often drilled in a room without
 * a network.
 */
async function report({ deployment }: Folder, spare: string, receipt: string): Promise<void> {
  try {
    await recordDrill(await siteNodes(deployment), decodeText(signedStatement, receipt, 'the receipt'));
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const file = `${spare}.receipt.json`;
    writeAtomically(file, receipt);
    say(`warning: ${error.message}`);
    print(
      `The drill is not recorded yet. Where you reach the nodes, run: holdfast operator report-drill ${file}`,
    );
  }
}
