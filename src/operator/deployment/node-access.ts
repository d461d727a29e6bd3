/** How commands beside the deployment file reach the pages that nodes have for their operator. */

import { readAuthorities } from '#platform/system';
import { hostOf, isExample } from '../clients/https.ts';
import { type Endpoint, type TlsEndpoint, whyUnusable } from '../clients/node-pages.ts';
import {
  readSnapshotSecret,
  type SnapshotNode,
  snapshotNode,
  unreachableNode,
} from '../fleet-snapshots/client.ts';
import { describe } from '../report.ts';
import type { Deployment, Site } from './deployment.ts';
import { SNAPSHOT_SECRET } from './layout.ts';

export interface SiteAccess {
  readonly site: Site;
  /** Over TLS if the node answers there. Otherwise `metrics`, which is untried. */
  readonly endpoint: Endpoint | undefined;
  /** Undefined if sites share the address, as they do by default: it then names no node from here. */
  readonly metrics: string | undefined;
  readonly whyNoTls: string | undefined;
}

export function reachSites(deployment: Deployment, sites = deployment.sites): Promise<SiteAccess[]> {
  return Promise.all(
    sites.map(async (site) => {
      const isShared = sites.some((other) => other !== site && other.metrics === site.metrics);
      const metrics = isShared ? undefined : `http://${site.metrics}/metrics`;
      const { endpoint, whyNoTls } = await tryTls(deployment, site);
      return { site, endpoint: endpoint ?? metrics, metrics, whyNoTls };
    }),
  );
}

/** @returns one for each site, in their order */
export async function siteNodes(deployment: Deployment, sites = deployment.sites): Promise<SnapshotNode[]> {
  const secret = readSnapshotSecret(deployment.at(SNAPSHOT_SECRET), 'the secret');
  return (await reachSites(deployment, sites)).map(({ site, endpoint, whyNoTls }) =>
    endpoint === undefined
      ? unreachableNode(site.url, `${whyNoTls}, and sites.metrics gives ${site.name} no address of its own`)
      : snapshotNode(endpoint, secret),
  );
}

async function tryTls(
  { at, tls }: Deployment,
  { url }: Site,
): Promise<{ endpoint?: TlsEndpoint; whyNoTls?: string }> {
  if (isExample(hostOf(url))) return { whyNoTls: `${url} is a name for examples` };
  try {
    const ca = tls.caFile && readAuthorities(at(tls.caFile), 'tls.caFile');
    const endpoint = { url, ca, secret: readSnapshotSecret(at(SNAPSHOT_SECRET), 'the secret') };
    const whyNoTls = await whyUnusable(endpoint);
    return whyNoTls === undefined ? { endpoint } : { whyNoTls };
  } catch (error) {
    // This user may have no right to read the secret, and metrics listeners do without.
    return { whyNoTls: describe(error) };
  }
}
