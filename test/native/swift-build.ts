/** Builds a Swift app as a user would: SwiftPM clones the package, and finds no Node. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { Command } from './backend.ts';

const ROOT = join(import.meta.dirname, '../..');
export const BUILDS = join(ROOT, '.cache/swift');
const REPOSITORY = join(BUILDS, 'holdfast');

export async function withSwift(
  command: readonly string[],
  env: Record<string, string> = {},
): Promise<string> {
  const running = promisify(execFile)(join(ROOT, 'scripts/with-swift'), command, {
    cwd: ROOT,
    maxBuffer: 1 << 26,
    env: {
      PATH: '/usr/bin',
      HOME: BUILDS,
      HOLDFAST_GIT_URL: pathToFileURL(REPOSITORY).href,
      SWIFTPM_MODULECACHE_OVERRIDE: join(BUILDS, 'modules'),
      ...env,
    },
  });
  // The compiler and XCTest report on stdout.
  return (await running.catch((error) => Promise.reject(new Error(error.message + error.stdout)))).stdout;
}

/** Commits the package to a repository of its own, so that uncommitted changes are tested too. */
function publishPackage(): void {
  rmSync(REPOSITORY, { recursive: true, force: true });
  for (const path of ['Package.swift', 'native/swift'])
    cpSync(join(ROOT, path), join(REPOSITORY, path), { recursive: true });
  const git = (...args: string[]) => execFileSync('git', args, { cwd: REPOSITORY, env: {} });
  git('init', '--initial-branch=main');
  git('add', '.');
  git('-c', 'user.name=Test', '-c', 'user.email=test@example.org', 'commit', '--message=Publish');
}

/** @returns the folder of a new copy of the test app's project */
export function newProject(name: string): string {
  publishPackage();
  const project = join(BUILDS, name);
  rmSync(project, { recursive: true, force: true });
  cpSync(join(import.meta.dirname, 'swift'), project, { recursive: true });
  return project;
}

export const commandOf = (project: string): Command => [
  join(import.meta.dirname, 'swift/run'),
  join(project, '.build/release/App'),
];

export async function buildProject(project: string, flags: readonly string[]): Promise<Command> {
  await withSwift([
    'swift',
    'build',
    '--package-path',
    project,
    '-c',
    'release',
    '--disable-dependency-cache',
    ...flags,
  ]);
  return commandOf(project);
}
