/** `holdfast deploy generate`: gets what the witness and moved nodes must sign, and writes the files. */
import { print, say } from '#platform/output';
import { fail, HoldfastError } from '#protocol/base';
import { hostOf } from '../../clients/https.ts';
import { formerUrls, newlyMoved, requirePublishableUrls } from '../../deployment/addresses.ts';
import {
  possibleUrls,
  renewRequest,
  requestedHosts,
  requestOf,
  sitesWithOutdatedRequest,
} from '../../deployment/certificate-requests.ts';
import type { Site } from '../../deployment/deployment.ts';
import type { Context } from '../../deployment/later-ceremonies.ts';
import { fetchSignedRoots } from '../../deployment/logged/roots.ts';
import { listenersAt, siteNodes } from '../../deployment/node-access.ts';
import { isPinned } from '../../deployment/snapshots.ts';
import type { AccessOptions } from './snapshot.ts';
import { generateAll, load } from './steps.ts';

export async function generateFiles(options: AccessOptions): Promise<void> {
  const context = await load(options);
  requirePublishableUrls(context);
  for (const site of sitesWithOutdatedRequest(context)) await getRequest(context, site, options);
  for (const site of newlyMoved(context)) showMove(context, site);
  try {
    await fetchSignedRoots(context.deployment, context.ceremonies);
  } finally {
    // The other files do not wait for the witness.
    await generateAll(context);
  }
}

async function getRequest(context: Context, site: Site, { metrics }: AccessOptions): Promise<void> {
  const { deployment } = context;
  const places = possibleUrls(context, site).map((url) => ({ ...site, url }));
  try {
    const listeners = metrics ? listenersAt(deployment, metrics) : await siteNodes(deployment, places);
    await renewRequest(context, site, listeners);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const message = `${site.name} has signed no request for its new names: ${error.message}. It must run release 0.6 or later. If it has lost its address, give --metrics`;
    // A spare that has just taken over lacks only the aliases, and needs its files before it can run.
    if (!requestedHosts(requestOf(context, site.name)).includes(hostOf(site.url))) fail(error.code, message);
    say(`warning: ${message}`);
  }
}

function showMove(context: Context, site: Site): void {
  const until = isPinned(context.deployment) ? 'they get the new profile' : 'you publish';
  print(`${site.name} moves to ${site.url}.`);
  print(`Clients ask ${formerUrls(context, site)[0]} until ${until}.`);
}
