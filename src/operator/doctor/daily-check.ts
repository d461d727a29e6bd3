/** The snapshot job's daily check of its fleet, which it reports to the operator (docs/operate/monitoring.md). */
import type { TlsEndpoint } from '../clients/node-pages.ts';
import { Report } from '../report.ts';
import { checkListedFleet, type ListedFleet } from './fleet.ts';
import { checkReleases } from './releases.ts';
import { checkWebhooks } from './webhooks.ts';

interface CheckedFleet extends ListedFleet {
  readonly endpoints: ReadonlyMap<string, TlsEndpoint>;
}

export interface Problems {
  /** The faults that exist now. */
  readonly faults: readonly string[];
  /** The maintenance tasks that are due. One can stay due for weeks. */
  readonly duties: readonly string[];
}

/**
 * Returns a line for each thing that somebody must attend to: errors, troubles of nodes, and duties that are due.
 * Warnings about the fleet's design are left out, because the check would never pass.
 */
export async function findProblems(fleet: CheckedFleet): Promise<Problems> {
  const { endpoints } = fleet;
  const report = new Report();
  await report.check('fleet', () => checkListedFleet(report, fleet));
  await report.check('releases', () => checkReleases(report, endpoints));
  await report.check('webhook', () => checkWebhooks(report, endpoints));
  const findings = report.findings
    .filter(({ level, subject }) => level === 'error' || (level === 'warning' && endpoints.has(subject)))
    .map(({ subject, message, next = '' }) => `${subject}: ${message}. ${next}`.trim());
  const duties = report.duties
    .filter(({ level }) => level !== 'ok')
    .map(({ what, due, command }) => `${what}${due ? `, due on ${due.slice(0, 10)}` : ''}. ${command}`);
  return { faults: findings, duties };
}
