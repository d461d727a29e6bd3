/** Decides when a node may be restarted, from what the other nodes show. turn.ts keeps two admins from both doing it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { say } from '#platform/output';
import { fail } from '#protocol/base';
import { type ApplyContext, expectedNodes } from './context.ts';
import { Deadline, POLL_MS } from './deadline.ts';
import type { MachinePlan } from './plan.ts';
import { takeTurn } from './turn.ts';

/**
 * Waits until the node may be restarted, and returns with its flag raised.
 * @throws `cooling-off` if that takes too long; `not-allowed` if too few other nodes would serve
 */
export async function waitForRestartTurn(context: ApplyContext, plan: MachinePlan): Promise<void> {
  const { node, target } = plan.host;
  const deadline = new Deadline(context.options.wait);
  await node.keepFlagFresh();
  await takeTurn({
    name: target.name,
    raiseFlag: () => node.raiseFlag(),
    lowerFlag: () => node.lowerFlag(),
    obstacles: () => obstaclesToRestart(context, plan),
    pause: () => pauseAtRandom(deadline),
    say,
  });
}

/** @returns false, at once, if the deadline has passed */
async function pauseAtRandom(deadline: Deadline): Promise<boolean> {
  if (deadline.hasPassed) return false;
  await sleep(POLL_MS * (1 + 2 * Math.random()));
  return true;
}

async function obstaclesToRestart(context: ApplyContext, plan: MachinePlan): Promise<string[]> {
  if (context.options.force) return [];
  const { node, target } = plan.host;
  const { mayVote } = await node.status();
  if (mayVote) return obstaclesForVoter(context, target.name);
  // A node that does not vote may be installed at any time, unless its installer would set its store aside for a
  // successor.
  if (plan.machineState.replaced === target.token?.replaced) return [];
  return obstaclesForReplacement(context, target.name);
}

/** A node that is in service restarts only while all other nodes serve. */
function obstaclesForVoter(context: ApplyContext, name: string): Promise<string[]> {
  const { othersNeeded } = context.source.inventory;
  const others = expectedNodes(context).filter((other) => other !== name);
  if (others.length < othersNeeded)
    fail(
      'not-allowed',
      `${name} is left as it is: it needs ${othersNeeded} other nodes while it restarts, and only ${others.length} would serve. Repair the others first`,
    );
  return context.fleet.obstacles(others);
}

/** The store of a replaced token is needed until enough other nodes serve. */
async function obstaclesForReplacement({ source, fleet }: ApplyContext, name: string): Promise<string[]> {
  const { othersNeeded, nodes } = source.inventory;
  const others = nodes.map((node) => node.name).filter((other) => other !== name);
  const obstacles = await fleet.obstacles(others);
  const serving = others.length - obstacles.length;
  return serving >= othersNeeded ? [] : obstacles;
}
