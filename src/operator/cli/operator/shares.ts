/**
 * `holdfast operator shares`: reports how many backups a fleet that lost nodes can still open. One of its
 * nodes counts them (monitoring/share-counts.ts).
 */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { print, printJson } from '#platform/output';
import { readConfiguration } from '#platform/system';
import { printTable } from '#platform/table';
import { fail, HoldfastError, REMEDIES } from '#protocol/base';
import { renameMembers } from '#protocol/schema';
import type { Endpoint } from '../../clients/node-pages.ts';
import { type Counts, fetchCounts } from '../../clients/shares.ts';
import { DEPLOYMENT_FILE, readDeployment } from '../../deployment/file/read.ts';
import { reachSites } from '../../deployment/hosts/node-access.ts';
import { FLEET_VIEW_FILE } from '../../deployment/layout.ts';
import { fleetViewSchema, viewEndpointsOf } from '../../deployment/machines/fleet-view.ts';
import { requireLayout } from '../../local/layout.ts';
import { folderOption } from '../dev/options.ts';

interface Options {
  readonly dir: string;
  readonly metrics?: string;
  readonly json?: true;
}

/**
 * Returns the metrics listeners of a development fleet. The error also addresses production operators, because
 * alerts and ceremonies mention this command without options.
 */
function localListeners(folder: string): string[] {
  try {
    return requireLayout(folder).nodes.flatMap((node) => node.metrics ?? []);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return fail(
      error.code,
      `name a node's metrics listener, as in --metrics http://127.0.0.1:9464 on its host. For a development fleet: ${error.message}`,
      error.evidence,
    );
  }
}

/** Returns the nodes of the deployment's folder or admin's folder in which the command runs, if it is one. */
async function nodesOfThisFolder(): Promise<Endpoint[] | undefined> {
  if (existsSync(DEPLOYMENT_FILE))
    return (await reachSites(readDeployment(DEPLOYMENT_FILE))).flatMap(({ endpoint }) => endpoint ?? []);
  if (!existsSync(FLEET_VIEW_FILE)) return undefined;
  return [...viewEndpointsOf(readConfiguration(FLEET_VIEW_FILE, fleetViewSchema).value).values()];
}

async function endpointsFor({ dir, metrics }: Options, hasDir: boolean): Promise<Endpoint[]> {
  if (metrics !== undefined) return [metrics];
  const own = hasDir ? undefined : await nodesOfThisFolder();
  return own ?? localListeners(resolve(dir));
}

export function shares(): Command {
  return new Command('shares')
    .description(
      'count the backup keys that still have all shares, and those that have fewer; use it after losing a node',
    )
    .addOption(folderOption())
    .option(
      '--metrics <url>',
      "the metrics listener of any node, such as http://127.0.0.1:9464 (default: the fleet of this deployment's or admin's folder, or else the development fleet)",
    )
    .option('--json', 'print JSON')
    .action(async (options: Options, self: Command) => {
      const counted = await fetchCounts(
        await endpointsFor(options, self.getOptionValueSource('dir') === 'cli'),
      );
      if (options.json) printJson(renameMembers({ unreachable: 'silent' }, counted));
      else {
        show(counted);
        if (counted.spares) showSpares(counted.spares);
      }
    })
    .addHelpText('after', '\nExample:\n  holdfast operator shares --metrics http://127.0.0.1:9464');
}

function show(counts: Counts): void {
  const { nodes, threshold, slots, erased, deleted, moved, unreachable, lostRecords } = counts;
  const rows = slots.map((count, held) => ({ held, count })).reverse();
  printTable(
    ['SHARES', 'BACKUP KEYS', ''],
    rows.map(({ held, count }) => [
      { text: `${held} of ${nodes}` },
      { text: `${count}`, ...(count > 0 && held < threshold && { colour: 'red' as const }) },
      { text: count === 0 ? '' : meaning(held, nodes, threshold) },
    ]),
  );
  print(
    `Locked and erased: ${erased}. Deleted by their owners: ${deleted}. Moved to another fleet: ${moved}.`,
  );
  const left = slots.reduce((sum, count) => sum + count, 0);
  if (left === 0 && unreachable.length === 0 && !lostRecords && !counts.isPartlyHealed && moved > 0)
    print('No backup key is left here: once it is retired, this fleet may be destroyed.');
  else if (moved > 0) print(`Still here: ${left}. Do not destroy this fleet before they have moved.`);
  if (lostRecords)
    print(`Records that the counting node has lost: ${lostRecords}. ${REMEDIES['records-lost']}`);
  if (counts.isPartlyHealed)
    print(`The counting node had no room for some records. ${REMEDIES['records-dropped']}`);
  if (unreachable.length > 0) print(`Not counted, because they did not answer: ${unreachable.join(', ')}`);
}

function showSpares(spares: NonNullable<Counts['spares']>): void {
  print('');
  printTable(
    ['SITE', 'REPLACED', 'SPARE'],
    spares.map(({ name, incarnation, hasSpare, lacking }) => [
      { text: name },
      { text: incarnation === 0 ? 'never' : incarnation === 1 ? 'once' : `${incarnation} times` },
      hasSpare && lacking === 0
        ? { text: 'current', colour: 'green' as const }
        : { text: hasSpare ? `shares without a copy: ${lacking}` : 'none', colour: 'red' as const },
    ]),
  );
}

function meaning(held: number, nodes: number, threshold: number): string {
  if (held === nodes) return 'intact';
  if (held > threshold) return `can lose ${held - threshold} more`;
  return held === threshold
    ? 'one more loss, and these are gone'
    : 'cannot be recovered, unless the missing nodes or records come back';
}
