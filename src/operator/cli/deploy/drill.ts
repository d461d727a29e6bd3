/** `holdfast deploy drill`: has the sites' spares open a snapshot, and tells the nodes (docs/operate/restore.md). */
import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command } from 'commander';
import { resolveLocation, type TokenLocation } from '#hsm/config';
import { RemoteToken, type SnapshotDrill } from '#hsm/provisioning';
import { EXIT, print, say } from '#platform/output';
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
import { takeUnnamedSnapshot } from '../../fleet-snapshots/take.ts';
import { withUnnamedFiles } from '../../fleet-snapshots/temporary-file.ts';
import { CardPrompt, withReader } from '../card-prompt.ts';
import { endDrill, hasPassed, provesNothing } from '../drill-result.ts';
import { selectFleet } from '../operator/select-fleet.ts';
import { recordDrill } from '../operator/snapshot.ts';

interface Spare {
  readonly site: Site;
  readonly name: string;
}

export function drillCommand(): Command {
  return new Command('drill')
    .description(
      'prove that the spares open a snapshot, and tell the nodes; it changes nothing in the tokens',
    )
    .argument('[node]', 'the site, such as node-1 (default: all)')
    .argument('[snapshot]', 'a file, which is kept (default: take a snapshot, and remove it)')
    .option('--file <file>', 'the deployment file', DEPLOYMENT_FILE)
    .action(drill);
}

async function drill(
  first: string | undefined,
  second: string | undefined,
  { file }: { readonly file: string },
): Promise<void> {
  const deployment = readDeployment(file);
  const folder = { deployment, ceremonies: new CeremonyHistory(deployment) };
  const isSite = deployment.sites.some(({ name }) => name === first);
  const isOnlyFile = first !== undefined && second === undefined && !isSite && existsSync(first);
  const [node, given] = isOnlyFile ? [undefined, first] : [first, second];
  const sites = node === undefined ? deployment.sites : [siteNamed(folder, node)];

  const spares = await forEachSite(sites, (site) => ({ site, name: spareOf(folder, site) }));
  if (spares.length === 0) return;
  await withUnnamedFiles(async (createFile) => {
    const path = given ?? createFile();
    if (given === undefined) await takeOwnSnapshot(folder, path);
    // Check the file before asking the custodians, so that a wrong or damaged file is not mistaken for a bad spare.
    await requireMadeFor(folder, spares, path, given ?? 'the new snapshot');
    await withReader((reader) => {
      const cards = new CardPrompt(reader, [folder.ceremonies.folder]);
      return forEachSite(spares, (spare) => drillSpare(folder, spare, path, cards, receiptFolder(given)));
    });
  });
  if (given !== undefined) print(`Now delete ${given}, or move it away from the spares, which can open it.`);
}

/** Returns the folder for receipts: that of the snapshot, whose stick goes back to a machine with a network. */
function receiptFolder(snapshot: string | undefined): string {
  try {
    const folder = dirname(snapshot ?? '.');
    accessSync(folder, constants.W_OK);
    return folder;
  } catch {
    return '.';
  }
}

/**
 * Does the work for each site. With several sites, an error at one is reported, and the others are still tested.
 */
async function forEachSite<T, R>(sites: readonly T[], work: (site: T) => R | Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (const site of sites) {
    try {
      results.push(await work(site));
    } catch (error) {
      if (sites.length === 1 || !isFault(error)) throw error;
      say(`error: ${error.message}`);
      process.exitCode = EXIT.failure;
    }
  }
  return results;
}

/** Whether an error means that the spare is faulty. It does not if the custodians have stopped answering. */
const isFault = (error: unknown): error is HoldfastError =>
  error instanceof HoldfastError && error.code !== 'not-confirmed';

function spareOf({ ceremonies }: Folder, { name }: Site): string {
  const spare =
    ceremonies.tokensOf(name).spare ??
    fail('missing', `${name} has no spare: "holdfast deploy spare ${name}" makes one`);
  if (ceremonies.tpmCustodyOf(spare))
    fail(
      'not-allowed',
      `${spare} is in TPM custody: use "holdfast appliance drill ${spare} SNAPSHOT --key KEY"`,
    );
  return spare;
}

/** Takes a temporary snapshot for the drill. It is not reported to the nodes, which would count it as stored. */
async function takeOwnSnapshot(
  { deployment, ceremonies: { entry, fleetId } }: Folder,
  file: string,
): Promise<void> {
  const nodes = await siteNodes(deployment);
  const { warnings } = await takeUnnamedSnapshot(entry, selectFleet(entry, fleetId), nodes, file);
  for (const warning of warnings) say(`warning: ${warning}`);
}

/** Checks that the snapshot is of this fleet, and encrypted for these spares. @param title its name in errors */
async function requireMadeFor(
  { ceremonies }: Folder,
  spares: readonly Spare[],
  path: string,
  title: string,
): Promise<void> {
  const { entryFleet, recipients } = await scanSnapshot(path);
  if (entryFleet.fleet.id !== ceremonies.fleetId) fail('wrong-fleet', `${title} is of another fleet`);
  for (const { site, name } of spares) {
    const { replaced } = ceremonies.tokensOf(site.name);
    const key = ceremonies.successionOf(site.name)?.incarnations[replaced + 1]?.sealingKey;
    if (!recipients.some(({ to }) => key !== undefined && equalBytes(to, key)))
      fail(
        'not-allowed',
        `${title} was not made for ${name}: take a new snapshot once the nodes know that spare`,
      );
  }
}

/**
 * Drills one spare, and records the result. An abandoned drill leaves the previous result. A spare that is not
 * connected fails, because it cannot be told from a dead one, and a passed drill allows `delete-copy`.
 */
async function drillSpare(
  folder: Folder,
  spare: Spare,
  path: string,
  cards: CardPrompt,
  receipts: string,
): Promise<void> {
  const { ceremonies } = folder;
  const result = await drillToken(folder, spare, path, cards).catch((error: unknown) => {
    if (isFault(error)) saveDrill(ceremonies, spare.name, false);
    throw error;
  });
  endDrill(result, path, {});
  if (provesNothing(result)) return;
  saveDrill(ceremonies, spare.name, hasPassed(result));
  if (result.receipt !== undefined)
    await report(folder, result.receipt, join(receipts, `${spare.name}.receipt.json`));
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

async function drillToken(
  folder: Folder,
  { site, name: spare }: Spare,
  path: string,
  cards: CardPrompt,
): Promise<SnapshotDrill> {
  const { ceremonies } = folder;
  const { ceremony } = ceremonies.custodyOf(spare);
  const { location, environment } = resolveLocation(
    ceremonies.folder,
    spare,
    locationOf(folder, site, spare),
  );
  const pin = async () => ({
    pin: (await cards.pinOf({ token: spare, ceremony })).reveal(),
  });
  using token = new RemoteToken(location, { environment, pin });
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
}

/**
 * Sends a drill's receipt to the nodes. They may be unreachable, because a spare is often drilled in a room without
 * a network.
 * @param file where the receipt is saved in that case
 */
async function report({ deployment }: Folder, receipt: string, file: string): Promise<void> {
  try {
    await recordDrill(await siteNodes(deployment), decodeText(signedStatement, receipt, 'the receipt'));
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    writeAtomically(file, receipt);
    say(`warning: ${error.message}`);
    print(
      `The drill is not recorded yet. Where you reach the nodes, run: holdfast operator report-drill ${file}`,
    );
  }
}
