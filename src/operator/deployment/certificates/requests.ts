/** Keeps the sites' certificate requests. A site with a new host name needs a new one, which its running node signs. */
import { existsSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { parseCertificateRequest } from '#hsm/provisioning';
import { loadX509, readText, writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';
import { TLS_RENEWAL } from '../../ceremony/plans/tls-renewal.ts';
import { hostOf } from '../../clients/https.ts';
import type { SnapshotNode } from '../../fleet-snapshots/client.ts';
import type { Site } from '../deployment.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { CEREMONIES } from '../layout.ts';
import { formerUrls, hasOtherHosts, hostsOf } from './addresses.ts';

/**
 * Returns the path of a site's renewed request. It is named after the token and the number of its TLS key, because a
 * request is for one key.
 */
function keptFile({ deployment, ceremonies }: Folder, site: string): string {
  const { active } = ceremonies.tokensOf(site);
  const renewals = ceremonies.all.filter(
    ({ plan, verified }) => plan === TLS_RENEWAL && verified?.files[`${active}/tls.csr`] !== undefined,
  );
  const key = renewals.length === 0 ? '' : `.key-${renewals.length + 1}`;
  return deployment.at(`${CEREMONIES}/requests/${active}${key}.csr`);
}

/** Returns the newest certificate request of a site's active token. */
export function requestOf(folder: Folder, site: string): string {
  const { ceremonies } = folder;
  if (existsSync(keptFile(folder, site))) return readText(keptFile(folder, site));
  return ceremonies.files(`${ceremonies.tokensOf(site).active}/tls.csr`)[0] ?? '';
}

export function requestedHosts(pem: string): string[] {
  const x509 = loadX509();
  return new x509.Pkcs10CertificateRequest(pem).extensions.flatMap((extension) =>
    extension instanceof x509.SubjectAlternativeNameExtension
      ? extension.names.items.map(({ value }) => value)
      : [],
  );
}

/**
 * Returns the sites whose certificate request does not list the host names that they need. No new request is needed
 * with the deployment's own CA, which uses only the request's key, or with cert-manager, which makes its own.
 */
export function sitesWithOutdatedRequest(folder: Folder): Site[] {
  const { sites, tls, runtime } = folder.deployment;
  const needsNone = tls.caKeyFile !== undefined || (runtime === 'kubernetes' && tls.acme !== undefined);
  if (needsNone || folder.ceremonies.retirement !== undefined) return [];
  return sites
    .filter((site) => hasOtherHosts(folder, site) || existsSync(keptFile(folder, site.name)))
    .filter((site) => requestedHosts(requestOf(folder, site.name)).join() !== hostsOf(folder, site).join());
}

/**
 * Returns the URLs at which a site's node may answer. A node stays at a former URL until its new folder is
 * installed. Names that are no longer in its certificate are left out: they may belong to a stranger by now, who
 * must not get the snapshot secret.
 */
export function possibleUrls(folder: Folder, site: Site): string[] {
  const kept = [...hostsOf(folder, site), ...requestedHosts(requestOf(folder, site.name))];
  return [site.url, ...formerUrls(folder, site).filter((url) => kept.includes(hostOf(url)))];
}

/**
 * Asks a running node for a certificate request with its current host names, checks it, and saves it.
 * @param listeners the addresses at which the node may answer
 * @throws `unreachable` with the cause for each address; `configuration`
 */
export async function renewRequest(
  folder: Folder,
  site: Site,
  listeners: readonly SnapshotNode[],
): Promise<void> {
  const hosts = hostsOf(folder, site);
  const address = hosts.find((host) => isIPv6(host));
  if (address !== undefined)
    fail(
      'configuration',
      `a running node cannot request a certificate for an IPv6 address: leave ${address} out of "url" and "aliases"`,
    );
  const { publicKey } = await parseCertificateRequest(requestOf(folder, site.name));
  const ask = async ({ url, call }: SnapshotNode): Promise<string> => {
    const { pem } = await call('certificateRequest', { hosts });
    const made = await parseCertificateRequest(pem);
    const isRight =
      made.verifies && made.publicKey === publicKey && requestedHosts(pem).join() === hosts.join();
    return isRight
      ? pem
      : fail('untrusted-answer', `${url} returned a certificate request for another key or name`);
  };
  const pem = await Promise.any(listeners.map(ask)).catch(({ errors }: AggregateError) =>
    fail('unreachable', errors.map(({ message }) => message).join('; ')),
  );
  writeAtomically(keptFile(folder, site.name), `${pem}\n`, { isPublic: true });
}
