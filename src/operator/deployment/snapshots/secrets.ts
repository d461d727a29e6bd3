/** The secrets that the snapshot job, `doctor` and a restore show to the nodes (docs/operate/restore.md). */
import { existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { readSecret, writeAtomically } from '#platform/system';
import { fail, propertiesOf, systemRandom, toHex, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { secretFileIn } from '../../fleet-snapshots/client.ts';
import type { Deployment, Site } from '../deployment.ts';
import { SNAPSHOT_SECRET, SNAPSHOT_SECRETS } from '../layout.ts';
import type { Release } from '../release/release.ts';

/** Earlier nodes refuse a configuration with the digest. */
export const hasSnapshots = ({ version }: Release): boolean => !/^0\.[1-4]\./.test(version);

/** Earlier nodes refuse `public.operatorRoutes`, and their release lacks the job's command. */
export const hasSnapshotJob = ({ version }: Release): boolean => !/^0\.[1-5]\./.test(version);

/** The job of earlier releases shows one secret to all nodes. */
export const takesSecretPerNode = ({ version }: Release): boolean => !/^0\.[1-6]\./.test(version);

export const hasSecretPerNode = ({ snapshots }: Deployment): boolean => snapshots.secrets === 'per-node';

/** The file or the folder, beside the deployment file. */
export const snapshotSecretsOf = (deployment: Deployment): string =>
  hasSecretPerNode(deployment) ? SNAPSHOT_SECRETS : SNAPSHOT_SECRET;

export const secretFileOf = (deployment: Deployment, { name }: Site): string =>
  deployment.at(hasSecretPerNode(deployment) ? secretFileIn(SNAPSHOT_SECRETS, name) : SNAPSHOT_SECRET);

export const missingSecretFiles = (deployment: Deployment): string[] =>
  deployment.sites.map((site) => secretFileOf(deployment, site)).filter((file) => !existsSync(file));

/** @throws `configuration` */
export function requireReleaseForSecrets(deployment: Deployment, release: Release): void {
  if (hasSecretPerNode(deployment) && hasSnapshotJob(release) && !takesSecretPerNode(release))
    fail('configuration', `snapshots.secrets: "per-node" needs release 0.7, not ${release.version}`);
}

/**
 * A node's own secret is not derived from the shared one, which every node has seen.
 * @returns whether any is new
 */
export function makeSnapshotSecrets(deployment: Deployment, release: Release): boolean {
  requireReleaseForSecrets(deployment, release);
  const missing = new Set(hasSnapshots(release) ? missingSecretFiles(deployment) : []);
  for (const file of missing) {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeAtomically(file, `${toHex(systemRandom(32))}\n`);
  }
  return missing.size > 0;
}

/** Writing the files makes a missing secret of one node, but not the shared one, which an installed job may still have. */
export const lacksSharedSecret = (deployment: Deployment, release: Release): boolean =>
  hasSnapshotJob(release) && !hasSecretPerNode(deployment) && missingSecretFiles(deployment).length > 0;

/** The deployment, with the digest of this site's secret among the nodes' settings. */
export function withSnapshotSecret(deployment: Deployment, site: Site, release: Release): Deployment {
  const file = secretFileOf(deployment, site);
  if (!hasSnapshots(release) || !existsSync(file)) return deployment;
  const digest = { snapshotSecretDigest: hash(utf8(readSecret(file, 'the snapshot secret'))) };
  // A digest for all nodes in the deployment file would undo a secret for each.
  const node: Deployment['node'] = hasSecretPerNode(deployment)
    ? { ...deployment.node, ...digest }
    : { ...digest, ...deployment.node };
  if (hasSnapshotJob(release)) node['public'] = { operatorRoutes: true, ...propertiesOf(node['public']) };
  return { ...deployment, node };
}
