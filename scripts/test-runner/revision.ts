/** Names the code under test, so that a result counts only for the code that it came from. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './root.ts';

const git = (...args: readonly string[]): string =>
  execFileSync('git', ['--no-optional-locks', ...args], { cwd: ROOT, encoding: 'utf8' });

export const currentCommit = (): string => git('rev-parse', '--short=12', 'HEAD').trim();

/** @returns the commit, and a digest of the uncommitted changes if there are any */
export function currentRevision(): string {
  const commit = currentCommit();
  const status = git('status', '--porcelain', '-z', '--no-renames', '--untracked-files=all');
  if (status === '') return commit;
  const digest = createHash('sha256');
  const changed = status.split('\0').slice(0, -1);
  for (const file of changed.map((line) => line.slice('XY '.length)).sort()) {
    const stats = statSync(join(ROOT, file), { throwIfNoEntry: false });
    digest.update(`${file}\0${stats?.mode}\0${stats?.size}\0`);
    if (stats?.isFile()) digest.update(readFileSync(join(ROOT, file)));
  }
  return `${commit}-dirty-${digest.digest('hex').slice(0, 12)}`;
}
