/** The snapshot job's daily check of its fleet, which it reports to the operator (docs/operate/monitoring.md). */
import { readJsonLine } from '#platform/system';
import { parseEntry } from '#protocol/fleet';
import type { Endpoint } from '../clients/node-pages.ts';
import { Report } from '../report.ts';
import { checkFleet } from './fleet.ts';

export interface CheckedFleet {
  readonly entryFile: string;
  /** The root.json of a logged fleet. Absent for a pinned fleet. */
  readonly rootFile: string | undefined;
  readonly caFile: string | undefined;
  /** The nodes' operator routes, by name. */
  readonly endpoints: ReadonlyMap<string, Endpoint>;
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
export async function findProblems({
  entryFile,
  rootFile,
  caFile,
  endpoints,
}: CheckedFleet): Promise<Problems> {
  const report = new Report();
  await report.check('fleet', () => {
    const entry = parseEntry(readJsonLine(entryFile, 'alerts.entryFile'));
    const urls = entry.fleets.flatMap(({ nodes }) => nodes.map(({ url }) => url));
    const pinned = rootFile === undefined ? { entryFile, caFile } : { rootFile, urls, caFile };
    return checkFleet(report, pinned, endpoints, undefined, entry);
  });
  const findings = report.findings
    .filter(({ level, subject }) => level === 'error' || (level === 'warning' && endpoints.has(subject)))
    .map(({ subject, message, next = '' }) => `${subject}: ${message}. ${next}`.trim());
  const duties = report.duties
    .filter(({ level }) => level !== 'ok')
    .map(({ what, due, command }) => `${what}${due ? `, due on ${due.slice(0, 10)}` : ''}. ${command}`);
  return { faults: findings, duties };
}
