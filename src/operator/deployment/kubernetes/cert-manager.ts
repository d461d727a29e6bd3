/**
 * Generates the resources with which cert-manager obtains and renews a node's certificate
 * (docs/operate/nodes.md).
 */
import { isIP } from 'node:net';
import { acmeAuthority } from '../certificates/acme.ts';
import type { Deployment } from '../deployment.ts';
import { type ContainerNode, yamlText } from '../hosts/containers.ts';
import { type Addition, podPatch } from './kustomize.ts';

const LETS_ENCRYPT = 'https://acme-v02.api.letsencrypt.org/directory';
/**
 * The Secret that cert-manager fills. It differs from `holdfast-tls`, which may still hold a certificate for the
 * token's key.
 */
const SECRET = 'holdfast-acme-tls';

export function certManager(deployment: Deployment, { site, hosts }: ContainerNode): Addition {
  if (deployment.tls.acme === undefined) return {};
  const { email, server = LETS_ENCRYPT } = deployment.tls.acme;
  const authority = acmeAuthority(deployment);
  const object = (kind: string, spec: object) => ({
    apiVersion: 'cert-manager.io/v1',
    kind,
    metadata: { name: 'holdfast' },
    spec,
  });
  const issuer = object('Issuer', {
    acme: {
      email,
      server,
      ...(authority && { caBundle: new TextEncoder().encode(authority).toBase64() }),
      privateKeySecretRef: { name: 'holdfast-acme-account' },
      solvers: [site.kubernetes.acmeSolver],
    },
  });
  const certificate = object('Certificate', {
    issuerRef: { name: 'holdfast' },
    secretName: SECRET,
    ...Object.groupBy(hosts, (host) => (isIP(host) ? 'ipAddresses' : 'dnsNames')),
    privateKey: { algorithm: 'ECDSA', size: 256, rotationPolicy: 'Always' },
    // Renew early: even a 45-day certificate is then renewed before the alert, which fires with 30 days left.
    renewBeforePercentage: 80,
  });
  const volumes = [{ name: 'tls', secret: { secretName: SECRET } }];
  return {
    resources: { 'cert-manager.yaml': yamlText('Generated for "tls.acme".', issuer, certificate) },
    patches: [podPatch('The certificate and key from cert-manager.', { spec: { volumes } })],
  };
}
