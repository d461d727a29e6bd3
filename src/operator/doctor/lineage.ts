/** Says what is left to do while one fleet succeeds another. */
import { outdatedSites, runningSites } from '../deployment/lineage/count.ts';
import { type Lineage, shortId, takesUsers } from '../deployment/lineage/lineage.ts';
import { requireCompatible } from '../deployment/lineage/rules.ts';
import { requireNoRollback } from '../deployment/lineage/summary.ts';
import { isPinned } from '../deployment/snapshots.ts';
import type { Report } from '../report.ts';

export async function checkLineage(report: Report, lineage: Lineage): Promise<void> {
  const { all, own } = lineage;
  requireCompatible(lineage);
  requireNoRollback(own);
  if (all.length === 1 || own.history.nextNumber === 1) return;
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
  if (own.state === 'planned' || own.state === 'retired') return;
  const running = await runningSites(own);
  const next = isPinned(own.deployment) ? 'Install its folder of hosts.' : 'Run "holdfast operator publish".';
  for (const name of await outdatedSites(own))
    if (running.includes(name)) report.add('error', name, 'its fleet entry is outdated', next);
}
