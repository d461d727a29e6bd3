/** Tells the nodes of a saved snapshot or a passed drill, for `doctor` and the alerts. */
import type { SnapshotRequest } from '#node/fleet-snapshots';
import type { SnapshotNode } from './client.ts';

/** Sends a report to all nodes, and returns the cause at each node that did not accept it. */
export async function reportToNodes<Op extends 'report' | 'reportJob'>(
  nodes: readonly SnapshotNode[],
  op: Op,
  report: SnapshotRequest<Op>,
): Promise<string[]> {
  const results = await Promise.allSettled(nodes.map((node) => node.call(op, report)));
  return results.flatMap((result) => (result.status === 'rejected' ? (result.reason as Error).message : []));
}
