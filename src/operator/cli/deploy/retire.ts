/** `holdfast deploy retire`: destroys the keys of a fleet that its users have left (docs/operate/new-fleet.md). */
import { setTimeout as pause } from 'node:timers/promises';
import { type Command, InvalidArgumentError } from 'commander';
import { print, say } from '#platform/output';
import { fail, HoldfastError, isoSeconds, systemClock } from '#protocol/base';
import { type LastCount, RETIREMENT } from '../../ceremony/plans/retirement.ts';
import { CeremonyHistory } from '../../deployment/ceremonies/history.ts';
import type { Context } from '../../deployment/ceremonies/later-ceremonies.ts';
import {
  countRemaining,
  listedFleet,
  listenersOf,
  readySites,
  runningSites,
} from '../../deployment/fleet-lineage/count.ts';
import { newestInService } from '../../deployment/fleet-lineage/entries.ts';
import {
  type FleetLineage,
  readFleetLineage,
  shortId,
  takesUsers,
} from '../../deployment/fleet-lineage/lineage.ts';
import {
  countUntilStopped,
  requireAbandoned,
  type StoppingFleet,
} from '../../deployment/fleet-lineage/remaining.ts';
import {
  dropLastCount,
  lostSites,
  readLastCount,
  retirementParameters,
  saveLastCount,
  setOutdatedAside,
} from '../../deployment/fleet-lineage/retirement.ts';
import { possibleQuorum, stopRisks } from '../../deployment/fleet-lineage/stop-risks.ts';
import { successorRisks } from '../../deployment/fleet-lineage/successor-risks.ts';
import type { SiteNode } from '../../deployment/hosts/node-access.ts';
import { CLIENTS, shownPath } from '../../deployment/layout.ts';
import { proposedRoots } from '../../deployment/logged/roots.ts';
import { unfinishedRestore } from '../../deployment/restore/progress.ts';
import { isPinned } from '../../deployment/snapshots/snapshots.ts';
import { newEntryStep } from './host-steps.ts';
import { publishStep, showNext } from './next-steps.ts';
import { type AccessOptions, METRICS_HELP } from './snapshot.ts';
import { type HoldOptions, hold, type LoadOptions, load, perform, requireReady } from './steps.ts';
import { writeFolders } from './succeed.ts';

type Left = LastCount['left'];

export interface RetireOptions extends LoadOptions, HoldOptions, Pick<AccessOptions, 'metrics'> {
  readonly lost?: readonly string[];
  readonly abandon?: Left;
  readonly acceptRisk?: true;
}

const PAUSE_MS = 1000;
/** Snapshots are dated in whole seconds, so one taken in the second in which the nodes stopped is not later. */
const SNAPSHOT_RESOLUTION_MS = 1000;

export function defineRetire(command: Command): void {
  command
    .option('--abandon <keys>', 'destroy up to this many keys that have not moved, or "unknown"', parseLeft)
    .option('--lost <token...>', 'tokens and spares that are dead, or whose cards are lost')
    .option(
      '--accept-risk',
      'go on although a later fleet lacks a node, records or a recent snapshot, or the old nodes are out of reach',
    )
    .option('--metrics <url...>', METRICS_HELP)
    .action(retire);
}

function parseLeft(text: string): Left {
  if (text === 'unknown') return text;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a number of keys, or "unknown".');
}

export async function retire(options: RetireOptions): Promise<void> {
  const context = await load(options);
  const { deployment, ceremonies } = context;
  const lineage = readFleetLineage(context);
  if (lineage.own.state === 'retired')
    return options.script || options.check ? showRetired(lineage) : finish(lineage);
  requireRetirable(lineage);
  const lost = [...new Set(options.lost)].sort();
  const excused = lostSites(context, lost);
  const parametersFor = (left: Left) =>
    retirementParameters(context, lost, readLastCount(deployment) ?? now(left));
  if (options.script) return hold(context, RETIREMENT, parametersFor(options.abandon ?? 0), options);

  await requireWorkingSuccessor(lineage);
  const listeners = await listenersOf(context, options.metrics);
  const fleet = stoppingFleet(context, listeners);
  if ((await fleet.state()) !== 'stopped') dropLastCount(deployment);
  let count = readLastCount(deployment);
  const left = count?.left ?? (await firstCount(context, listeners, excused, options));
  requireAbandoned(left, options.abandon);
  await requireNoRisk(lineage, count, options);
  if (options.check) return hold(context, RETIREMENT, parametersFor(left), options);

  if (count === undefined) {
    // Check the tokens now, because a missing one is better found while the nodes still run.
    if (ceremonies.unfinished === undefined)
      await requireReady(context, RETIREMENT, parametersFor(left), options);
    print(`Keys left in fleet ${shortId(context)}: ${left}.`);
    print(`Now stop ${namesOf(context).join(', ')} for good. This command counts on until none answers.`);
    if (deployment.runtime === 'appliance') print('For each, run: holdfast appliance stop NODE --key KEY');
    count = now(await countUntilStopped(fleet, left, options.abandon));
    // Check the new fleet again. Otherwise a machine that has lost its network would conclude that the old nodes
    // have stopped.
    await requireWorkingSuccessor(lineage);
    // Save the count first, with no node confirmed as stopped. Asking the hosts can take a minute, and an
    // interruption must not lose the count.
    saveLastCount(deployment, { ...count, unreachable: namesOf(context) });
    const unreachable = await possibleQuorum(context);
    if (unreachable !== undefined) count = { ...count, unreachable };
    saveLastCount(deployment, count);
    await pause(SNAPSHOT_RESOLUTION_MS);
    await requireNoRisk(lineage, count, options);
  }
  setOutdatedAside(context, lost, count);
  const current = { ...context, ceremonies: new CeremonyHistory(deployment) };
  if (current.ceremonies.retirement === undefined)
    await perform(current, RETIREMENT, retirementParameters(current, lost, count), options);
  await finish(lineage);
}

const now = (left: Left): LastCount => ({ left, stopped: isoSeconds(systemClock()) });
const namesOf = ({ deployment }: Context): string[] => deployment.sites.map(({ name }) => name);

function requireRetirable({ earlier, own, later }: FleetLineage): void {
  const older = earlier.find(({ state }) => state !== 'retired');
  if (older !== undefined)
    fail('not-allowed', `the oldest fleet is retired first: run this in ${older.deployment.folder}`);
  if (!later.some(takesUsers))
    fail(
      'not-allowed',
      `users have nowhere to move from fleet ${shortId(own)}: finish "holdfast deploy succeed" for a new fleet first`,
    );
  const { unfinished } = own.ceremonies;
  if (unfinished !== undefined && unfinished.plan !== RETIREMENT)
    fail('not-allowed', `finish the ceremony in ${unfinished.folder} first`);
}

/**
 * Refuses a retirement unless the newest fleet works. If that fleet has lost the moved keys, the old fleet's spares
 * and snapshots are their last copy.
 */
async function requireWorkingSuccessor(lineage: FleetLineage): Promise<void> {
  const newest = newestInService(lineage);
  const hasQuorum = (await readySites(newest)).length >= listedFleet(newest).fleet.quorum;
  if (!hasQuorum || unfinishedRestore(newest.deployment))
    fail(
      'not-allowed',
      `the new fleet ${shortId(newest)} is not ready, or out of reach: run "holdfast doctor" in ${newest.deployment.folder}`,
    );
}

/**
 * Refuses a retirement that could lose keys, unless the operator accepts the risk.
 * @param count the final count of keys left in the old fleet; undefined while its nodes run
 */
async function requireNoRisk(
  lineage: FleetLineage,
  count: LastCount | undefined,
  { acceptRisk, abandon }: RetireOptions,
): Promise<void> {
  const risks = await successorRisks(lineage, count?.stopped);
  if (count !== undefined && abandon !== 'unknown') risks.push(...(await stopRisks(lineage.own, count)));
  if (risks.length > 0 && !acceptRisk)
    fail(
      'not-allowed',
      `${risks.join('\n')}\nThe old fleet may have the last copy of some keys. Mend that and run this again, or add --accept-risk`,
    );
  for (const risk of risks) say(`warning: ${risk}`);
}

async function firstCount(
  context: Context,
  listeners: readonly SiteNode[],
  excused: readonly string[],
  options: RetireOptions,
): Promise<Left> {
  const counted = await countRemaining(context, listeners, excused).catch((error) => {
    if (!(error instanceof HoldfastError)) throw error;
    if (options.abandon === 'unknown') return undefined;
    return fail('not-allowed', `${error.message}\nStart the nodes, or name dead tokens with --lost`);
  });
  // A count of zero is suspect, because spares that took over without importing their snapshot also report zero.
  if (counted?.total === 0 && options.abandon === undefined)
    fail(
      'not-allowed',
      'these nodes know of no key, not even a moved one. If the fleet was never used, add --abandon 0',
    );
  return counted?.left ?? 'unknown';
}

function stoppingFleet(context: Context, listeners: readonly SiteNode[]): StoppingFleet {
  return {
    count: async () => (await countRemaining(context, listeners, namesOf(context))).left,
    state: async () => {
      if ((await readySites(context)).length >= listedFleet(context).fleet.quorum) return 'serving';
      if ((await runningSites(context)).length > 0) return 'stopping';
      const answers = await Promise.allSettled(listeners.map(({ call }) => call('restoreState', {})));
      return answers.some(({ status }) => status === 'fulfilled') ? 'stopping' : 'stopped';
    },
    pause: () => pause(PAUSE_MS),
  };
}

async function finish(lineage: FleetLineage): Promise<void> {
  await writeFolders([lineage.own, ...lineage.later]);
  showRetired(lineage);
}

function showRetired(lineage: FleetLineage): void {
  const { own, later } = lineage;
  const { deployment } = newestInService(lineage);
  const hasRoot = proposedRoots(own.ceremonies).length > 0;
  showNext(`Fleet ${shortId(own)} is retired.`, [
    ...(isPinned(deployment)
      ? later.map((member) => newEntryStep(member.deployment))
      : [publishStep(deployment)]),
    'Do that now: until then, nobody can create an account.',
    `Give users the folder ${shownPath(deployment, CLIENTS)}.`,
    "Disable this fleet's snapshot job, delete its snapshots, and erase its hosts' disks.",
    hasRoot
      ? 'Keep this folder, its refresh timer, and the tokens and cards for root and publishing. They serve all later fleets.'
      : 'Keep this folder. The later fleets read it.',
  ]);
}
