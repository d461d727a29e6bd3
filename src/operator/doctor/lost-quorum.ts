/** Gives advice for nodes that cannot start, because too few other nodes vote. It needs no deployment file. */
import type { NodeState } from '#protocol/api';
import { REMEDIES, troubleName } from '#protocol/base';
import type { EntryFleet } from '#protocol/fleet';
import { weakQuorum } from '#protocol/votes';
import type { Report } from '../report.ts';

export type NamedState = NodeState & { readonly name: string };

export const RESTORE = '"holdfast deploy restore SNAPSHOT --dead NODE..."';

const READMIT = '"holdfast deploy readmit"';

export const hasTrouble = ({ troubles = [] }: NodeState, name: string): boolean =>
  troubles.map(troubleName).includes(name);

/**
 * Whether a node waits in quarantine. That includes a successor that has not heard from enough other nodes yet, and
 * reports "starting".
 */
export const isQuarantined = (node: NodeState): boolean =>
  node.membership === 'quarantined' || hasTrouble(node, 'resync-waits');

export const isDown = (node: NodeState): boolean => node.silent !== undefined || node.token === false;

/**
 * Gives advice for a fleet in which too few nodes vote.
 * @param nodes the nodes that the entry does not list as absent
 */
export function adviseFleet(
  report: Report,
  { fleet, custody }: EntryFleet,
  nodes: readonly NamedState[],
): void {
  const quarantined = nodes.filter(isQuarantined);
  const running = nodes.filter((node) => !isDown(node));
  const waiting = custody
    ? 'After a power cut, hosts go on by themselves within minutes. Otherwise waiting'
    : 'Waiting';
  if (nodes.length - quarantined.length < weakQuorum(fleet))
    for (const { name } of quarantined)
      report.advise(
        name,
        `${waiting} does not help, because too few nodes vote to resynchronise this one. Readmit them: ${READMIT}. But if they are spares with empty stores, restore a snapshot instead: "holdfast deploy restore SNAPSHOT --dead NODE...".`,
      );
  if (running.length < fleet.quorum)
    return report.add(
      'error',
      'quorum',
      'too few nodes answer with a token that works',
      `Start and unlock the nodes that are down. If their tokens are lost for good, run ${RESTORE}.`,
    );
  // Advise the starting nodes if too few other nodes are running to confirm that their tokens are current.
  if (running.length - 1 < weakQuorum(fleet))
    for (const node of running)
      if (node.membership === 'starting' && !isQuarantined(node))
        report.advise(
          node.name,
          `Start the nodes that are down. If they are lost for good, readmit the others: ${READMIT}.`,
        );
}

/**
 * Gives advice for a quarantined node when `doctor` runs on its host, and so has only the node's entry and its view
 * of its peers.
 */
export function adviseHost(
  report: Report,
  { fleet, restored, readmitted }: EntryFleet,
  node: NamedState,
): void {
  if (isDown(node) || !isQuarantined(node)) return;
  const isApproved = restored !== undefined && restored.entry === readmitted?.entry;
  const restore = isApproved
    ? 'This host has the approval of a restore. If that is unfinished, the operator runs "holdfast deploy restore" again once all hosts run. If this node has voted since, start the others, or have the nodes readmitted.'
    : 'If this is a spare and most tokens are lost, do not readmit it: the operator goes on with "holdfast deploy restore SNAPSHOT --dead NODE...".';
  // /ready has no code for a peer that answers but does not vote, so only unreachable peers prove that too
  // few nodes vote.
  const diagnosis =
    (node.inReach ?? 1) - 1 < weakQuorum(fleet)
      ? 'Too few nodes vote to resynchronise this one.'
      : hasTrouble(node, 'resync-waits')
        ? `${REMEDIES['resync-waits']} Waiting does not help if too few of them vote.`
        : REMEDIES.quarantined;
  report.advise(
    node.name,
    `${diagnosis} ${restore} Beside the deployment file, "holdfast doctor" names the next step for the whole fleet.`,
  );
}
