/** For `doctor`: the ages of the last snapshot and of each spare's last drill. */

import { siteAges } from '#node/snapshot';
import { HttpClient } from '#platform/http';
import { decodeText } from '#protocol/api';
import { isoSeconds, REMEDIES } from '#protocol/base';
import { DAY_MS, type Duty } from '../report.ts';

/** deploy/alerts.yml has the same days. */
const KINDS = {
  snapshotMs: {
    days: 2,
    ifMissed: 'error',
    command: REMEDIES['snapshot-old'],
    otherwise: 'if most tokens die together, all later keys are gone',
  },
  drilledMs: {
    days: 180,
    ifMissed: 'warning',
    command: REMEDIES['drill-old'],
    otherwise: 'a dead spare goes unnoticed',
  },
} as const;
type Kind = keyof typeof KINDS;

/**
 * A node may have missed a report, so the newest time counts. Those of release 0.4 know none.
 * @param runsSinceMs a time at which the fleet existed, from which the first snapshot is due
 */
export async function snapshotDuties(metrics: readonly string[], runsSinceMs = Date.now()): Promise<Duty[]> {
  const client = new HttpClient({ timeoutMs: 10_000 });
  const answers = await Promise.allSettled(
    metrics.map(async (url) =>
      decodeText(siteAges, (await client.read(new URL('/snapshots', url).href)).body.toString(), url),
    ),
  );
  await client.close();
  if (answers.every(({ status }) => status === 'rejected')) {
    const { command, otherwise } = KINDS.snapshotMs;
    return [{ level: 'warning', what: 'last snapshot: no node tells it', command, otherwise }];
  }
  const sites = answers.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  const names = [...new Set(sites.map(({ name }) => name))].sort();
  if (names.length === 0) return [];
  const newest = (kind: Kind, name: string): number =>
    Math.max(...sites.filter((one) => one.name === name).map((one) => one[kind]));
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
  ];
}

function duty(kind: Kind, what: string, atMs: number, runsSinceMs: number): Duty {
  const { days, ifMissed, ...advice } = KINDS[kind];
  const dueMs = (atMs || runsSinceMs) + days * DAY_MS;
  const isMissed = dueMs <= Date.now();
  if (atMs === 0) return { level: isMissed ? ifMissed : 'warning', what: `${what}: none`, ...advice };
  return {
    level: isMissed ? ifMissed : 'ok',
    what: `${what}: ${isoSeconds(atMs)}`,
    due: new Date(dueMs).toISOString(),
    ...advice,
  };
}
