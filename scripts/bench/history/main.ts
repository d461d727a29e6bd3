/** Measures the history of a messenger beside restic, over 60 days, and with other kinds of data. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import { fileStorage } from '../../../src/client/platforms/node/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { temporaryFolder } from '../cleanup.ts';
import { logProgress, percentile, report, round } from '../report.ts';
import type { Usage } from './app.ts';
import { addDay, generate, type Size } from './messenger-data.ts';

const run = promisify(execFile);
export const RESTIC = join(import.meta.dirname, '../../../node_modules/.restic/bin/restic');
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

type Timed = Readonly<Record<'seconds' | 'cpuSeconds', number>>;
export const megabytes = (bytes: number): number => round(bytes / 1e6);
const median = (runs: readonly Timed[], what: keyof Timed = 'seconds'): number =>
  percentile(
    runs.map((one) => one[what]),
    0.5,
  );
const peak = (runs: readonly Usage[]): number => Math.max(...runs.map(({ memoryMiB }) => memoryMiB));

/** Of the child processes that have ended: the fields cutime and cstime, in hundredths of a second. */
function childCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

export function bytesIn(folder: string): number {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
}

export function bundle(file: string, platform: 'node' | 'browser'): string {
  const entryPoints = [file];
  return (
    buildSync({ entryPoints, bundle: true, format: 'esm', platform, write: false }).outputFiles[0]?.text ?? ''
  );
}

/** Targets stay until the end. Just after many files were deleted, ext4 without a journal is slow to make new ones. */
const newTarget = (): string => `restored-${randomUUID()}`;

/** A folder with the data, and a storage for each of the two programs. */
class Site {
  readonly #temporary = temporaryFolder();
  readonly remove = this.#temporary.remove;

  constructor(size: Size) {
    if (!existsSync(RESTIC)) throw new Error('restic is missing: run scripts/setup.sh --restic');
    logProgress(`generating ${size.messages} messages and ${size.files} files`);
    generate(this.path('data'), size);
    writeFileSync(this.path('app.mjs'), bundle(join(import.meta.dirname, 'app.ts'), 'node'));
  }

  /** Turns backups on at a fleet in memory. The app then finds its key, and needs no fleet. */
  async turnOn(): Promise<void> {
    const fleet = new MemoryFleet();
    const { profile } = fleet.optionsFor('bench');
    const saved = fileStorage(this.path('account'));
    await fleet
      .openBackupAccount('bench', { profile, storage: saved, keyStore: saved })
      .turnOn({ passcode: '830947' });
    writeFileSync(this.path('profile.json'), JSON.stringify(profile));
  }

  path(name: string): string {
    return join(this.#temporary.folder, name);
  }

  clear(...names: string[]): void {
    for (const name of names) rmSync(this.path(name), { recursive: true, force: true });
  }

  async holdfast(command: string, folder = 'data'): Promise<Usage & Timed> {
    const { stdout, ...times } = await this.#time(process.execPath, ['app.mjs', command, 'holdfast', folder]);
    return { ...JSON.parse(stdout), ...times };
  }

  restic(...args: string[]): Promise<Timed & { stdout: string }> {
    return this.#time(RESTIC, ['--quiet', '--repo', 'restic', '--cache-dir', 'cache', ...args]);
  }

  /** @throws unless the result equals the data */
  async restore(): Promise<Usage & Timed> {
    const target = newTarget();
    const used = await this.holdfast('restore', target);
    await run('diff', [
      '-rq',
      '--exclude=.holdfast-backups',
      '--exclude=messages.db-*',
      this.path('data'),
      this.path(target),
    ]);
    return used;
  }

  async #time(program: string, args: string[]): Promise<Timed & { stdout: string }> {
    // Neither program should wait for what the other has left to write.
    await run('sync', ['-f', this.path('.')]);
    const cpuBefore = childCpuSeconds();
    const beganMs = performance.now();
    const { stdout } = await run(program, args, { cwd: this.path('.'), env: { RESTIC_PASSWORD: 'bench' } });
    // Holdfast syncs what it restores, and restic does not.
    await run('sync', ['-f', this.path('.')]);
    return {
      stdout,
      seconds: (performance.now() - beganMs) / 1000,
      cpuSeconds: childCpuSeconds() - cpuBefore,
    };
  }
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

/** @returns the ratios of the times to restic's */
async function besideRestic(site: Site, title: string, turns: number): Promise<number[]> {
  const first = await inTurns('first', turns, async () => {
    site.clear('holdfast', 'device', 'data/.holdfast-backups', 'restic', 'cache');
    await site.restic('init');
    return [await site.holdfast('backup'), await site.restic('backup', 'data')];
  });
  const [stored, resticStored] = [bytesIn(site.path('holdfast')), bytesIn(site.path('restic'))];
  const day = await inTurns('day', turns, async () => {
    addDay(site.path('data'));
    return [await site.holdfast('backup'), await site.restic('backup', 'data')];
  });
  const restore = await inTurns('restore', turns, async () => {
    const ours = await site.restore();
    const theirs = await site.restic('restore', 'latest', '--target', newTarget());
    return [ours, theirs];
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
