/** Waits for what a person began before the last fault. It ends in one way or another. */
import type { ClientMachine } from '../../src/protocol/quorum/client/effects.ts';
import { InvariantBroken } from './checks.ts';
import type { Device, Intent, Outcome } from './device.ts';
import type { Simulation } from './simulation.ts';

const SECONDS_MAX = 400;

export function wait(simulation: Simulation, ms: number): Promise<void> {
  return simulation.world.run(simulation.world.now + ms);
}

export async function finish<T>(
  simulation: Simulation,
  device: Device,
  machine: ClientMachine<T>,
  intent: Intent,
): Promise<Outcome<T>> {
  let outcome: Outcome<T> | undefined;
  device.run(machine, intent, (ended) => {
    outcome = ended;
  });
  for (let i = 0; i < SECONDS_MAX && outcome === undefined; i += 1) await wait(simulation, 1000);
  if (outcome === undefined) throw new InvariantBroken('liveness', `${device.name} is still waiting`);
  const ended = outcome;
  simulation.eventLog.tell(device.name, () => `at the end: ${spellOutcome(ended)}`);
  return ended;
}

export function spellOutcome(outcome: Outcome<unknown>): string {
  if ('failed' in outcome)
    return typeof outcome.failed === 'string' ? outcome.failed : outcome.failed.message;
  const { result } = outcome;
  if (typeof result !== 'object' || result === null) return String(result);
  const { kind, generation, confirmed, guessesLeft, waitMs, refusals } = result as Record<string, unknown>;
  const why = (refusals as { refusal: { refused: string } }[] | undefined)
    ?.map((one) => one.refusal.refused)
    .join(' ');
  return JSON.stringify({ kind, generation, confirmed, guessesLeft, waitMs, why });
}
