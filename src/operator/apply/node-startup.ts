/** Waits for a node that has just been installed, and has its custodians unlock it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { say } from '#platform/output';
import type { ApplyContext } from './context.ts';
import { Deadline, POLL_MS } from './deadline.ts';
import type { MachinePlan } from './plan.ts';
import type { NodeState, RemoteNode } from './remote-node.ts';

/** @returns whether the node serves, or lacks only the other nodes */
export async function waitForStartup(context: ApplyContext, plan: MachinePlan): Promise<boolean> {
  const { host } = plan;
  let deadline = new Deadline(context.options.wait);
  if ((await waitWhile(host.node, 'unsettled', deadline)) === 'waits-for-custodians') {
    if (!(await askCustodians(plan))) return false;
    deadline = new Deadline(context.options.wait);
    if ((await waitWhile(host.node, 'waits-for-custodians', deadline)) === 'waits-for-custodians')
      return false;
  }
  // Run the installer again. It changes nothing now, but waits for the node, and says why that is not ready.
  if ((await host.install([`--wait=${deadline.secondsLeft}`])) !== 0) return false;
  const { state } = await host.node.status();
  if (state === 'ready') return true;
  return waitForPeers(context, plan, deadline);
}

/** Whether the node was in service before, so that the next one must wait for it. */
const wasInService = ({ nodeStatus }: MachinePlan): boolean => nodeStatus?.mayVote === true;

/** Waits until the node has left this state, or the time is over. @returns its last state */
async function waitWhile(node: RemoteNode, unwanted: NodeState, deadline: Deadline): Promise<NodeState> {
  for (;;) {
    const { state } = await node.status();
    if (state !== unwanted || deadline.hasPassed) return state;
    await sleep(POLL_MS);
  }
}

/**
 * Asks for the custodians' cards, at this terminal if there is one.
 * @returns whether to wait until the node is unlocked
 */
async function askCustodians(plan: MachinePlan): Promise<boolean> {
  const { node, target } = plan.host;
  say(
    `${target.name} waits for its custodians, who type their cards here, or run "holdfast custodian give" on its host.`,
  );
  if (!process.stdin.isTTY) return wasInService(plan);
  await node.unlock();
  return true;
}

/**
 * Waits for a node that does not reach enough others. That is expected only at its first start, while too few of them
 * run.
 * @returns whether it is ready, or that is the case
 */
async function waitForPeers(
  { fleet, source, options }: ApplyContext,
  plan: MachinePlan,
  deadline: Deadline,
): Promise<boolean> {
  const { name } = plan.host.target;
  const mayLackPeers = !wasInService(plan) || options.force;
  for (;;) {
    const readiness = await fleet.readiness();
    if (readiness.get(name)) return true;
    const running = [...readiness.keys()].filter((other) => other !== name);
    if (mayLackPeers && running.length < source.inventory.othersNeeded) return true;
    if (deadline.hasPassed) {
      say(
        `${name} does not reach enough other nodes. Check their addresses, and the firewalls between them.`,
      );
      return false;
    }
    await sleep(POLL_MS);
  }
}
