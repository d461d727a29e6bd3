/**
 * Measures what nights cost one fleet. The phones share the cores with the nodes and take more of them, so the
 * nodes' CPU time says how many nights a fleet can serve.
 */
import { Child } from './child.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import type { FleetLoad } from './fleet-recoveries.ts';
import { rateOf } from './interleave.ts';
import type { Nights } from './night-phones-process.ts';
import { type Figures, logProgress, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

const PHONES = 8;

export async function fleetNights(options: FleetLoad): Promise<void> {
  for (const mode of ['pinned', 'over-the-air'] as const) {
    const at = await DevelopmentFleet.make(options.nodes, moduleAt(options.deviceMs), {}, undefined, mode);
    try {
      await at.up();
      report('fleet-nights', { nodes: options.nodes, mode, ...(await measure(at, options)) });
    } finally {
      await at.remove();
    }
  }
}

async function measure(at: DevelopmentFleet, { warmUpMs, durationMs }: FleetLoad): Promise<Figures> {
  const phones = Child.start(new URL('./night-phones-process.ts', import.meta.url));
  const users = Array.from({ length: PHONES }, (_, i) => `person-${i}`);
  await phones.call('prepare', { profile: at.profile, users });
  logProgress('the phones back up');
  await phones.call('nights', warmUpMs);
  const spentBefore = at.spent().nodes;
  const nights = await phones.call<Nights>('nights', durationMs);
  const nodeSeconds = at.spent().nodes - spentBefore;
  await phones.end();
  return {
    nightsPerSecond: round(rateOf([nights]).perSecond),
    requestsEach: round(nights.requests / nights.done),
    connectionsEach: round(nights.connections / nights.done),
    nodeCpuMsEach: round((1000 * nodeSeconds) / nights.done),
  };
}
