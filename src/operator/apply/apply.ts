/**
 * Installs the generated folders on their machines (docs/operate/apply.md). It stores nothing about a run: after an
 * interruption, the machines themselves show how far it got.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT, print, say } from '#platform/output';
import { confirmed } from '#platform/prompts';
import { fail } from '#protocol/base';
import { LOG_HOST, PUBLISHER, SNAPSHOT_JOB } from '../deployment/layout.ts';
import type { Inventory, Target } from '../deployment/machines/inventory.ts';
import { FleetView } from './fleet-view.ts';
import { installNode } from './install-node.ts';
import type { Source } from './local-folder.ts';
import { makePlan, refuseRelease, showPlan } from './plan.ts';
import { type ApplyOptions, hasWork, installerOptions, type Run, type Step } from './run.ts';

/** How long the snapshot job and the publisher wait for nodes that have just started. */
const NODES_WAIT_SECONDS = 30;

/**
 * @param names the machines to install. By default, all that the folder has.
 * @returns the exit code
 */
export async function apply(
  source: Source,
  names: readonly string[],
  options: ApplyOptions,
): Promise<number> {
  const targets = chooseTargets(source.inventory, names, options);
  const connections = new AsyncDisposableStack();
  return applyTo(targets, source, options, connections).finally(() => connections.disposeAsync());
}

async function applyTo(
  targets: readonly Target[],
  source: Source,
  options: ApplyOptions,
  connections: AsyncDisposableStack,
): Promise<number> {
  const run: Run = { source, fleet: connections.use(new FleetView(source.inventory)), options };
  const steps = await makePlan(run, targets.filter(hasAddress), connections);
  showPlan(run, steps);
  const unnamed = targets.filter((target) => !hasAddress(target));
  for (const { name } of unnamed)
    say(`warning: ${name} is not installed, because the deployment file lacks machines.${name}.ssh`);
  const whenDone = unnamed.length > 0 ? EXIT.incomplete : EXIT.ok;
  if (options.dryRun) return whenDone;
  // A host may have got its token by hand, or from another copy of this folder.
  for (const { host, changes } of steps) if (changes.token === 'installed') source.markDelivered(host.target);

  if ((options.publish || steps.some(hasWork)) && !(await agrees(options))) {
    print('Nothing is installed.');
    return EXIT.failure;
  }
  const left = await installAll(run, steps);
  if (left.length > 0) {
    say(`Not finished: ${left.join(', ')}. Run this command again when the cause is mended.`);
    return EXIT.waiting;
  }
  if (steps.length > 0) print(`Up to date: ${steps.map(({ host }) => host.target.name).join(', ')}.`);
  return whenDone;
}

const hasAddress = (target: Target): target is Target & { readonly ssh: string } => target.ssh !== undefined;

/** @throws `configuration` */
function chooseTargets(
  { machines, nodes }: Inventory,
  names: readonly string[],
  options: ApplyOptions,
): Target[] {
  const own = machines.map(({ name }) => name);
  if (own.length === 0) fail('configuration', 'this deployment has no machine that is installed over ssh');
  for (const name of names)
    if (!own.includes(name))
      fail('configuration', `this folder has no machine ${name}, only ${own.join(', ')}`);
  for (const name of options.without)
    if (!nodes.some((node) => node.name === name))
      fail('configuration', `--without: there is no node ${name}`);

  const absent = nodes.filter(({ isAbsent }) => isAbsent).map(({ name }) => name);
  const targets = machines.filter(({ name }) =>
    names.length > 0 ? names.includes(name) : ![...options.without, ...absent].includes(name),
  );
  // Check this now, because the first node's host would also get the second node's token.
  const underSystemd = targets.filter(({ kind, isCompose }) => kind === 'node' && !isCompose);
  for (const [ssh, [first, second]] of Map.groupBy(underSystemd, (target) => target.ssh))
    if (second)
      fail(
        'configuration',
        `${first?.name} and ${second.name} are both at ${ssh}: set machines.${second.name}.ssh`,
      );

  if (options.publish && !targets.some((target) => target.kind === PUBLISHER && hasAddress(target)))
    fail('configuration', '--publish: the publisher is not among these machines, or has no address');
  if (options.publish && !options.dryRun && !process.stdin.isTTY)
    fail('configuration', '--publish needs a terminal, at which custodians type their cards');
  return targets;
}

async function agrees({ yes }: ApplyOptions): Promise<boolean> {
  return (
    yes ??
    (await confirmed('Install this?')) ??
    fail('configuration', 'there is no terminal to confirm at: pass --yes')
  );
}

/** @returns the names of the machines that are not finished */
async function installAll(run: Run, steps: readonly Step[]): Promise<string[]> {
  const left: string[] = [];
  for (const step of steps) {
    const { name, kind } = step.host.target;
    if (kind !== 'node') {
      if (!(await installProgram(run, step))) left.push(name);
      continue;
    }
    if (!hasWork(step)) continue;
    // Install no further serving node after one has not come back, because the change may be what stopped it.
    const mustWait = left.length > 0 && step.mayVote && !run.options.force;
    if (!mustWait && (await run.fleet.forbidsRelease())) refuseRelease();
    if (mustWait || !(await installNode(run, step))) left.push(name);
  }
  return left;
}

/**
 * Installs the log, the publisher or the snapshot job.
 * @returns false if it has to wait for the nodes
 */
async function installProgram(run: Run, { host, changes }: Step): Promise<boolean> {
  const { name, kind } = host.target;
  const publishes = kind === PUBLISHER && run.options.publish;
  if (!changes.needsInstaller && !publishes) return true;
  // Wait for the nodes, because the snapshot job takes a snapshot at once. A publication does not wait, because
  // the nodes may need it to start.
  if (kind === SNAPSHOT_JOB && !(await nodesServe(run, name))) return false;
  await host.upload(changes);
  await host.commit(changes);
  const options = installerOptions(run);
  const status = await (publishes
    ? host.installAtTerminal([...options, '--publish'])
    : host.install(options));
  if (status === 0) await host.finish();
  // Without the log, or without the entry that was asked for, the next machines may not work.
  else if (kind === LOG_HOST || publishes)
    fail('not-allowed', `the installer of ${name} has failed. Mend what it says, and run this again`);
  return status === 0;
}

async function nodesServe({ source, fleet, options }: Run, waiting: string): Promise<boolean> {
  const names = source.inventory.nodes
    .filter(({ name, isAbsent }) => !isAbsent && !options.without.includes(name))
    .map(({ name }) => name);
  const endMs = performance.now() + Math.min(options.wait, NODES_WAIT_SECONDS) * 1000;
  for (;;) {
    const obstacles = await fleet.obstacles(names);
    if (obstacles.length === 0) return true;
    if (performance.now() >= endMs) {
      say(`${waiting} is not installed yet, because ${obstacles.join(', and ')}.`);
      return false;
    }
    await sleep(1000);
  }
}
