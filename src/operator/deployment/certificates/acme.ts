/**
 * Generates the settings and files for `tls.acme`, with which hosts renew their certificates
 * (docs/operate/nodes.md).
 */
import type { Deployment } from '../deployment.ts';
import { deployFile, type Files, readAuthority } from '../layout.ts';

/** Where Compose mounts the volume with the certificate. deploy/renew-certificate.sh has the same path. */
export const TLS_VOLUME = '/var/lib/holdfast-tls';

/**
 * The keys that ACME adds to node.json, by runtime. On Kubernetes the TLS key is a file, because cert-manager
 * cannot renew a certificate for a key that it does not have.
 */
export const ACME_SETTINGS: Readonly<Partial<Record<Deployment['runtime'], object>>> = {
  compose: { public: { tlsCertificateFile: `${TLS_VOLUME}/tls.pem` } },
  kubernetes: { public: { tlsKeyFile: '/etc/holdfast-tls/tls.key' } },
};

/** Returns the CA certificates by which to trust a private ACME server, if there is one. */
export function acmeAuthority({ tls: { acme, caFile }, at }: Deployment): string | undefined {
  return acme?.server && caFile && readAuthority(at(caFile), 'tls.caFile');
}

/** Generates the files that the ACME client lego needs, under systemd and in Compose. */
export function legoFiles(deployment: Deployment, request: string): Files {
  const { acme } = deployment.tls;
  if (acme === undefined) return {};
  const authority = acmeAuthority(deployment);
  const settings = [
    `ACME_EMAIL=${acme.email}\n`,
    acme.server ? `ACME_SERVER=${acme.server}\n` : '',
    authority ? 'LEGO_CA_CERTIFICATES=/etc/holdfast/acme-certificates.pem\n' : '',
  ];
  const schedule: Files =
    deployment.runtime === 'compose'
      ? { 'etc/renew-certificate.sh': deployFile('renew-certificate.sh') }
      : {
          'units/holdfast-certificate.service': deployFile('holdfast-certificate.service'),
          'units/holdfast-certificate-check.service': deployFile('holdfast-certificate-check.service'),
          'units/holdfast-certificate.timer': deployFile('holdfast-certificate.timer'),
        };
  return {
    'etc/tls.csr': request,
    'etc/acme.env': settings.join(''),
    ...(authority && { 'etc/acme-certificates.pem': authority }),
    'etc/certificate-is-due.sh': deployFile('certificate-is-due.sh'),
    ...schedule,
  };
}
