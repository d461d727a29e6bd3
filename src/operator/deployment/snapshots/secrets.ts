/**
 * Manages the secrets with which the snapshot job, `doctor` and a restore authenticate to nodes
 * (docs/operate/restore.md).
 */
import { existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { readSecret, writeAtomically } from '#platform/system';
import { propertiesOf, systemRandom, toHex, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { secretFileIn } from '../../fleet-snapshots/client.ts';
import type { Deployment, Site } from '../deployment.ts';
import { SNAPSHOT_SECRET, SNAPSHOT_SECRETS } from '../layout.ts';

export const hasSecretPerNode = ({ snapshots }: Deployment): boolean => snapshots.secrets === 'per-node';

/**
 * Returns the name of the shared secret's file, or of the folder with each node's secret, beside the deployment
 * file.
 */
export const snapshotSecretsOf = (deployment: Deployment): string =>
  hasSecretPerNode(deployment) ? SNAPSHOT_SECRETS : SNAPSHOT_SECRET;

export const secretFileOf = (deployment: Deployment, { name }: Site): string =>
  deployment.at(hasSecretPerNode(deployment) ? secretFileIn(SNAPSHOT_SECRETS, name) : SNAPSHOT_SECRET);

export const missingSecretFiles = (deployment: Deployment): string[] =>
  deployment.sites.map((site) => secretFileOf(deployment, site)).filter((file) => !existsSync(file));

/**
 * Creates the missing snapshot secrets. A node's own secret is random, and not derived from the shared one, which
 * every node has seen.
 * @returns whether any secret is new
 */
export function makeSnapshotSecrets(deployment: Deployment): boolean {
  const missing = new Set(missingSecretFiles(deployment));
  for (const file of missing) {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeAtomically(file, `${toHex(systemRandom(32))}\n`);
  }
  return missing.size > 0;
}

/**
 * Whether the shared secret is missing. Generating files recreates a node's own secret, but not the shared one,
 * which an installed job may still use.
 */
export const lacksSharedSecret = (deployment: Deployment): boolean =>
  !hasSecretPerNode(deployment) && missingSecretFiles(deployment).length > 0;

/** Returns the deployment with the digest of this site's secret added to the node settings. */
export function withSnapshotSecret(deployment: Deployment, site: Site): Deployment {
  const file = secretFileOf(deployment, site);
  if (!existsSync(file)) return deployment;
  const digest = { snapshotSecretDigest: hash(utf8(readSecret(file, 'the snapshot secret'))) };
  // With a secret for each node, its digest overrides one in the deployment file, which would apply to all nodes.
  const node: Deployment['node'] = hasSecretPerNode(deployment)
    ? { ...deployment.node, ...digest }
    : { ...digest, ...deployment.node };
  node['public'] = { operatorRoutes: true, ...propertiesOf(node['public']) };
  return { ...deployment, node };
}
