/** Installs a machine that runs no node: the log, the publisher or the snapshot job. */
import { setTimeout as sleep } from 'node:timers/promises';
import { say } from '#platform/output';
import { fail } from '#protocol/base';
import { LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../deployment/layout.ts';
import { type ApplyContext, expectedNodes, installerFlags } from './context.ts';
import { Deadline, POLL_MS } from './deadline.ts';
import type { MachinePlan } from './plan.ts';

/** How long the snapshot job waits for nodes that have just started. */
const NODES_WAIT_SECONDS = 30;

/**
 * @returns false if it has to wait for the nodes, or its installer has failed
 * @throws `not-allowed` if the next machines depend on the installer that has failed
 */
export async function installProgram(
  context: ApplyContext,
  { host, changes }: MachinePlan,
): Promise<boolean> {
  const { name, kind } = host.target;
  const publishes = kind === PUBLISHER && context.options.publish;
  if (!changes.needsInstaller && !publishes) return true;
  // Wait for the nodes, because the snapshot job takes a snapshot at once. A publication does not wait, because
  // the nodes may need it to start.
  if (kind === SNAPSHOT_JOB && !(await waitForNodes(context, name))) return false;

  await host.upload(changes);
  await host.commit(changes);
  const flags = installerFlags(context.options);
  const status = publishes
    ? await host.installAtTerminal([...flags, '--publish'])
    : await host.install(flags);
  if (status === 0) {
    await host.finish();
    return true;
  }
  // Without the log, or without the entry that was asked for, the next machines may not work.
  if (kind === LOG_HOST || publishes)
    fail('not-allowed', `the installer of ${name} has failed. Mend what it says, and run this again`);
  return false;
}

/** @returns whether all nodes serve in time */
async function waitForNodes(context: ApplyContext, waitingMachine: string): Promise<boolean> {
  const deadline = new Deadline(Math.min(context.options.wait, NODES_WAIT_SECONDS));
  for (;;) {
    const obstacles = await context.fleet.obstacles(expectedNodes(context));
    if (obstacles.length === 0) return true;
    if (deadline.hasPassed) {
      say(`${waitingMachine} is not installed yet, because ${obstacles.join(', and ')}.`);
      return false;
    }
    await sleep(POLL_MS);
  }
}
