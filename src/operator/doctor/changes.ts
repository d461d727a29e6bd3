/** Reports settings in the deployment file that have changed since the files were last generated. */
import type { Folder } from '../deployment/fleet-lineage/lineage.ts';
import { hiddenAccounts } from '../deployment/plan/accounts.ts';
import { readRecord } from '../deployment/plan/record.ts';
import { changesBetween, settingsOf } from '../deployment/plan/settings.ts';
import type { Release } from '../deployment/release/release.ts';
import type { Report } from '../report.ts';

export function checkChanges(report: Report, folder: Folder, release: Release | undefined): void {
  const { deployment } = folder;
  const hidden = hiddenAccounts(folder);
  if (hidden !== undefined) return report.add('error', 'changes', hidden, 'change the file back');
  const before = readRecord(deployment);
  if (before === undefined || release === undefined) return;
  const changes = changesBetween(before.settings, settingsOf(deployment, release), deployment.runtime);
  const keys = changes.flatMap(({ key, effects }) => (effects.includes('nothing') ? [] : key));
  if (keys.length > 0)
    report.add(
      'error',
      'changes',
      `not in the generated files: ${keys.join(', ')}`,
      'holdfast deploy generate --dry-run',
    );
}
