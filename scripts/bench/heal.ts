/** Measures how long a node takes to heal an empty store, and to go on with its spare, at several sizes of one fleet. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { memberOf } from '../../src/operator/ceremony/development/layout.ts';
import { logTail, pidOf, start, stop } from '../../src/operator/dev/fleet/processes.ts';
import { prepareSpares, replaceNode } from '../../src/operator/dev/fleet/replace.ts';
import { fleetStatus } from '../../src/operator/dev/fleet/status.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { Child } from './child.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { clientSetupOf, type FleetLoad } from './fleet-recoveries.ts';
import { requireAllDone } from './load.ts';
import { logProgress, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

const NODE = 'node-1';
const POLL_MS = 500;
const QUIET = { report: () => undefined, say: () => undefined };

async function secondsOf(work: () => Promise<void>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1000;
}

/** The commands of `holdfast dev` give up after three minutes, and go on when they are repeated. */
function toItsEnd(command: () => Promise<void>): Promise<void> {
  return command().catch((error: unknown) =>
    error instanceof HoldfastError && error.code === 'timeout' ? toItsEnd(command) : Promise.reject(error),
  );
}

/** @param sizes numbers of slots, rising */
export async function heal(options: FleetLoad, sizes: readonly number[]): Promise<void> {
  const at = await DevelopmentFleet.make(options.nodes, moduleAt(0));
  const { folder, layout } = at;
  const member = memberOf(layout, NODE);
  const isReady = async (): Promise<boolean> =>
    (await fleetStatus({ ...layout, nodes: [member], witnesses: [] })).members.some(
      ({ name, ready }) => name === NODE && ready,
    );
  try {
    await at.up();
    const clients = Child.start(new URL('./clients-process.ts', import.meta.url));
    for (const [i, slots] of sizes.entries()) {
      logProgress(`registering up to ${slots} slots`);
      const { users, ...setup } = clientSetupOf(at, { ...options, accounts: slots });
      await clients.call('prepare', { ...setup, users: users.slice(sizes[i - 1] ?? 0) });
      requireAllDone(await clients.call('register', { inFlight: options.inFlight }));
      await toItsEnd(() => prepareSpares(folder, [NODE], QUIET));
      logProgress('healing, and then replacing');
      await stop(member);
      rmSync(join(member.folder, 'data'), { recursive: true });
      const healSeconds = await secondsOf(async () => {
        start(member, '--heal');
        while (!(await isReady())) {
          if (pidOf(member) === undefined) throw new Error(`${NODE} ended:\n${logTail(member)}`);
          await sleep(POLL_MS);
        }
      });
      const replaceSeconds = await secondsOf(() =>
        toItsEnd(() => replaceNode(folder, NODE, { dead: true }, QUIET)),
      );
      report('heal', {
        slots,
        healSeconds: round(healSeconds),
        healMsEach: round((1000 * healSeconds) / slots),
        replaceSeconds: round(replaceSeconds),
        replaceMsEach: round((1000 * replaceSeconds) / slots),
      });
    }
    await clients.end();
  } finally {
    await at.remove();
  }
}
