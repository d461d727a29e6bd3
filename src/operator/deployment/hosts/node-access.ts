/** How commands beside the deployment file reach the pages that nodes have for their operator. */

import { readAuthorities } from '#platform/system';
import { hostOf, isExample } from '../../clients/https.ts';
import { type Endpoint, type TlsEndpoint, whyUnusable } from '../../clients/node-pages.ts';
import {
  parseListener,
  readSnapshotSecret,
  type SnapshotNode,
  snapshotNode,
  snapshotNodes,
  unreachableNode,
} from '../../fleet-snapshots/client.ts';
import { describe } from '../../report.ts';
import type { Deployment, Site } from '../deployment.ts';
import { hasSecretPerNode, secretFileOf, snapshotSecretsOf } from '../snapshots/secrets.ts';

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
      // A node that was not asked may listen there too, and must not get this one's secret.
      const others = hasSecretPerNode(deployment)
        ? deployment.sites.filter(({ name }) => name !== site.name)
        : sites.filter((other) => other !== site);
      const isShared = others.some((other) => other.metrics === site.metrics);
      const metrics = isShared ? undefined : `http://${site.metrics}/metrics`;
      const { endpoint, whyNoTls } = await tryTls(deployment, site);
      return { site, endpoint: endpoint ?? metrics, metrics, whyNoTls };
    }),
  );
}

export interface SiteNode extends SnapshotNode {
  readonly endpoint?: Endpoint;
}

/** @returns one for each site, in their order */
export async function siteNodes(deployment: Deployment, sites = deployment.sites): Promise<SiteNode[]> {
  return (await reachSites(deployment, sites)).map(({ site, endpoint, whyNoTls }) => {
    const secret = readSnapshotSecret(secretFileOf(deployment, site), 'the secret');
    return endpoint === undefined
      ? unreachableNode(site.url, `${whyNoTls}, and sites.metrics gives ${site.name} no address of its own`)
      : { ...snapshotNode(endpoint, secret), endpoint };
  });
}

/** @param given as in `--metrics`. A URL needs no name if the file gives it to exactly one site. */
export function listenersAt(deployment: Deployment, given: readonly string[]): SnapshotNode[] {
  const metrics = given.map((text) => {
    const { node, url } = parseListener(text);
    const [site, other] = deployment.sites.filter(
      ({ metrics }) => new URL(`http://${metrics}`).origin === url,
    );
    return node === undefined && site && !other ? `${site.name}=${url}` : text;
  });
  return snapshotNodes({ metrics, secretFile: deployment.at(snapshotSecretsOf(deployment)) });
}

async function tryTls(
  deployment: Deployment,
  site: Site,
): Promise<{ endpoint?: TlsEndpoint; whyNoTls?: string }> {
  const { at, tls } = deployment;
  const { url } = site;
  if (isExample(hostOf(url))) return { whyNoTls: `${url} is a name for examples` };
  try {
    const ca = tls.caFile && readAuthorities(at(tls.caFile), 'tls.caFile');
    const endpoint = { url, ca, secret: readSnapshotSecret(secretFileOf(deployment, site), 'the secret') };
    const whyNoTls = await whyUnusable(endpoint);
    return whyNoTls === undefined ? { endpoint } : { whyNoTls };
  } catch (error) {
    // This user may have no right to read the secret, and metrics listeners do without.
    return { whyNoTls: describe(error) };
  }
}
