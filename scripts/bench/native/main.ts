/**
 * Measures a package for phones beside Node and the reference library of Argon2.
 * Each app is started as in test/native/backend.ts, and prints a list of times with one entry for each round.
 */
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { DEFAULT_KDF } from '#protocol/registration';
import { Backend, type Command, runApp } from '../../../test/native/backend.ts';
import { closing } from '../cleanup.ts';
import { generate } from '../history/messenger-data.ts';
import { type Figures, logProgress, percentile, report, round } from '../report.ts';

const ROOT = join(import.meta.dirname, '../../..');
export const NODE_APP: Command = [process.execPath, join(import.meta.dirname, 'node-app.ts')];

export interface BuiltApp {
  readonly command: Command;
  /** Measures what the package adds to an app. That takes another build. */
  addedBytes(): Promise<number>;
}

/** A JVM's compilers stay busy for many rounds. */
const VAULT_ROUNDS = { kotlin: 24, swift: 6 };

/** The median of the later half, when a JVM is warm. */
const warm = (times: readonly number[]): number => percentile(times.slice(times.length >> 1), 0.49);

const timesOf = (name: string, times: readonly number[]): Figures => ({
  [`${name}FirstMs`]: round(times[0] ?? 0),
  [`${name}Ms`]: warm(times),
});

const compared = (name: string, own: readonly number[], other: readonly number[]): Figures => ({
  ...timesOf(name, own),
  [`${name}Ratio`]: round(warm(own) / warm(other)),
});

function referenceArgon2Ms(): number {
  const { memoryKiB, passes, parallelism } = DEFAULT_KDF;
  const costs = ['-k', memoryKiB, '-t', passes, '-p', parallelism].map(String);
  const began = performance.now();
  execFileSync('argon2', ['sixteen-byte-salt', '-id', '-r', ...costs], { input: 'password' });
  return performance.now() - began;
}

async function measureVault(backend: Backend, app: Command, rounds: number): Promise<Figures> {
  const run = (step: string, user: string, more: object) =>
    runApp(app, step, { ...backend.newDevice(user), ...more });
  const { recoverMs, rotateMs } = await run('vault', 'owner', { rounds });
  const { ms } = await run('argon2id', 'hasher', { rounds, ...DEFAULT_KDF });
  return {
    ...timesOf('recover', recoverMs),
    ...timesOf('rotate', rotateMs),
    ...compared('argon2id', ms, Array.from({ length: rounds }, referenceArgon2Ms)),
  };
}

async function measureHistory(backend: Backend, app: Command, quick: boolean): Promise<Figures> {
  const rounds = quick ? 1 : 3;
  const scale = quick ? 0.1 : 1;
  const phone = { ...backend.newDevice('phone'), rounds };
  const laptop = { ...backend.newDevice('laptop'), rounds };
  generate(phone.data, { messages: 100_000 * scale, files: 1000 * scale, meanFileBytes: 200_000 });
  cpSync(phone.data, laptop.data, { recursive: true });
  const own = await runApp(app, 'history', phone);
  const node = await runApp(NODE_APP, 'history', laptop);

  const full = { ...backend.newDevice('full'), rounds };
  generate(full.data, { messages: 500_000 * scale, files: 4500 * scale, meanFileBytes: 200_000 });
  const { idleMiB, peakMiB } = await runApp(app, 'memory', full);
  return {
    ...compared('backup', own.backupMs, node.backupMs),
    ...compared('restore', own.restoreMs, node.restoreMs),
    idleMiB: round(idleMiB),
    memoryMiB: round(peakMiB - idleMiB),
  };
}

export async function nativeBench(
  language: 'kotlin' | 'swift',
  build: () => Promise<BuiltApp>,
  quick: boolean,
): Promise<void> {
  execFileSync(join(ROOT, 'scripts/setup.sh'), ['--strict', '--store', '--argon2', `--${language}`]);
  logProgress(`building the ${language} app`);
  const { command, addedBytes } = await build();
  const backend = await Backend.up(false);
  const stop = closing(() => backend.down());
  report(`${language}-vault`, await measureVault(backend, command, quick ? 2 : VAULT_ROUNDS[language]));
  report(`${language}-history`, await measureHistory(backend, command, quick));
  report(`${language}-size`, { addedMB: round((await addedBytes()) / 1e6) });
  await stop();
}
