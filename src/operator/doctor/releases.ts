/** Finds an upgrade that some admins have installed, and others have not. */
import type { ReleaseHistory } from '#platform/installation';
import { decodeText, readiness } from '#protocol/api';
import { DAY_MS } from '#protocol/base';
import { fetchInstallation } from '../clients/installation.ts';
import { readPage, type TlsEndpoint } from '../clients/node-pages.ts';
import type { Report } from '../report.ts';

/** Reports nodes that have run different releases for more than a day. Nodes that do not answer are left out. */
export async function checkReleases(
  report: Report,
  endpoints: ReadonlyMap<string, TlsEndpoint>,
): Promise<void> {
  const answers = await Promise.allSettled(
    [...endpoints].map(async ([name, endpoint]) => ({ name, history: await fetchHistory(endpoint) })),
  );
  const nodes = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  const histories = nodes.map(({ history }) => history);
  if (!haveDifferedSince(histories, Date.now() - DAY_MS)) return;

  const byRelease = Map.groupBy(nodes, ({ history }) => history.at(-1)?.measurement.slice(0, 12));
  const groups = [...byRelease].map(
    ([release, same]) => `${release} at ${same.map(({ name }) => name).join(', ')}`,
  );
  report.add(
    'error',
    'releases',
    `the nodes have run different releases for more than a day: ${groups.join('; ')}`,
    'Each admin runs "holdfast deploy apply" in their newest folder.',
  );
}

async function fetchHistory(endpoint: TlsEndpoint): Promise<ReleaseHistory> {
  const page = await fetchInstallation(endpoint.url, endpoint.ca);
  if (typeof page !== 'string' && page.releases !== undefined) return page.releases;
  // A node of release 0.9 keeps no history, and has run that release since before the upgrade began.
  const { measurement } = decodeText(readiness, (await readPage(endpoint, '/ready')).text, '/ready');
  return [{ measurement, sinceMs: 0 }];
}

/** Whether the nodes have never all run one release from `sinceMs` on. A node counts only from its first record. */
export function haveDifferedSince(histories: readonly ReleaseHistory[], sinceMs: number): boolean {
  const differAt = (atMs: number): boolean => {
    const running = histories.flatMap((history) => history.findLast((entry) => entry.sinceMs <= atMs) ?? []);
    return new Set(running.map(({ measurement }) => measurement)).size > 1;
  };
  const changesMs = histories.flat().map((entry) => entry.sinceMs);
  return [sinceMs, ...changesMs.filter((atMs) => atMs > sinceMs)].every(differAt);
}
