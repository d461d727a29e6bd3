/**
 * Compares the built program of today with that of release 0.4: the TLS handshakes of a node whose token is slow,
 * and recoveries over connections that are open already.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { commitOf } from '../../test/compat/releases.ts';
import { checkOut } from '../../test/e2e/earlier-releases.ts';
import { builtProgram } from './built.ts';
import { Child } from './child.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { clientSetupOf, type FleetLoad } from './fleet-recoveries.ts';
import { rateOf, sumOf } from './interleave.ts';
import { type LoadResult, requireAllDone } from './load.ts';
import { logProgress, percentile, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

const VERSION = '0.4';
const SLOW = { deviceMs: 20, sessions: 16, atOnce: 40 };
const ASK_EVERY_MS = 10;
const CROWD_MS = 5_000;
const TURNS = 4;
/** Lets a fleet catch up before the other one has its turn. */
const SETTLE_MS = 2_000;

export async function connections(options: FleetLoad): Promise<void> {
  const today = await builtProgram(join(import.meta.dirname, '../..'));
  const earlier = await builtProgram(checkOut(commitOf(VERSION)));
  const [now, before] = [await handshakes(options, today), await handshakes(options, earlier)];
  const ratio = round(now.perSecond / before.perSecond);
  report('handshakes', { ...SLOW, ...now, version: VERSION, before, ratio });
  await reusedConnections(options, [today, earlier]);
}

interface Handshakes {
  readonly perSecond: number;
  readonly failed: number;
  /** The longest time of a request on an open connection meanwhile. */
  readonly openWaitMs: number;
}

/** Without a warm-up, because a node's first crowd is the hardest. */
async function handshakes({ nodes }: FleetLoad, main: string): Promise<Handshakes> {
  const at = await DevelopmentFleet.make(
    nodes,
    moduleAt(SLOW.deviceMs),
    { tokenSessions: SLOW.sessions },
    main,
  );
  try {
    await at.up();
    const authority = readFileSync(at.profile.caFile, 'utf8');
    const url = new URL('/health', at.fleet.nodes[0]?.url).href;
    // In one process, the request on the open connection would also wait for the clients' half of all handshakes.
    const program = new URL('./health-process.ts', import.meta.url);
    const [fresh, open] = [Child.start(program), Child.start(program)];
    await fresh.call('prepare', { url, authority, connections: 'new' });
    await open.call('prepare', { url, authority, connections: 1 });
    const [crowd, watcher] = await Promise.all([
      fresh.call<LoadResult>('ask', { inFlight: SLOW.atOnce, everyMs: 0, durationMs: CROWD_MS }),
      open.call<LoadResult>('ask', { inFlight: 1, everyMs: ASK_EVERY_MS, durationMs: CROWD_MS }),
    ]);
    await Promise.all([fresh.end(), open.end()]);
    return {
      perSecond: round(crowd.done / crowd.seconds),
      failed: sumOf(
        [crowd, watcher].flatMap(({ failed }) => Object.values(failed)),
        Number,
      ),
      openWaitMs: percentile(watcher.latenciesMs, 1),
    };
  } finally {
    await at.remove();
  }
}

/** The fleets take turns, so that other programs on the machine slow both down alike. */
async function reusedConnections(options: FleetLoad, mains: readonly string[]): Promise<void> {
  const { nodes, inFlight, warmUpMs, durationMs } = options;
  const sides: { at: DevelopmentFleet; clients: Child; turns: LoadResult[] }[] = [];
  for (const main of mains) {
    const at = await DevelopmentFleet.make(nodes, moduleAt(0), {}, main);
    await at.up();
    const clients = Child.start(new URL('./clients-process.ts', import.meta.url));
    await clients.call('prepare', clientSetupOf(at, { ...options, reusesConnections: true }));
    // A few at a time, because release 0.4 may drop a first crowd.
    requireAllDone(await clients.call('register', { inFlight: 8 }));
    await clients.call('recover', { inFlight, durationMs: warmUpMs });
    sides.push({ at, clients, turns: [] });
  }
  logProgress('both fleets recover in turn');
  const spentBefore = sides.map(({ at }) => at.spent().nodes);
  for (let turn = 0; turn < TURNS; turn += 1)
    for (const { clients, turns } of sides) {
      await sleep(SETTLE_MS);
      turns.push(await clients.call('recover', { inFlight, durationMs: durationMs / 3 }));
    }
  const [now = 0, before = 0] = sides.map(({ turns }) => round(rateOf(turns).perSecond));
  const [nodeCpuMsEach, nodeCpuMsBefore] = sides.map(({ at, turns }, i) =>
    round((1000 * (at.spent().nodes - (spentBefore[i] ?? 0))) / sumOf(turns, ({ done }) => done)),
  );
  report('reused-connections', {
    recoveriesPerSecond: now,
    version: VERSION,
    before,
    ratio: round(now / before),
    nodeCpuMsEach,
    nodeCpuMsBefore,
  });
  for (const { at, clients } of sides) await clients.end().finally(() => at.remove());
}
