/**
 * Measures the CPU time that a user's day costs each thread of a node. Real users are in no cache,
 * so the nodes restart after the registrations, and each user then comes once.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pidOf } from '../../src/operator/dev/fleet/processes.ts';
import { builtProgram } from './built.ts';
import { Child } from './child.ts';
import type { Visits } from './daily-phones-process.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import type { FleetLoad } from './fleet-recoveries.ts';
import { sumOf } from './interleave.ts';
import { requireAllDone } from './load.ts';
import { childrenOf, commandLineOf, threadCpuMs } from './proc.ts';
import { logProgress, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

const PROJECT = join(import.meta.dirname, '../..');
const TURNS = 4;
/** Lets the nodes finish what follows a visit. */
const SETTLE_MS = 1_000;
const THREADS = ['coreMain', 'coreOthers', 'serverMain', 'serverOthers', 'token'] as const;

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

class Meter {
  readonly #turns: { readonly visits: Visits; readonly spent: Threads }[] = [];
  readonly #at: DevelopmentFleet;
  readonly #phones = Child.start(new URL('./daily-phones-process.ts', import.meta.url));

  constructor(at: DevelopmentFleet) {
    this.#at = at;
  }

  async prepare(users: number, warmUpMs: number): Promise<void> {
    await this.#at.up();
    logProgress(`${users} users turn backups on`);
    await this.#phones.call('prepare', { profile: this.#at.profile, users });
    await this.#at.down();
    await this.#at.up();
    requireAllDone(await this.#phones.call<Visits>('warmUp', warmUpMs));
  }

  /** Of the average node. */
  #spent(): Threads {
    const nodes = this.#at.layout.nodes.map((member) => threadsOf(pidOf(member) ?? 0));
    return eachThread((name) => sumOf(nodes, (threads) => threads[name]) / nodes.length);
  }

  /** Leaves out what the nodes take when they are idle. */
  async turn(users: number): Promise<void> {
    const [before, beganMs] = [this.#spent(), performance.now()];
    const visits = await this.#phones.call<Visits>('visit', users);
    requireAllDone(visits);
    await sleep(SETTLE_MS);
    const after = this.#spent();
    await sleep(performance.now() - beganMs);
    const idle = this.#spent();
    this.#turns.push({
      visits,
      spent: eachThread((name) => after[name] - before[name] - (idle[name] - after[name])),
    });
  }

  async finish(): Promise<Threads & { readonly requests: number }> {
    const days = sumOf(this.#turns, ({ visits }) => visits.days);
    await this.#phones.end();
    await this.#at.remove();
    return {
      ...eachThread((name) => round(sumOf(this.#turns, ({ spent }) => spent[name]) / days)),
      requests: round(sumOf(this.#turns, ({ visits }) => visits.requests) / days),
    };
  }
}

export async function dailyCost({ nodes, deviceMs, warmUpMs, accounts }: FleetLoad): Promise<void> {
  const meter = new Meter(
    await DevelopmentFleet.make(nodes, moduleAt(deviceMs), {}, await builtProgram(PROJECT)),
  );
  await meter.prepare(accounts, warmUpMs);
  for (let turn = 0; turn < TURNS; turn += 1) await meter.turn(accounts / TURNS);
  report('daily-cost', { nodes, users: accounts, ...(await meter.finish()) });
}
