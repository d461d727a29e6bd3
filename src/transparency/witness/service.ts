/** The files that run a witness under systemd, and renew its certificate (docs/operate/witness.md). */
import { join } from 'node:path';
import { shellVariables } from '#platform/deployment';
import { readText } from '#platform/system';
import { fail } from '#protocol/base';

export interface Acme {
  readonly email: string;
  /** The URL of the ACME directory. By default Let's Encrypt's. */
  readonly server?: string | undefined;
  /** The CA certificate of a private ACME server, in PEM. */
  readonly authority?: string | undefined;
  /** The certificate signing request, in PEM. */
  readonly request: string;
}

/** Absolute paths on the witness's machine. */
export interface ServicePaths {
  readonly folder: string;
  readonly config: string;
  readonly certificate: string;
  /** The path of the `holdfast` executable. */
  readonly command: string;
}

const deployFile = (name: string): string => readText(join(import.meta.dirname, '../../../deploy', name));

/**
 * Adapts a node's ACME file for the witness. It uses other names, so that a node on the same machine keeps
 * its own files.
 */
const forWitness = (text: string): string =>
  text
    .replaceAll('/etc/holdfast/', '/etc/holdfast-witness/')
    .replace(/holdfast-(acme|certificate)/g, 'holdfast-witness-$1')
    .replaceAll('vault node', 'witness');

function acmeFiles({ email, server, authority, request }: Acme): Record<string, string> {
  const units = [
    'holdfast-certificate.service',
    'holdfast-certificate-check.service',
    'holdfast-certificate.timer',
  ];
  return {
    ...Object.fromEntries(units.map((name) => [forWitness(name), forWitness(deployFile(name))])),
    'certificate-is-due.sh': deployFile('certificate-is-due.sh'),
    'tls.csr': request,
    'acme.env': shellVariables({
      ACME_EMAIL: email,
      ...(server && { ACME_SERVER: server }),
      ...(authority && { LEGO_CA_CERTIFICATES: '/etc/holdfast-witness/acme-certificates.pem' }),
    }),
    ...(authority && { 'acme-certificates.pem': authority }),
  };
}

/** Generates the service's files. @throws `configuration` for a path that a systemd unit would misread */
export function serviceFiles(paths: ServicePaths, acme: Acme | undefined): Record<string, string> {
  const odd = Object.values(paths).find((path) => !/^(\/[\w.+@-]+)+$/.test(path));
  if (odd !== undefined)
    fail('configuration', `${odd}: a service's paths may have only letters, digits and ._+@-`);
  return {
    'install.sh': deployFile('witness/install-service.sh'),
    'service.env': shellVariables({ ...paths }),
    'holdfast-witness.service': deployFile('witness/holdfast-witness.service'),
    'alerts.yml': deployFile('witness/alerts.yml'),
    ...(acme && acmeFiles(acme)),
  };
}
