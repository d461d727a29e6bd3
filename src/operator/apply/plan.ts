/** Inspects the machines, and puts them into the order in which they are installed. */
import { readText } from '#platform/system';
import { fail, HoldfastError } from '#protocol/base';
import { LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../deployment/layout.ts';
import { RELEASE_SCRIPT } from '../deployment/release/program-files.ts';
import { changesFor, type MachineChanges } from './changes.ts';
import type { ApplyContext } from './context.ts';
import { findFaults } from './faults.ts';
import { Host } from './host.ts';
import { LocalFolders } from './local-folder.ts';
import { type MachineState, readMachineState } from './machine-state.ts';
import type { NodeStatus } from './remote-node.ts';
import { RemoteReleases } from './remote-releases.ts';
import { RemoteShell } from './remote-shell.ts';
import type { SshTarget } from './select-targets.ts';
import type { Unreachable } from './unreachable.ts';

/** What one machine had when the plan was made, and what it gets. */
export interface MachinePlan {
  readonly host: Host;
  /** Undefined for a machine whose installer takes no patch. */
  readonly releases: RemoteReleases | undefined;
  readonly machineState: MachineState;
  /** Undefined if the machine has no node yet. */
  readonly nodeStatus: NodeStatus | undefined;
  readonly changes: MachineChanges;
  /** Why the installer must run, although the machine has all files of its folder. */
  readonly faults: readonly string[];
}

/** Whether the machine's installer must run. For a node that is not ready, it starts what is stopped. */
export function hasWork({ changes, faults, nodeStatus }: MachinePlan): boolean {
  if (changes.needsInstaller || faults.length > 0) return true;
  return nodeStatus !== undefined && nodeStatus.state !== 'ready';
}

/**
 * Connects to each machine and locks it, one after the other, because ssh may ask questions.
 * @param resources closes the connections, and removes the patches
 * @throws as `changesFor`, before any machine is changed
 */
export async function planMachines(
  context: ApplyContext,
  targets: readonly SshTarget[],
  resources: AsyncDisposableStack,
): Promise<{ plans: MachinePlan[]; unreachable: Unreachable[] }> {
  const folders = resources.use(new LocalFolders(context.source));
  const plans: MachinePlan[] = [];
  const unreachable: Unreachable[] = [];
  for (const target of targets) {
    const shell = resources.use(new RemoteShell(target.ssh));
    try {
      plans.push(await planMachine(context, target, folders, shell));
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'unreachable') throw error;
      unreachable.push({ target, reason: error.message });
    }
  }
  return { plans, unreachable };
}

async function planMachine(
  context: ApplyContext,
  target: SshTarget,
  folders: LocalFolders,
  shell: RemoteShell,
): Promise<MachinePlan> {
  let folder = await folders.read(target);
  await new Host(target, folder, shell).lock(context.options.wait);
  let releases: RemoteReleases | undefined;
  if (target.releaseLink !== undefined) {
    releases = new RemoteReleases(target.releaseLink, readText(folder.pathOf(RELEASE_SCRIPT)), shell);
    folder = await folders.reduceRelease(folder, releases);
  }
  const host = new Host(target, folder, shell);
  const machineState = await readMachineState(target, shell);
  const changes = changesFor(target, folder.files, machineState, context.options);
  const nodeStatus = machineState.replaced === undefined ? undefined : await host.node.status();
  const faults = changes.needsInstaller ? [] : await findFaults(context, host);
  return { host, releases, machineState, nodeStatus, changes, faults };
}

export function refuseUnpermittedRelease(): never {
  return fail(
    'not-allowed',
    'the log does not permit this release yet, so no node would start with it. First run "holdfast deploy apply --publish" for the publisher',
  );
}

/** @throws `not-allowed` if a node would get a release that the log does not permit */
export async function inInstallationOrder(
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
