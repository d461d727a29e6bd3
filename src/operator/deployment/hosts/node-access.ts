/** Finds the addresses at which commands in the deployment's folder reach the nodes' operator routes. */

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
  /** The node's public address, if it answers there over TLS. Otherwise the URL in `metrics`, which is untested. */
  readonly endpoint: Endpoint | undefined;
  /**
   * The URL of the node's metrics. Undefined if sites share that address, as by default, because it then identifies
   * no node.
   */
  readonly metrics: string | undefined;
  readonly whyNoTls: string | undefined;
}

export function reachSites(deployment: Deployment, sites = deployment.sites): Promise<SiteAccess[]> {
  return Promise.all(
    sites.map(async (site) => {
      // If each node has its own secret, check all sites for a shared address. A site outside `sites` may listen
      // there too, and must not get this node's secret.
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

/** Returns a client for each site's node, in the order of `sites`. */
export async function siteNodes(deployment: Deployment, sites = deployment.sites): Promise<SiteNode[]> {
  return (await reachSites(deployment, sites)).map(({ site, endpoint, whyNoTls }) => {
    const secret = readSnapshotSecret(secretFileOf(deployment, site), 'the secret');
    return endpoint === undefined
      ? unreachableNode(site.url, `${whyNoTls}, and sites.metrics gives ${site.name} no address of its own`)
      : { ...snapshotNode(endpoint, secret), endpoint };
  });
}

/**
 * Returns clients for the metrics listeners that the operator has named.
 * @param given the values of `--metrics`. A URL needs no node name if exactly one site has it in the deployment
 * file.
 */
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
  if (isExample(hostOf(url))) return { whyNoTls: `${url} is a reserved example domain` };
  try {
    const ca = tls.caFile && readAuthorities(at(tls.caFile), 'tls.caFile');
    const endpoint = { url, ca, secret: readSnapshotSecret(secretFileOf(deployment, site), 'the secret') };
    const whyNoTls = await whyUnusable(endpoint);
    return whyNoTls === undefined ? { endpoint } : { whyNoTls };
  } catch (error) {
    // Return the error instead of throwing it, because this user may not be allowed to read the secret. The
    // caller can still use a metrics listener, which needs none.
    return { whyNoTls: describe(error) };
  }
}
