/** Certifies the nodes, if the deployment file names the key of its authority. */
import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { readCertificates, readConfiguredFile, readText, writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';
import { type Authority, certify, keyOfRequest } from '../authority.ts';
import { hasOtherHosts, hostsOf } from './addresses.ts';
import { CeremonyHistory } from './ceremony-history.ts';
import type { Deployment } from './deployment.ts';
import { HOSTS } from './layout.ts';

const DAY_MS = 86_400_000;
const RENEW_DAYS = 90;

/** It begins a day ago, because other clocks may be behind. */
export const validFor = (days: number) => ({
  notBefore: new Date(Date.now() - DAY_MS),
  notAfter: new Date(Date.now() + days * DAY_MS),
});

/** @returns undefined if the file names no key @throws `configuration` */
export function ownAuthority({ tls: { caFile, caKeyFile }, at }: Deployment): Authority | undefined {
  if (caFile === undefined || caKeyFile === undefined) return undefined;
  const refuse = (cause?: unknown) =>
    fail(
      'configuration',
      `tls.caKeyFile: expected the P-256 key of ${caFile}, without a passphrase`,
      {},
      cause,
    );
  const text = readConfiguredFile(at(caKeyFile), 'tls.caKeyFile');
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

/** Writes each tls.pem that is missing, ends soon, or has other names than a moved site. Only then does it need the key. */
export async function certifyHosts(deployment: Deployment): Promise<void> {
  if (deployment.tls.caKeyFile === undefined) return;
  const folder = { deployment, ceremonies: new CeremonyHistory(deployment) };
  if (folder.ceremonies.retirement !== undefined) return;
  for (const site of deployment.sites) {
    const { name } = site;
    const hosts = hostsOf(folder, site);
    const at = (file: string): string => deployment.at(`${HOSTS}/${name}/${file}`);
    const [before] = existsSync(at('tls.pem')) ? readCertificates(at('tls.pem'), 'tls.pem') : [];
    const fits = before !== undefined && (!hasOtherHosts(folder, site) || hasExactly(before, hosts));
    if (fits && before.validToDate > validFor(RENEW_DAYS).notAfter) continue;
    const authority = ownAuthority(deployment) ?? fail('alarm', 'a key without its authority');
    const node = { name, publicKey: keyOfRequest(readText(at('tls.csr'))), hosts };
    writeAtomically(at('tls.pem'), await certify(authority, node, validFor(730)), { isPublic: true });
  }
}

const hasExactly = (certificate: X509Certificate, hosts: readonly string[]): boolean =>
  certificate.subjectAltName?.split(', ').length === hosts.length &&
  hosts.every((host) => (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)));
