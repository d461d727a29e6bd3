/** Sends an approved snapshot to the nodes, and waits until they vote. It may be interrupted and run again. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fail } from '#protocol/base';
import type { FleetSnapshot } from '#protocol/fleet-snapshots';
import type { SnapshotNode } from './client.ts';
import { scanSnapshot } from './file.ts';

const POLL_MS = 250;
/** How long to wait for the nodes to vote. They first replicate each other's changes. */
const VOTE_MS = 15 * 60_000;
const PAGES_PER_REPORT = 100;

/**
 * Restores a snapshot on the nodes.
 * @throws `not-allowed` without an approval; `timeout`; the errors of the file and of the nodes
 */
export async function restoreSnapshot(
  path: string,
  nodes: readonly SnapshotNode[],
  say: (line: string) => void,
): Promise<FleetSnapshot> {
  const scanned = await scanSnapshot(path);
  const { digest, parts, entryFleet } = scanned;
  const { quorum } = entryFleet.fleet;
  if (nodes.length < quorum) fail('no-quorum', `a restore needs ${quorum} running nodes`);
  const pending: SnapshotNode[] = [];
  for (const node of nodes) {
    const { snapshot, isPending } = await node.call('restoreState', {});
    if (snapshot !== digest)
      fail(
        'not-allowed',
        `${node.url}: its fleet entry approves no restore of this snapshot. Begin with "holdfast operator propose-restore SNAPSHOT --out restore.json --metrics URL... --secret-file SECRET"`,
      );
    if (isPending) pending.push(node);
  }

  const given = parts.map(({ key, signed }) => ({ key, signed }));
  await Promise.all(pending.map((node) => node.call('beginRestore', { parts: given })));
  const total = parts.reduce((sum, { pages }) => sum + pages, 0);
  let sent = 0;
  await scanSnapshot(path, async ({ part: { first }, index, page }) => {
    await Promise.all(pending.map((node) => node.call('restorePage', { first, index, page })));
    sent += 1;
    if (sent % PAGES_PER_REPORT === 0) say(`${sent} of ${total} pages`);
  });
  await Promise.all(pending.map((node) => node.call('endRestore', {})));

  say('The snapshot is imported. Waiting until the nodes vote.');
  const endMs = performance.now() + VOTE_MS;
  for (const node of nodes)
    while (!(await node.call('restoreState', {})).votes) {
      if (performance.now() > endMs)
        fail(
          'timeout',
          `${node.url} does not vote yet. Its /ready says what it waits for. Then run this again`,
        );
      await sleep(POLL_MS);
    }
  return scanned;
}
