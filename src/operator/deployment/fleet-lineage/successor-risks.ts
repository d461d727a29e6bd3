/**
 * Checks that moved keys are safe in the later fleets. A retirement makes the old fleet's snapshots unusable, and
 * those may have the last copy of a moved key.
 */
import { HoldfastError } from '#protocol/base';
import { sitesWithRecentSnapshot } from '../../fleet-snapshots/duties.ts';
import { countRemaining, listedFleet, listenersOf } from './count.ts';
import { type FleetLineage, type Folder, shortId, takesUsers } from './lineage.ts';

/**
 * Returns the reasons why keys may not be safe in the later fleets.
 * @param stopped when the old nodes stopped, if they have. Keys could move until then.
 */
export async function successorRisks({ later }: FleetLineage, stopped?: string): Promise<string[]> {
  return (await Promise.all(later.filter(takesUsers).map((folder) => risksOf(folder, stopped)))).flat();
}

async function risksOf(folder: Folder, stopped?: string): Promise<string[]> {
  const risks: string[] = [];
  const listeners = await listenersOf(folder);
  // Count the keys as a health check: a count fails if a node is unreachable or has lost records.
  await countRemaining(folder, listeners, []).catch((error) => {
    if (!(error instanceof HoldfastError)) throw error;
    risks.push(error.message);
  });
  const { fleet, nodes } = listedFleet(folder);
  const endpoints = listeners.flatMap(({ endpoint }) => endpoint ?? []);
  const saved = await sitesWithRecentSnapshot(endpoints, stopped === undefined ? 0 : Date.parse(stopped));
  const since = stopped === undefined ? '' : `, from after the old nodes stopped at ${stopped}`;
  if (nodes.filter(({ name }) => saved.includes(name)).length < fleet.quorum)
    risks.push(
      `fleet ${shortId(folder)} shows no recent snapshot that its spares can restore in full${since}: run "holdfast deploy snapshot today.snapshot" in ${folder.deployment.folder}`,
    );
  return risks;
}
