/** Reports what the newest root allows. */
import type { Root } from '#protocol/trust';
import { describeThreshold, lacksThreshold } from '#transparency/evidence';
import type { Report } from '../report.ts';

export function checkRootTerms(report: Pick<Report, 'add'>, root: Root): void {
  if (!lacksThreshold(root)) return report.add('ok', 'root', describeThreshold(root));
  const next = 'A new root demands a majority of them: run "holdfast deploy root --renew".';
  report.add('warning', 'root', describeThreshold(root), next);
}
