/** Counts the PKCS#11 calls of a registration and a recovery in a module in front of all tokens. */
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Child } from './child.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { clientSetupOf, type FleetLoad } from './fleet-recoveries.ts';
import { type LoadResult, requireAllDone } from './load.ts';
import { logProgress, report, round } from './report.ts';
import { countingModule } from './slow-hsm.ts';

/** Long enough for catch-up, which belongs to the recoveries before. */
const SETTLE_MS = 3_000;
const CROWD_ROUNDS = 4;

/** @param count recoveries, one at a time, so that no two share a write to the token */
export async function hsmCalls(options: FleetLoad, count: number): Promise<void> {
  const module = countingModule(0);
  await using at = await DevelopmentFleet.make(options.nodes, module.path, {}, options.main);
  // How many notices share a signature depends on the speed of the machine.
  for (const { config } of at.layout.nodes) {
    const withoutNotices = (key: string, value: unknown) => (key === 'eventsUrl' ? undefined : value);
    writeFileSync(config, JSON.stringify(JSON.parse(readFileSync(config, 'utf8'), withoutNotices)));
  }
  await at.up();
  const clients = Child.start(new URL('./clients-process.ts', import.meta.url));
  const crowd = CROWD_ROUNDS * options.inFlight;
  await clients.call('prepare', clientSetupOf(at, { ...options, accounts: 2 * options.accounts + crowd }));
  const countsAfter = async (call: string, argument: object) => {
    requireAllDone(await clients.call<LoadResult>(call, argument));
    await sleep(SETTLE_MS);
    return module.counts();
  };
  // The first registrations open the connections, whose handshakes the tokens sign.
  const connected = await countsAfter('register', { inFlight: 1, count: options.accounts });
  const alone = await countsAfter('register', { inFlight: 1, count: options.accounts });
  logProgress(`${count} recoveries, one at a time`);
  const recover = { inFlight: 1, durationMs: Number.POSITIVE_INFINITY };
  const before = await countsAfter('recover', { ...recover, count: options.accounts });
  const after = await countsAfter('recover', { ...recover, count });
  // Registrations that come together share their writes to the token.
  const together = await countsAfter('register', { inFlight: options.inFlight });
  report('hsm-calls', {
    nodes: options.nodes,
    registrationCallsAtNode: round((together.calls - after.calls) / crowd / options.nodes),
    loneRegistrationCallsAtNode: round((alone.calls - connected.calls) / options.accounts / options.nodes),
    recoveries: count,
    callsEach: round((after.calls - before.calls) / count),
    deviceCallsEach: round((after.deviceCalls - before.deviceCalls) / count),
  });
  await clients.end();
}
