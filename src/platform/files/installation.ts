/**
 * Reads the revision and status files that the installer writes beside a program's configuration
 * (deploy/install-revision.sh). `holdfast doctor` compares them with the deployment file. That finds mistakes, but
 * proves nothing about a hostile machine.
 */
import { createHash, createHmac } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DAY_MS } from '#protocol/base';
import * as v from '#protocol/schema';

export const INSTALLATION_PATH = '/installation';
/** The file that `holdfast deploy apply` touches every second while it may restart a node. */
export const INSTALLING_FILE = 'installing';
/** If `INSTALLING_FILE` is older than this, it is treated as left over from a power cut. */
const INSTALLING_MS = 60_000;

/** The machines that have no listening port, and so must send their installed revision to the nodes. */
export const REPORTING_MACHINES = ['snapshot-job', 'publisher'] as const;
export type ReportingMachine = (typeof REPORTING_MACHINES)[number];

export const installation = v.object({
  revision: v.text(64),
  /** The checksum of the configuration file, which shows an edit. */
  config: v.text(64),
});
export type Installation = v.Output<typeof installation>;

export const installationReports = v.record(
  v.string(),
  v.object({ ...installation.entries, atMs: v.int(0) }),
);

/** The last releases that a node has run, oldest first. */
export const releaseHistory = v.array(v.object({ measurement: v.text(64), sinceMs: v.int(0) }));
export type ReleaseHistory = v.Output<typeof releaseHistory>;

/** The response of a node or a log server at INSTALLATION_PATH. */
export const installationPage = v.object({
  installed: v.optional(installation),
  isInstalling: v.optional(v.boolean()),
  reports: v.optional(installationReports),
  releases: v.optional(releaseHistory),
});
export type InstallationPage = v.Output<typeof installationPage>;

/** The snapshot job and the publisher report daily. After this time, they have missed two reports. */
export const REPORT_AGE_MAX_MS = 2.5 * DAY_MS;

/** Returns the newest report that any of these nodes has of a machine. */
export function newestReport(
  pages: readonly InstallationPage[],
  machine: string,
): (Installation & { readonly atMs: number }) | undefined {
  return pages
    .flatMap(({ reports }) => reports?.[machine] ?? [])
    .toSorted((a, b) => a.atMs - b.atMs)
    .at(-1);
}

export const checksumOf = (content: string | Uint8Array): string =>
  createHash('sha256').update(content).digest('hex');

/** @returns undefined if no installer has finished there */
export function readInstallation(configFile: string): Installation | undefined {
  const file = join(dirname(configFile), 'revision');
  if (!existsSync(file)) return undefined;
  return { revision: readFileSync(file, 'utf8').trim(), config: checksumOf(readFileSync(configFile)) };
}

export function isInstalling(configFile: string): boolean {
  const touched = statSync(join(dirname(configFile), INSTALLING_FILE), { throwIfNoEntry: false });
  return touched !== undefined && Math.abs(Date.now() - touched.mtimeMs) < INSTALLING_MS;
}

/**
 * Derives the secret with which a machine reports to a node. It grants access to none of the node's other routes.
 */
export const reportSecret = (snapshotSecretDigest: string, machine: ReportingMachine): string =>
  createHmac('sha256', snapshotSecretDigest).update(`holdfast/installation/${machine}`).digest('hex');

/** Derives the secret with which admins read a node's state. It allows neither snapshots nor reports. */
export const viewSecret = (snapshotSecretDigest: string): string =>
  createHmac('sha256', snapshotSecretDigest).update('holdfast/view').digest('hex');
