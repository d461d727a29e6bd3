/**
 * Generates the files of a logged deployment: the request to the witness and cosigners, and the folder `operator`.
 */

import { existsSync, globSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { IMAGE } from '#appliance/image';
import { moduleEnvironment } from '#hsm/config';
import { changesOf, IMAGE_SOURCES, imageEvidence, type Proposal } from '#protocol/attestation';
import { fail, type Id, jsonText, toId } from '#protocol/base';
import { makeRequest } from '#transparency/witness';
import { changedSuccessions } from '../../ceremony/plans/kind.ts';
import { TRANSCRIPT_FILE } from '../../ceremony/run/run.ts';
import { type OperatorConfig, VALID_DAYS_MAX } from '../../config.ts';
import type { Ceremony, CeremonyHistory } from '../ceremonies/history.ts';
import { type Deployment, LOGGED_ROLES } from '../deployment.ts';
import type { FleetLineage, Member } from '../fleet-lineage/lineage.ts';
import { summaryOf } from '../fleet-lineage/summary.ts';
import { tokenConfig } from '../hosts/configs.ts';
import {
  ATTESTATIONS,
  type Files,
  OPERATOR,
  OPERATOR_CONFIG,
  PROPOSALS_FILE,
  REQUEST_FILE,
  ROOTS,
  within,
} from '../layout.ts';
import type { Release } from '../release/release.ts';
import { CREDENTIAL, operatorTlsDigest } from './operator-secrets.ts';
import { loggedOf, readPartners } from './partners.ts';
import { timerFiles } from './refresh-timer.ts';
import { proposedRoots } from './roots.ts';
import { takeoverFor } from './takeover.ts';

type FleetConfig = OperatorConfig['fleets'][number];

/**
 * Generates the request, the proposals and the operator's support files, or none until the operator has signed a
 * root.
 */
export function loggedFiles(deployment: Deployment, ceremonies: CeremonyHistory, release: Release): Files {
  const [root] = deployment.level === 'logged' ? proposedRoots(ceremonies) : [];
  if (root === undefined) return {};
  const { witness, cosigners } = readPartners(deployment);
  const takeover = takeoverFor(deployment, root);
  // An outside witness must learn of all cosigners. With the operator's own log, only cosigners that run Holdfast read
  // the request.
  const told = cosigners.filter(({ joins }) => joins || deployment.logged?.log === undefined);
  const request = makeRequest(root, {
    client: operatorTlsDigest(deployment),
    cosigners: told.map(({ monitoringUrl: _, joins: __, ...cosigner }) => cosigner),
    ...(takeover && { takeover }),
  });
  const place = ceremonies.locationOf(LOGGED_ROLES.publishing[1]);
  return {
    ...(told.length > 0 && { [REQUEST_FILE]: jsonText(request) }),
    ...(ceremonies.tpmCustody.length > 0 && {
      [PROPOSALS_FILE]: jsonText(proposalsOf(deployment, ceremonies, release)),
    }),
    ...within(OPERATOR, {
      ...(witness.authority !== undefined && { 'witness-ca.pem': witness.authority }),
      ...('softhsm' in place && {
        'softhsm2.conf': `directories.tokendir = ${join(place.softhsm, 'tokens')}\n`,
      }),
      ...timerFiles(deployment, moduleEnvironment(deployment.folder, place)),
    }),
  };
}

/**
 * Builds one fleet's part of operator.json.
 * @param path formats an absolute path for that file; by default it stays absolute
 */
export function fleetConfig(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  measurements: readonly string[],
  path = (file: string): string => file,
): FleetConfig {
  const { tpmCustody, policy, records } = ceremonies;
  // During an upgrade, the first measurement is the new image, which waits in the log.
  const waiting =
    tpmCustody.length > 0 && new Set(measurements).size > 1 ? measurements.slice(0, 1).map(toId) : [];
  const transcriptOf = ({ folder }: Ceremony): string => path(join(folder, TRANSCRIPT_FILE));
  const transcripts = (what: 'entry' | 'custody'): string[] =>
    ceremonies.all.filter(({ verified }) => verified?.[what]).map(transcriptOf);
  const { attestationsUrl } = deployment.logged ?? {};
  const attestations = globSync('*/*', { cwd: deployment.at(ATTESTATIONS) }).sort();
  if (attestations.length > 0 && attestationsUrl === undefined)
    fail('configuration', `${deployment.file}: logged.attestationsUrl: say where ${ATTESTATIONS}/ is served`);
  return {
    transcript: transcripts('entry')[0] ?? '',
    successions: ceremonies.all
      .filter(({ verified }) => changedSuccessions(verified).length > 0)
      .map(transcriptOf),
    custody: transcripts('custody'),
    waiting,
    ...(policy && { policy, proposed: proposedChanges(deployment, ceremonies) }),
    ...(records.firmwares.length > 0 && { firmwares: records.firmwares }),
    ...(records.destroyed.length > 0 && { destroyed: records.destroyed }),
    ...(transcripts('entry').length > 1 && { hosts: transcripts('entry').at(-1) }),
    measurements: [...new Set(measurements)].map((measurement) => ({
      digest: toId(measurement),
      rebuild: deployment.runtime === 'appliance' ? 'holdfast appliance build' : 'npm run release',
    })),
    evidence: waiting.flatMap((image) => imageSources(deployment, image, path)),
    attestations: attestations.map((name) => ({
      format: name.split('/')[0] ?? '',
      url: [attestationsUrl?.replace(/\/$/, ''), ...name.split('/').map(encodeURIComponent)].join('/'),
      file: path(deployment.at(`${ATTESTATIONS}/${name}`)),
    })),
  };
}

function proposedChanges({ sites }: Deployment, ceremonies: CeremonyHistory): FleetConfig['proposed'] {
  const policy = ceremonies.records.nextPolicy;
  const spares = sites.flatMap((site) => ceremonies.proposedSpareOf(site)?.change ?? []);
  const firmwares = sites.flatMap(({ name }) => {
    const { active, spare = '' } = ceremonies.tokensOf(name);
    return [active, spare].flatMap((token) => ceremonies.records.nextFirmwareOf(token) ?? []);
  });
  return [...spares, ...firmwares, ...(policy ? [{ kind: 'policy', policy } as const] : [])];
}

/**
 * Lists the files from which anybody can rebuild a waiting image. Missing ones are skipped, and `publish` reports
 * them.
 */
function imageSources(
  deployment: Deployment,
  image: Id,
  path: (file: string) => string,
): FleetConfig['evidence'] {
  const { imagesUrl } = loggedOf(deployment);
  if (imagesUrl === undefined) return [];
  const folder = deployment.at(deployment.release);
  return [...IMAGE_SOURCES, IMAGE.add]
    .filter((name) => existsSync(join(folder, name)))
    .map((name) => ({
      about: imageEvidence(image, name),
      url: [imagesUrl.replace(/\/$/, ''), encodeURIComponent(basename(folder)), name].join('/'),
      file: path(join(folder, name)),
    }));
}

export const measurementsOf = (deployment: Deployment, { measurement }: Release): string[] => [
  measurement,
  ...(deployment.logged?.measurements ?? []),
];

/** Lists the changes that the witness must approve before it admits the next entry. */
export function proposalsOf(
  deployment: Deployment,
  ceremonies: CeremonyHistory,
  release: Release,
): Proposal[] {
  if (ceremonies.tpmCustody.length === 0) return [];
  const changes = changesOf(fleetConfig(deployment, ceremonies, measurementsOf(deployment, release)));
  return ceremonies.entry.fleets.flatMap(({ fleet }) =>
    changes.map((change) => ({ fleet: fleet.id, change })),
  );
}

/** Returns the fleets that the log lists. The first one's folder has the roots and the operator's keys. */
export const publishedMembers = ({ all }: FleetLineage): Member[] =>
  all.filter(({ deployment, state }) => deployment.level === 'logged' && state !== 'planned');

/**
 * Whether a folder for the publisher is generated. A deployment in TPM custody has none, because its commands need
 * the operator's state in the deployment's folder.
 */
export const hasPublisher = (members: readonly Member[]): boolean =>
  members.every(({ deployment }) => deployment.sites.every(({ custody }) => custody !== 'tpm'));

/** Generates operator.json with all fleets, by its absolute path, or nothing until the operator has signed a root. */
export function operatorConfigFile(lineage: FleetLineage): Files {
  const members = publishedMembers(lineage);
  const [first] = members;
  if (first === undefined || proposedRoots(first.ceremonies).length === 0) return {};
  const { at } = first.deployment;
  const path = (file: string): string => relative(at(OPERATOR), file);
  const config = { stateDir: 'state', rootsDir: path(at(ROOTS)), ...operatorConfig(first, members, path) };
  return { [at(OPERATOR_CONFIG)]: jsonText(config) };
}

function memberConfig(member: Member, path: (file: string) => string): FleetConfig {
  const { deployment, ceremonies, state } = member;
  const { measurements, urls } = summaryOf(member);
  return {
    ...fleetConfig(deployment, ceremonies, measurements, path),
    ...((state === 'retiring' || state === 'retired') && { state }),
    ...(Object.keys(urls).length > 0 && { urls }),
  };
}

/**
 * Builds all keys of operator.json except `stateDir` and `rootsDir`.
 * @param path formats the absolute path of a file that the configuration names
 */
export function operatorConfig(
  { deployment, ceremonies }: Member,
  members: readonly Member[],
  path: (file: string) => string,
): object {
  const newest = members.at(-1)?.deployment ?? deployment;
  const { url, log, authority } = readPartners(deployment).witness;
  const tokenOf = (name: string) =>
    tokenConfig(
      { name, token: ceremonies.locationOf(name) },
      ceremonies.custodyOf(name).ceremony,
      'desk/custodians',
    );
  const [entries, operator] = LOGGED_ROLES.publishing;
  return {
    token: { ...tokenOf(operator), pin: { credential: CREDENTIAL } },
    release: [tokenOf(entries)],
    tls: { certificateFile: 'tls.pem', keyFile: 'tls-key.pem' },
    witness: { url, operatorUrl: log.operatorUrl, authorityFile: authority && 'witness-ca.pem' },
    nodesAuthorityFile: newest.tls.caFile && path(newest.at(newest.tls.caFile)),
    ...(hasPublisher(members) && { sharedLog: true }),
    // Keep permitting the releases that nodes still run, unless all are appliances, whose upgrade command lists the
    // old image itself.
    ...(members.some(
      ({ deployment, state }) => deployment.runtime !== 'appliance' && state !== 'retired',
    ) && {
      keepRunningReleases: true,
    }),
    // Entries get the longest validity, so that custodians need to come only once a year.
    validDays: VALID_DAYS_MAX,
    fleets: members.map((member) => memberConfig(member, path)),
  };
}
