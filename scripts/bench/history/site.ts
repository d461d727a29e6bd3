/** Runs and times an app with `Backups`, and restic, on the same data. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import { fileStorage } from '../../../src/client/platforms/node/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { temporaryFolder } from '../cleanup.ts';
import { logProgress } from '../report.ts';
import type { Usage } from './app.ts';
import { generate, type Size, summaryOfMessages } from './messenger-data.ts';

const run = promisify(execFile);
export const RESTIC = join(import.meta.dirname, '../../../node_modules/.restic/bin/restic');

export type Timed = Readonly<Record<'seconds' | 'cpuSeconds', number>>;

/** Of the child processes that have ended: the fields cutime and cstime, in hundredths of a second. */
function childCpuSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

export function bundle(file: string, platform: 'node' | 'browser'): string {
  const entryPoints = [file];
  return (
    buildSync({ entryPoints, bundle: true, format: 'esm', platform, write: false }).outputFiles[0]?.text ?? ''
  );
}

/** Targets stay until the end. Just after many files were deleted, ext4 without a journal is slow to make new ones. */
export const newTarget = (): string => `restored-${randomUUID()}`;

/** Where the two programs store their backups. */
interface Storages {
  /** A folder, or the address of the app's server. */
  readonly holdfast: string;
  /** As in restic's `--repo`. */
  readonly restic: string;
  readonly resticEnvironment?: Readonly<Record<string, string>>;
}

const inFolders = (): Storages => ({ holdfast: 'holdfast', restic: 'restic' });

/** A folder with the data, and a storage for each of the two programs. */
export class Site {
  readonly #temporary = temporaryFolder();
  readonly remove = this.#temporary.remove;
  readonly #newStorages: () => Storages;
  #storages = inFolders();

  constructor(size: Size, newStorages = inFolders) {
    this.#newStorages = newStorages;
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

  /** Gives both programs an empty storage, and makes them forget their earlier backups. */
  async startOver(): Promise<void> {
    for (const name of ['holdfast', 'device', 'data/.holdfast-backups', 'restic', 'cache'])
      rmSync(this.path(name), { recursive: true, force: true });
    this.#storages = this.#newStorages();
    await this.restic('init');
  }

  async holdfast(command: string, folder = 'data'): Promise<Usage & Timed> {
    const { stdout, ...times } = await this.#time(process.execPath, [
      'app.mjs',
      command,
      this.#storages.holdfast,
      folder,
    ]);
    return { ...JSON.parse(stdout), ...times };
  }

  restic(...args: string[]): Promise<Timed & { stdout: string }> {
    return this.#time(RESTIC, ['--quiet', '--repo', this.#storages.restic, '--cache-dir', 'cache', ...args]);
  }

  /** @throws unless the result equals the data */
  async restore(): Promise<Usage & Timed> {
    const target = newTarget();
    const used = await this.holdfast('restore', target);
    await run('diff', [
      '-rq',
      '--exclude=.holdfast-backups',
      '--exclude=messages.db*',
      this.path('data'),
      this.path(target),
    ]);
    if (summaryOfMessages(this.path(target)) !== summaryOfMessages(this.path('data')))
      throw new Error('the restored database differs');
    return used;
  }

  async #time(program: string, args: string[]): Promise<Timed & { stdout: string }> {
    // Neither program should wait for what the other has left to write.
    await run('sync', ['-f', this.path('.')]);
    const cpuBefore = childCpuSeconds();
    const beganMs = performance.now();
    const { stdout } = await run(program, args, {
      cwd: this.path('.'),
      env: { RESTIC_PASSWORD: 'bench', ...this.#storages.resticEnvironment },
    });
    // Holdfast syncs what it restores, and restic does not.
    await run('sync', ['-f', this.path('.')]);
    return {
      stdout,
      seconds: (performance.now() - beganMs) / 1000,
      cpuSeconds: childCpuSeconds() - cpuBefore,
    };
  }
}
