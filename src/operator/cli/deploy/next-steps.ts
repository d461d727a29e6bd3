/** Prints what was generated, and the operator's next steps. */

import { print } from '#platform/output';
import { propertiesOf } from '#protocol/base';
import { rootKeyId, standbyWitnessOf } from '#protocol/publishing';
import { parseRoot } from '#protocol/trust';
import { readRequest, requestDigest } from '#transparency/witness';
import { dueCeremonies } from '../../deployment/ceremonies/due-ceremonies.ts';
import type { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import { oldCopySteps } from '../../deployment/custodians/old-copies.ts';
import type { Deployment, Site } from '../../deployment/deployment.ts';
import { fileOption } from '../../deployment/file/read.ts';
import { readFleetLineage, takesUsers } from '../../deployment/fleet-lineage/lineage.ts';
import { isPublished } from '../../deployment/fleet-lineage/links.ts';
import {
  APPROVE,
  CLIENTS,
  LOG_HOST,
  OPERATOR,
  PUBLISHER,
  REQUEST_FILE,
  SHEETS,
  SNAPSHOT_JOB,
  SNAPSHOT_SECRET,
  shownPath,
} from '../../deployment/layout.ts';
import { hasPublisher, proposalsOf, publishedMembers } from '../../deployment/logged/operator-files.ts';
import { readPartners } from '../../deployment/logged/partners.ts';
import { pendingRoot, signedRoots } from '../../deployment/logged/roots.ts';
import type { Plan } from '../../deployment/plan/plan.ts';
import { type Release, releaseKeyOf } from '../../deployment/release/release.ts';
import { spareStep } from '../../deployment/restore/next-steps.ts';
import { copySteps } from '../../deployment/snapshots/operator-backup.ts';
import { lacksSharedSecret } from '../../deployment/snapshots/secrets.ts';
import { applySteps, certificateSteps, hostSteps, nodeChanges } from './host-steps.ts';

/** Lists the steps that apply a plan, in their order. */
export function nextSteps(context: Context, plan: Plan): string[] {
  const { deployment, ceremonies, release } = context;
  const { own } = readFleetLineage(context);
  const shown = (path: string): string => shownPath(deployment, path);
  // Always show all steps for appliances, because they also receive the operator's own files, whose changes the
  // plan does not detect.
  const showsAll = plan.isFirst || deployment.runtime === 'appliance';
  const has = (part: Plan['parts'][number]): boolean => showsAll || plan.parts.includes(part);
  const isPending = pendingRoot(deployment, ceremonies) !== undefined;
  const members = publishedMembers(readFleetLineage(context));
  const isLogged = !isPending && takesUsers(own) && deployment.level === 'logged';
  const usesPublisher = isLogged && signedRoots(deployment).length > 0 && hasPublisher(members);
  const publishes = usesPublisher && (has('log') || !isPublished(deployment));
  const toLog = isLogged ? logSteps(context, has('log'), usesPublisher) : [];
  const publisher = publishes || (usesPublisher && has('publisher')) ? [PUBLISHER] : [];
  if (own.state === 'retired' && !isPending) {
    const steps = [...toLog, ...applySteps(context, publisher, publishes)];
    return steps.length > 0 ? steps : ['Nothing: this fleet is retired.'];
  }

  const preparation = [
    ...copySteps(context),
    ...dueCeremonies(context),
    ...oldCopySteps(context),
    ...plan.hosts.flatMap((host) => certificateSteps(deployment, host)),
    ...(isPending && !deployment.logged?.log ? signingSteps(context) : []),
    ...(plan.parts.includes('logHost') ? cosignerSteps(deployment) : []),
  ];
  // For appliances, `deploy up` does the remaining steps.
  if (isPending && deployment.runtime === 'appliance') return preparation;
  const hasNewJob = has('snapshotJob') && !lacksSharedSecret(deployment);
  const machines = [
    ...(plan.parts.includes('logHost') ? [LOG_HOST] : []),
    ...nodeChanges(deployment, plan, showsAll),
    ...publisher,
    ...(hasNewJob && deployment.runtime !== 'kubernetes' ? [SNAPSHOT_JOB] : []),
  ];
  const publishing = [...toLog, ...applySteps(context, machines, publishes)];
  const publishesFirst = plan.hasNewRelease && !showsAll && signedRoots(deployment).length > 0;
  return [
    ...preparation,
    ...(publishesFirst ? publishing : []),
    ...hostSteps(deployment, plan, showsAll),
    ...policySteps(context),
    ...(publishesFirst ? [] : publishing),
    ...deployment.sites.flatMap((site) => custodySteps(site, ceremonies)),
    ...snapshotSteps(deployment, release, hasNewJob),
    ...(has('clients') && takesUsers(own) ? [`Give users the folder ${shown(CLIENTS)}.`] : []),
    ...(has('sheets') ? [`Give each custodian their sheet from ${shown(SHEETS)}.`] : []),
    ...(takesUsers(own) ? [] : ['When all nodes are ready, run: holdfast deploy succeed']),
  ];
}

function logSteps(context: Context, hasChanged: boolean, usesPublisher: boolean): string[] {
  const { deployment, ceremonies, release } = context;
  if (signedRoots(deployment).length === 0)
    return ['The fleet is pinned until you run "holdfast deploy root".'];
  if (usesPublisher) return standbyWitnessSteps(deployment, ceremonies);
  const timer = `Install the timer, as root: sh ${shownPath(deployment, `${OPERATOR}/install.sh`)}`;
  return [
    ...standbyWitnessSteps(deployment, ceremonies),
    ...(proposalsOf(deployment, ceremonies, release).length > 0 ? [APPROVE] : []),
    ...(hasChanged || !isPublished(deployment) ? [publishStep(deployment)] : []),
    ...(isPublished(deployment) ? [] : [timer]),
  ];
}

function cosignerSteps(deployment: Deployment): string[] {
  if (!readPartners(deployment).cosigners.some(({ joins }) => joins)) return [];
  const file = shownPath(deployment, REQUEST_FILE);
  return [
    `Cosigners that run Holdfast, and have yet to join, need ${file} and its digest: ${requestDigest(readRequest(file))}`,
  ];
}

function policySteps({ deployment, ceremonies }: Context): string[] {
  const { policy } = ceremonies;
  return policy && policy.releaseKey !== (deployment.appliance?.releaseKey ?? releaseKeyOf(ceremonies))
    ? ['The hosts have sealed another release key. Run: holdfast appliance policy --key KEY']
    : [];
}

export function publishStep(deployment: Deployment): string {
  return `Run "holdfast operator publish${fileOption(deployment)}", with the cards for "publishing".`;
}

export function showNext(done: string, steps: readonly string[]): void {
  print(`\n${done} Next:\n${steps.map((step) => `  * ${step}`).join('\n')}`);
}

function snapshotSteps(deployment: Deployment, _release: Release, hasNewJob: boolean): string[] {
  if (lacksSharedSecret(deployment))
    return [
      `Daily snapshots need ${SNAPSHOT_SECRET}. Put it back, or have "holdfast deploy snapshot FILE" make one.`,
    ];
  if (!hasNewJob || deployment.runtime !== 'kubernetes') return [];
  return [
    `Bring ${shownPath(deployment, SNAPSHOT_JOB)} to a machine without a node, and once the nodes run: kubectl apply -k ${SNAPSHOT_JOB}`,
  ];
}

function signingSteps({ deployment }: Context): string[] {
  const isUnattended = deployment.sites.every(({ custody }) => custody === 'tpm');
  const afterJoin =
    isUnattended && !isPublished(deployment) ? 'holdfast deploy up --key KEY' : 'holdfast deploy generate';
  const file = shownPath(deployment, REQUEST_FILE);
  const request = readRequest(file);
  const partners = standbyWitnessOf(parseRoot(request.root)) ? 'the witness, its standby' : 'the witness';
  return [
    request.takeover
      ? `Send ${file} first to the cosigners, and then to the standby. Each runs "holdfast witness join request.json", and starts or restarts.`
      : `Send ${file} to ${partners} and the cosigners, who run "holdfast witness join request.json".`,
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

/** Lists the remaining steps after a takeover, or for a new spare. */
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
