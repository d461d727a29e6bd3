/**
 * `holdfast dev spare` and `holdfast dev replace`: automates the steps that a site's staff do around the ceremony.
 */

import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeProgress } from '#node/config';
import { withFolderLock } from '#platform/deployment';
import { writeAtomically } from '#platform/system';
import { fail, jsonText } from '#protocol/base';
import type { Progress } from '../../ceremony/run/execute.ts';
import { FLEET_FILES } from '../../ceremony/steps/development-files.ts';
import { COPIES_FILE } from '../../ceremony/steps/replacement.ts';
import { fetchReadiness, probeClient } from '../../clients/readiness.ts';
import { fetchBehind, fetchRepairs } from '../../clients/repairs.ts';
import { fetchCounts } from '../../clients/shares.ts';
import type { OperatorConfigFile } from '../../config.ts';
import {
  type FleetLayout,
  type Member,
  memberOf,
  requireLayout,
  requireParameters,
  TRANSPARENCY_FILES,
} from '../../local/layout.ts';
import { logFile, logTail, pidOf, start, stop } from './processes.ts';
import { runHoldfast, runOperator } from './publish.ts';
import { Site } from './spare-ceremony.ts';
import { startMember } from './start.ts';
import { type FleetStatus, fleetStatus } from './status.ts';

const POLL_MS = 500;
/** Roughly how long the last copies of shares take to reach another node. */
const CATCH_UP_MS = 2_500;
/**
 * Roughly how long a node that is catching up needs for one page of a peer's change feed, including the pause after
 * it.
 */
const PAGE_MS = 1_200;
const PROGRESS_MS = 5_000;
/** How long to wait without any progress. */
const WAIT_MS = 180_000;

interface Output {
  readonly report: (progress: Progress) => void;
  readonly say: (line: string) => void;
}

/** Makes a spare for each named node that has none. @throws `missing`, `timeout`; errors of the ceremony */
export function prepareSpares(folder: string, names: readonly string[], output: Output): Promise<void> {
  const layout = requireLayout(folder);
  return withFolderLock(folder, async () => {
    const nodes = [...new Set(names)].map((name) => ({ name, site: siteOf(folder, name) }));
    for (const { name } of nodes) requireRunning(memberOf(layout, name));
    for (const { site } of nodes.filter((node) => node.site.spares === 0))
      await holdCeremony(layout, site, false, output);
    for (const { name, site } of nodes) await spareIsCurrent(layout, name, Math.max(1, site.spares), output);
  });
}

export interface ReplaceOptions {
  /** Treats the old token as lost, so that the ceremony does not destroy it. */
  readonly dead?: true;
  /** Go on although the spare lacks shares. */
  readonly loseShares?: true;
}

/** Replaces a node's token by its spare. After an interruption, it finishes the same replacement. */
export function replaceNode(
  folder: string,
  name: string,
  options: ReplaceOptions,
  output: Output,
): Promise<void> {
  const layout = requireLayout(folder);
  return withFolderLock(folder, async () => {
    const site = siteOf(folder, name);
    const member = memberOf(layout, name);
    if (site.spares === 0)
      fail('not-allowed', `${name} has no spare. While its token works: holdfast dev spare ${name}`);
    // This file holds the number of the spare that takes over. It exists until that spare votes and its own spare
    // has all shares.
    const begun = join(folder, `${name}.replacing`);
    const successor = existsSync(begun) ? Number(readFileSync(begun, 'utf8')) : site.spares;
    if (successor === site.spares) await changeToken(layout, site, member, { ...options, begun }, output);
    else output.say(`The last replacement of ${name} is unfinished, and goes on.`);
    if (pidOf(member) === undefined) start(member);
    await waitFor(`${name} votes`, member, output, async () => {
      if (pidOf(member) === undefined)
        fail('configuration', `${name} ended at its start: ${logTail(member)}`, { trace: logFile(member) });
      return (await votersAmong(layout, [member])).some(({ ready }) => ready || options.loseShares);
    });
    await spareIsCurrent(layout, name, successor + 1, output);
    rmSync(begun);
  });
}

/**
 * Lets the spares take over, as after the loss of most tokens. They start without waiting for voters, ready
 * for a restore.
 */
export function startSpares(folder: string, names: readonly string[], output: Output): Promise<void> {
  const layout = requireLayout(folder);
  return withFolderLock(folder, async () => {
    // Check all nodes first. If one were refused halfway, repeating the command would discard the spares that have
    // taken over.
    const checked = [...new Set(names)].map((name) => {
      const site = siteOf(folder, name);
      const member = memberOf(layout, name);
      if (site.spares === 0) fail('not-allowed', `${name} has no spare`);
      if (pidOf(member) !== undefined)
        fail('not-allowed', `${name} runs. To give up its token and store: holdfast dev stop ${name}`);
      return { site, member };
    });
    for (const { site, member } of checked) {
      await holdCeremony(layout, site, false, output);
      await startMember(layout, member);
    }
  });
}

async function changeToken(
  layout: FleetLayout,
  site: Site,
  member: Member,
  { dead, loseShares, begun }: ReplaceOptions & { readonly begun: string },
  output: Output,
): Promise<void> {
  const { name } = member;
  const others = layout.nodes.filter((node) => node !== member && pidOf(node) !== undefined);
  const needed = layout.nodes.length - requireParameters(layout.folder).quorum + 1;
  if (others.length < needed)
    fail('no-quorum', `a successor gets its counters from ${needed} other nodes: start them first`);
  // Wait until enough other nodes vote. A successor that does not vote yet cannot help another successor to start,
  // so one replacement too many would stop the fleet for good.
  await waitFor(
    `${needed} other nodes vote`,
    undefined,
    output,
    async () => (await votersAmong(layout, others)).length >= needed,
  );
  // Check that the spare has all shares, unless the ceremony has begun. The old token may then be half destroyed,
  // so the only option is to finish that ceremony.
  if (!loseShares && !existsSync(join(site.folder, FLEET_FILES.transcript))) {
    if (pidOf(member) !== undefined) await spareIsCurrent(layout, name, site.spares, output);
    else if (!(await isCurrent(layout, name, site.spares)))
      fail(
        'not-allowed',
        `the spare of ${name} lacks shares that only its token may have. Start ${name}, so that it copies them, or give them up with --dead --lose-shares`,
      );
  }
  writeAtomically(begun, `${site.spares}`);
  await stop(member, dead === true);
  if (!dead) await exportCopies(others[0] as Member, name, site.folder);
  await holdCeremony(layout, site, !dead, output);
  rmSync(join(site.folder, COPIES_FILE), { force: true });
}

/**
 * Returns the states of the nodes that vote. It reads no metrics, because that would make a node count all
 * shares.
 */
async function votersAmong(layout: FleetLayout, nodes: readonly Member[]): Promise<{ ready: boolean }[]> {
  const client = probeClient(layout.authority);
  const states = await Promise.all(
    nodes.map(({ ready }) => fetchReadiness(ready, client).catch(() => undefined)),
  );
  await client.close();
  return states.flatMap((state) => (state?.membership === 'voting' ? state : []));
}

function siteOf(folder: string, name: string): Site {
  const params = requireParameters(folder);
  const node =
    params.nodes.find((node) => node.name === name) ?? fail('missing', `${name} is no node of this fleet`);
  return new Site(folder, params, node);
}

function requireRunning(member: Member): void {
  if (pidOf(member) === undefined)
    fail('unreachable', `${member.name} must run to copy its shares: holdfast dev start ${member.name}`);
}

/**
 * Holds the ceremony. It first adds the transcript's path to the operator's configuration, so that an
 * interruption cannot lose it.
 */
async function holdCeremony(layout: FleetLayout, site: Site, destroysOld: boolean, { report }: Output) {
  if (layout.witnesses.length > 0) {
    const operator = join(layout.folder, TRANSPARENCY_FILES.operator);
    const file = join(operator, TRANSPARENCY_FILES.operatorConfig);
    const config = JSON.parse(readFileSync(file, 'utf8')) as OperatorConfigFile;
    const transcript = relative(operator, join(site.folder, FLEET_FILES.transcript));
    const fleets = config.fleets.map((fleet, i) =>
      i > 0 ? fleet : { ...fleet, successions: [...new Set([...(fleet.successions ?? []), transcript])] },
    );
    writeAtomically(file, jsonText({ ...config, fleets }));
  }
  await site.holdCeremony(destroysOld, report);
}

async function exportCopies({ config }: Member, site: string, folder: string): Promise<void> {
  const out = join(folder, COPIES_FILE);
  rmSync(out, { force: true });
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const command = ['node', 'export-copies', '--config', config, '--site', site, '--out', out];
  await runHoldfast(command, folder).catch((error: Error) =>
    fail('unreachable', `the copies are not exported: ${error.message}`),
  );
}

function spareIsCurrent(layout: FleetLayout, name: string, spare: number, output: Output): Promise<void> {
  // Delay the count while nodes make or fetch the copies. A count reads every record of every node, and would
  // slow them down.
  let countFromMs = 0;
  let behindBefore = 0;
  const holds = async (isAtWork: boolean): Promise<boolean> => {
    const behind = (await fetchBehind(otherMetrics(layout, name), name)) ?? 0;
    const isLearning = behind > 0 && behind < behindBefore;
    behindBefore = behind;
    if (isAtWork) countFromMs = performance.now() + CATCH_UP_MS;
    if (isLearning) countFromMs = Math.max(countFromMs, performance.now() + PAGE_MS);
    return performance.now() >= countFromMs && isCurrent(layout, name, spare);
  };
  return waitFor(`the spare of ${name} lacks no share`, memberOf(layout, name), output, holds);
}

/**
 * Returns the metrics URL of another running node. The copies of shares are counted there, because they must
 * survive the loss of this node.
 */
function otherMetrics(layout: FleetLayout, name: string): string {
  const other = layout.nodes.find((node) => node.name !== name && pidOf(node) !== undefined);
  return other?.metrics ?? fail('no-quorum', 'no other node runs to keep the copies');
}

async function isCurrent(layout: FleetLayout, name: string, spare: number): Promise<boolean> {
  const url = new URL('/shares', otherMetrics(layout, name));
  const { spares = [] } = await fetchCounts([url.href]).catch(() => ({ spares: [] }));
  return spares.some(
    (candidate) =>
      candidate.name === name &&
      candidate.incarnation === spare - 1 &&
      candidate.hasSpare &&
      candidate.lacking === 0,
  );
}

/**
 * Polls until a condition holds.
 * @param repairing the node whose progress to show
 */
async function waitFor(
  what: string,
  repairing: Member | undefined,
  { say }: Output,
  holds: (isAtWork: boolean) => Promise<boolean>,
): Promise<void> {
  say(`Waiting until ${what}.`);
  let shown = { atMs: performance.now(), percents: '' };
  for (; ; await sleep(POLL_MS)) {
    const repairs = repairing?.metrics === undefined ? [] : await fetchRepairs(repairing.metrics);
    if (await holds(repairs.length > 0)) return;
    const atMs = performance.now();
    const percents = repairs.map(({ percent }) => percent).join();
    if (percents !== shown.percents && atMs - shown.atMs >= PROGRESS_MS) {
      for (const repair of repairs) say(`  ${repair.step}: ${describeProgress(repair)}`);
      shown = { atMs, percents };
    }
    if (atMs - shown.atMs > WAIT_MS)
      fail('timeout', `waited in vain until ${what}: see "holdfast dev status"`);
  }
}

/** Publishes the next entry, if the fleet has a log. */
export async function publishTokens(folder: string, { say }: Output): Promise<FleetStatus> {
  const layout = requireLayout(folder);
  const down = [...layout.nodes, ...layout.witnesses].find((member) => pidOf(member) === undefined);
  if (layout.witnesses.length > 0 && down === undefined) await runOperator(layout.folder, 'publish', say);
  else if (layout.witnesses.length > 0)
    say(`note: no new entry is published while ${down?.name} is down. Later: holdfast operator publish`);
  return fleetStatus(layout);
}
