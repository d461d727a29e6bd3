/**
 * Measures a fleet to which people come at five times the rate that it can serve: how many it serves, how
 * soon it refuses the others, and how soon it is back at its full rate. Each person has a new connection,
 * whose handshake the token signs. Then it measures the people's rate while a thief floods with one login.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pidOf } from '../../src/operator/dev/fleet/processes.ts';
import { Child } from './child.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { clientSetupOf, type FleetLoad } from './fleet-recoveries.ts';
import { type LoadResult, type OpenLoadResult, requireAllDone } from './load.ts';
import { logProgress, percentile, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';
import type { TheftResult } from './theft-process.ts';

const TIMES_CAPACITY = 5;
const NICE = '10';
const AFTERWARDS_MS = 5_000;

const rateOf = ({ done, seconds }: LoadResult): number => done / seconds;

/**
 * People have their own processors. At the nodes' priority, the clients would wait for a core more than a third
 * of the time, and report their own delay as that of the fleet.
 */
async function lowerPriority({ layout }: DevelopmentFleet): Promise<void> {
  for (const pid of layout.nodes.map(pidOf)) {
    execFileSync('renice', ['-n', NICE, '-g', `${pid}`]);
    // Between sessions only this value counts (sched(7)). A user may set it ten times a second.
    const autogroup = `/proc/${pid}/autogroup`;
    if (existsSync(autogroup)) writeFileSync(autogroup, NICE);
    await sleep(200);
  }
}

export async function overload(options: FleetLoad): Promise<void> {
  const { nodes, inFlight, durationMs, warmUpMs, deviceMs } = options;
  await using at = await DevelopmentFleet.make(nodes, moduleAt(deviceMs));
  await at.up();
  await lowerPriority(at);
  const clients = Child.start(new URL('./clients-process.ts', import.meta.url));
  const completed = async (call: string, argument: object): Promise<LoadResult> => {
    const loaded = await clients.call<LoadResult>(call, argument);
    requireAllDone(loaded);
    return loaded;
  };
  await clients.call('prepare', clientSetupOf(at, options));
  await completed('register', { inFlight });
  logProgress('finding the capacity');
  await completed('recover', { inFlight, durationMs: warmUpMs });
  const capacity = rateOf(await completed('recover', { inFlight, durationMs }));
  logProgress(`people come at ${TIMES_CAPACITY} times that rate`);
  const perSecond = TIMES_CAPACITY * capacity;
  const crowd = (await completed('arrive', { perSecond, durationMs })) as OpenLoadResult;
  const afterwards = await completed('recover', { inFlight, durationMs: AFTERWARDS_MS });
  logProgress('a thief floods with one login');
  const theft = Child.start(new URL('./theft-process.ts', import.meta.url));
  await theft.call('prepare', clientSetupOf(at, options));
  const before = await completed('recover', { inFlight, durationMs });
  const [during, { thiefServed, owner }] = await Promise.all([
    completed('recover', { inFlight, durationMs }),
    theft.call<TheftResult>('flood', durationMs),
  ]);
  requireAllDone(owner);
  await theft.end();
  report('overload', {
    nodes,
    deviceMs,
    capacity: round(capacity),
    offeredOfCapacity: round((crowd.done + crowd.refusalsMs.length) / (durationMs / 1000) / capacity),
    servedOfCapacity: round(rateOf(crowd) / capacity),
    servedP99Ms: percentile(crowd.latenciesMs, 0.99),
    refusalP50Ms: percentile(crowd.refusalsMs, 0.5),
    refusalP99Ms: percentile(crowd.refusalsMs, 0.99),
    afterwardsOfCapacity: round(rateOf(afterwards) / capacity),
    othersInFloodOfRate: round(rateOf(during) / rateOf(before)),
    thiefServedPerSecond: round(thiefServed / (durationMs / 1000)),
    ownerInFloodP50Ms: percentile(owner.latenciesMs, 0.5),
  });
  await clients.end();
}
