/** Measures how long a node takes to heal an empty store, and to go on with its spare. */
import { join } from 'node:path';
import { Child } from './child.ts';
import type { DevelopmentFleet } from './development-fleet.ts';
import { fillFleet } from './fill-fleet.ts';
import { clientSetupOf, type FleetLoad } from './fleet-recoveries.ts';
import { sumOf } from './interleave.ts';
import { type LoadResult, requireAllDone } from './load.ts';
import {
  fleetWithSpare,
  type Program,
  programOf,
  type Repaired,
  type RepairKind,
  repair,
  whileRunning,
} from './repair-fleet.ts';
import { report, round } from './report.ts';

const PROJECT = join(import.meta.dirname, '../..');
const SLICE_MS = 5_000;
/** Single runs of one program differ by a fifth. */
const TURNS = 4;

interface RepairLoad extends FleetLoad {
  readonly kinds: readonly RepairKind[];
}

function figuresOf(repaired: Repaired, slots: number, floorMs: number): object {
  const { seconds, votesSeconds, cpuSeconds, peakMiB } = repaired;
  const msEach = (1000 * seconds) / slots;
  return {
    slots,
    seconds: round(seconds),
    votesSeconds: round(votesSeconds),
    msEach: round(msEach),
    cpuMsEach: round((1000 * cpuSeconds) / slots),
    floorMsEach: round(floorMs),
    timesFloor: round(msEach / floorMs),
    peakMiB,
  };
}

/** Time and memory at each size, beside the floor. @param sizes numbers of slots, rising */
export async function heal(
  { deviceMs, kinds, profileInto }: RepairLoad,
  sizes: readonly number[],
): Promise<void> {
  const now = await programOf(PROJECT);
  const at = await fleetWithSpare(now, deviceMs);
  for (const [i, slots] of sizes.entries()) {
    const floor = await fillFleet(at, sizes[i - 1] ?? 0, slots);
    for (const kind of kinds) {
      const repaired = await whileRunning(at, now, () => repair(at, kind, now, profileInto));
      report('heal', { kind, deviceMs, ...figuresOf(repaired, slots, floor[kind]) });
    }
  }
  await at.remove();
}

/** Heals the same store with the program of a release's checkout, and with today's, in turns. */
export async function healBesideRelease(checkout: string, deviceMs: number, slots: number): Promise<void> {
  const now = await programOf(PROJECT);
  const release = await programOf(checkout);
  const at = await fleetWithSpare(release, deviceMs);
  await fillFleet(at, 0, slots);
  const healWith = (program: Program) => whileRunning(at, program, () => repair(at, 'heal', program));
  const turns: { before: Repaired; today: Repaired }[] = [];
  for (let turn = 0; turn < TURNS; turn += 1)
    turns.push({ before: await healWith(release), today: await healWith(now) });
  const meanOf = (side: 'before' | 'today') => ({
    seconds: sumOf(turns, (turn) => turn[side].seconds) / TURNS,
    cpuSeconds: sumOf(turns, (turn) => turn[side].cpuSeconds) / TURNS,
  });
  const [before, today] = [meanOf('before'), meanOf('today')];
  report('last-release-heal', {
    slots,
    seconds: round(today.seconds),
    secondsBefore: round(before.seconds),
    ratio: round(before.seconds / today.seconds),
    cpuOfBefore: round(today.cpuSeconds / before.cpuSeconds),
  });
  await at.remove();
}

/** The rate of recoveries during each repair, compared with that of the whole fleet just before. */
export async function healUnderLoad(options: RepairLoad, slots: number): Promise<void> {
  const { deviceMs, inFlight, durationMs, warmUpMs, kinds } = options;
  const now = await programOf(PROJECT);
  const at = await fleetWithSpare(now, deviceMs);
  await fillFleet(at, 0, slots);
  await whileRunning(at, now, async () => {
    const clients = await registeredClients(at, options);
    const rateFor = async (ms: number): Promise<number> => {
      const loaded = await clients.call<LoadResult>('recover', { inFlight, durationMs: ms });
      requireAllDone(loaded);
      return loaded.done / loaded.seconds;
    };
    await rateFor(warmUpMs);
    for (const kind of kinds) {
      const normal = await rateFor(durationMs);
      const rates: number[] = [];
      let isOver = false;
      const repairing = repair(at, kind, now).finally(() => {
        isOver = true;
      });
      const loading = async (): Promise<void> => {
        while (!isOver) rates.push(await rateFor(SLICE_MS));
      };
      const [{ seconds }] = await Promise.all([repairing, loading()]);
      report('heal-load', {
        kind,
        slots,
        deviceMs,
        seconds: round(seconds),
        normalPerSecond: round(normal),
        ofNormal: round(rates.reduce((sum, rate) => sum + rate) / rates.length / normal),
        worstOfNormal: round(Math.min(...rates) / normal),
      });
    }
    await clients.end();
  });
  await at.remove();
}

async function registeredClients(at: DevelopmentFleet, options: FleetLoad): Promise<Child> {
  const clients = Child.start(new URL('./clients-process.ts', import.meta.url));
  // Real clients would turn to these two nodes by themselves.
  await clients.call('prepare', { ...clientSetupOf(at, options), via: [1, 2] });
  requireAllDone(await clients.call('register', { inFlight: options.inFlight }));
  return clients;
}
