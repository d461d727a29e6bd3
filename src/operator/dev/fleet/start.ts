/** Starts and stops a whole development fleet, for the command line, the demonstration and tests. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { requireSafeNode } from '#platform/system';
import { fail, systemClock } from '#protocol/base';
import type { Progress } from '../../ceremony/run/execute.ts';
import { type FleetLayout, type Member, membersOf, requireLayout } from '../../local/layout.ts';
import type { DevelopmentCeremonyOptions, Mode } from '../../local/run.ts';
import { type ApplianceOptions, attendHosts, BOOT_MS, makeHosts, whileBooted } from './appliance.ts';
import { applySettings, type TrialSettings } from './apps.ts';
import { createFleet } from './create.ts';
import { logFile, logTail, pidOf, type Stopped, start, stop } from './processes.ts';
import { publishOrRefresh } from './publish.ts';
import { type FleetStatus, fleetStatus, type MemberStatus } from './status.ts';

const POLL_MS = 250;
/** The polling interval for an emulated node, which takes about a second for a TLS handshake. */
const EMULATED_POLL_MS = 5_000;
/**
 * Maximum time for a fleet to become ready. Each node first verifies its counters and asks its peers about them,
 * which takes a minute on a very busy machine.
 */
const READY_MS = 180_000;
/** Maximum time to wait for a node that cannot vote yet, because too many others are down. */
const NO_QUORUM_MS = 15_000;

export interface FleetUpOptions extends TrialSettings {
  /** Number of nodes, if the fleet is new. */
  readonly size?: number | undefined;
  /** How clients learn the keys, if the fleet is new. */
  readonly mode: Mode;
  /** The first port, if the fleet is new. By default it takes any free ports. */
  readonly firstPort?: number | undefined;
  /** The address at which clients reach the fleet, if it is new. By default 127.0.0.1. */
  readonly address?: string | undefined;
  /** The nodes' PKCS#11 modules, if the fleet is new. By default all have SoftHSM. */
  readonly modules?: readonly string[] | undefined;
  /** Which nodes run in virtual machines, if the fleet is new. */
  readonly appliances?: ApplianceOptions | undefined;
  /** Called for each step of the ceremony. */
  readonly report: (progress: Progress) => void;
  /** Called for each line that the operator's command prints. */
  readonly say: (line: string) => void;
}

/**
 * Makes the fleet if there is none, starts the members that do not run, and waits until all are ready.
 * Changes nothing if they all are already. If it fails, it stops the members that it started.
 *
 * @param folder absolute path
 * @throws `timeout` naming a member that does not become ready; `configuration` with the last output of a
 *   member that ended
 */
export async function startFleet(
  folder: string,
  { size, mode, firstPort, address, modules, appliances, report, say, ...settings }: FleetUpOptions,
): Promise<FleetStatus> {
  requireSafeNode();
  const hosts: DevelopmentCeremonyOptions['hosts'] = appliances && {
    make: (params) => makeHosts(folder, params, appliances, say),
    whileBooted: (params, run) => whileBooted(folder, params, run),
  };
  await createFleet(folder, size, report, mode, firstPort, modules, { hosts, address });
  const layout = requireLayout(folder);
  await applySettings(layout, settings);
  const members = membersOf(layout);
  const started: Member[] = [];
  try {
    for (const member of members) if (start(member)) started.push(member);
    if (members.some(({ isAppliance }) => isAppliance)) {
      await ready(layout, [layout.accounts], 0);
      await attendHosts(layout, say);
    }
    const status = await ready(layout, members);
    if (layout.witnesses.length > 0) await publishOrRefresh(layout, say);
    return status;
  } catch (error) {
    await Promise.allSettled(started.map((member) => stop(member)));
    throw error;
  }
}

/**
 * Starts one member, while others may be down.
 * @param extraArguments arguments to append to its command
 */
export async function startMember(
  layout: FleetLayout,
  member: Member,
  ...extraArguments: readonly string[]
): Promise<FleetStatus> {
  start(member, ...extraArguments);
  return ready(layout, [member], NO_QUORUM_MS);
}

/**
 * Waits until these members are ready, or are nodes that cannot become ready.
 * @param noQuorumMs how long to wait for a node that cannot rejoin, because too few others run
 */
export async function ready(
  layout: FleetLayout,
  awaited: readonly Member[],
  noQuorumMs = Number.POSITIVE_INFINITY,
): Promise<FleetStatus> {
  const beganMs = systemClock();
  const isEmulated =
    awaited.some((member) => layout.nodes.includes(member)) &&
    layout.nodes.some(({ isAppliance }) => isAppliance);
  const [limitMs, pollMs] = isEmulated ? [BOOT_MS, EMULATED_POLL_MS] : [READY_MS, POLL_MS];
  for (;;) {
    requireRunning(awaited);
    const spentMs = systemClock() - beganMs;
    // Wait for open ports before fetching the status. A status costs each node a TLS handshake and a scrape, which
    // slows the start of the other members.
    if (
      spentMs <= limitMs &&
      (await Promise.all(awaited.map((member) => listens(member.ready)))).includes(false)
    ) {
      await sleep(pollMs);
      continue;
    }
    const status = await fleetStatus(layout);
    const isSettled = (member: MemberStatus) =>
      // Do not wait for a quarantined or replaced node: it answers, but never votes.
      member.ready ||
      member.membership === 'quarantined' ||
      member.membership === 'replaced' ||
      (member.membership === 'starting' && spentMs > noQuorumMs && !canVote(layout, status, member));
    const waiting = status.members.find(
      (member) => awaited.some(({ name }) => name === member.name) && !isSettled(member),
    );
    if (waiting === undefined) return status;
    if (spentMs > limitMs)
      fail(
        'timeout',
        `${waiting.name} does not become ready: ${waiting.why ?? waiting.membership ?? 'it does not say why'}`,
      );
    await sleep(pollMs);
  }
}

/**
 * Checks that all these members still run.
 * @throws `configuration` with the last output of a member that has ended
 */
export function requireRunning(members: readonly Member[]): void {
  const ended = members.find((member) => pidOf(member) === undefined);
  if (ended !== undefined)
    fail('configuration', `${ended.name} ended at its start: ${logTail(ended)}`, { trace: logFile(ended) });
}

/** Waits for the agents of simulated hosts, whose nodes may not run yet. @throws as `startFleet` */
export async function agentsListen(hosts: readonly Member[]): Promise<void> {
  const untilMs = systemClock() + READY_MS;
  for (const { name, agent } of hosts)
    while (agent !== undefined && !(await listens(agent))) {
      requireRunning(hosts);
      if (systemClock() > untilMs) fail('timeout', `the agent of ${name} does not listen`);
      await sleep(POLL_MS);
    }
}

async function listens(url: string): Promise<boolean> {
  const { hostname, port } = new URL(url);
  using cleanup = new DisposableStack();
  const socket = cleanup.adopt(connect(Number(port), hostname), (opened) => opened.destroy());
  return await once(socket, 'connect').then(
    () => true,
    () => false,
  );
}

/**
 * Tells whether enough other nodes run for this one to rejoin (docs/spec/protocol.md, "Rule 1: ask before voting").
 */
function canVote(
  { nodes }: FleetLayout,
  { members }: FleetStatus,
  { name, quorum = 0 }: MemberStatus,
): boolean {
  const others = nodes.filter(
    (node) =>
      node.name !== name && members.some((member) => member.name === node.name && member.pid !== undefined),
  );
  return others.length > nodes.length - quorum;
}

/** Stops all members at the same time: asks them to end, and kills those that do not. */
export async function stopFleet(folder: string): Promise<ReadonlyMap<string, Stopped>> {
  const members = membersOf(requireLayout(folder));
  const stopped = await Promise.all(
    members.map(async (member) => [member.name, await stop(member)] as const),
  );
  return new Map(stopped);
}
