/**
 * Runs systemd or podman apart from this machine's processes, mounts and cgroups.
 * @needs hosts
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ownCgroup } from '../../scripts/test-runner/cgroups.ts';
import { ROOT } from './pages.ts';

const SCRIPT = join(import.meta.dirname, 'sandbox');
/** The root file system of hosts, and the base of the image. scripts/setup.sh makes it. */
export const DEBIAN = join(ROOT, '.cache/debian.tar');

/** A new one below that of this process, whose limits then apply. */
function newCgroup(): string {
  return join(ownCgroup() ?? '/sys/fs/cgroup', `hf-${randomBytes(6).toString('hex')}`);
}

export class Sandbox {
  readonly cgroup = newCgroup();
  /** Resolves when nothing of it is left. */
  readonly ended: Promise<unknown[]>;
  output = '';
  readonly #child: ChildProcess;

  constructor(command: readonly string[], env: NodeJS.ProcessEnv = {}) {
    // In a group of its own, so that whoever kills the test's group leaves it to clean up.
    this.#child = spawn(SCRIPT, [this.cgroup, ...command], {
      env: { ...process.env, ...env },
      detached: true,
    });
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream?.on('data', (text) => {
        this.output += text;
      });
    this.ended = once(this.#child, 'close');
  }

  /** The processes of one of its cgroups, by their ids on this machine. */
  pids(cgroup = ''): string[] {
    const file = join(this.cgroup, cgroup, 'cgroup.procs');
    return (existsSync(file) && readFileSync(file, 'utf8').match(/\d+/g)) || [];
  }

  async end(): Promise<void> {
    this.#child.stdin?.destroy();
    await this.ended;
  }
}

/** @returns why this machine cannot run hosts or containers; undefined if it can */
export async function whyNoSandbox(): Promise<string | undefined> {
  if (process.getuid?.() !== 0) return 'it needs root';
  if (!existsSync(DEBIAN) || spawnSync('systemd-nspawn', ['--version']).error !== undefined)
    return 'it needs scripts/setup.sh --hosts';
  const trial = new Sandbox(['unshare', '--net', 'true']);
  const [code] = await trial.ended;
  return code === 0 ? undefined : `it needs cgroup2 and namespaces: ${trial.output.trim()}`;
}
