/** Measures the history of a messenger beside restic, over 60 days, and with other kinds of data. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { logProgress, percentile, report, round } from '../report.ts';
import type { Usage } from './app.ts';
import { addDay, type Size } from './messenger-data.ts';
import { newTarget, Site, type Timed } from './site.ts';

const TURNS = 3;

export const sizeOf = (quick: boolean): Size => ({
  messages: quick ? 10_000 : 500_000,
  files: quick ? 100 : 5000,
  meanFileBytes: 200_000,
});

/** Kinds of data that stress different parts. A message takes about 220 bytes of the database. */
export const SHAPES = {
  photos: { messages: 22_000, files: 300, meanFileBytes: 200_000 },
  mixed: { messages: 450_000, files: 5000, meanFileBytes: 40_000 },
  'small-files': { messages: 4500, files: 50_000, meanFileBytes: 4000 },
  database: { messages: 4_500_000, files: 1, meanFileBytes: 4000 },
} satisfies Record<string, Size>;

export const megabytes = (bytes: number): number => round(bytes / 1e6);
const median = (runs: readonly Timed[], what: keyof Timed = 'seconds'): number =>
  percentile(
    runs.map((one) => one[what]),
    0.5,
  );
const peak = (runs: readonly Usage[]): number => Math.max(...runs.map(({ memoryMiB }) => memoryMiB));

export function bytesIn(folder: string): number {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
}

/** @param turn runs Holdfast, and then restic */
async function inTurns(name: string, count: number, turn: () => Promise<[Usage & Timed, Timed]>) {
  const turns: [Usage & Timed, Timed][] = [];
  while (turns.length < count) turns.push(await turn());
  const ours = turns.map(([one]) => one);
  const theirs = turns.map(([, other]) => other);
  const resticSeconds = median(theirs);
  const figures = {
    [name]: {
      seconds: median(ours),
      resticSeconds,
      requests: ours[0]?.requests,
      memoryMiB: peak(ours),
      stallMs: Math.max(...ours.map(({ stallMs }) => stallMs)),
    },
    [`${name}OfRestic`]: round(median(ours) / resticSeconds),
    [`${name}CpuOfRestic`]: round(median(ours, 'cpuSeconds') / median(theirs, 'cpuSeconds')),
  };
  logProgress(JSON.stringify(figures));
  return { ours, figures, ratio: median(ours) / resticSeconds };
}

/** Times a first backup, a day's backup and a restore. @param afterFirst is called between the first two */
export async function timeSteps(site: Site, turns: number, afterFirst?: () => void) {
  const first = await inTurns('first', turns, async () => {
    await site.startOver();
    return [await site.holdfast('backup'), await site.restic('backup', 'data')];
  });
  afterFirst?.();
  const day = await inTurns('day', turns, async () => {
    addDay(site.path('data'));
    return [await site.holdfast('backup'), await site.restic('backup', 'data')];
  });
  const restore = await inTurns('restore', turns, async () => {
    const ours = await site.restore();
    const theirs = await site.restic('restore', 'latest', '--target', newTarget());
    return [ours, theirs];
  });
  return { first, day, restore };
}

/** @returns the ratios of the times to restic's */
async function besideRestic(site: Site, title: string, turns: number): Promise<number[]> {
  let [stored, resticStored] = [0, 0];
  const { first, day, restore } = await timeSteps(site, turns, () => {
    [stored, resticStored] = [bytesIn(site.path('holdfast')), bytesIn(site.path('restic'))];
  });
  const dayBytes = day.ours.reduce((sum, { uploadedBytes }) => sum + uploadedBytes, 0) / turns;
  const resticDayBytes = (bytesIn(site.path('restic')) - resticStored) / turns;
  report(title, {
    restic: (await site.restic('version')).stdout.split(' ')[1],
    databaseMB: megabytes(statSync(site.path('data/messages.db')).size),
    mediaMB: megabytes(bytesIn(site.path('data/media'))),
    storedMB: Math.round(stored / 1e6),
    resticStoredMB: Math.round(resticStored / 1e6),
    ...first.figures,
    ...day.figures,
    ...restore.figures,
    dayMB: megabytes(dayBytes),
    resticDayMB: megabytes(resticDayBytes),
    dayBytesOfRestic: round(dayBytes / resticDayBytes),
    memoryMiB: peak([...first.ours, ...day.ours, ...restore.ours]),
  });
  return [first.ratio, day.ratio, restore.ratio];
}

async function overDays(site: Site, days: number): Promise<void> {
  const backups: Usage[] = [];
  for (let day = TURNS; day < days; day += 1) {
    addDay(site.path('data'));
    backups.push(await site.holdfast('backup'));
  }
  const uploads = backups.map(({ uploadedBytes }) => uploadedBytes);
  const restore = await site.restore();
  report('history-days', {
    days,
    storedMB: Math.round(bytesIn(site.path('holdfast')) / 1e6),
    medianDayMB: megabytes(percentile(uploads, 0.5)),
    largestDayMB: megabytes(Math.max(...uploads)),
    requests: { backup: backups.at(-1)?.requests, restore: restore.requests },
    restoreSeconds: round(restore.seconds),
    memoryMiB: peak([...backups, restore]),
  });
}

export async function history(quick: boolean): Promise<void> {
  const site = new Site(sizeOf(quick));
  await site.turnOn();
  await besideRestic(site, 'history', TURNS);
  await overDays(site, quick ? 10 : 60);
  await site.remove();
}

/** @param quick takes one turn in place of three */
export async function historyShapes(quick: boolean): Promise<void> {
  const ratios: number[] = [];
  for (const [name, size] of Object.entries(SHAPES)) {
    const site = new Site(size);
    await site.turnOn();
    ratios.push(...(await besideRestic(site, `history-${name}`, quick ? 1 : TURNS)));
    await site.remove();
  }
  report('history-shapes', {
    medianOfRestic: round(percentile(ratios, 0.5)),
    worstOfRestic: round(Math.max(...ratios)),
  });
}
