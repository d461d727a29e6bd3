/**
 * Measures the CPU time that a user's daily reading and a recovery cost each thread of a node, beside a fleet of the
 * last release with its own SDK. Real users are in no cache, so the nodes restart after the registrations, and each
 * phone then comes once.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { pidOf } from '../../src/operator/dev/fleet/processes.ts';
import { builtProgram } from './built.ts';
import { Child } from './child.ts';
import type { Visits } from './daily-phones-process.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { clientSetupOf, type FleetLoad } from './fleet-recoveries.ts';
import { sumOf } from './interleave.ts';
import { lastCheckout } from './last-release.ts';
import { type LoadResult, requireAllDone } from './load.ts';
import { childrenOf, commandLineOf, threadCpuMs } from './proc.ts';
import { logProgress, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

const PROJECT = join(import.meta.dirname, '../..');
const TURNS = 4;
/** Lets the nodes finish what follows a visit. */
const SETTLE_MS = { reading: 1_000, recovery: 3_000 };
/** How many recoveries run at once. The phones' program has the same number. */
const AT_ONCE = 8;
const THREADS = ['coreMain', 'coreOthers', 'serverMain', 'serverOthers', 'token'] as const;

type Job = keyof typeof SETTLE_MS;
type Threads = Record<(typeof THREADS)[number], number>;

const eachThread = (value: (name: keyof Threads) => number): Threads =>
  Object.fromEntries(THREADS.map((name) => [name, value(name)])) as Threads;

function threadsOf(core: number): Threads {
  const children = childrenOf(core);
  const server = children.find((pid) => commandLineOf(pid).includes('server')) ?? 0;
  const [ofCore, ofServer] = [threadCpuMs(core), threadCpuMs(server)];
  const ofToken = children.filter((pid) => pid !== server).map(threadCpuMs);
  return {
    coreMain: ofCore.main,
    coreOthers: ofCore.others,
    serverMain: ofServer.main,
    serverOthers: ofServer.others,
    token: sumOf(ofToken, ({ main, others }) => main + others),
  };
}

interface Turn {
  readonly job: Job;
  readonly result: LoadResult & Partial<Visits>;
  readonly spent: Threads;
}

class Meter {
  readonly #turns: Turn[] = [];
  readonly #at: DevelopmentFleet;
  readonly #phones: Child;
  readonly #clients = Child.start(new URL('./clients-process.ts', import.meta.url));

  private constructor(at: DevelopmentFleet, project: string) {
    this.#at = at;
    this.#phones = Child.start(pathToFileURL(join(project, 'scripts/bench/daily-phones-process.ts')));
  }

  /** @param project the checkout whose nodes and SDK are measured */
  static async start(project: string, options: FleetLoad): Promise<Meter> {
    const { nodes, deviceMs, accounts: users } = options;
    const at = await DevelopmentFleet.make(nodes, moduleAt(deviceMs), {}, await builtProgram(project));
    const meter = new Meter(at, project);
    await at.up();
    logProgress(`${users} users turn backups on`);
    await meter.#phones.call('prepare', { profile: at.profile, users });
    await at.down();
    await at.up();
    const recovering = Array.from({ length: AT_ONCE }, (_, i) => `recovering-${i}`);
    await meter.#clients.call('prepare', { ...clientSetupOf(at, options), users: recovering });
    requireAllDone(await meter.#clients.call<LoadResult>('register', { inFlight: AT_ONCE }));
    return meter;
  }

  async warmUp(job: Job, durationMs: number): Promise<void> {
    if (job === 'reading') requireAllDone(await this.#phones.call<Visits>('warmUp', durationMs));
    else requireAllDone(await this.#clients.call<LoadResult>('recover', { inFlight: AT_ONCE, durationMs }));
    await sleep(SETTLE_MS[job]);
  }

  #run(job: Job, count: number): Promise<LoadResult> {
    if (job === 'reading') return this.#phones.call<Visits>('visit', count);
    return this.#clients.call('recover', { inFlight: AT_ONCE, durationMs: Number.POSITIVE_INFINITY, count });
  }

  /** Of the average node. */
  #spent(): Threads {
    const nodes = this.#at.layout.nodes.map((member) => threadsOf(pidOf(member) ?? 0));
    return eachThread((name) => sumOf(nodes, (threads) => threads[name]) / nodes.length);
  }

  /** Leaves out what the nodes take when they are idle. */
  async turn(job: Job, count: number): Promise<void> {
    const [before, beganMs] = [this.#spent(), performance.now()];
    const result = await this.#run(job, count);
    requireAllDone(result);
    await sleep(SETTLE_MS[job]);
    const after = this.#spent();
    await sleep(performance.now() - beganMs);
    const idle = this.#spent();
    const spent = eachThread((name) => after[name] - before[name] - (idle[name] - after[name]));
    this.#turns.push({ job, result, spent });
  }

  /** Returns the milliseconds for one job, and for a reading also its requests. */
  costOf(job: Job): Threads & { readonly all: number; readonly requests?: number } {
    const turns = this.#turns.filter((turn) => turn.job === job);
    const each = (measure: (turn: Turn) => number): number =>
      round(sumOf(turns, measure) / sumOf(turns, ({ result }) => result.done));
    return {
      ...eachThread((name) => each(({ spent }) => spent[name])),
      all: each(({ spent }) => sumOf(THREADS, (name) => spent[name])),
      ...(job === 'reading' && { requests: each(({ result }) => result.requests ?? 0) }),
    };
  }

  async end(): Promise<void> {
    await Promise.all([this.#phones.end(), this.#clients.end()]);
    await this.#at.remove();
  }
}

/** The fleets take turns, so that other programs on the machine slow both down alike. */
export async function dailyCost(options: FleetLoad): Promise<void> {
  const { nodes, warmUpMs, accounts } = options;
  const meters = [await Meter.start(PROJECT, options), await Meter.start(lastCheckout(), options)] as const;
  for (const job of ['reading', 'recovery'] as const) {
    logProgress(`${job}: both fleets take turns`);
    for (const meter of meters) await meter.warmUp(job, warmUpMs);
    for (let turn = 0; turn < TURNS; turn += 1)
      for (const meter of meters) await meter.turn(job, Math.ceil(accounts / TURNS));
    const [now, before] = [meters[0].costOf(job), meters[1].costOf(job)];
    report(job === 'reading' ? 'daily-cost' : 'recovery-cost', {
      nodes,
      users: accounts,
      ...now,
      before,
      coreMainRatio: round(now.coreMain / before.coreMain),
      cpuRatio: round(now.all / before.all),
    });
  }
  for (const meter of meters) await meter.end();
}
