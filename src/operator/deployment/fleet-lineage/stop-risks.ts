/** The last count of a retirement holds only if no quorum of the old nodes has served since. */
import { setTimeout as pause } from 'node:timers/promises';
import type { LastCount } from '../../ceremony/plans/retirement.ts';
import { listedFleet, sitesNotSeenStopped } from './count.ts';
import type { Folder } from './lineage.ts';

/** A server that shuts down may keep its port for a moment. */
const TRIES = 5;
const PAUSE_MS = 1000;

/** @returns the sites that may still run, if they are enough to store a key */
export async function possibleQuorum(folder: Folder): Promise<string[] | undefined> {
  for (let tries = 1; ; tries += 1) {
    const sites = await sitesNotSeenStopped(folder);
    if (sites.length < listedFleet(folder).fleet.quorum) return undefined;
    if (tries === TRIES) return sites;
    await pause(PAUSE_MS);
  }
}

/** @returns why the fleet may have more keys than this count says */
export async function stopRisks(folder: Folder, { stopped, unreachable }: LastCount): Promise<string[]> {
  // Nodes that are seen stopped only now may have stored keys in between.
  const sites = unreachable ?? (await possibleQuorum(folder));
  if (sites === undefined) return [];
  return [
    `${sites.join(', ')} went out of reach, and may have stored more keys: check on their hosts that they have not run since ${stopped}, or let this command count again while they run`,
  ];
}
