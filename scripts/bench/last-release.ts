/** Measures the built program of today and those of the releases since 0.3, in turn, and reports their ratios. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { releasesSince } from '../../test/compat/releases.ts';
import { checkOut } from '../../test/e2e/earlier-releases.ts';
import { builtProgram } from './built.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { type FleetLoad, fleetRecoveries } from './fleet-recoveries.ts';
import { hsmCalls } from './hsm-calls.ts';
import { report, results, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

type Costs = Readonly<Record<string, number>>;

const latest = (bench: string, figure: string): number =>
  Number(results.findLast((one) => one['bench'] === bench)?.[figure]);

/** @param restMs how long the nodes idle before their memory is read */
export async function lastRelease(options: FleetLoad, restMs: number): Promise<void> {
  const now = await costsOf(
    { ...options, main: await builtProgram(join(import.meta.dirname, '../..')) },
    restMs,
  );
  for (const { version, commit } of releasesSince('0.3'))
    compare(now, await costsOf({ ...options, main: await builtProgram(checkOut(commit)) }, restMs), version);
}

function compare(now: Costs, before: Costs, version: string): void {
  for (const [figure, value] of Object.entries(now)) {
    const then = before[figure] ?? Number.NaN;
    report('last-release', {
      figure,
      version,
      before: round(then),
      now: round(value),
      ratio: round(value / then),
    });
  }
}

async function costsOf(options: FleetLoad, restMs: number): Promise<Costs> {
  const at = await DevelopmentFleet.make(options.nodes, moduleAt(0), {}, options.main);
  await at.up();
  const startCpuSeconds = at.spent().nodes / options.nodes;
  await sleep(restMs);
  const idleMiB = Math.max(...at.residentMiB());
  await at.remove();
  await hsmCalls({ ...options, accounts: 10 }, 20);
  await fleetRecoveries(options);
  return {
    startCpuSeconds,
    idleMiB,
    registrationCalls: latest('hsm-calls', 'registrationCallsAtNode'),
    loneRegistrationCalls: latest('hsm-calls', 'loneRegistrationCallsAtNode'),
    registrationCpuMs: latest('fleet-registrations', 'nodeCpuMsEach'),
    recoveryCpuMs: latest('fleet-recoveries', 'nodeCpuMsEach'),
  };
}
