/** Reports the newest root's cosigner threshold, and whether the operator runs the log. */
import type { Root } from '#protocol/trust';
import { describeThreshold, lacksThreshold, OPERATOR_RUNS_LOG } from '#transparency/evidence';
import type { Report } from '../report.ts';

export function checkRootTerms(report: Pick<Report, 'add'>, root: Root): void {
  if (root.operatorRunsLog) report.add('ok', 'root', OPERATOR_RUNS_LOG);
  if (!lacksThreshold(root)) return report.add('ok', 'root', describeThreshold(root));
  const next = 'A new root demands a majority of them: run "holdfast deploy root --renew".';
  report.add('warning', 'root', describeThreshold(root), next);
}
