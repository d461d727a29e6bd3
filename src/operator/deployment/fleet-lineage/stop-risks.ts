/**
 * Checks that a retiring fleet has really stopped. Its last count of keys is valid only if no quorum has served
 * since.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { LastCount } from '../../ceremony/plans/retirement.ts';
import { listedFleet, sitesNotSeenStopped } from './count.ts';
import type { Folder } from './lineage.ts';

/** How often to check for a closed port. A server that shuts down may keep its port open for a moment. */
const TRIES = 5;
const PAUSE_MS = 1000;

/** Returns the sites that may still be running, if they make a quorum, which could store a new key. */
export async function possibleQuorum(folder: Folder): Promise<string[] | undefined> {
  for (let tries = 1; ; tries += 1) {
    const sites = await sitesNotSeenStopped(folder);
    if (sites.length < listedFleet(folder).fleet.quorum) return undefined;
    if (tries === TRIES) return sites;
    await pause(PAUSE_MS);
  }
}

/** Returns the reasons why the fleet may hold more keys than this count says. */
export async function stopRisks(folder: Folder, { stopped, unreachable }: LastCount): Promise<string[]> {
  // Prefer the sites that were unreachable at the count: even if they are stopped now, they may have stored keys since.
  const sites = unreachable ?? (await possibleQuorum(folder));
  if (sites === undefined) return [];
  return [
    `${sites.join(', ')} went out of reach, and may have stored more keys: check on their hosts that they have not run since ${stopped}, or let this command count again while they run`,
  ];
}
