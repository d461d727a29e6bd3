/**
 * `holdfast deploy restore` (docs/operate/restore.md). It may be interrupted and repeated, because it reads its
 * progress from the transcripts, the nodes and the witness.
 */
import { type Command, Option } from 'commander';
import { withLockFile } from '#platform/deployment';
import { print, say } from '#platform/output';
import { fail } from '#protocol/base';
import { isSameRestore } from '#transparency/admission';
import { servedEntry } from '../../deployment/hosts/site-state.ts';
import { requireSupportedRelease } from '../../deployment/release/supported.ts';
import { endReadmissionStep, SEND_TO_WITNESS, spareStep } from '../../deployment/restore/next-steps.ts';
import { abandonRestore, unfinishedRestore } from '../../deployment/restore/progress.ts';
import { endPinnedReadmission, isPinned } from '../../deployment/snapshots/snapshots.ts';
import type { SnapshotNode } from '../../fleet-snapshots/client.ts';
import { scanSnapshot } from '../../fleet-snapshots/file.ts';
import { planRestore, proposalOf, type RestorePlan } from '../../fleet-snapshots/proposal.ts';
import { restoreSnapshot } from '../../fleet-snapshots/restore.ts';
import { publishRestore } from '../../publish/publish.ts';
import { publishFrom } from '../operator/run-publishing.ts';
import { endRestore, showPlan } from '../operator/snapshot.ts';
import { isApproved } from './publishing.ts';
import { type RestoreOptions, RestoreRun } from './restore-run.ts';
import { startSpares } from './restore-takeover.ts';
import { INSTALL, loadForSnapshots, METRICS_HELP, reachNodes, requireSites } from './snapshot.ts';
import { withWaiting } from './waiting.ts';

/** Adds the restore's options and action to a command that has the options of a ceremony. */
export function defineRestore(command: Command): void {
  command
    .option('--dead <node...>', 'all sites whose spares take the place of dead tokens')
    .option('--without <node...>', 'nodes that do not run')
    .option('--site <node>', "hold only this site's ceremony now")
    .option('--metrics <url...>', METRICS_HELP)
    .option('--wait', 'wait for the hosts and the witness, where it would exit with code 6')
    .addOption(
      new Option('--abandon', 'call off a restore whose snapshot has not been sent').conflicts([
        'check',
        'script',
      ]),
    )
    .action((path: string, options: RestoreOptions) => {
      const { dead, site, check, script, metrics, without } = options;
      if (!dead && (check || script || (metrics && without)))
        command.error('error: --check, --script, and --without beside --metrics need --dead');
      if (site !== undefined && !dead?.includes(site)) command.error('error: --site must be one of --dead');
      return restoreFleet(path, options);
    });
}

async function restoreFleet(path: string, options: RestoreOptions): Promise<void> {
  const context = await loadForSnapshots(options);
  requireSites(context.deployment, '--dead', options.dead);
  const snapshot = await scanSnapshot(path);
  if (snapshot.entryFleet.fleet.id !== context.ceremonies.fleetId)
    fail('wrong-fleet', `${path} is of another fleet`);
  // Take a lock, because two imports at once would abort each other.
  await withLockFile(`${context.deployment.file}.restore.lock`, () =>
    withWaiting(options.wait === true, (wait) =>
      restore(new RestoreRun(context, { path, snapshot, options, wait })),
    ),
  );
}

async function restore(run: RestoreRun): Promise<void> {
  const { path, snapshot, options } = run.request;
  requireSupportedRelease(run.context.release);
  // Read the ceremonies again, because another command may have held one while this command read the
  // snapshot.
  run.rereadCeremonies();
  if (options.abandon) return abandon(run);
  const nodes = options.dead ? await startSpares(run, options.dead) : reachNodes(run.context, options);
  if (nodes === undefined) return;
  const plan = await planRestore(snapshot, nodes);
  await getApproval(run, plan, nodes);
  if (unfinishedRestore(run.context.deployment)) run.record(plan, 'sent');
  await restoreSnapshot(path, nodes, say);
  await finish(run, plan, nodes);
}

async function abandon(run: RestoreRun): Promise<void> {
  abandonRestore(run.context.deployment, run.request.snapshot.digest);
  await run.writeFiles();
  print(`The restore is abandoned. Spares that have taken over stay active. ${INSTALL}, one at a time.`);
}

/**
 * Whether the nodes' entry approves a restore with other tokens than this plan's. Nodes report only the snapshot's
 * digest, which the log may have approved for an earlier restore.
 */
async function servesOtherApproval(run: RestoreRun, plan: RestorePlan): Promise<boolean> {
  const { deployment } = run.context;
  if (!run.request.options.dead || isPinned(deployment)) return false;
  const entries = await Promise.all(run.sitesOf(plan).map(({ name }) => servedEntry(deployment, name)));
  return entries
    .flatMap((entry) => entry?.fleets ?? [])
    .some(({ fleet, restored }) => fleet.id === plan.fleet && !isSameRestore(plan.restore, restored));
}

async function getApproval(
  run: RestoreRun,
  plan: RestorePlan,
  nodes: readonly SnapshotNode[],
): Promise<void> {
  const { snapshot, options, wait } = run.request;
  const { deployment } = run.context;
  const haveApproval = async (): Promise<boolean> => {
    const states = await Promise.all(nodes.map((node) => node.call('restoreState', {})));
    return states.every((state) => state.snapshot === snapshot.digest);
  };
  if ((await haveApproval()) && !(await servesOtherApproval(run, plan))) return;
  if (!options.dead) {
    showPlan(snapshot, plan);
    run.propose(plan);
    if (isPinned(deployment)) await run.writeFiles();
  }
  if (isPinned(deployment))
    return wait(async () =>
      (await haveApproval()) ? undefined : `The nodes' new entry approves this restore. ${INSTALL}.`,
    );

  // Wait for the witness's approval first, so that custodians do not come in vain.
  await wait(async () =>
    (await isApproved(run.context, proposalOf(plan).change)) ? undefined : SEND_TO_WITNESS,
  );
  run.record(plan, 'sent');
  await publishFrom(deployment, (context) =>
    publishRestore(context, {
      restore: { fleet: plan.fleet, ...plan.restore },
      without: plan.absent.map(({ id }) => id),
      // List all restored nodes as signing again, because an earlier approval may have listed one of them as
      // absent.
      counting: plan.restore.tokens.map(({ node }) => node),
    }),
  );
}

async function finish(run: RestoreRun, plan: RestorePlan, nodes: readonly SnapshotNode[]): Promise<void> {
  const { deployment, ceremonies } = run.context;
  // Keep the readmission while a node is absent, because the remaining nodes then need it at each start.
  const endsReadmission = plan.absent.length === 0;
  if (endsReadmission && isPinned(deployment)) {
    endPinnedReadmission(deployment);
    await run.writeFiles();
  }
  run.record(plan, 'finished');

  await endRestore(
    run.request.snapshot,
    nodes.map(({ url }) => url),
  );
  if (endsReadmission && !isPinned(deployment)) print(endReadmissionStep(deployment));
  for (const { name } of run.sitesOf(plan))
    if (ceremonies.tokensOf(name).spare === undefined) print(spareStep(name));
}
