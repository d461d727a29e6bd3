/** `holdfast deploy snapshot`, and how it and `deploy restore` reach the nodes (docs/operate/restore.md). */

import { Command, Option } from 'commander';
import { say } from '#platform/output';
import { readJsonLine } from '#platform/system';
import { fail } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import type { Deployment } from '../../deployment/deployment.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import { generate } from '../../deployment/generate.ts';
import { listenersAt, siteNodes } from '../../deployment/hosts/node-access.ts';
import { HOSTS } from '../../deployment/layout.ts';
import { readRelease } from '../../deployment/release/release.ts';
import { makeSnapshotSecrets, snapshotSecretsOf } from '../../deployment/snapshots/secrets.ts';
import { recordSnapshot } from '../../deployment/snapshots/snapshots.ts';
import type { SnapshotNode } from '../../fleet-snapshots/client.ts';
import { type JobSettings, jobNodes } from '../../fleet-snapshots/job/nodes.ts';
import { takeSnapshot } from '../../fleet-snapshots/take.ts';
import { describe } from '../../report.ts';
import { jobInPlaceOf } from '../admin-job.ts';
import { selectFleet } from '../operator/select-fleet.ts';
import { endSnapshot } from '../operator/snapshot.ts';
import { exitWaiting } from './waiting.ts';

export interface AccessOptions {
  readonly file: string;
  readonly metrics?: readonly string[];
  readonly without?: readonly string[];
}

export const INSTALL = `Install the folders of ${HOSTS} on their hosts`;
export const METRICS_HELP =
  'the metrics listeners of all nodes that run, each as NODE=URL (default: those in the file)';
export const NEEDS_METRICS =
  'sites.metrics: give each site an address that this machine reaches, or pass --metrics';

export function snapshotCommand(): Command {
  return new Command('snapshot')
    .description("save the fleet's records in a new file that only its spares open")
    .argument('<snapshot>', 'the file')
    .option(
      '--file <file>',
      "the deployment file; the folder of the snapshot job's admin needs none",
      DEPLOYMENT_FILE,
    )
    .option(
      '--metrics <url...>',
      "metrics listeners, each as NODE=URL, to ask in place of the sites' own URLs",
    )
    .addOption(new Option('--without <node...>', 'nodes that do not run').conflicts('metrics'))
    .action(snapshot);
}

async function snapshotAsAdmin(
  path: string,
  job: JobSettings,
  { metrics, without }: AccessOptions,
): Promise<void> {
  if (metrics || without)
    fail(
      'configuration',
      "--metrics and --without need the deployment's folder. Here, a node that is down is left out by itself",
    );
  const entry = parseEntry(readJsonLine(job.at(job.entryFile), 'entryFile'));
  const nodes = await jobNodes(job);
  await endSnapshot(await takeSnapshot(entry, selectFleet(entry, job.fleet), nodes, path), nodes);
}

async function snapshot(path: string, options: AccessOptions): Promise<void> {
  const job = jobInPlaceOf(options.file);
  if (job !== undefined) return snapshotAsAdmin(path, job, options);
  const context = await loadForSnapshots(options);
  if (waitsForSecret(context)) return;
  const { deployment } = context;
  const running = deployment.sites.filter(({ name }) => !options.without?.includes(name));
  const nodes = options.metrics
    ? listenersAt(deployment, options.metrics)
    : await siteNodes(deployment, running);
  const { entry, fleetId } = context.ceremonies;
  const taken = await takeSnapshot(entry, selectFleet(entry, fleetId), nodes, path);
  try {
    if (taken.isRestorable) recordSnapshot(deployment, taken);
  } catch (error) {
    // Only warn, because a timer may have no right to write to the deployment's folder.
    say(`warning: not recorded: ${describe(error)}`);
  }
  await endSnapshot(taken, nodes);
}

export async function loadForSnapshots({ file, without }: AccessOptions): Promise<Context> {
  const deployment = readDeployment(file);
  const release = await readRelease(deployment);
  requireSites(deployment, '--without', without);
  return { deployment, ceremonies: new CeremonyHistory(deployment), release, softHsms: new Map() };
}

export function requireSites({ sites }: Deployment, option: string, given: readonly string[] = []): void {
  const names = sites.map(({ name }) => name);
  const unknown = given.find((name) => !names.includes(name));
  if (unknown !== undefined) fail('configuration', `${option}: ${unknown} is none of ${names.join(', ')}`);
}

/** Returns clients for the nodes, or undefined if they must first get a new snapshot secret. */
export function reachNodes(context: Context, options: AccessOptions): SnapshotNode[] | undefined {
  const metrics = metricsOf(context.deployment, options) ?? fail('configuration', NEEDS_METRICS);
  return waitsForSecret(context) ? undefined : listenersAt(context.deployment, metrics);
}

export function waitsForSecret({ deployment, ceremonies, release }: Context): boolean {
  if (!makeSnapshotSecrets(deployment)) return false;
  generate(deployment, ceremonies, release);
  exitWaiting(`${snapshotSecretsOf(deployment)} is new, and the nodes must know it. ${INSTALL}.`);
  return true;
}

/** Returns the URLs of the sites' metrics listeners, or undefined if sites share an address, as they do by default. */
export function metricsOf(
  { sites }: Deployment,
  { metrics, without = [] }: AccessOptions,
): readonly string[] | undefined {
  const urls = sites.filter(({ name }) => !without.includes(name)).map((site) => `http://${site.metrics}`);
  return metrics ?? (new Set(urls).size === urls.length ? urls : undefined);
}
