/** Checks the TLS certificates in the host folders, and issues them if the deployment file has `tls.caKeyFile`. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { rootCertificates } from 'node:tls';
import { readCertificates, readText, writeAtomically } from '#platform/system';
import { DAY_MS, fail } from '#protocol/base';
import { tryVerify } from '#protocol/statements';
import { type Authority, certify, keyOfRequest } from '../../authority.ts';
import { CeremonyHistory } from '../ceremonies/history.ts';
import type { Deployment, Site } from '../deployment.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { HOSTS } from '../layout.ts';
import { hasOtherHosts, hostsOf } from './addresses.ts';
import { requestOf } from './requests.ts';

const RENEW_DAYS = 90;

/** Returns a validity period that begins a day ago, because other clocks may be behind. */
export const validFor = (days: number) => ({
  notBefore: new Date(Date.now() - DAY_MS),
  notAfter: new Date(Date.now() + days * DAY_MS),
});

/**
 * Loads the deployment's own certificate authority.
 * @returns undefined if the deployment file has no `tls.caKeyFile`
 * @throws `configuration`
 */
export function ownAuthority({ tls: { caFile, caKeyFile }, at }: Deployment): Authority | undefined {
  if (caFile === undefined || caKeyFile === undefined) return undefined;
  const refuse = (cause?: unknown) =>
    fail(
      'configuration',
      `tls.caKeyFile: expected the P-256 key of ${caFile}, without a passphrase`,
      {},
      cause,
    );
  const text = readText(at(caKeyFile), { key: 'tls.caKeyFile' });
  let key: KeyObject;
  try {
    key = createPrivateKey(text);
  } catch (error) {
    return refuse(error);
  }
  const own = readCertificates(at(caFile), 'tls.caFile').find((certificate) =>
    certificate.checkPrivateKey(key),
  );
  if (own === undefined || key.asymmetricKeyDetails?.namedCurve !== 'prime256v1') return refuse();
  return { certificate: own.toString(), key };
}

/** Whether a host folder needs a new tls.pem: `none`, `issue` by `deploy`, or `obtain` by the operator. */
export type CertificateNeed = 'none' | 'issue' | 'obtain';

const hostFile = ({ at }: Deployment, { name }: Site, file: string): string => at(`${HOSTS}/${name}/${file}`);

/**
 * Whether a host folder's tls.pem was issued for another key or name, or ACME replaces it. Call this before tls.csr
 * is rewritten, because it compares the old request with the new one.
 */
export function isCertificateObsolete(folder: Folder, site: Site): boolean {
  const request = hostFile(folder.deployment, site, 'tls.csr');
  if (folder.deployment.tls.acme !== undefined) return true;
  return existsSync(request) && readText(request) !== requestOf(folder, site.name);
}

/**
 * Returns the certificate chain in the host folder, or an empty list if it is unreadable or clients would refuse
 * it.
 */
function trustedChain(folder: Folder, site: Site): readonly X509Certificate[] {
  const { at, tls } = folder.deployment;
  const file = hostFile(folder.deployment, site, 'tls.pem');
  if (!existsSync(file) || isCertificateObsolete(folder, site)) return [];
  const chain = tryVerify(() => readCertificates(file, 'tls.pem')) ?? [];
  const authorities = tls.caFile
    ? readCertificates(at(tls.caFile), 'tls.caFile')
    : rootCertificates.map((pem) => new X509Certificate(pem));
  const isTrusted = (certificate: X509Certificate): boolean =>
    authorities.some(
      (authority) =>
        certificate.raw.equals(authority.raw) ||
        (certificate.checkIssued(authority) && certificate.verify(authority.publicKey)),
    );
  return chain.some(isTrusted) ? chain : [];
}

export function certificateNeed(folder: Folder, site: Site): CertificateNeed {
  const { acme, caKeyFile } = folder.deployment.tls;
  if (acme !== undefined) return 'none';
  const [leaf] = trustedChain(folder, site);
  if (caKeyFile === undefined) return leaf === undefined ? 'obtain' : 'none';
  const fits =
    leaf !== undefined && (!hasOtherHosts(folder, site) || hasExactly(leaf, hostsOf(folder, site)));
  return fits && leaf.validToDate > validFor(RENEW_DAYS).notAfter ? 'none' : 'issue';
}

/**
 * Issues each tls.pem that is missing, expires soon, is from an authority that clients no longer trust, or lacks
 * the names of a moved site. The authority's key is read only if a certificate is due.
 */
export async function certifyHosts(deployment: Deployment): Promise<void> {
  if (deployment.tls.caKeyFile === undefined) return;
  const folder = { deployment, ceremonies: new CeremonyHistory(deployment) };
  if (folder.ceremonies.retirement !== undefined) return;
  for (const site of deployment.sites) {
    if (certificateNeed(folder, site) !== 'issue') continue;
    const authority =
      ownAuthority(deployment) ?? fail('alarm', 'tls.caKeyFile is set, but tls.caFile is missing');
    const publicKey = keyOfRequest(requestOf(folder, site.name));
    const node = { name: site.name, publicKey, hosts: hostsOf(folder, site) };
    const certificate = await certify(authority, node, validFor(730));
    writeAtomically(hostFile(deployment, site, 'tls.pem'), certificate, { isPublic: true });
  }
}

const hasExactly = (certificate: X509Certificate, hosts: readonly string[]): boolean =>
  certificate.subjectAltName?.split(', ').length === hosts.length &&
  hosts.every((host) => (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)));
