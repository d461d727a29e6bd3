/** Builds the record of generated files, with a separate digest for each process or party that reads them. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { normalize, relative } from 'node:path';
import { parse } from 'yaml';
import { hash } from '#protocol/statements';
import type { Deployment, Site } from '../deployment.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { publisherOf } from '../fleet-lineage/links.ts';
import { digestOf, settingsDigests } from '../hosts/restarts.ts';
import type { Patch } from '../kubernetes/kustomize.ts';
import {
  CLIENTS,
  type Files,
  HOSTS,
  inside,
  LOG_HOST,
  OPERATOR_CONFIG,
  PUBLISHER,
  SHEETS,
  SNAPSHOT_JOB,
} from '../layout.ts';
import { measurementsOf } from '../logged/operator-files.ts';
import { signedRoots } from '../logged/roots.ts';
import type { Release } from '../release/release.ts';
import { accountsOf } from './accounts.ts';
import { type GenerationRecord, type HostDigests, readRecord } from './record.ts';
import { settingsOf } from './settings.ts';

/**
 * Returns the content by which a file is compared. Archives and folders count as empty, because a release's digest
 * appears in other files, and a token's files are installed only once.
 */
function contentOf(path: string, content: Files[string]): string {
  if (typeof content === 'string') return content;
  return path.endsWith('.tar') || !statSync(content.copyOf).isFile()
    ? ''
    : hash(readFileSync(content.copyOf));
}

const digestOfFiles = (files: Files): string =>
  digestOf(Object.entries(files).map(([path, content]) => [path, contentOf(path, content)]));

/** For each runtime, the service definitions whose change restarts a process, besides the files of /etc/holdfast. */
const DEFINITIONS = {
  systemd: (files: Files) => ({
    core: [files['units/holdfast-core.service'], inside('units/holdfast-core.service.d', files)],
    server: files['units/holdfast-server.service'],
  }),
  compose: (files: Files) => parse(String(files['compose.yaml'])).services,
  kubernetes(files: Files) {
    const { namespace, images, patches } = parse(String(files['kustomization.yaml']));
    const ofPod = patches.filter(({ target }: Patch) => target.kind === 'StatefulSet');
    return { core: [namespace, images, ofPod, files['node.yaml']] };
  },
  appliance: (files: Files) => ({ core: digestOfFiles(files) }),
} satisfies Record<string, (files: Files) => { core: unknown; server?: unknown }>;

/**
 * Computes one digest for each effect that installing a host folder can have.
 * @param files the files of the site's folder
 */
function hostDigestsOf(
  { deployment: { runtime }, ceremonies }: Folder,
  site: Site,
  { measurement }: Release,
  files: Files,
): HostDigests {
  const { active } = ceremonies.tokensOf(site.name);
  const settings = settingsDigests(inside('etc', files));
  const { core, server }: { core: unknown; server?: unknown } = DEFINITIONS[runtime](files);
  return {
    unlock: digestOf([runtime, site.storePin, active, ceremonies.custodyOf(active).ceremony]),
    core: digestOf([measurement, settings.core, core]),
    server: digestOf([settings.server, server]),
    reload: digestOfFiles(files),
  };
}

/**
 * Whether a site's folder still has the settings that were generated last. It is true if there is no record to
 * compare them with.
 */
export function hasRecordedSettings(deployment: Deployment, site: string): boolean {
  const record = readRecord(deployment);
  if (record === undefined) return true;
  const folder = `${HOSTS}/${site}`;
  const paths = record.paths.filter(
    (path) => /\/(etc\/|units\/|compose\.yaml$)/.test(path) && existsSync(deployment.at(path)),
  );
  const files = inside(
    folder,
    Object.fromEntries(paths.map((path) => [path, readFileSync(deployment.at(path), 'utf8')])),
  );
  try {
    const { server }: { core: unknown; server?: unknown } = DEFINITIONS[deployment.runtime](files);
    return digestOf([settingsDigests(inside('etc', files)).server, server]) === record.hosts[site]?.server;
  } catch {
    // A file that no longer parses has been edited.
    return false;
  }
}

/**
 * Computes a digest of the inputs of the next log entry. A later fleet has its operator.json in the first fleet's
 * folder.
 */
function logDigest({ deployment }: Folder, files: Files): string {
  const [, config] = Object.entries(files).find(([path]) => path.endsWith(OPERATOR_CONFIG)) ?? [];
  return digestOf([config && JSON.parse(String(config)).fleets, signedRoots(deployment).length]);
}

const topFolderOf = (path: string): string => path.split('/')[0] ?? '';

/**
 * Builds the record of one generation.
 * @param sites the sites that are not retired
 */
export function recordOf(
  folder: Folder,
  sites: readonly Site[],
  release: Release,
  files: Files,
): GenerationRecord {
  const { deployment } = folder;
  const digestIn = (name: string): string => digestOfFiles(inside(name, files));
  const has = (name: string): boolean => Object.keys(inside(name, files)).length > 0;
  const publisher = relative(deployment.folder, publisherOf(deployment).at(PUBLISHER));
  return {
    settings: settingsOf(deployment, release),
    accounts: accountsOf(deployment),
    measurements: measurementsOf(deployment, release),
    hosts: Object.fromEntries(
      sites.map((site) => [
        site.name,
        hostDigestsOf(folder, site, release, inside(`${HOSTS}/${site.name}`, files)),
      ]),
    ),
    parts: {
      clients: digestIn(CLIENTS),
      snapshotJob: digestIn(SNAPSHOT_JOB),
      sheets: digestIn(SHEETS),
      log: logDigest(folder, files),
      ...(has(publisher) && { publisher: digestIn(publisher) }),
      ...(has(LOG_HOST) && { logHost: digestIn(LOG_HOST) }),
    },
    paths: Object.keys(files).filter((path) =>
      [HOSTS, CLIENTS, SNAPSHOT_JOB, LOG_HOST].includes(topFolderOf(path)),
    ),
  };
}

/**
 * Lists the files that are no longer generated. A top-level folder that gets no files at all is kept, because it
 * may have the last copy of a secret.
 */
export function stalePaths(before: GenerationRecord | undefined, { paths }: GenerationRecord): string[] {
  const folders = new Set(paths.map(topFolderOf));
  return (before?.paths ?? []).filter(
    (path) => !paths.includes(path) && folders.has(topFolderOf(normalize(path))),
  );
}
