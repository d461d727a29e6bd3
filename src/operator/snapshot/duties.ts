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
    command: REMEDIES['snapshot-old'],
    otherwise: 'if most tokens die together, all later keys are gone',
  },
  drilledMs: { days: 180, command: REMEDIES['drill-old'], otherwise: 'a dead spare goes unnoticed' },
} as const;
type Kind = keyof typeof KINDS;

/** A node may have missed a report, so the newest time counts. Those of release 0.4 know none. */
export async function snapshotDuties(metrics: readonly string[]): Promise<Duty[]> {
  const client = new HttpClient({ timeoutMs: 10_000 });
  const answers = await Promise.allSettled(
    metrics.map(async (url) =>
      decodeText(siteAges, (await client.read(new URL('/snapshots', url).href)).body.toString(), url),
    ),
  );
  await client.close();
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
    ),
    ...names.map((name) => duty('drilledMs', `last drill of ${name}`, newest('drilledMs', name))),
  ];
}

/** Never an error, because the fleet works without. */
function duty(kind: Kind, what: string, atMs: number): Duty {
  const { days, ...advice } = KINDS[kind];
  if (atMs === 0) return { level: 'warning', what: `${what}: none`, ...advice };
  const dueMs = atMs + days * DAY_MS;
  return {
    level: dueMs > Date.now() ? 'ok' : 'warning',
    what: `${what}: ${isoSeconds(atMs)}`,
    due: new Date(dueMs).toISOString(),
    ...advice,
  };
}
