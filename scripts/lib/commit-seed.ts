import { execFileSync } from 'node:child_process';

/** A seed that is new with each commit, and the same whenever that commit is tested again. */
export function commitSeed(): number {
  const commit = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: import.meta.dirname, encoding: 'utf8' });
  return Number.parseInt(commit.slice(0, 5), 16);
}
