/** A host of the production guide: Debian 12, booted by systemd-nspawn. Its network is this machine's. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, vi } from 'vitest';
import { freePorts } from '../../src/operator/local/ports.ts';
import { Machine } from './machines.ts';
import { DEBIAN, Sandbox } from './sandbox.ts';

/** How systemd-nspawn ends if its host reboots. */
const REBOOT = 133;
const BOOTING = { timeout: 180_000, interval: 250 };

export class Host extends Machine {
  readonly root: string;
  readonly #options: readonly string[];
  readonly #environment: string[] = [];
  #running: Sandbox | undefined;
  #sshPort: number | undefined;

  /** @param options more for systemd-nspawn */
  constructor(root: string, options: readonly string[] = []) {
    mkdirSync(root);
    execFileSync('tar', ['-xf', DEBIAN, '-C', root]);
    super(join(root, 'root'), '/root', '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin');
    this.root = root;
    this.#options = options;
    writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 localhost\n');
    writeFileSync(join(root, 'etc/resolv.conf'), '');
    // A test must not update packages, or clean up, at some hour.
    execFileSync('sh', ['-c', 'rm etc/systemd/system/timers.target.wants/*'], { cwd: root });
  }

  async boot(): Promise<void> {
    const host = new Sandbox([
      ...['systemd-nspawn', '--boot', `--directory=${this.root}`, `--machine=hf-${basename(this.root)}`],
      ...['--register=no', '--keep-unit', '--resolv-conf=off', '--timezone=off', '--link-journal=no'],
      ...['--console=read-only', ...this.#options],
      ...this.#environment.map((pair) => `--setenv=${pair}`),
    ]);
    this.#running = host;
    const init = () => host.pids('payload/init.scope')[0];
    await vi.waitFor(() => expect(init(), host.output).toBeDefined(), BOOTING);
    this.prefix = ['nsenter', `--target=${init()}`, '--all', '--root', '--wd'];
    this.prefix = [
      ...this.prefix,
      'env',
      '-i',
      'HOME=/root',
      'NO_COLOR=1',
      'SYSTEMD_PAGER=',
      'SHELL=/bin/bash',
      ...this.#environment,
    ];
    const state = async () => (await this.try('systemctl is-system-running --wait')).screen;
    await vi.waitFor(async () => expect(await state()).toMatch(/running|degraded/), BOOTING);
  }

  async reboot(): Promise<void> {
    await this.try('systemctl reboot');
    expect(await this.#running?.ended).toEqual([REBOOT, null]);
    await this.boot();
  }

  async powerOff(): Promise<void> {
    await this.#running?.end();
  }

  /** For systemd, its services and root's shell, from the next boot on. */
  setEnvironment(variables: Readonly<Record<string, string>>): void {
    for (const [name, value] of Object.entries(variables)) {
      appendFileSync(join(this.root, 'etc/systemd/system.conf'), `DefaultEnvironment=${name}=${value}\n`);
      this.#environment.push(`${name}=${value}`);
    }
  }

  /** Starts sshd on loopback, also for later boots. @returns its port */
  async startSshd(): Promise<number> {
    if (this.#sshPort !== undefined) return this.#sshPort;
    const [port = 0] = await freePorts(1);
    writeFileSync(join(this.root, 'etc/ssh/sshd_config.d/test.conf'), `ListenAddress 127.0.0.1:${port}\n`);
    await this.type('systemctl enable --now ssh');
    this.#sshPort = port;
    return port;
  }

  /** Copies a folder into root's home. */
  receive(folder: string): void {
    execFileSync('cp', ['-rlf', folder, this.home]);
  }

  /** @param options more for journalctl */
  journal(unit: string, options = ''): Promise<string> {
    return this.type(`journalctl --sync && journalctl --output=cat --identifier=${unit} ${options} | cat`);
  }

  /** Starts a service that runs once, and shows the journal if it fails. */
  async start(unit: string): Promise<void> {
    await this.type(`systemctl start ${unit} || { journalctl --lines=30 | cat; false; }`);
  }

  /** What systemd says of a unit. */
  async show(unit: string): Promise<Record<string, string>> {
    const lines = await this.type(`systemctl show ${unit}`);
    return Object.fromEntries([...lines.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]));
  }

  /** Changes whenever the core or the server starts. */
  invocations(): Promise<string> {
    return this.type('systemctl show --property=InvocationID holdfast-core holdfast-server');
  }
}
