/** The performance goals. The benchmark ends with this table, for the figures that it measured. */
import type { Figures } from './report.ts';

interface Goal {
  readonly measure: string;
  readonly bench: string;
  readonly figure: string;
  /** Selects the result that has the figure. */
  readonly where?: Figures;
  readonly goal: string;
}

const RAW = { nodes: 3, clients: 'raw', deviceMs: 0 };
const RECOVERIES = { bench: 'fleet-recoveries', where: RAW };
const SLOW_HSM_OVERLOAD = { bench: 'overload', where: { deviceMs: 20 } };
const NATIVE = [
  ['Argon2id: time / reference library', 'vault', 'argon2idRatio', 2],
  ['first backup: time / Node', 'history', 'backupRatio', 3],
  ['restore: time / Node', 'history', 'restoreRatio', 3],
  ['backup of 1 GB: MiB above idle', 'history', 'memoryMiB', 100],
  ['MB added to an app', 'size', 'addedMB', 3],
] as const;
const GOALS: readonly Goal[] = [
  {
    measure: 'time of Argon2id: browser / native',
    bench: 'argon2id',
    figure: 'ofNative',
    goal: '<= 2',
  },
  {
    measure: 'round trips from the last key typed to the key',
    bench: 'distance',
    figure: 'typedRoundTrips',
    where: { distanceMs: 80 },
    goal: '<= 2',
  },
  {
    measure: 'HSM calls for a recovery, five nodes',
    bench: 'hsm-calls',
    figure: 'callsEach',
    where: { nodes: 5 },
    goal: '<= 154',
  },
  {
    measure: 'KB of rows for a recovery, at a node',
    ...RECOVERIES,
    figure: 'rowKBEach',
    goal: '<= 6',
  },
  {
    measure: "KB from peers' feeds for a recovery, at a node",
    ...RECOVERIES,
    figure: 'feedKBEach',
    goal: '<= 1',
  },
  {
    measure: 'memory under load: at the end / after a third',
    bench: 'node',
    figure: 'ofFirstThird',
    goal: '<= 1.03',
  },
  {
    measure: 'HSM calls for a registration, at a node of three',
    bench: 'hsm-calls',
    figure: 'registrationCallsAtNode',
    where: { nodes: 3 },
    goal: '<= 20',
  },
  {
    measure: 'ms that an open connection waits meanwhile',
    bench: 'handshakes',
    figure: 'openWaitMs',
    goal: '< 200',
  },
  {
    measure: 'recoveries: now / last release',
    bench: 'last-release-recoveries',
    figure: 'ratio',
    goal: '>= 0.9',
  },
  {
    measure: "a daily reading, the core's thread: time / last release",
    bench: 'daily-cost',
    figure: 'coreMainRatio',
    goal: '<= 0.3',
  },
  {
    measure: 'a daily reading: CPU time / last release',
    bench: 'daily-cost',
    figure: 'cpuRatio',
    goal: '<= 0.5',
  },
  {
    measure: 'a recovery: CPU time / last release',
    bench: 'recovery-cost',
    figure: 'cpuRatio',
    goal: '<= 0.6',
  },
  {
    measure: 'speed of healing: now / last release',
    bench: 'last-release-heal',
    figure: 'ratio',
    goal: '>= 0.9',
  },
  {
    measure: 'speed of a backup: now / last release',
    bench: 'last-release-backup',
    figure: 'backupRatio',
    goal: '>= 0.9',
  },
  {
    measure: 'speed of a restore: now / last release',
    bench: 'last-release-backup',
    figure: 'restoreRatio',
    goal: '>= 0.9',
  },
  {
    measure: 'overload of a slow HSM: served / capacity',
    ...SLOW_HSM_OVERLOAD,
    figure: 'servedOfCapacity',
    goal: '>= 0.85',
  },
  {
    measure: 'the same: ms until a refusal, 99th percentile',
    ...SLOW_HSM_OVERLOAD,
    figure: 'refusalP99Ms',
    goal: '<= 1000',
  },
  {
    measure: "the same: other people's rate while a thief floods / before",
    ...SLOW_HSM_OVERLOAD,
    figure: 'othersInFloodOfRate',
    goal: '>= 0.8',
  },
  { measure: 'history, a day: bytes / restic', bench: 'history', figure: 'dayBytesOfRestic', goal: '<= 0.1' },
  {
    measure: 'history, the first backup: time / restic',
    bench: 'history',
    figure: 'firstOfRestic',
    goal: '<= 1',
  },
  { measure: 'history, a restore: time / restic', bench: 'history', figure: 'restoreOfRestic', goal: '<= 1' },
  { measure: 'history, a day: time / restic', bench: 'history', figure: 'dayOfRestic', goal: '<= 1' },
  {
    measure: 'history, a night with 50,000 items: MB of overhead up',
    bench: 'history-night',
    figure: 'upMB',
    goal: '<= 0.5',
  },
  {
    measure: 'history, a night with 50,000 items: MB down',
    bench: 'history-night',
    figure: 'downMB',
    goal: '<= 0.5',
  },
  {
    measure: 'history, a night with 50,000 items: calls to the server',
    bench: 'history-night',
    figure: 'serverCalls',
    goal: '<= 10',
  },
  {
    measure: 'history, a night with 500,000 items: MB of overhead up',
    bench: 'history-night-tenfold',
    figure: 'upMB',
    goal: '<= 1',
  },
  {
    measure: 'history, a night with 500,000 items: MB down',
    bench: 'history-night-tenfold',
    figure: 'downMB',
    goal: '<= 1',
  },
  {
    measure: 'history, a night with 500,000 items: calls to the server',
    bench: 'history-night-tenfold',
    figure: 'serverCalls',
    goal: '<= 10',
  },
  { measure: 'history: MiB above the idle process', bench: 'history', figure: 'memoryMiB', goal: '<= 100' },
  {
    measure: 'history, four kinds of data: median time / restic',
    bench: 'history-shapes',
    figure: 'medianOfRestic',
    goal: '<= 0.5',
  },
  {
    measure: 'history, four kinds of data: worst time / restic',
    bench: 'history-shapes',
    figure: 'worstOfRestic',
    goal: '<= 0.8',
  },
  {
    measure: 'history, over a link: worst time / restic',
    bench: 'history-link',
    figure: 'worstOfRestic',
    goal: '<= 1',
  },
  ...['first', 'day', 'restore'].map((step) => ({
    measure: `Backups in Chromium, ${step}: time / Node`,
    bench: 'backups-in-browser',
    figure: `${step}OfNode`,
    goal: '<= 2',
  })),
  ...['kotlin', 'swift'].flatMap((language) =>
    NATIVE.map(([measure, part, figure, most]) => ({
      measure: `${language}, ${measure}`,
      bench: `${language}-${part}`,
      figure,
      goal: `<= ${most}`,
    })),
  ),
];

/**
 * @param results of this run
 * @returns a line for each goal that the run measured; the latest result counts
 */
export function compare(results: readonly Figures[]): string[] {
  const lines = GOALS.flatMap(({ measure, bench, figure, where = {}, goal }) => {
    const result = results.findLast((one) =>
      Object.entries({ bench, ...where }).every(([name, value]) => one[name] === value),
    );
    return result === undefined ? [] : [[measure, String(result[figure]), goal]];
  });
  return lines.length === 0 ? [] : [['measure', 'now', 'goal'], ...lines].map(row);
}

const row = ([measure, ...figures]: readonly unknown[]): string =>
  String(measure).padEnd(60) + figures.map((figure) => String(figure).padStart(10)).join('');
