/** Reports to `doctor` the ages of the last snapshot and of each spare's last drill. */

import { jobReport, type SiteAges, siteAges } from '#node/fleet-snapshots';
import { decodeText } from '#protocol/api';
import { DAY_MS, isoSeconds, REMEDIES } from '#protocol/base';
import type * as v from '#protocol/schema';
import { type Endpoint, readPage } from '../clients/node-pages.ts';
import type { Duty } from '../report.ts';

/** After how many days a snapshot or a drill is due. deploy/alerts.yml has the same numbers. */
const KINDS = {
  snapshotMs: {
    days: 2,
    warnDays: 0,
    ifMissed: 'error',
    command: REMEDIES['snapshot-old'],
    otherwise: 'if most tokens die together, all later keys are gone',
  },
  drilledMs: {
    days: 180,
    warnDays: 30,
    ifMissed: 'warning',
    command: REMEDIES['drill-old'],
    otherwise: 'a dead spare goes unnoticed',
  },
} as const;
type Kind = keyof typeof KINDS;

/**
 * Lists when the next snapshot and drills are due.
 * @param runsSinceMs a time at which the fleet existed. The first snapshot's deadline is counted from it.
 */
export async function snapshotDuties(
  metrics: readonly Endpoint[],
  runsSinceMs = Date.now(),
): Promise<Duty[]> {
  const answers = await askAll(metrics, '/snapshots', siteAges);
  if (answers.length === 0) {
    const { command, otherwise } = KINDS.snapshotMs;
    return [{ level: 'warning', what: 'last snapshot: no node tells it', command, otherwise }];
  }
  const names = siteNames(answers);
  if (names.length === 0) return [];
  const newest = (kind: Kind, name: string): number => majorityTime(answers, name, (site) => site[kind]);
  return [
    duty(
      'snapshotMs',
      'last snapshot for all spares',
      Math.min(...names.map((name) => newest('snapshotMs', name))),
      runsSinceMs,
    ),
    ...names.map((name) =>
      duty('drilledMs', `last drill of ${name}`, newest('drilledMs', name), runsSinceMs),
    ),
    ...(await retentionDuties(metrics)),
  ];
}

/** Returns the sites whose current spare opens a complete snapshot that is not overdue, and began after `afterMs`. */
export async function sitesWithRecentSnapshot(
  endpoints: readonly Endpoint[],
  afterMs: number,
): Promise<string[]> {
  const sinceMs = Math.max(afterMs, Date.now() - KINDS.snapshotMs.days * DAY_MS);
  const answers = await askAll(endpoints, '/snapshots', siteAges);
  return siteNames(answers).filter(
    (name) => majorityTime(answers, name, (site) => (site.isPartial ? 0 : site.snapshotMs)) > sinceMs,
  );
}

/** Whether a spare has no snapshot, or only an overdue one. It is false if no node answers. */
export async function isSnapshotDue(endpoints: readonly Endpoint[]): Promise<boolean> {
  const sinceMs = Date.now() - KINDS.snapshotMs.days * DAY_MS;
  const answers = await askAll(endpoints, '/snapshots', siteAges);
  return siteNames(answers).some((name) => majorityTime(answers, name, (site) => site.snapshotMs) <= sinceMs);
}

const siteNames = (answers: readonly SiteAges[]): string[] =>
  [...new Set(answers.flat().map(({ name }) => name))].sort();

/**
 * Returns the latest time that a majority of the answers confirm, because one node may have missed a report, or may
 * lie.
 */
function majorityTime(
  answers: readonly SiteAges[],
  name: string,
  timeOf: (site: SiteAges[number]) => number,
): number {
  const sites = answers.map((answer) => answer.find((site) => site.name === name));
  const times = sites.map((site) => (site ? timeOf(site) : 0)).sort((a, b) => b - a);
  return times[Math.floor(times.length / 2)] ?? 0;
}

async function retentionDuties(endpoints: readonly Endpoint[]): Promise<Duty[]> {
  const reports = await askAll(endpoints, '/snapshot-job', jobReport);
  const overdue = Math.max(0, ...reports.map((report) => report.overdue));
  if (overdue === 0) return [];
  return [
    {
      level: 'warning',
      what: `snapshots past their retention: ${overdue}`,
      otherwise: 'they keep keys that people have deleted',
      command: REMEDIES['snapshot-overdue'],
    },
  ];
}

/** Fetches a page from all endpoints, and returns the answers that fit the schema. */
async function askAll<T>(endpoints: readonly Endpoint[], path: string, schema: v.Schema<T>): Promise<T[]> {
  const answers = await Promise.allSettled(
    endpoints.map(async (endpoint) => decodeText(schema, (await readPage(endpoint, path)).text, path)),
  );
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
}

function duty(kind: Kind, what: string, atMs: number, runsSinceMs: number): Duty {
  const { days, warnDays, ifMissed, ...advice } = KINDS[kind];
  const dueMs = (atMs || runsSinceMs) + days * DAY_MS;
  const isMissed = dueMs <= Date.now();
  if (atMs === 0) return { level: isMissed ? ifMissed : 'warning', what: `${what}: none`, ...advice };
  const ifInTime = dueMs - Date.now() < warnDays * DAY_MS ? 'warning' : 'ok';
  return {
    level: isMissed ? ifMissed : ifInTime,
    what: `${what}: ${isoSeconds(atMs)}`,
    due: new Date(dueMs).toISOString(),
    ...advice,
  };
}
