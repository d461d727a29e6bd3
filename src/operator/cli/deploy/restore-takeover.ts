/**
 * Runs the first half of `holdfast deploy restore --dead`: the ceremonies, the host folders, and the wait for the
 * hosts.
 */
import { isDeepStrictEqual } from 'node:util';
import { print, say } from '#platform/output';
import { fail } from '#protocol/base';
import { TAKE_OVER } from '../../ceremony/plans/take-over.ts';
import { type Context, siteNamed, takeOverParameters } from '../../deployment/ceremonies/later-ceremonies.ts';
import { requireSameFleet } from '../../deployment/generate.ts';
import { tokenConfig } from '../../deployment/hosts/configs.ts';
import { listenersAt } from '../../deployment/hosts/node-access.ts';
import { isReady } from '../../deployment/hosts/site-state.ts';
import { askListeners, inspectHosts } from '../../deployment/restore/hosts.ts';
import { installStep, SEND_TO_WITNESS } from '../../deployment/restore/next-steps.ts';
import { groupByCards, type PlannedSite, planFromCeremonies } from '../../deployment/restore/plan.ts';
import { isRestored, unfinishedRestore } from '../../deployment/restore/progress.ts';
import { copySteps } from '../../deployment/snapshots/operator-backup.ts';
import { makeSnapshotSecrets } from '../../deployment/snapshots/secrets.ts';
import { isPinned } from '../../deployment/snapshots/snapshots.ts';
import { latestReadmission, type SnapshotNode } from '../../fleet-snapshots/client.ts';
import { raisedAbove } from '../../fleet-snapshots/proposal.ts';
import { reportLosses, showPlan } from '../operator/snapshot.ts';
import type { RestoreRun } from './restore-run.ts';
import { metricsOf, NEEDS_METRICS } from './snapshot.ts';
import { hold, perform, writeFiles } from './steps.ts';
import { exitWaiting } from './waiting.ts';

/**
 * Has the spares of the dead sites take over, and waits for their hosts.
 * @returns the nodes, once all run as planned; undefined if this run ends earlier
 */
export async function startSpares(
  run: RestoreRun,
  dead: readonly string[],
): Promise<SnapshotNode[] | undefined> {
  const { snapshot, options } = run.request;
  const { deployment, ceremonies } = run.context;
  requireSameFleet(deployment, ceremonies);
  const { plan, sites } = planFromCeremonies(ceremonies, snapshot, { dead, without: options.without ?? [] });
  const due = sites.filter(({ needsTakeover }) => needsTakeover);
  if (due.length === 0 && isRestored(deployment, snapshot.digest)) {
    print('This snapshot is restored already. "holdfast doctor" lists what is left to do.');
    await reportLosses(snapshot, metricsOf(deployment, options) ?? []);
    return undefined;
  }
  const now = due.filter(({ name }) => name === (options.site ?? name));
  const batches = groupByCards(ceremonies, now);
  for (const site of sites) if (dead.includes(site.name)) warnOfOtherToken(run.context, site);
  if (options.script || options.check) return void (await preview(run, batches));

  // If this restore is being resumed, only the sites whose spares have yet to take over must be down. The other
  // spares may be restored already.
  const begun = unfinishedRestore(deployment);
  const isResumed = begun?.snapshot === snapshot.digest && isDeepStrictEqual(begun.sites, run.sitesOf(plan));
  await requireDown(run.context, isResumed ? due.map(({ name }) => name) : dead);
  showPlan(snapshot, plan);
  makeSnapshotSecrets(deployment);
  for (const names of batches) {
    await perform(run.context, TAKE_OVER, takeOverParameters(run.context, names), options);
    run.rereadCeremonies();
    run.record(plan, 'planned');
  }
  run.propose(raisedAbove(plan, await readmissionAtNodes(run)));
  await writeFiles(run.context);
  if (batches.length > 0) {
    print(`\nThe files are written. ${copySteps(run.context).join(' ')}`);
    if (!isPinned(deployment)) print(SEND_TO_WITNESS);
  }

  const later = due.filter((site) => !now.includes(site)).map(({ name }) => name);
  if (later.length === 0) return waitForHosts(run, sites);
  for (const { name } of now) print(installStep(deployment, name));
  exitWaiting(`Bring this folder to the ceremony of ${later.join(' or ')}, and name that site in --site.`);
  return undefined;
}

/**
 * Asks the nodes of a pinned fleet for their latest readmission, because a survivor may have been readmitted by
 * hand since the snapshot. In a logged fleet, the log assigns the numbers.
 */
async function readmissionAtNodes({ context: { deployment }, request }: RestoreRun): Promise<number> {
  const metrics = isPinned(deployment) ? metricsOf(deployment, request.options) : undefined;
  if (metrics === undefined) return 0;
  const { states } = await askListeners(listenersAt(deployment, metrics));
  return latestReadmission(states.map(({ listener }) => listener));
}

async function preview(
  { context, request: { options } }: RestoreRun,
  batches: readonly string[][],
): Promise<void> {
  if (batches.length === 0) say('No ceremony is due.');
  // Preview only the first ceremony in two cases: a printed script is one document, and an unfinished
  // ceremony must end before another begins.
  const shown = options.script || context.ceremonies.unfinished ? batches.slice(0, 1) : batches;
  for (const names of shown) await hold(context, TAKE_OVER, takeOverParameters(context, names), options);
}

/**
 * Refuses a restore while these sites are ready. Otherwise repeating the command with a newer snapshot would
 * restore a working fleet.
 */
async function requireDown({ deployment }: Context, names: readonly string[]): Promise<void> {
  const answers = await Promise.all(names.map((name) => isReady(deployment, name)));
  const ready = names.filter((_, i) => answers[i]);
  if (ready.length > 0)
    fail(
      'not-allowed',
      `--dead: these nodes are ready, so their tokens work: ${ready.join(', ')}. If they have just imported this snapshot, leave out --dead. To restore them all the same, stop them first`,
    );
}

/**
 * Warns if a site's settings name another token than the ceremony used. It is no error, because a host may reach
 * the token in another way than the ceremony's machine did.
 */
function warnOfOtherToken(context: Context, { name, token }: PlannedSite): void {
  const { ceremonies } = context;
  if (ceremonies.tpmCustodyOf(token)) return;
  const made = tokenConfig({ name: token, token: ceremonies.locationOf(token) }, '');
  const named = tokenConfig({ name: token, token: siteNamed(context, name).token.token }, '');
  const key = ['module', 'label', 'serial'].find(
    (field) => named[field] !== undefined && named[field] !== made[field],
  );
  if (key !== undefined)
    say(
      `Warning: the "token" of ${name} in the file has another ${key} than ${token}. Point it to the spare, and run this again before you install.`,
    );
}

async function waitForHosts(
  { context, request }: RestoreRun,
  sites: readonly PlannedSite[],
): Promise<SnapshotNode[] | undefined> {
  const { deployment } = context;
  const metrics = metricsOf(deployment, request.options);
  if (metrics === undefined) {
    for (const { name } of sites) print(installStep(deployment, name));
    exitWaiting(`${NEEDS_METRICS}.`);
    return undefined;
  }
  const listeners = listenersAt(deployment, metrics);
  let nodes: SnapshotNode[] = [];
  await request.wait(async () => {
    const hosts = await inspectHosts(context, request.snapshot.digest, sites, listeners);
    nodes = hosts.nodes;
    if (hosts.obstacles.length === 0) return undefined;
    return [...hosts.obstacles, 'If a site cannot start, name it in --without and not in --dead.'].join('\n');
  });
  return nodes;
}
