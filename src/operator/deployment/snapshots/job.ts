/** Generates the folder for the machine that takes the daily snapshot (docs/operate/restore.md). */

import { basename, join } from 'node:path';
import { parseDocument } from 'yaml';
import { readText } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import { ENTRY_FILE } from '../../ceremony/steps/fleet-entry.ts';
import { ROOT_FILE } from '../../ceremony/steps/sign-root.ts';
import { type JobConfig, shortFleetId } from '../../fleet-snapshots/job/config.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import { addressedEntry } from '../certificates/addresses.ts';
import type { Deployment } from '../deployment.ts';
import { serviceIn } from '../file/values.ts';
import { cronJobFiles } from '../kubernetes/snapshot-job.ts';
import {
  type Files,
  LOGIN_CA,
  PROJECT,
  readAuthority,
  SNAPSHOT_JOB,
  SNAPSHOT_SECRET,
  within,
} from '../layout.ts';
import { signedRoots } from '../logged/roots.ts';
import { reportFile } from '../machines/reports.ts';
import { releaseFiles, sharedScripts } from '../release/program-files.ts';
import type { Release } from '../release/release.ts';
import { hasSecretPerNode, missingSecretFiles, secretFileOf } from './secrets.ts';

const ADDRESSED_ENTRY = 'addressed-entry.json';
const ALERTS_CA = 'alerts-ca.pem';

const source = (name: string): string => readText(join(PROJECT, 'deploy/snapshot-job', name));

/** Generates the job's files. New spares, replacements, readmissions and node certificates do not change them. */
export function snapshotJobFiles(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  release: Release,
): Files {
  const { runtime, snapshots } = deployment;
  if (missingSecretFiles(deployment).length > 0) return {};
  if (serviceIn(deployment.alerts)?.caFile !== undefined && release.version.startsWith('0.9.'))
    fail(
      'configuration',
      `alerts.caFile needs release 0.10 or later, and ${release.file} is ${release.version}`,
    );
  const etc = within('etc', configFiles(deployment, ceremonies));
  const id = shortFleetId(ceremonies.fleetId);
  if (runtime === 'kubernetes') return { ...etc, ...cronJobFiles(deployment, id, Object.keys(etc)) };
  const folder = snapshots.to.startsWith('s3:') ? '' : join(snapshots.to, id);
  const { files, measurement } = releaseFiles(deployment, release);
  return {
    ...etc,
    ...within('etc', reportFile(SNAPSHOT_JOB, [deployment])),
    ...sharedScripts(),
    // No escaping is needed, because the schema allows no quote in a folder's name.
    'install.env': `fleet='${id}'\nfolder='${folder}'\nmeasurement='${measurement}'\n`,
    ...(runtime === 'compose' ? composeFiles(deployment, id, folder) : { ...systemdFiles(), ...files }),
  };
}

function configFiles(deployment: Deployment, ceremonies: CeremonyHistory): Files {
  const { entry, fleetId } = ceremonies;
  const check = dailyCheck(deployment, ceremonies);
  const { at, sites, snapshots, tls, login } = deployment;
  const secretFiles = sites.map((site) => secretFileOf(deployment, site));
  const config: JobConfig = {
    to: snapshots.to,
    keepDays: snapshots.keepDays,
    entryFile: ENTRY_FILE,
    fleet: fleetId,
    urls: sites.map(({ url }) => url),
    secretFile: hasSecretPerNode(deployment) ? secretFiles.map((file) => basename(file)) : SNAPSHOT_SECRET,
    caFile: tls.caFile && 'ca.pem',
    loginCaFile: login.caFile && LOGIN_CA,
    alerts: check?.alerts,
  };
  return {
    'snapshots.json': jsonText(config),
    ...check?.files,
    [ENTRY_FILE]: `${entry.line}\n`,
    ...Object.fromEntries(secretFiles.map((file) => [basename(file), { copyOf: file }])),
    ...(tls.caFile && { 'ca.pem': readAuthority(at(tls.caFile), 'tls.caFile') }),
    ...(login.caFile && { [LOGIN_CA]: readAuthority(at(login.caFile), 'login.caFile') }),
  };
}

/**
 * Returns the settings and files with which the job checks the fleet, or undefined if there is no URL for alerts.
 */
function dailyCheck(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
): { alerts: JobConfig['alerts']; files: Files } | undefined {
  const { url, caFile } = serviceIn(deployment.alerts) ?? {};
  if (url === undefined) return undefined;
  const root = signedRoots(deployment).at(-1);
  const names = deployment.sites.map(({ name }) => name);
  return {
    alerts: {
      url,
      caFile: caFile && ALERTS_CA,
      names,
      rootFile: root && ROOT_FILE,
      entryFile: ADDRESSED_ENTRY,
    },
    files: {
      [ADDRESSED_ENTRY]: `${addressedEntry({ deployment, ceremonies }).line}\n`,
      ...(root && { [ROOT_FILE]: root.text }),
      ...(caFile && { [ALERTS_CA]: readAuthority(deployment.at(caFile), 'alerts.caFile') }),
    },
  };
}

function systemdFiles(): Files {
  const names = ['install.sh', 'holdfast-snapshot.service', 'holdfast-snapshot.timer'];
  return Object.fromEntries(names.map((name) => [name, source(name)]));
}

function composeFiles({ image }: Deployment, id: string, folder: string): Files {
  const compose = parseDocument(source('compose.yaml'));
  compose.set('name', `holdfast-snapshot-${id}`);
  compose.setIn(['services', 'job', 'image'], image);
  const mount = { type: 'bind', source: folder, target: folder, bind: { create_host_path: false } };
  if (folder !== '') compose.addIn(['services', 'job', 'volumes'], mount);
  return { 'compose.yaml': compose.toString(), 'install.sh': source('install-compose.sh') };
}
