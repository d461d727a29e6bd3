/** Finds the hosts that do not yet run with the token and the approval that a restore has planned for them. */
import { equalBytes, type Id } from '#protocol/base';
import { reachableListeners } from '../../clients/readiness.ts';
import type { SnapshotNode } from '../../fleet-snapshots/client.ts';
import type { Context } from '../ceremonies/later-ceremonies.ts';
import { nodeEntryOf } from '../fleet-lineage/entries.ts';
import { runningEntry } from '../hosts/site-state.ts';
import { hasChangedApproval, isPinned } from '../snapshots/snapshots.ts';
import { installStep } from './next-steps.ts';
import type { PlannedSite } from './plan.ts';

interface Hosts {
  /** The listeners of the sites that run as planned. */
  readonly nodes: SnapshotNode[];
  /** For each site that does not, the problem and the next step. */
  readonly obstacles: string[];
}

/** Compares each site with the restore's plan. Listeners may be tunnels, so each is matched to a site by its answer. */
export async function inspectHosts(
  { deployment, ceremonies }: Context,
  snapshot: Id,
  sites: readonly PlannedSite[],
  listeners: readonly SnapshotNode[],
): Promise<Hosts> {
  const { states, failures } = await askListeners(listeners);
  const whyNot = async ({ name, node, token, sealingKey }: PlannedSite): Promise<string | undefined> => {
    const state = states.find((state) => state.node === node);
    if (state === undefined) return 'does not answer at its metrics listener';
    if (!state.sealingKey || !equalBytes(state.sealingKey, sealingKey)) return `does not run on ${token}`;
    if (!isPinned(deployment)) return undefined;
    if (state.snapshot !== snapshot) return 'lacks the approval of this restore';
    // Nodes report only the snapshot's digest, so after a changed approval check their entry too. Nodes with
    // different approvals would wait for different peers.
    if (!hasChangedApproval(deployment)) return undefined;
    const isCurrent =
      (await runningEntry(deployment, name)) === nodeEntryOf({ deployment, ceremonies }).digest;
    return isCurrent ? undefined : 'does not show the latest approval at its public address';
  };

  const hosts: Hosts = { nodes: [], obstacles: [] };
  for (const site of sites) {
    const why = await whyNot(site);
    if (why !== undefined) hosts.obstacles.push(`${site.name} ${why}. ${installStep(deployment, site.name)}`);
    else hosts.nodes.push(...states.filter(({ node }) => node === site.node).map(({ listener }) => listener));
  }
  if (hosts.obstacles.length > 0) hosts.obstacles.push(...failures);
  return hosts;
}

export async function askListeners(listeners: readonly SnapshotNode[]) {
  const reachable = await reachableListeners(listeners.map(({ url }) => url));
  return askRestoreStates(listeners.filter(({ url }) => reachable.includes(url)));
}

export async function askRestoreStates(listeners: readonly SnapshotNode[]) {
  const answers = await Promise.allSettled(
    listeners.map(async (listener) => ({ listener, ...(await listener.call('restoreState', {})) })),
  );
  return {
    states: answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : [])),
    failures: answers.flatMap((answer) => (answer.status === 'rejected' ? `${answer.reason.message}.` : [])),
  };
}
