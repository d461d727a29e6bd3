/** Asks the nodes of a fleet how many keys they hold, whether they run, and which fleets they know. */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { fail, HoldfastError, jsonText } from '#protocol/base';
import { type EntryFleet, fleetById } from '#protocol/fleet';
import * as v from '#protocol/schema';
import { fetchCounts } from '../../clients/shares.ts';
import type { Deployment } from '../deployment.ts';
import { listenersAt, type SiteNode, siteNodes } from '../hosts/node-access.ts';
import { isReady, isStopped, runningEntry, servedEntry } from '../hosts/site-state.ts';
import { CEREMONIES } from '../layout.ts';
import { unfinishedRestore } from '../restore/progress.ts';
import { isPinned } from '../snapshots/snapshots.ts';
import { nodeEntryOf } from './entries.ts';
import { type Folder, readFleetLineage, shortId } from './lineage.ts';
import { type Answer, type Remaining, remainingOf } from './remaining.ts';

/** The file with the highest total of keys that a count has found, including moved, deleted and locked ones. */
const TOTAL = `${CEREMONIES}/keys-counted.json`;

export const listedFleet = ({ ceremonies }: Folder): EntryFleet =>
  fleetById(ceremonies.entry, ceremonies.fleetId, { allowSimulated: true });

export const listenersOf = async (
  { deployment }: Folder,
  metrics?: readonly string[],
): Promise<SiteNode[]> => (metrics === undefined ? siteNodes(deployment) : listenersAt(deployment, metrics));

/**
 * Asks a node for its identity and its counts. Its address does not identify it, because the address may be a
 * tunnel to any fleet.
 */
async function ask(listener: SiteNode): Promise<Answer> {
  const { node, votes, isPending } = await listener.call('restoreState', {});
  return { node, votes, isPending, counts: await fetchCounts([listener.endpoint ?? listener.url]) };
}

/**
 * Counts the keys that have not moved out of a fleet. Keys that have vanished since an earlier count are included,
 * because a snapshot may still have them.
 * @throws `no-quorum`
 */
export async function countRemaining(
  folder: Folder,
  listeners: readonly SiteNode[],
  excused: readonly string[],
): Promise<Remaining> {
  const restore = unfinishedRestore(folder.deployment);
  if (restore !== undefined)
    fail('no-quorum', `fleet ${shortId(folder)} is being restored: finish that with "${restore.command}"`);
  const results = await Promise.allSettled(listeners.map(ask));
  const answers = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const causes = results.flatMap((result) => (result.status === 'rejected' ? result.reason.message : []));
  try {
    return withVanished(folder.deployment, remainingOf(listedFleet(folder), answers, excused));
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return fail(error.code, [error.message, ...causes].join('\n'));
  }
}

function withVanished({ at }: Deployment, counted: Remaining): Remaining {
  const before = existsSync(at(TOTAL)) ? readConfiguration(at(TOTAL), v.int(0)).value : 0;
  if (counted.total <= before)
    return { ...counted, left: counted.left + before - counted.total, total: before };
  writeAtomically(at(TOTAL), jsonText(counted.total), { isPublic: true });
  return counted;
}

async function sitesWhere(
  { sites }: Deployment,
  holds: (name: string) => Promise<boolean>,
): Promise<string[]> {
  const results = await Promise.all(sites.map(({ name }) => holds(name)));
  return sites.filter((_, i) => results[i]).map(({ name }) => name);
}

export const readySites = ({ deployment }: Folder): Promise<string[]> =>
  sitesWhere(deployment, (name) => isReady(deployment, name));

export const runningSites = ({ deployment }: Folder): Promise<string[]> =>
  sitesWhere(deployment, async (name) => (await runningEntry(deployment, name)) !== undefined);

export const sitesNotSeenStopped = ({ deployment }: Folder): Promise<string[]> =>
  sitesWhere(deployment, async (name) => !(await isStopped(deployment, name)));

/** Returns the sites that are unreachable, or do not yet report the fleets and states of this lineage. */
export function outdatedSites(folder: Folder): Promise<string[]> {
  const { deployment } = folder;
  if (isPinned(deployment)) {
    const { digest } = nodeEntryOf(folder);
    return sitesWhere(deployment, async (name) => (await runningEntry(deployment, name)) !== digest);
  }
  const wanted = readFleetLineage(folder).all.filter((member) => !isPinned(member.deployment));
  return sitesWhere(deployment, async (name) => {
    const { fleets = [] } = (await servedEntry(deployment, name)) ?? {};
    return wanted.some(({ ceremonies, state }) => {
      const shown = fleets.find(({ fleet }) => fleet.id === ceremonies.fleetId)?.state;
      return shown !== (state === 'joining' ? 'active' : state);
    });
  });
}
