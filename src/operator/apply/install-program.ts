/** Installs a machine that runs no node: the log, the publisher or the snapshot job. */
import { setTimeout as sleep } from 'node:timers/promises';
import { say } from '#platform/output';
import { fail } from '#protocol/base';
import { LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../deployment/layout.ts';
import { type ApplyContext, expectedNodes, installerFlags } from './context.ts';
import { Deadline, POLL_MS } from './deadline.ts';
import { faultsSeenByNodes, needsSnapshot, verifyInstalled } from './faults.ts';
import type { Host } from './host.ts';
import { hasWork, type MachinePlan } from './plan.ts';

/** How long the snapshot job waits for nodes that have just started. */
const NODES_WAIT_SECONDS = 30;
/** Nodes learn of a new spare in the background, so the first snapshot after its installation may lack it. */
const SNAPSHOT_RETRIES = 2;
const SNAPSHOT_PAUSE_MS = 10_000;

/**
 * @returns false if it has to wait for the nodes, or its installer has failed
 * @throws `not-allowed` if the next machines depend on the installer that has failed
 */
export async function installProgram(context: ApplyContext, plan: MachinePlan): Promise<boolean> {
  const { host, changes } = plan;
  const { name, kind } = host.target;
  const publishes = kind === PUBLISHER && context.options.publish;
  if (!hasWork(plan) && !publishes) {
    // Ask the nodes again, because this run may have given one of them a new spare.
    const faults = await faultsSeenByNodes(context, host);
    if (faults.length === 0) return true;
    say(`${name} is installed again, because ${faults.join(', and ')}.`);
  }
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
    return (await coverAllSpares(context, host)) && verifyInstalled(context, host);
  }
  // Without the log, or without the entry that was asked for, the next machines may not work.
  if (kind === LOG_HOST || publishes)
    fail('not-allowed', `the installer of ${name} has failed. Mend what it says, and run this again`);
  return false;
}

/**
 * Has the snapshot job take a few further snapshots while the nodes say that one is due.
 * @returns false if its installer has failed
 */
async function coverAllSpares(context: ApplyContext, host: Host): Promise<boolean> {
  for (let retries = 0; retries < SNAPSHOT_RETRIES && (await needsSnapshot(context, host)); retries += 1) {
    await sleep(SNAPSHOT_PAUSE_MS);
    if ((await host.install([])) !== 0) return false;
  }
  return true;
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
