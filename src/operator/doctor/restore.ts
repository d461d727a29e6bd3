/** Names the next step of a restore, from the deployment's files and the nodes' answers (docs/operate/restore.md). */
import { existsSync } from 'node:fs';
import { readText } from '#platform/system';
import { REMEDIES } from '#protocol/base';
import { weakQuorum } from '#protocol/votes';
import { TAKE_OVER } from '../ceremony/plans/take-over.ts';
import { ENTRY_FILE } from '../ceremony/steps/fleet-entry.ts';
import type { CeremonyHistory } from '../deployment/ceremonies/history.ts';
import { requestOf } from '../deployment/certificates/requests.ts';
import type { Deployment } from '../deployment/deployment.ts';
import { nodeEntryOf } from '../deployment/fleet-lineage/entries.ts';
import { runningEntry } from '../deployment/hosts/site-state.ts';
import { HOSTS } from '../deployment/layout.ts';
import {
  endReadmissionStep,
  installStep,
  SEND_TO_WITNESS,
  spareStep,
} from '../deployment/restore/next-steps.ts';
import { type RestoreProgress, unfinishedRestore } from '../deployment/restore/progress.ts';
import { isPinned, pinnedEntryOf } from '../deployment/snapshots/snapshots.ts';
import { isRecentSuccessor } from '../deployment/spares/replacement-guard.ts';
import type { Report } from '../report.ts';
import { checkReadmission, type FleetState } from './fleet.ts';
import { hasTrouble, isDown, isQuarantined, type NamedState, RESTORE } from './lost-quorum.ts';

interface Examined extends FleetState {
  readonly deployment: Deployment;
  readonly ceremonies: CeremonyHistory;
}

export async function checkRestore(report: Report, examined: Examined): Promise<void> {
  const { unfinished } = examined.ceremonies;
  const progress = unfinishedRestore(examined.deployment);
  if (progress === undefined) adviseReadmission(report, examined);
  if (unfinished?.plan === TAKE_OVER) {
    const next =
      'Run the command that began the ceremony again. If one of its spares is dead, remove that folder, and go on without that site.';
    report.add('warning', 'ceremony', `the takeover in ${unfinished.folder} is unfinished`, next);
    report.advise('quorum', next);
  } else if (progress !== undefined) await adviseUnfinished(report, examined, progress);
  else if (examined.nodes.some(({ ready }) => ready)) adviseAfterwards(report, examined);
  else adviseSuccessors(report, examined);
}

async function adviseUnfinished(
  report: Report,
  examined: Examined,
  progress: RestoreProgress,
): Promise<void> {
  const { deployment, ceremonies, listed, nodes } = examined;
  const { command, sites, snapshot, state } = progress;
  const message = `the restore of the snapshot ${snapshot.slice(0, 12)} is unfinished`;
  if (nodes.some(({ ready }) => ready)) {
    const ifNeedless = state === 'planned' ? ' But if the old tokens have come back, add --abandon.' : '';
    return report.add(
      'warning',
      'restore',
      `${message}, and nodes are ready.${ifNeedless}`,
      `Run: ${command}`,
    );
  }

  const written = sites.filter((site) => isWritten(examined, site, snapshot)).map(({ name }) => name);
  const steps: string[] = [];
  for (const node of nodes) {
    const step = written.includes(node.name) ? await hostStep(examined, node) : undefined;
    if (step !== undefined) steps.push(step);
    const otherwise = sites.some(({ name }) => name === node.name)
      ? 'It waits for the restore. Do not readmit it.'
      : 'Leave it down until the restore has ended.';
    report.advise(node.name, step ?? otherwise);
  }
  const due = sites
    .filter(({ name, token }) => ceremonies.tokensOf(name).spare === token)
    .map(({ name }) => name);
  if (due.length > 0)
    steps.push(`The ceremony is still due for ${due.join(', ')}: add --site to hold it for one.`);
  else if (!isPinned(deployment) && listed.restored?.snapshot !== snapshot)
    steps.push(`Unless it has approved: ${SEND_TO_WITNESS}`);
  for (const subject of ['quorum', 'fleet keys', 'spares']) report.advise(subject, 'Finish the restore.');
  report.add(
    'warning',
    'restore',
    message,
    [...steps, `${steps.length > 0 ? 'Then run' : 'Run'}: ${command}`].join(' '),
  );
}

/**
 * Whether the site has had its takeover ceremony, and its folder was generated after that and after the latest
 * approval.
 */
function isWritten(
  { deployment, ceremonies }: Examined,
  { name, token }: RestoreProgress['sites'][number],
  snapshot: string,
): boolean {
  const has = (path: string, text: string | undefined): boolean => {
    const file = deployment.at(`${HOSTS}/${name}/${path}`);
    return text !== undefined && existsSync(file) && readText(file).includes(text);
  };
  if (ceremonies.tokensOf(name).active !== token) return false;
  if (!has('tls.csr', requestOf({ deployment, ceremonies }, name))) return false;
  if (!isPinned(deployment)) return true;
  const { fleets } = pinnedEntryOf(deployment, ceremonies);
  const { line } = nodeEntryOf({ deployment, ceremonies });
  return fleets[0]?.restored?.snapshot === snapshot && has(`etc/${ENTRY_FILE}`, line);
}

async function hostStep({ deployment, ceremonies }: Examined, node: NamedState): Promise<string | undefined> {
  if (hasTrouble(node, 'waits-for-custodians')) return `${node.name}: ${REMEDIES['waits-for-custodians']}`;
  if (isDown(node)) return installStep(deployment, node.name);
  if (!isPinned(deployment)) return undefined;
  const isCurrent =
    (await runningEntry(deployment, node.name)) === nodeEntryOf({ deployment, ceremonies }).digest;
  return isCurrent ? undefined : installStep(deployment, node.name);
}

/**
 * Gives advice for successors that lack a quorum. After `deploy replace` at too many sites, a readmission would put
 * the fleet into service without its accounts.
 */
function adviseSuccessors(report: Report, { deployment, ceremonies, listed, nodes }: Examined): void {
  const voters = nodes.filter((node) => !isDown(node) && !isQuarantined(node));
  if (voters.length >= weakQuorum(listed.fleet)) return;
  for (const { name } of nodes.filter(isQuarantined))
    if (isRecentSuccessor({ deployment, ceremonies }, name))
      report.advise(
        name,
        `Too few nodes vote to resynchronise this successor. Start the nodes that are down. If most tokens are lost, run ${RESTORE}. Readmit it only if it has voted before.`,
      );
}

/**
 * Shows an active readmission, and how to end it. In a pinned fleet, only the nodes' entry lists it, not the
 * clients'.
 */
function adviseReadmission(report: Report, { deployment, ceremonies, listed }: Examined): void {
  const [own = listed] = isPinned(deployment) ? pinnedEntryOf(deployment, ceremonies).fleets : [];
  checkReadmission(report, own);
  report.advise('readmission', `Wait until all sites vote again. ${endReadmissionStep(deployment)}`);
}

function adviseAfterwards(report: Report, { deployment, ceremonies, nodes }: Examined): void {
  for (const { name } of nodes.filter(({ ready }) => ready)) {
    const { spare, replaced } = ceremonies.tokensOf(name);
    const isProposed = deployment.sites.some(
      (site) => site.name === name && ceremonies.proposedSpareOf(site),
    );
    if (replaced > 0 && spare === undefined && !isProposed)
      report.add('warning', `spare of ${name}`, 'it has had none since its takeover', spareStep(name));
    else if (spare !== undefined && isRecentSuccessor({ deployment, ceremonies }, name))
      report.add(
        'warning',
        'snapshot',
        'this folder knows of none for the new spares',
        'Run "holdfast deploy snapshot today.snapshot" once, even if the daily job runs.',
      );
  }
}
