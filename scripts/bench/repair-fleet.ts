/** A filled fleet whose first node is repaired by a built program. Each run begins from the same files. */
import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { logTail, pidOf, stop } from '../../src/operator/dev/fleet/processes.ts';
import { stopFleet } from '../../src/operator/dev/fleet/start.ts';
import { type Member, memberOf } from '../../src/operator/local/layout.ts';
import { builtProgram } from './built.ts';
import { closing, temporaryFolder } from './cleanup.ts';
import { DevelopmentFleet, profiled } from './development-fleet.ts';
import { cpuSeconds, residentMiB } from './proc.ts';
import { moduleAt } from './slow-hsm.ts';

const NODE = 'node-1';
const POLL_MS = 200;
const QUIET = { report: () => undefined, say: () => undefined };
/** What `holdfast token check` advises at 5 ms a call. */
const SESSIONS_OF_SLOW_HSM = 7;
/** Nodes that use less of a core together have finished the checks of their start. */
const IDLE_CORES = 0.1;

export const REPAIRS = ['heal', 'replace'] as const;
export type RepairKind = (typeof REPAIRS)[number];

export type Program = { readonly main: string } & typeof import('../../src/operator/dev/fleet/processes.ts') &
  typeof import('../../src/operator/dev/fleet/replace.ts');

export interface Repaired {
  readonly seconds: number;
  /** Until the node votes, and the fleet can spare one again. */
  readonly votesSeconds: number;
  /** Of all nodes. */
  readonly cpuSeconds: number;
  /** The most that one node had. */
  readonly peakMiB: number;
}

/** @param project a checkout */
export async function programOf(project: string): Promise<Program> {
  const main = await builtProgram(project);
  const load = (name: string) => import(join(main, `../../operator/dev/fleet/${name}.js`));
  return { main, ...(await load('processes')), ...(await load('replace')) };
}

/** @returns a stopped fleet of three, whose first node has a spare */
export async function fleetWithSpare(program: Program, deviceMs: number): Promise<DevelopmentFleet> {
  const settings = deviceMs > 0 ? { tokenSessions: SESSIONS_OF_SLOW_HSM } : {};
  const at = await DevelopmentFleet.make(3, moduleAt(deviceMs), settings, program.main);
  await at.up();
  await program.prepareSpares(at.folder, [NODE], QUIET);
  await at.down();
  return at;
}

/** Starts the fleet for `work`, and puts its files back afterwards. */
export async function whileRunning<T>(
  at: DevelopmentFleet,
  program: Program,
  work: () => Promise<T>,
): Promise<T> {
  const saved = temporaryFolder();
  execFileSync('cp', ['-a', '-T', at.folder, saved.folder]);
  const down = closing(() => stopFleet(at.folder));
  try {
    for (const member of [at.layout.accounts, ...at.layout.nodes]) program.start(member);
    for (const node of at.layout.nodes) await untilReady(node);
    for (let before = 0; at.spent().nodes - before > IDLE_CORES; await sleep(1000)) before = at.spent().nodes;
    return await work();
  } finally {
    await down();
    rmSync(at.folder, { recursive: true });
    renameSync(saved.folder, at.folder);
    await saved.remove();
  }
}

/**
 * Healing lasts until the node is ready, and a replacement until the next spare has all shares.
 * @param profileInto folder for CPU profiles of a node that heals
 */
export async function repair(
  at: DevelopmentFleet,
  kind: RepairKind,
  program: Program,
  profileInto?: string,
): Promise<Repaired> {
  const member = memberOf(at.layout, NODE);
  const cpuBefore = at.spent().nodes - cpuSeconds(pidOf(member) ?? 0);
  await stop(member);
  rmSync(join(member.folder, 'data'), { recursive: true });
  let peakMiB = 0;
  const sampling = setInterval(() => {
    const pids = at.layout.nodes.flatMap((node) => pidOf(node) ?? []);
    peakMiB = Math.max(peakMiB, ...pids.map(residentMiB));
  }, POLL_MS);
  const beganMs = performance.now();
  const elapsed = (): number => (performance.now() - beganMs) / 1000;
  let votesSeconds: number | undefined;
  const onVotes = (): void => {
    votesSeconds ??= elapsed();
  };
  try {
    if (kind === 'heal') program.start(profileInto ? profiled(member, profileInto) : member, '--heal');
    else await replace(at, program, onVotes);
    await untilReady(member);
  } finally {
    clearInterval(sampling);
  }
  const seconds = elapsed();
  return {
    seconds,
    votesSeconds: votesSeconds ?? seconds,
    cpuSeconds: at.spent().nodes - cpuBefore,
    peakMiB,
  };
}

function replace(at: DevelopmentFleet, program: Program, onVotes: () => void): Promise<void> {
  // Once the successor votes, the command says that it waits for the spare.
  const say = (line: string): void => void (line.includes('lacks no share') && onVotes());
  return program.replaceNode(at.folder, NODE, { dead: true }, { ...QUIET, say });
}

async function untilReady(node: Member): Promise<void> {
  const isReady = async (): Promise<boolean> => {
    const answer = await fetch(new URL('/ready', node.metrics));
    await answer.arrayBuffer();
    return answer.ok;
  };
  while (!(await isReady().catch(() => false))) {
    if (pidOf(node) === undefined) throw new Error(`${node.name} ended:\n${logTail(node)}`);
    await sleep(POLL_MS);
  }
}
