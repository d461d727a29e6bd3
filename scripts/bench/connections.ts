/** Measures the TLS handshakes of a built node whose token is slow. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { builtProgram } from './built.ts';
import { Child } from './child.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import type { FleetLoad } from './fleet-recoveries.ts';
import { sumOf } from './interleave.ts';
import type { LoadResult } from './load.ts';
import { percentile, report, round } from './report.ts';
import { moduleAt } from './slow-hsm.ts';

const SLOW = { deviceMs: 20, sessions: 16, atOnce: 40 };
const ASK_EVERY_MS = 10;
const CROWD_MS = 5_000;

export async function connections(options: FleetLoad): Promise<void> {
  const main = await builtProgram(join(import.meta.dirname, '../..'));
  report('handshakes', { ...SLOW, ...(await handshakes(options, main)) });
}

interface Handshakes {
  readonly perSecond: number;
  readonly failed: number;
  /** The longest time of a request on an open connection meanwhile. */
  readonly openWaitMs: number;
}

/** Without a warm-up, because a node's first crowd is the hardest. */
async function handshakes({ nodes }: FleetLoad, main: string): Promise<Handshakes> {
  await using at = await DevelopmentFleet.make(
    nodes,
    moduleAt(SLOW.deviceMs),
    { tokenSessions: SLOW.sessions },
    main,
  );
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
}
