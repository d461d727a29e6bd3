/** The performance goals. The benchmark ends with this table, for the figures that it measured. */
import type { Figures } from './report.ts';

interface Goal {
  readonly measure: string;
  readonly bench: string;
  readonly figure: string;
  /** Selects the result that has the figure. */
  readonly where?: Figures;
  /** At release 0.2, if it was measured. */
  readonly before?: number;
  readonly goal: string;
}

const RAW = { nodes: 3, clients: 'raw', deviceMs: 0 };
const RECOVERIES = { bench: 'fleet-recoveries', where: RAW };
const GOALS: readonly Goal[] = [
  {
    measure: 'Argon2id in a browser, by native',
    bench: 'argon2id',
    figure: 'ofNative',
    before: 9,
    goal: '<= 2',
  },
  {
    measure: 'round trips from the last key typed to the key',
    bench: 'distance',
    figure: 'typedRoundTrips',
    where: { distanceMs: 80 },
    before: 3.75,
    goal: '<= 2',
  },
  {
    measure: "recoveries by the tokens' ceiling, 2 ms a call",
    bench: 'fleet-recoveries',
    figure: 'ofCeiling',
    where: { ...RAW, deviceMs: 2 },
    before: 0.6,
    goal: '>= 0.9',
  },
  {
    measure: 'recoveries with 5 ms a call, by those with none',
    bench: 'network-hsm',
    figure: 'ofNoDelay',
    goal: '>= 0.8',
  },
  {
    measure: 'HSM calls for a recovery, five nodes',
    bench: 'hsm-calls',
    figure: 'callsEach',
    before: 206,
    goal: '<= 154',
  },
  {
    measure: 'cpuOfCeiling, recoveries',
    ...RECOVERIES,
    figure: 'cpuOfCeiling',
    before: 0.2,
    goal: '>= 0.35',
  },
  {
    measure: 'cpuOfCeiling, registrations',
    bench: 'fleet-registrations',
    figure: 'cpuOfCeiling',
    where: RAW,
    before: 0.12,
    goal: '>= 0.25',
  },
  {
    measure: 'KB of rows for a recovery, at a node',
    ...RECOVERIES,
    figure: 'rowKBEach',
    before: 24,
    goal: '<= 6',
  },
  {
    measure: "KB from peers' feeds, the same",
    ...RECOVERIES,
    figure: 'feedKBEach',
    before: 12,
    goal: '<= 1',
  },
  {
    measure: 'memory at the end, by that after a third',
    bench: 'node',
    figure: 'ofFirstThird',
    goal: '<= 1.03',
  },
];

/**
 * @param results of this run @returns a line for each goal that the run measured; the latest result counts
 */
export function compare(results: readonly Figures[]): string[] {
  const lines = GOALS.flatMap(({ measure, bench, figure, where = {}, before, goal }) => {
    const result = results.findLast((one) =>
      Object.entries({ bench, ...where }).every(([name, value]) => one[name] === value),
    );
    return result === undefined ? [] : [[measure, before ?? '-', String(result[figure]), goal]];
  });
  return lines.length === 0 ? [] : [['measure', '0.2', 'now', 'goal'], ...lines].map(row);
}

const row = ([measure, ...figures]: readonly unknown[]): string =>
  String(measure).padEnd(50) + figures.map((figure) => String(figure).padStart(10)).join('');
