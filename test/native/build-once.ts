/** Lets apps.test.ts and packages.test.ts share their builds, also when they run at the same time. */
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');
const INPUTS = ['native', 'test/native', 'Package.swift', 'package.json', 'docs/integrate'];

function digestOfInputs(): string {
  const list = ['ls-files', '--cached', '--others', '--exclude-standard', ...INPUTS];
  const paths = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n');
  const digest = createHash('sha256');
  for (const path of paths
    .map((name) => join(ROOT, name))
    .filter(existsSync)
    .sort())
    digest.update(path).update(readFileSync(path));
  return digest.digest('hex');
}

/** @param folder has what the build makes */
export async function buildOnce(folder: string, build: () => Promise<unknown>): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const stamp = join(folder, 'inputs.sha256');
  // It holds the lock until its input ends, at the latest with this process.
  const lock = spawn('flock', [folder, 'sh', '-c', 'echo locked; cat']);
  try {
    await once(lock.stdout, 'data');
    const digest = digestOfInputs();
    if (existsSync(stamp) && readFileSync(stamp, 'utf8') === digest) return;
    rmSync(stamp, { force: true });
    await build();
    writeFileSync(stamp, digest);
  } finally {
    lock.stdin.end();
  }
}
