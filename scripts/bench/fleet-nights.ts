/**
 * Measures what nights cost one fleet: with today's SDK, and with that of release 0.6. The phones share the cores with
 * the nodes and take more of them, so the nodes' CPU time says how many nights a fleet can serve.
 */
import { join } from 'node:path';
import { commitOf } from '../../test/compat/releases.ts';
import { checkOut } from '../../test/e2e/earlier-releases.ts';
import { Child } from './child.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import type { FleetLoad } from './fleet-recoveries.ts';
import { rateOf, sumOf } from './interleave.ts';
import type { Nights } from './night-phones-process.ts';
import { logProgress, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

const PROJECT = join(import.meta.dirname, '../..');
const PHONES = 8;
const TURNS = 3;

type Turn = Nights & { readonly nodeSeconds: number };

export async function fleetNights(options: FleetLoad): Promise<void> {
  const checkouts = [PROJECT, checkOut(commitOf('0.6'))];
  for (const mode of ['pinned', 'over-the-air'] as const) {
    const at = await DevelopmentFleet.make(options.nodes, moduleAt(options.deviceMs), {}, undefined, mode);
    try {
      await at.up();
      const [now, before] = (await takeTurns(at, checkouts, options)).map(figuresOf);
      const ratio = round((before?.nodeCpuMsEach ?? 0) / (now?.nodeCpuMsEach ?? 0));
      report('fleet-nights', { nodes: options.nodes, mode, ...now, before, ratio });
    } finally {
      await at.remove();
    }
  }
}

/** The two SDKs take turns, so that other programs on the machine slow both down alike. */
async function takeTurns(
  at: DevelopmentFleet,
  checkouts: readonly string[],
  { warmUpMs, durationMs }: FleetLoad,
): Promise<Turn[][]> {
  const sides: { phones: Child; turns: Turn[] }[] = [];
  for (const [side, checkout] of checkouts.entries()) {
    const phones = Child.start(new URL('./night-phones-process.ts', import.meta.url));
    const users = Array.from({ length: PHONES }, (_, i) => `person-${side}-${i}`);
    await phones.call('prepare', { checkout, profile: at.profile, users });
    await phones.call('nights', warmUpMs / 2);
    sides.push({ phones, turns: [] });
  }
  logProgress('both SDKs back up in turn');
  for (let turn = 0; turn < TURNS; turn += 1)
    for (const { phones, turns } of sides) {
      const spentBefore = at.spent().nodes;
      const nights = await phones.call<Nights>('nights', durationMs / TURNS);
      turns.push({ ...nights, nodeSeconds: at.spent().nodes - spentBefore });
    }
  for (const { phones } of sides) await phones.end();
  return sides.map(({ turns }) => turns);
}

function figuresOf(turns: readonly Turn[]) {
  const each = (measure: (turn: Turn) => number) =>
    round(sumOf(turns, measure) / sumOf(turns, ({ done }) => done));
  return {
    nightsPerSecond: round(rateOf(turns).perSecond),
    requestsEach: each(({ requests }) => requests),
    connectionsEach: each(({ connections }) => connections),
    nodeCpuMsEach: each(({ nodeSeconds }) => 1000 * nodeSeconds),
  };
}
