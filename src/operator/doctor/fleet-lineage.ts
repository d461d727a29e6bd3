/** Says what is left to do while one fleet succeeds another. */

import { CeremonyHistory } from '../deployment/ceremonies/history.ts';
import type { Deployment } from '../deployment/deployment.ts';
import { outdatedSites, readySites, runningSites } from '../deployment/fleet-lineage/count.ts';
import { type Member, readFleetLineage, shortId, takesUsers } from '../deployment/fleet-lineage/lineage.ts';
import { readSuccessor } from '../deployment/fleet-lineage/links.ts';
import { requireCompatible } from '../deployment/fleet-lineage/rules.ts';
import { requireNoRollback } from '../deployment/fleet-lineage/summary.ts';
import { isPinned } from '../deployment/snapshots/snapshots.ts';
import type { Report } from '../report.ts';

/**
 * Reports the remaining steps of a succession.
 * @returns whether the usual checks apply. They query the fleets in the profile or, before a ceremony, the blank
 *   tokens.
 */
export async function checkFleetLineage(report: Report, deployment: Deployment): Promise<boolean> {
  if (deployment.succeeds === undefined && readSuccessor(deployment) === undefined) return true;
  const lineage = readFleetLineage({ deployment, ceremonies: new CeremonyHistory(deployment) });
  const { all, own } = lineage;
  requireCompatible(lineage);
  requireNoRollback(own);
  if (own.ceremonies.nextNumber === 1) return true;
  for (const member of all) {
    const subject = `fleet ${shortId(member)}`;
    if (!takesUsers(member))
      report.add(
        'warning',
        subject,
        'it takes no users yet',
        `Run "holdfast deploy succeed" in ${member.deployment.folder}.`,
      );
    else if (member.state === 'retiring')
      report.add('warning', subject, 'it is retiring', 'Count its keys with "holdfast deploy remaining".');
    else report.add('ok', subject, `it is ${member.state}`);
  }
  if (own.state === 'retired') return false;
  if (takesUsers(own)) await checkEntries(report, own);
  else await checkNewNodes(report, own);
  return takesUsers(own);
}

async function checkNewNodes(report: Report, own: Member): Promise<void> {
  const ready = await readySites(own);
  for (const { name } of own.deployment.sites)
    if (ready.includes(name)) report.add('ok', name, 'ready');
    else report.add('error', name, 'not ready', 'Run "holdfast doctor /etc/holdfast/node.json" on its host.');
}

async function checkEntries(report: Report, own: Member): Promise<void> {
  const running = await runningSites(own);
  const next = isPinned(own.deployment) ? 'Install its folder of hosts.' : 'Run "holdfast operator publish".';
  for (const name of await outdatedSites(own))
    if (running.includes(name)) report.add('error', name, 'its fleet entry is outdated', next);
}
