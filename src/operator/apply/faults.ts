/**
 * Finds what a machine's installer would mend, although the machine has all files of its folder. The machine tells
 * what it runs, and the nodes tell what `holdfast doctor` would find.
 */
import { type InstallationPage, newestReport, REPORT_AGE_MAX_MS } from '#platform/installation';
import { say } from '#platform/output';
import { readConfiguration } from '#platform/system';
import { isoSeconds } from '#protocol/base';
import { PUBLISHER, SNAPSHOT_JOB } from '../deployment/layout.ts';
import type { Target } from '../deployment/machines/inventory.ts';
import { isSnapshotDue } from '../fleet-snapshots/duties.ts';
import { jobConfig } from '../fleet-snapshots/job/config.ts';
import { endpointsOf } from '../fleet-snapshots/job/nodes.ts';
import type { ApplyContext } from './context.ts';
import type { Host } from './host.ts';
import type { NodeStatus } from './remote-node.ts';

const SNAPSHOT_DUE = 'a spare has no recent snapshot';

/** @returns a sentence for each fault */
export async function findFaults(context: ApplyContext, host: Host): Promise<string[]> {
  return [...(await faultsOnMachine(context, host)), ...(await faultsSeenByNodes(context, host))];
}

/**
 * Checks a machine after its installer has succeeded, and shows the faults that are left.
 * @returns whether there are none
 */
export async function verifyInstalled(context: ApplyContext, host: Host): Promise<boolean> {
  const faults = await findFaults(context, host);
  for (const fault of faults) say(`${host.target.name} is installed, but ${fault}.`);
  return faults.length === 0;
}

async function faultsOnMachine({ source }: ApplyContext, host: Host): Promise<string[]> {
  const faults = await host.check();
  if (host.target.kind !== 'node') return faults;
  return [...faults, ...releaseFaults(await host.node.status(), source.inventory.measurement)];
}

function releaseFaults({ measurement }: Pick<NodeStatus, 'measurement'>, planned: string): string[] {
  if (measurement === undefined || measurement === planned) return [];
  return [`the node runs the release ${measurement.slice(0, 12)}, and not ${planned.slice(0, 12)}`];
}

/** Finds the faults of the snapshot job and of the publisher that only the nodes show. */
export async function faultsSeenByNodes(context: ApplyContext, host: Host): Promise<string[]> {
  const { kind } = host.target;
  if (kind !== SNAPSHOT_JOB && kind !== PUBLISHER) return [];
  const faults = reportFaults(host.target, await context.fleet.installationPages(), Date.now());
  if (await needsSnapshot(context, host)) faults.push(SNAPSHOT_DUE);
  return faults;
}

/** @param pages the answers of the nodes. Without any, nothing is known. */
export function reportFaults(
  { kind, revisions }: Pick<Target, 'kind' | 'revisions'>,
  pages: readonly InstallationPage[],
  nowMs: number,
): string[] {
  if (pages.length === 0) return [];
  const report = newestReport(pages, kind);
  if (report === undefined) return ['no node has a report of it'];
  if (nowMs - report.atMs >= REPORT_AGE_MAX_MS)
    return [`it has not reported since ${isoSeconds(report.atMs)}`];
  if (report.revision !== revisions.at(-1)) return [`it last reported the revision ${report.revision}`];
  return [];
}

/** Whether the machine takes snapshots, and the nodes say that one is due. It asks them with the job's secrets. */
export async function needsSnapshot({ fleet }: ApplyContext, { target, folder }: Host): Promise<boolean> {
  if (target.kind !== SNAPSHOT_JOB) return false;
  const serving = await fleet.readyUrls();
  if (serving.length === 0) return false;
  const { value: config, at } = readConfiguration(folder.pathOf(target.config.generated), jobConfig);
  return isSnapshotDue(endpointsOf({ ...config, at }).filter(({ url }) => serving.includes(url)));
}
