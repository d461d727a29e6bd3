/**
 * Measures the speed of Holdfast in ratios that are comparable between machines. Prints results as JSON lines
 * on stdout and progress on stderr. docs/understand/performance.md explains each result.
 *
 *   npm run bench -- [--quick] [--long] [--only NAME,NAME] [--goals] [--raw-clients] [--nodes N,N] [--slots N,N] [--seconds S]
 *     [--warm-up S] [--repair heal|replace] [--postgres] [--device-ms MS] [--cpu-prof FOLDER]
 *     [--accounts N] [--interfaces NAME,NAME] [--scales N,N]
 *
 * --interfaces and --scales choose the rows of `--only interfaces`, and its sizes in multiples of 65 MB.
 * --goals measures only waiting times, rates and HSM calls. A run ends with those goals of goals.ts that it measured.
 */

import { cpus } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { helpIfAsked } from '../lib/help.ts';
import { argon2id } from './argon2id.ts';
import { backup } from './backup.ts';
import { built } from './built.ts';
import { closeAll } from './cleanup.ts';
import { connections } from './connections.ts';
import { counters } from './counters.ts';
import { dailyCost } from './daily-cost.ts';
import { DevelopmentFleet } from './development-fleet.ts';
import { distance } from './distance.ts';
import { firstRun } from './first-run.ts';
import { fleetRecoveries } from './fleet-recoveries.ts';
import { compare } from './goals.ts';
import { heal, healUnderLoad } from './heal.ts';
import { backupsInBrowser } from './history/in-browser.ts';
import { history, historyShapes } from './history/main.ts';
import { historyNight, historyNightTenfold } from './history/nights.ts';
import { historyOverLink } from './history/over-link.ts';
import { storageCost } from './history/storage-cost.ts';
import { hsmCalls } from './hsm-calls.ts';
import { INTERFACES, interfaces } from './interfaces/main.ts';
import { lastRelease } from './last-release.ts';
import { kotlinBench } from './native/kotlin.ts';
import { nativeBench } from './native/main.ts';
import { swiftBench } from './native/swift.ts';
import { networkHsm } from './network-hsm.ts';
import { overload } from './overload.ts';
import { busyCores } from './proc.ts';
import { REPAIRS } from './repair-fleet.ts';
import { logProgress, results, round } from './report.ts';
import { slots } from './slots.ts';
import { moduleAt } from './slow-hsm.ts';
import { tokenCeiling } from './token-ceiling.ts';

helpIfAsked(import.meta.filename);
const { values } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    long: { type: 'boolean', default: false },
    postgres: { type: 'boolean', default: false },
    only: { type: 'string' },
    goals: { type: 'boolean', default: false },
    'raw-clients': { type: 'boolean', default: false },
    nodes: { type: 'string' },
    accounts: { type: 'string' },
    seconds: { type: 'string' },
    'warm-up': { type: 'string' },
    repair: { type: 'string' },
    slots: { type: 'string' },
    'device-ms': { type: 'string' },
    'cpu-prof': { type: 'string' },
    interfaces: { type: 'string' },
    scales: { type: 'string' },
  },
});
const { quick, long, goals } = values;
const only = goals ? ['argon2id', 'hsm-calls', 'network-hsm', 'distance'] : values.only?.split(',');
const sizes = values.nodes === undefined ? (quick ? [3] : [3, 5]) : values.nodes.split(',').map(Number);
const counts =
  values.slots?.split(',').map(Number) ??
  (quick ? [500, 2_000] : long ? [10_000, 1_000_000] : [1_000, 10_000]);
const outside =
  values.slots?.split(',').map(Number) ??
  (quick ? [500, 5_000] : long ? [10_000, 10_000_000] : [10_000, 100_000]);
const repaired = values.slots === undefined ? [quick ? 400 : 4_000] : counts;
const rows = values.interfaces?.split(',') ?? INTERFACES;
const scales = values.scales?.split(',').map(Number) ?? (quick ? [0.1] : [0.1, 10]);
const deviceMs = Number(values['device-ms'] ?? 0);
const durationMs = 1000 * Number(values.seconds ?? (quick ? 1 : 15));
const usual = {
  nodes: 3,
  raw: true,
  deviceMs,
  accounts: Number(values.accounts ?? (quick ? 16 : 256)),
  inFlight: quick ? 8 : 64,
  durationMs,
  warmUpMs: 1000 * Number(values['warm-up'] ?? (quick ? 1 : 30)),
  profileInto: values['cpu-prof'] && resolve(values['cpu-prof']),
  ceilingMs: Math.max(1000, durationMs / 5),
};

const repairs = { ...usual, kinds: REPAIRS.filter((kind) => kind === (values.repair ?? kind)) };

async function ceilings(): Promise<void> {
  for (const size of sizes) {
    const at = await DevelopmentFleet.make(size, moduleAt(deviceMs));
    await tokenCeiling(at, durationMs).finally(() => at.remove());
  }
}

async function fleets(): Promise<void> {
  const kinds = quick || values['raw-clients'] ? [true] : [true, false];
  for (const nodes of sizes) for (const raw of kinds) await fleetRecoveries({ ...usual, nodes, raw });
}

const benches: Readonly<Record<string, () => Promise<unknown>>> = {
  'token-ceiling': ceilings,
  'fleet-recoveries': fleets,
  'daily-cost': () => dailyCost(usual),
  'first-run': firstRun,
  argon2id: () => argon2id(quick ? 1 : 5),
  'hsm-calls': () => hsmCalls({ ...usual, nodes: 5, accounts: quick ? 1 : 5 }, quick ? 4 : 60),
  'network-hsm': () => networkHsm(usual),
  node: () => built(usual, 2 * usual.warmUpMs),
  distance: () => distance({ ...usual, accounts: 4, inFlight: 1, durationMs: durationMs / 3 }, [0, 80]),
  overload: () => overload({ ...usual, accounts: deviceMs > 0 || quick ? 128 : 1536 }),
  connections: () => connections(usual),
  'last-release': () => lastRelease(usual, Math.min(...repaired), quick ? 32 : 512),
  slots: () => slots(counts, durationMs, values.postgres),
  heal: () => heal(repairs, repaired),
  'heal-load': () => healUnderLoad(repairs, Math.min(...repaired)),
  counters: () => counters(outside, durationMs),
  backup: () => backup(quick ? 32 : 512),
  history: () => history(quick),
  'history-shapes': () => historyShapes(quick),
  'history-link': () => historyOverLink(quick),
  'history-night': () => historyNight(quick),
  'history-night-tenfold': () => historyNightTenfold(quick),
  'backups-in-browser': () => backupsInBrowser(quick),
  'storage-cost': () => storageCost(quick),
  interfaces: () => interfaces(rows, scales),
  kotlin: () => nativeBench('kotlin', kotlinBench, quick),
  swift: () => nativeBench('swift', swiftBench, quick),
};

/** Benches with a fleet measure the ceiling themselves. The others say nothing in a short run. */
const ON_REQUEST = [
  'token-ceiling',
  'daily-cost',
  'first-run',
  'overload',
  'connections',
  'last-release',
  'heal',
  'heal-load',
  'history',
  'history-shapes',
  'history-link',
  'history-night',
  'history-night-tenfold',
  'backups-in-browser',
  'storage-cost',
  'interfaces',
  'swift',
  'kotlin',
];

/** How many cores other programs may keep busy before a measurement. */
const QUIET = 0.2;

let interrupted = false;
// Stop all processes and remove all files if the bench is interrupted.
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    interrupted = true;
    logProgress('interrupted, stopping');
    void closeAll().finally(() => process.exit(1));
  });
}

const unknown = only?.find((name) => benches[name] === undefined);
if (unknown !== undefined) {
  logProgress(`there is no ${unknown}: ${Object.keys(benches).join(', ')}`);
  process.exitCode = 2;
} else if (repairs.kinds.length === 0) {
  logProgress(`--repair: expected ${REPAIRS.join(' or ')}`);
  process.exitCode = 2;
} else if (rows.some((name) => !INTERFACES.includes(name))) {
  logProgress(`--interfaces: expected some of ${INTERFACES.join(', ')}`);
  process.exitCode = 2;
} else {
  try {
    for (const [name, run] of Object.entries(benches)) {
      const part = only === undefined ? !ON_REQUEST.includes(name) : only.includes(name);
      if (!part) continue;
      const busy = await busyCores();
      if (busy > QUIET)
        logProgress(
          `other programs keep ${round(busy)} of ${cpus().length} cores busy: believe only ratios of CPU time`,
        );
      await run();
    }
    for (const line of compare(results)) logProgress(line);
  } catch (error) {
    // After an interruption, errors are expected.
    if (!interrupted) logProgress(error instanceof Error ? String(error.stack) : String(error));
    process.exitCode = 1;
  } finally {
    await closeAll();
  }
}
