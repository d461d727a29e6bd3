/** Selects the machines that the command line asks for, and checks that request before any machine is contacted. */
import { fail } from '#protocol/base';
import { PUBLISHER } from '../deployment/layout.ts';
import type { Inventory, Target } from '../deployment/machines/inventory.ts';
import type { ApplyOptions } from './context.ts';

export type SshTarget = Target & { readonly ssh: string };

export const hasAddress = (target: Target): target is SshTarget => target.ssh !== undefined;

/**
 * @param names the machines to install. If there are none, all but the nodes that are down.
 * @throws `configuration`
 */
export function selectTargets(
  inventory: Inventory,
  names: readonly string[],
  options: ApplyOptions,
): Target[] {
  requireKnownMachines(inventory, names);
  requireKnownNodes(inventory, options.without);
  const targets =
    names.length > 0
      ? inventory.machines.filter(({ name }) => names.includes(name))
      : machinesThatAreUp(inventory, options.without);
  requireOneNodePerHost(targets);
  if (options.publish) requireAbleToPublish(targets, options);
  return targets;
}

function machinesThatAreUp({ machines, nodes }: Inventory, without: readonly string[]): Target[] {
  const absent = nodes.filter(({ isAbsent }) => isAbsent).map(({ name }) => name);
  return machines.filter(({ name }) => !without.includes(name) && !absent.includes(name));
}

function requireKnownMachines({ machines }: Inventory, names: readonly string[]): void {
  const known = machines.map(({ name }) => name);
  if (known.length === 0) fail('configuration', 'this deployment has no machine that is installed over ssh');
  for (const name of names)
    if (!known.includes(name))
      fail('configuration', `this folder has no machine ${name}, only ${known.join(', ')}`);
}

function requireKnownNodes({ nodes }: Inventory, without: readonly string[]): void {
  for (const name of without)
    if (!nodes.some((node) => node.name === name))
      fail('configuration', `--without: there is no node ${name}`);
}

/** Refuses two nodes under systemd at one address, because the first node's host would also get the second's token. */
function requireOneNodePerHost(targets: readonly Target[]): void {
  const underSystemd = targets.filter(({ kind, isCompose }) => kind === 'node' && !isCompose);
  for (const [ssh, [first, second]] of Map.groupBy(underSystemd, (target) => target.ssh))
    if (first && second)
      fail(
        'configuration',
        `${first.name} and ${second.name} are both at ${ssh}: set machines.${second.name}.ssh`,
      );
}

function requireAbleToPublish(targets: readonly Target[], { dryRun }: ApplyOptions): void {
  if (!targets.some((target) => target.kind === PUBLISHER && hasAddress(target)))
    fail('configuration', '--publish: the publisher is not among these machines, or has no address');
  if (!dryRun && !process.stdin.isTTY)
    fail('configuration', '--publish needs a terminal, at which custodians type their cards');
}
