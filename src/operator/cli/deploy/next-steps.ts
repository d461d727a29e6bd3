/** Says what was generated, and what to do with it. */

import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { print } from '#platform/output';
import { propertiesOf } from '#protocol/base';
import { rootKeyId, standbyWitnessOf } from '#protocol/publishing';
import { parseRoot } from '#protocol/trust';
import { readRequest, requestDigest } from '#transparency/witness';
import type { CeremonyHistory } from '../../deployment/ceremony-history.ts';
import type { Deployment, Site } from '../../deployment/deployment.ts';
import { readFleetLineage, takesUsers } from '../../deployment/fleet-lineage/lineage.ts';
import { publisherOf, publishingCommands } from '../../deployment/fleet-lineage/links.ts';
import { formerCustodians } from '../../deployment/former-custodians.ts';
import {
  APPROVE,
  CEREMONIES,
  CLIENTS,
  HOSTS,
  OPERATOR,
  REQUEST_FILE,
  SHEETS,
  SNAPSHOT_JOB,
} from '../../deployment/layout.ts';
import { proposalsOf } from '../../deployment/logged/operator-files.ts';
import { pendingRoot, signedRoots } from '../../deployment/logged/roots.ts';
import { type Release, releaseKeyOf } from '../../deployment/release.ts';
import { spareStep } from '../../deployment/restore/next-steps.ts';
import { hasSnapshotJob, missingSecretFiles, snapshotSecretsOf } from '../../deployment/snapshot-secrets.ts';

export function showGenerated(deployment: Deployment, ceremonies: CeremonyHistory, release: Release): void {
  const { at, sites, runtime, level } = deployment;
  const shown = (path: string): string => shownPath(deployment, path);
  const { own } = readFleetLineage({ deployment, ceremonies });
  const running = own.state === 'retired' ? [] : sites;
  const uncertified = running.filter(
    ({ name }) => !deployment.tls.acme && !existsSync(at(`${HOSTS}/${name}/tls.pem`)),
  );
  const install = runtime === 'kubernetes' ? 'kubectl apply -k NODE' : 'sh NODE/install.sh';
  const isPublished = existsSync(publisherOf(deployment).at(`${OPERATOR}/state/bundle.json`));
  const toPublish = [
    ...standbyWitnessSteps(deployment, ceremonies),
    ...(proposalsOf(deployment, ceremonies, release).length > 0 ? [APPROVE] : []),
    publishStep(deployment),
    ...(isPublished ? [] : [`Install the timer, as root: sh ${shown(`${OPERATOR}/install.sh`)}`]),
  ];
  const toLog =
    signedRoots(deployment).length > 0
      ? toPublish
      : ['The fleet is pinned until you run "holdfast deploy root".'];
  const steps = [
    `Keep copies of ${shown(CEREMONIES)} in two places. Without it, the cards open no token.`,
    ...uncertified.map(
      ({ name }) =>
        `Have ${shown(`${HOSTS}/${name}/tls.csr`)} certified, and put the chain beside it as tls.pem.`,
    ),
    runtime === 'appliance'
      ? `Give each custodian a copy of ${shown(HOSTS)}. For each node, run: holdfast appliance install NODE --key KEY`
      : `Bring each folder of ${shown(HOSTS)} to its host, and run there: ${install}`,
    ...(ceremonies.policy &&
    ceremonies.policy.releaseKey !== (deployment.appliance?.releaseKey ?? releaseKeyOf(ceremonies))
      ? ['The hosts have sealed another release key. Run: holdfast appliance policy --key KEY']
      : []),
    ...(level === 'logged' ? toLog : []),
    ...sites.flatMap((site) => custodySteps(site, ceremonies)),
    ...snapshotSteps(deployment, release),
    `Give users the folder ${shown(CLIENTS)}, and each custodian their sheet from ${shown(SHEETS)}.`,
  ];
  const isUnattended = sites.every(({ custody }) => custody === 'tpm');
  const afterJoin =
    isUnattended && !isPublished ? 'holdfast deploy up --key KEY' : 'holdfast deploy generate';
  const toSucceed = [
    ...steps.slice(0, 2 + uncertified.length),
    `Give each custodian their sheet from ${shown(SHEETS)}.`,
    ...snapshotSteps(deployment, release),
    'When all nodes are ready, run: holdfast deploy succeed',
  ];
  if (!takesUsers(own)) return showNext('The files are written.', toSucceed);
  if (own.state === 'retired' && !pendingRoot(deployment, ceremonies))
    return showNext(
      'The files are written.',
      level === 'logged' ? toLog : ['Nothing: this fleet is retired.'],
    );
  const next = pendingRoot(deployment, ceremonies)
    ? [...steps.slice(0, 1 + uncertified.length), ...signingSteps(shown(REQUEST_FILE), afterJoin)]
    : steps;
  showNext('The files are written.', [...formerCustodians(deployment, ceremonies), ...next]);
}

export const shownPath = ({ at }: Deployment, path: string): string => relative('.', at(path));

export function publishStep(deployment: Deployment): string {
  const { config, give } = publishingCommands(deployment, '.');
  return `Run "holdfast operator publish --config ${config}". If it waits, custodians run: ${give}`;
}

export function showNext(done: string, steps: readonly string[]): void {
  print(`\n${done} Next:\n${steps.map((step) => `  * ${step}`).join('\n')}`);
}

function snapshotSteps(deployment: Deployment, release: Release): string[] {
  if (!hasSnapshotJob(release)) return [];
  if (missingSecretFiles(deployment).length > 0)
    return [
      `Daily snapshots need ${snapshotSecretsOf(deployment)}. Put it back, or have "holdfast deploy snapshot FILE" make one.`,
    ];
  const install =
    deployment.runtime === 'kubernetes'
      ? `kubectl apply -k ${SNAPSHOT_JOB}`
      : `sh ${SNAPSHOT_JOB}/install.sh`;
  return [
    `Bring ${shownPath(deployment, SNAPSHOT_JOB)} to a machine without a node, and once the nodes run: ${install}`,
  ];
}

function signingSteps(file: string, afterJoin: string): string[] {
  const request = readRequest(file);
  const partners = standbyWitnessOf(parseRoot(request.root)) ? 'the witness, its standby' : 'the witness';
  return [
    request.takeover
      ? `Send ${file} first to the cosigners, and then to the standby. Each runs "holdfast witness join", and starts or restarts.`
      : `Send ${file} to ${partners} and the cosigners, who run "holdfast witness join".`,
    `Tell them its digest on another channel: ${requestDigest(request)}`,
    `When the ${request.takeover ? 'standby' : 'witness'} runs, get its signature: ${afterJoin}`,
  ];
}

function standbyWitnessSteps(deployment: Deployment, { policy }: CeremonyHistory): string[] {
  const root = signedRoots(deployment).at(-1);
  const standbyWitness = root && standbyWitnessOf(root);
  return root && policy && policy.standby !== (standbyWitness && rootKeyId(standbyWitness))
    ? [
        'The hosts have sealed another standby witness than the root names. Switch the spares on, and run: holdfast appliance policy --key KEY',
      ]
    : [];
}

/** What is left to do after a takeover, or for a new spare. */
function custodySteps(site: Site, ceremonies: CeremonyHistory): string[] {
  const { name } = site;
  const { spare, replaced } = ceremonies.tokensOf(name);
  const command = `holdfast deploy spare ${name}${spare ? ` --replace ${spare}` : ''}`;
  if (ceremonies.proposedSpareOf(site))
    return [`When the spare of ${name} has waited in the log, run again: ${command}`];
  const { withdrawal, spare: made } = ceremonies.all.at(-1)?.parameters ?? {};
  if (withdrawal && propertiesOf(made)['name'] === spare)
    return [
      `${spare} gets its shares once ${name} is installed. When "holdfast operator shares" calls it current, take a snapshot, and drill it.`,
    ];
  if (spare !== undefined || replaced === 0) return [];
  if (site.custody === 'cards') return [spareStep(name)];
  return [
    `If the old host of ${name} still works, have it destroy its keys: holdfast appliance retire ${ceremonies.nameOf(name, replaced - 1)} --key KEY`,
    `${name} has no spare. Name a new host in "spare.agent", and run: holdfast deploy spare ${name}`,
  ];
}
