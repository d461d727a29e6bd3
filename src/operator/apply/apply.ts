/**
 * Installs the generated folders on their machines (docs/operate/apply.md). It stores nothing about a run: after an
 * interruption, the machines themselves show how far it got.
 */
import { EXIT, print, say } from '#platform/output';
import { confirmed } from '#platform/prompts';
import { fail } from '#protocol/base';
import type { ApplyContext, ApplyOptions } from './context.ts';
import { FleetView } from './fleet-view.ts';
import { installNode } from './install-node.ts';
import { installProgram } from './install-program.ts';
import type { SourceFolder } from './local-folder.ts';
import {
  hasWork,
  inInstallationOrder,
  type MachinePlan,
  planMachines,
  refuseUnpermittedRelease,
} from './plan.ts';
import { hasAddress, selectTargets } from './select-targets.ts';
import { showPlan } from './show-plan.ts';
import { describeUnreachable, withoutUnreachable } from './unreachable.ts';

/**
 * @param names the machines to install. By default, all that the folder has.
 * @returns the exit code
 */
export async function apply(
  source: SourceFolder,
  names: readonly string[],
  options: ApplyOptions,
): Promise<number> {
  const targets = selectTargets(source.inventory, names, options);
  await using fleet = new FleetView(source.inventory);
  await using resources = new AsyncDisposableStack();
  const requested: ApplyContext = { source, fleet, options };
  const { plans, unreachable } = await planMachines(requested, targets.filter(hasAddress), resources);
  const context = await withoutUnreachable(requested, unreachable);
  const ordered = await inInstallationOrder(context, plans);
  showPlan(ordered, options);

  const withoutAddress = targets.filter((target) => !hasAddress(target));
  for (const { name } of withoutAddress)
    say(`warning: ${name} is not installed, because the deployment file lacks machines.${name}.ssh`);
  for (const machine of unreachable) say(`warning: ${describeUnreachable(machine)}`);
  const skipped = [...withoutAddress, ...unreachable.map(({ target }) => target)].map(({ name }) => name);

  if (options.dryRun) return skipped.length > 0 ? EXIT.incomplete : EXIT.ok;
  return await confirmAndInstall(context, ordered, skipped);
}

/**
 * @param skipped the machines that have no plan
 * @returns the exit code
 */
async function confirmAndInstall(
  context: ApplyContext,
  plans: readonly MachinePlan[],
  skipped: readonly string[],
): Promise<number> {
  const { source, options } = context;
  // A host may have got its token by hand, or from another copy of this folder.
  for (const { host, changes } of plans) if (changes.token === 'installed') source.markDelivered(host.target);

  const needsConfirmation = options.publish || plans.some(hasWork);
  if (needsConfirmation && !(await isConfirmed(options))) {
    print('Nothing is installed.');
    return EXIT.failure;
  }
  // Make room first, because an earlier run may have filled a disk.
  for (const { host, releases, changes } of plans) {
    await host.removeLeftovers(changes);
    await releases?.removeUnused();
  }
  const unfinished = await installMachines(context, plans);

  const finished = plans.map(({ host }) => host.target.name).filter((name) => !unfinished.includes(name));
  if (finished.length > 0) print(`Up to date: ${finished.join(', ')}.`);
  const left = [...unfinished, ...skipped];
  if (left.length === 0) return EXIT.ok;
  say(`Not finished: ${left.join(', ')}. Run this command again when the cause is mended.`);
  return unfinished.length > 0 ? EXIT.waiting : EXIT.incomplete;
}

async function isConfirmed({ yes }: ApplyOptions): Promise<boolean> {
  if (yes !== undefined) return yes;
  const answer = await confirmed('Install this?');
  return answer ?? fail('configuration', 'there is no terminal to confirm at: pass --yes');
}

/** @returns the names of the machines that are not finished */
async function installMachines(context: ApplyContext, plans: readonly MachinePlan[]): Promise<string[]> {
  const unfinished: string[] = [];
  for (const plan of plans) {
    const isFinished = await installMachine(context, plan, unfinished);
    if (!isFinished) unfinished.push(plan.host.target.name);
  }
  return unfinished;
}

/**
 * @param unfinished the machines before this one that are not finished
 * @returns whether this machine is finished
 */
async function installMachine(
  context: ApplyContext,
  plan: MachinePlan,
  unfinished: readonly string[],
): Promise<boolean> {
  if (plan.host.target.kind !== 'node') return installProgram(context, plan);
  if (!hasWork(plan)) return true;
  // Install no further serving node after one has not come back, because the change may be what stopped it.
  if (unfinished.length > 0 && plan.nodeStatus?.mayVote && !context.options.force) return false;
  if (await context.fleet.forbidsRelease()) refuseUnpermittedRelease();
  return installNode(context, plan);
}
