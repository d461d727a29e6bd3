/** Inspects the machines, and puts them into the order in which they are installed. */
import { fail } from '#protocol/base';
import { LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../deployment/layout.ts';
import { changesFor, type MachineChanges } from './changes.ts';
import type { ApplyContext } from './context.ts';
import { Host } from './host.ts';
import { LocalFolders } from './local-folder.ts';
import { type MachineState, readMachineState } from './machine-state.ts';
import type { NodeStatus } from './remote-node.ts';
import { RemoteShell } from './remote-shell.ts';
import type { SshTarget } from './select-targets.ts';

/** What one machine had when the plan was made, and what it gets. */
export interface MachinePlan {
  readonly host: Host;
  readonly machineState: MachineState;
  /** Undefined if the machine has no node yet. */
  readonly nodeStatus: NodeStatus | undefined;
  readonly changes: MachineChanges;
}

/** Whether the machine's installer must run. For a node that is not ready, it starts what is stopped. */
export function hasWork({ changes, nodeStatus }: MachinePlan): boolean {
  return changes.needsInstaller || (nodeStatus !== undefined && nodeStatus.state !== 'ready');
}

/**
 * Connects to each machine and locks it, one after the other, because ssh may ask questions.
 * @param connections closes the connections
 * @throws as `changesFor`, before any machine is changed
 */
export async function planMachines(
  context: ApplyContext,
  targets: readonly SshTarget[],
  connections: AsyncDisposableStack,
): Promise<MachinePlan[]> {
  const folders = new LocalFolders(context.source);
  const plans: MachinePlan[] = [];
  for (const target of targets) {
    const folder = await folders.read(target);
    const shell = connections.use(new RemoteShell(target.ssh));
    const host = new Host(target, folder, shell);
    await host.lock();
    const machineState = await readMachineState(target, shell);
    const changes = changesFor(target, folder.files, machineState, context.options);
    const nodeStatus = machineState.replaced === undefined ? undefined : await host.node.status();
    plans.push({ host, machineState, nodeStatus, changes });
  }
  return inInstallationOrder(context, plans);
}

export function refuseUnpermittedRelease(): never {
  return fail(
    'not-allowed',
    'the log does not permit this release yet, so no node would start with it. First run "holdfast deploy apply --publish" for the publisher',
  );
}

async function inInstallationOrder(
  { fleet, options }: ApplyContext,
  plans: readonly MachinePlan[],
): Promise<MachinePlan[]> {
  const changesNodes = plans.some(
    ({ host, changes }) => host.target.kind === 'node' && changes.needsInstaller,
  );
  const publishesFirst = changesNodes && (await fleet.forbidsRelease());
  if (publishesFirst && !options.publish) refuseUnpermittedRelease();
  return plans.toSorted((a, b) => rankOf(a, publishesFirst) - rankOf(b, publishesFirst));
}

/**
 * Nodes that are out of service come before the others, which wait for them. The snapshot job and the publisher
 * come last, because they need the nodes.
 */
function rankOf({ host, nodeStatus }: MachinePlan, publishesFirst: boolean): number {
  const ranks = {
    [LOG_HOST]: 0,
    node: nodeStatus?.mayVote ? 3 : 2,
    [PUBLISHER]: publishesFirst ? 1 : 4,
    [SNAPSHOT_JOB]: 5,
  };
  return ranks[host.target.kind];
}
