/**
 * An admin's folder whose machines are folders of this computer. Its `ssh` runs the command in a local shell, and its
 * installer only links the release. It needs root. test/docs/apply.test.ts has the real sshd and installers.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { apply } from '../../../src/operator/apply/apply.ts';
import type { ApplyOptions } from '../../../src/operator/apply/context.ts';
import { openAdminFolder } from '../../../src/operator/apply/source-folders.ts';
import type { Inventory, Target } from '../../../src/operator/deployment/machines/inventory.ts';
import { printedBy } from '../../cli/printed.ts';
import { DEPLOY, type SmallRelease } from './small-releases.ts';

export const REVISION = '1-000000000000';

const SSH = `case "$*" in *" dead "*) echo 'ssh: connect to host dead port 22: No route to host' >&2; exit 255 ;; esac
  for last; do :; done; exec sh -c "$last"`;

/** The file `faults` of a machine is what --check prints. Installing removes it, unless there is a file `stubborn`. */
const INSTALLER = `set -eu; cd "$(dirname "$0")"; . ./install.env; . ./install-revision.sh
  if [ "\${1:-}" = --check ]; then [ ! -f ../faults ] || cat ../faults; exit; fi
  echo run >>../runs
  [ ! -f ../refuses ] || refuse 'a package is missing'
  if [ -n "$measurement" ]; then link=$PWD/../opt/current; . ./install-release.sh; lock_releases; prepare_release; link_release; fi
  [ -f ../stubborn ] || rm -f ../faults
  mkdir -p ../etc .installed; cp etc/config.json ../etc; echo 0 >.installed/replaced
  echo ${REVISION} | tee ../etc/revision >../etc/revision.attempted`;

export class LocalMachines {
  readonly root = mkdtempSync(join(tmpdir(), 'holdfast-machines-'));
  readonly inventory: Inventory = {
    type: 'holdfast/machines/v1',
    fleet: '0'.repeat(64),
    measurement: 'a'.repeat(64),
    nodes: [],
    othersNeeded: 0,
    machines: [],
  };

  /** Call it in a test, at whose end all is removed. */
  constructor() {
    this.write('bin/ssh', `#!/bin/sh\n${SSH}`);
    vi.stubEnv('PATH', `${this.at('bin')}:${process.env['PATH']}`);
    onTestFinished(() => {
      vi.unstubAllEnvs();
      for (const target of this.inventory.machines) rmSync(this.lockOf(target), { force: true });
      rmSync(this.root, { recursive: true });
    });
  }

  at(...parts: string[]): string {
    return join(this.root, ...parts);
  }

  write(path: string, text = ''): void {
    mkdirSync(dirname(this.at(path)), { recursive: true });
    writeFileSync(this.at(path), text, { mode: 0o755 });
  }

  lockOf({ remoteFolder }: Target): string {
    return `/run/holdfast-apply${remoteFolder.replaceAll('/', '-')}.lock`;
  }

  /** Adds a machine, whose disk is the folder `name`. */
  add(name: string, settings: Partial<Target> = {}): Target {
    const target: Target = {
      name,
      kind: 'publisher',
      isCompose: false,
      admin: 'Ada',
      ssh: name,
      folder: name,
      remoteFolder: this.at(name, 'folder'),
      record: this.at(name, 'etc'),
      releaseLink: this.at(name, 'opt/current'),
      config: { generated: 'etc/config.json', installed: this.at(name, 'etc/config.json') },
      revisions: [REVISION],
      inherited: [],
      ...settings,
    };
    this.write(`admin/${name}/install.sh`, INSTALLER);
    this.write(`admin/${name}/install.env`, 'measurement=');
    this.write(`admin/${name}/etc/config.json`, '{}');
    for (const script of ['install-revision.sh', 'install-release.sh', 'install-check.sh', 'ready.mjs'])
      cpSync(join(DEPLOY, script), this.at('admin', name, script));
    Object.assign(this.inventory, { machines: [...this.inventory.machines, target] });
    return target;
  }

  useRelease(name: string, { file, measurement }: SmallRelease): void {
    rmSync(this.at('admin', name, 'release.tar'), { force: true });
    cpSync(file, this.at('admin', name, 'release.tar'));
    this.write(`admin/${name}/install.env`, `measurement=${measurement}`);
  }

  /** How often a machine's installer has run. */
  runs(name: string): number {
    const file = this.at(name, 'runs');
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').length - 1 : 0;
  }

  async apply(options: Partial<ApplyOptions> = {}): Promise<{ code: number; screen: string }> {
    this.write('admin/machines.json', JSON.stringify(this.inventory));
    const source = openAdminFolder(this.at('admin/machines.json'));
    let code = 0;
    const screen = await printedBy(async () => {
      code = await apply(source, [], { yes: true, without: [], wait: 0, ...options });
    });
    return { code, screen };
  }
}
