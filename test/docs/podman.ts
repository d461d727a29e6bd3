/**
 * A host with Podman and Docker Compose, in a sandbox with its own ports. Builds reach the package mirrors of this
 * machine. There may be no image registry, so the base image is the Debian that scripts/setup.sh made.
 * @needs containers
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { end } from '../end.ts';
import { Machine } from './machines.ts';
import { ROOT, readPage } from './pages.ts';
import { DEBIAN, Sandbox, whyNoSandbox } from './sandbox.ts';

const COMPOSE = join(ROOT, 'node_modules/.conda/bin/docker-compose');
const SOCKET = '/run/podman.sock';
export const BASE = `docker.io/library/${/^ARG BASE=(.*)@/m.exec(readPage('Dockerfile'))?.[1]}`;

/** The machine may lack the controllers of cgroup2, and may allow lower limits than Podman's defaults. */
const SETTINGS = {
  CONTAINERS_CONF: `
    [containers]
    cgroups = "disabled"
    default_ulimits = []
    log_driver = "k8s-file"
    [engine]
    cgroup_manager = "cgroupfs"
    events_logger = "file"
    runtime = "crun"
    runtimes = { crun = ["/run/bin/crun"] }
    [network]
    network_backend = "netavark"
    network_config_dir = "/run/networks"`,
  CONTAINERS_STORAGE_CONF: `
    [storage]
    driver = "overlay"
    runroot = "/run/storage"
    graphroot = "/var/lib/containers/storage"`,
};
const ULIMITS = { nofile: 4096, nproc: 4096 };

/** Sets `arp_notify` as docs/use/containers.md advises. Otherwise a new container can cut off those that run. */
const START = `cd "$0" && ip link set lo up && mount -t tmpfs shm /dev/shm
  echo 1 >/proc/sys/net/ipv4/conf/all/arp_notify
  mkdir -p containers /var/lib/containers && mount --bind containers /var/lib/containers
  mount --bind resolv.conf /etc/resolv.conf && install -D -t /run/bin crun
  mkdir /sys/fs/cgroup/podman && echo $$ >/sys/fs/cgroup/podman/cgroup.procs
  exec podman system service --time=0 unix://${SOCKET}`;
/** Where slirp4netns forwards to this machine's name server. */
const RESOLVER = 'nameserver 10.0.2.3\n';
/** Podman 4.3 does not apply `cgroups = "disabled"` to the steps of a build. */
const CRUN = '#!/bin/sh\nexec /usr/bin/crun --cgroup-manager=disabled "$@"';
const DOCKER = `#!/bin/bash
  [ "$1" != compose ] || exec '${COMPOSE}' "\${@:2}"
  exec podman "$@"`;

export async function whyNoPodman(): Promise<string | undefined> {
  return existsSync(COMPOSE) ? whyNoSandbox() : 'it needs docker-compose from conda-forge';
}

export class PodmanHost {
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-podman-'));
  /** Where containers reach the host: the address that slirp4netns gives it. */
  readonly address = '10.0.2.100';
  readonly #env = Object.fromEntries(Object.keys(SETTINGS).map((name) => [name, join(this.folder, name)]));
  readonly #sandbox: Sandbox;
  #pid = '';
  #uplink: ChildProcess | undefined;

  constructor() {
    mkdirSync(join(this.folder, 'bin'));
    const files = { ...SETTINGS, 'resolv.conf': RESOLVER, crun: CRUN, 'bin/docker': DOCKER };
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(this.folder, name), text, { mode: 0o755 });
    this.#sandbox = new Sandbox(['unshare', '--net', 'sh', '-ec', START, this.folder], this.#env);
  }

  async start(): Promise<void> {
    await vi.waitFor(() => {
      this.#pid = this.#sandbox.pids('podman')[0] ?? '';
      if (!existsSync(`/proc/${this.#pid}/root${SOCKET}`)) throw new Error(`Podman: ${this.#sandbox.output}`);
    }, 60_000);
    // With --exit-fd it also ends if this process is killed.
    const options = ['--configure', '--mtu=65520', '--disable-host-loopback', '--exit-fd=0'];
    this.#uplink = spawn('slirp4netns', [...options, this.#pid, 'tap0'], {
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    await this.terminal(this.folder).type(`podman import --quiet ${DEBIAN} ${BASE}`);
  }

  /** Opens another terminal, in which `docker` is Podman. */
  terminal(cwd: string): Machine {
    const path = `${join(this.folder, 'bin')}:${process.env['PATH']}`;
    const shell = new Machine(mkdtempSync(join(this.folder, 'home-')), cwd, path);
    const env = { ...this.#env, DOCKER_HOST: `unix://${SOCKET}`, DOCKER_BUILDKIT: '0', TMPDIR: '/dev/shm' };
    const variables = Object.entries(env).map((one) => one.join('='));
    shell.prefix = ['nsenter', `--target=${this.#pid}`, '--all', 'env', ...variables];
    return shell;
  }

  /**
   * Starts the sshd of the tests' Debian on the sandbox's own loopback, because this machine may have none.
   * @returns the user whom the key lets in
   */
  async startSshd(publicKeyFile: string): Promise<string> {
    const home = join(this.folder, 'sshd');
    mkdirSync(home);
    const shell = this.terminal(home);
    const names = [...Object.keys(SETTINGS), 'PATH', 'DOCKER_HOST', 'TMPDIR'];
    const options = [
      `ListenAddress=127.0.0.1 HostKey=${home}/key AuthorizedKeysFile=${publicKeyFile} StrictModes=no`,
      `"SetEnv=COMPOSE_PROGRESS=plain ${names.map((name) => `${name}=$${name}`).join(' ')}"`,
    ];
    for (const line of [
      `tar -xf ${DEBIAN} --wildcards ./usr/sbin/sshd './usr/lib/*/libwrap.so*'`,
      `printf '%s\\n' 'admin:*:0:0::${home}:/bin/sh' 'sshd:*:65533:65533::/run/sshd:/bin/false' | cat /etc/passwd - >passwd`,
      `mount --bind passwd /etc/passwd && mkdir /run/sshd && ssh-keygen -q -t ed25519 -N '' -f key`,
      `printf '%s\\n' ${options.join(' ')} >config`,
      `LD_LIBRARY_PATH=$(echo $PWD/usr/lib/*) $PWD/usr/sbin/sshd -f $PWD/config -E $PWD/log && until [ -s log ]; do sleep 0.1; done`,
    ])
      await shell.type(line);
    return 'admin';
  }

  async end(): Promise<void> {
    if (this.#uplink !== undefined) await end(this.#uplink);
    await this.#sandbox.end();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** @returns a compose.override.yaml that gives the services of this file the host's limits and base image */
export function overrideFor(file: string, buildArguments: object = {}): string {
  const services = Object.entries<object>(parse(readPage(file)).services).map(([name, service]) => [
    name,
    { ulimits: ULIMITS, ...('build' in service && { build: { args: { BASE, ...buildArguments } } }) },
  ]);
  return stringify({ services: Object.fromEntries(services) });
}
