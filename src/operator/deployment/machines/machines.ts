/** Lists the machines that get a generated folder with an installer, with the paths of their installed files. */
import { relative } from 'node:path';
import * as v from '#protocol/schema';
import { shortFleetId } from '../../fleet-snapshots/job/config.ts';
import { filesOf } from '../ceremonies/token-files.ts';
import type { Deployment, Site } from '../deployment.ts';
import { remoteFolder, sshDestination } from '../file/machines.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { publisherOf } from '../fleet-lineage/links.ts';
import { type Files, HOSTS, LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../layout.ts';

export const machineSchema = v.object({
  /** The name of a site, or the same as `kind`. */
  name: v.string(),
  kind: v.picklist(['node', SNAPSHOT_JOB, PUBLISHER, LOG_HOST]),
  isCompose: v.boolean(),
  /** The person who has root on the machine. */
  admin: v.string(),
  ssh: v.optional(sshDestination),
  /** The generated folder, relative to the deployment's or the admin's folder. */
  folder: v.string(),
  /** The path on the machine to which the generated folder is copied. */
  remoteFolder,
  /** The folder on the machine in which deploy/install-revision.sh records the installed revision. */
  record: v.string(),
  /**
   * The link on the machine to the release that it runs (deploy/install-release.sh). Containers have none, and
   * neither have the admins' folders of release 0.9, whose installers take only the whole archive.
   */
  releaseLink: v.optional(v.string()),
  /** The main configuration file: its path in the folder, and on the machine. */
  config: v.object({ generated: v.string(), installed: v.string() }),
  /** A node's active token. `isInFiles` is false if the token is entirely inside an HSM. */
  token: v.optional(v.object({ name: v.string(), replaced: v.int(0), isInFiles: v.boolean() })),
});
export type Machine = v.Output<typeof machineSchema>;

const hostOfUrl = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, '');

/** Fills in the defaults for the keys under `machines`. */
export function loginOf(
  { machines, people }: Deployment,
  name: string,
  url?: string,
): Pick<Machine, 'name' | 'admin' | 'ssh' | 'remoteFolder'> {
  const { admin, ssh, folder } = machines[name] ?? {};
  // The machine that takes snapshots is also the publisher, unless the deployment file names another.
  const shared = name === PUBLISHER && ssh === undefined ? machines[SNAPSHOT_JOB] : undefined;
  return {
    name,
    admin: admin ?? shared?.admin ?? people.operator.name,
    ssh: ssh ?? shared?.ssh ?? (url && hostOfUrl(url)),
    remoteFolder: folder ?? `/root/${name}`,
  };
}

const configIn = (etc: string, name: string): Machine['config'] => ({
  generated: `etc/${name}`,
  installed: `${etc}/${name}`,
});

function nodeMachine({ deployment, ceremonies }: Folder, { name, url }: Site): Machine {
  const login = loginOf(deployment, name, url);
  const isCompose = deployment.runtime === 'compose';
  const record = isCompose ? `${login.remoteFolder}/etc` : '/etc/holdfast';
  const { active, replaced } = ceremonies.tokensOf(name);
  const location = ceremonies.locationOf(active);
  return {
    ...login,
    kind: 'node',
    isCompose,
    folder: `${HOSTS}/${name}`,
    record,
    releaseLink: isCompose ? undefined : '/opt/holdfast/current',
    config: configIn(record, 'node.json'),
    token: { name: active, replaced, isInFiles: 'softhsm' in location || filesOf(location) !== undefined },
  };
}

function snapshotMachine({ deployment, ceremonies }: Folder): Machine {
  const fleet = shortFleetId(ceremonies.fleetId);
  const named = loginOf(deployment, SNAPSHOT_JOB);
  // Give a successor fleet's job its own folder, because it may run on the same machine as the old fleet's job.
  const needsOwnFolder =
    deployment.succeeds !== undefined && deployment.machines[SNAPSHOT_JOB]?.folder === undefined;
  const login = needsOwnFolder ? { ...named, remoteFolder: `${named.remoteFolder}-${fleet}` } : named;
  const isCompose = deployment.runtime === 'compose';
  const record = isCompose ? `${login.remoteFolder}/etc` : `/etc/holdfast-snapshot/${fleet}`;
  const config = configIn(record, 'snapshots.json');
  const releaseLink = isCompose ? undefined : `/opt/holdfast-snapshot/${fleet}`;
  return { ...login, kind: SNAPSHOT_JOB, isCompose, folder: SNAPSHOT_JOB, record, releaseLink, config };
}

function publisherMachine(deployment: Deployment): Machine {
  const record = '/var/lib/holdfast-publisher';
  return {
    ...loginOf(deployment, PUBLISHER),
    kind: PUBLISHER,
    isCompose: false,
    folder: relative(deployment.folder, publisherOf(deployment).at(PUBLISHER)),
    record,
    releaseLink: '/opt/holdfast-publisher/current',
    config: configIn(`${record}/etc`, 'operator.json'),
  };
}

function logMachine(deployment: Deployment): Machine {
  const record = '/var/lib/holdfast-log/etc';
  const login = loginOf(deployment, LOG_HOST, deployment.logged?.log?.url);
  const config = configIn(record, 'witness.json');
  const releaseLink = '/opt/holdfast-log/current';
  return { ...login, kind: LOG_HOST, isCompose: false, folder: LOG_HOST, record, releaseLink, config };
}

/** Lists the machines for which `files` has an installer. Appliances and pods have none. */
export function machinesOf(folder: Folder, files: Files): Machine[] {
  const { deployment } = folder;
  const all = [
    logMachine(deployment),
    ...deployment.sites.map((site) => nodeMachine(folder, site)),
    snapshotMachine(folder),
    publisherMachine(deployment),
  ];
  return all.filter((machine) => `${machine.folder}/install-revision.sh` in files);
}
