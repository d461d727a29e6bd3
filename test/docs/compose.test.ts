/**
 * Types the commands at the top of compose.yaml, with Docker Compose on podman, in a network of their own that
 * leads nowhere. The image's base is the Debian of the hosts, which has its packages already.
 * @needs containers
 * @suite costly
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { Machine, type Person } from './machines.ts';
import { ROOT, readPage } from './pages.ts';
import { DEBIAN, Sandbox, whyNoSandbox } from './sandbox.ts';

const COMPOSE = join(ROOT, 'node_modules/.conda/bin/docker-compose');
const SOCKET = '/run/podman.sock';

/** The command in the comment of compose.yaml that begins so. */
const typed = (start: string): string =>
  (new RegExp(`^# {3}(${start}.*?)(?: {3}|$)`, 'm').exec(readPage('compose.yaml'))?.[1] ?? 'false').replace(
    'docker compose',
    COMPOSE,
  );

const passcode: Person = (shown) => (/(?:[Pp]asscode|Again): $/.test(shown) ? '830947' : undefined);

/** Starts podman. @returns a shell beside it, in a clone whose changes stay in the folder */
async function startPodman(folder: string): Promise<Machine> {
  for (const name of ['clone', 'changes', 'work', 'containers']) mkdirSync(join(folder, name));
  const files = {
    // The machine may lack the controllers of cgroup2, and may allow lower limits than podman's defaults.
    CONTAINERS_CONF: `[containers]\ncgroups = "disabled"\ndefault_ulimits = []\nlog_driver = "k8s-file"
[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\nruntime = "crun"
[network]\nnetwork_backend = "netavark"\nnetwork_config_dir = "/run/networks"\n`,
    CONTAINERS_STORAGE_CONF: `[storage]\ndriver = "overlay"\nrunroot = "/run/storage"\ngraphroot = "/var/lib/containers/storage"\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const env = Object.fromEntries(Object.keys(files).map((name) => [name, join(folder, name)]));
  const start = `cd "$0" && ip link set lo up && mount -t tmpfs shm /dev/shm
    mount -t overlay -o "lowerdir=$1,upperdir=changes,workdir=work" overlay clone
    mkdir -p /var/lib/containers && mount --bind containers /var/lib/containers
    mkdir /sys/fs/cgroup/podman && echo $$ >/sys/fs/cgroup/podman/cgroup.procs
    exec podman system service --time=0 unix://${SOCKET}`;
  const podman = new Sandbox(['unshare', '--net', 'sh', '-ec', start, folder, ROOT], env);
  onTestFinished(() => podman.end());
  const pid = () => podman.pids('podman')[0];
  await expect.poll(() => existsSync(`/proc/${pid()}/root${SOCKET}`) || podman.output).toBe(true);
  const shell = new Machine(join(folder, 'home'), join(folder, 'clone'));
  const variables = Object.entries({ ...env, DOCKER_HOST: `unix://${SOCKET}`, TMPDIR: '/dev/shm' });
  shell.prefix = ['nsenter', `--target=${pid()}`, '--all', 'env', ...variables.map((one) => one.join('='))];
  return shell;
}

test('compose.yaml runs a healthy fleet, which backs up and restores', { timeout: 1_500_000 }, async ({
  skip,
}) => {
  const obstacle = existsSync(COMPOSE) ? await whyNoSandbox() : 'it needs docker-compose from conda-forge';
  skip(obstacle !== undefined, obstacle);
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-podman-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const shell = await startPodman(folder);

  const base = /^ARG BASE=(.*)@/m.exec(readPage('Dockerfile'))?.[1];
  await shell.type(`podman import --quiet ${DEBIAN} docker.io/library/${base} && scripts/image build`);
  await shell.type(`rm -rf .holdfast && ${typed('./scripts/fleet')}`);
  // Root plays a user who is not root. podman's own limits may be higher than this machine allows.
  const ulimits = { nofile: 4096, nproc: 4096 };
  const names = Object.keys(parse(readPage('compose.yaml')).services);
  const services = Object.fromEntries(names.map((name) => [name, { ulimits }]));
  writeFileSync(join(shell.home, 'compose.override.yaml'), stringify({ services }));
  await shell.type('cp ~/compose.override.yaml . && chown -R 1000:1000 .holdfast');
  await shell.type(typed('export').replace('$(id -u):$(id -g)', '1000:1000'));

  const logs = async () => (await shell.type(`${COMPOSE} logs`)).replace(/ +\|/g, '');
  const ready = async () => {
    const text = await logs();
    return new Set(text.match(/^node-\d(?=.*"msg":"ready")/gm)).size === 5 || text.slice(-4000);
  };
  await expect.poll(ready, { timeout: 300_000, interval: 2_000 }).toBe(true);
  expect(await logs()).toMatch(/^core-1\S* release .*, signed by trial/m);
  // Without systemd, nothing runs podman's health checks by the clock.
  await expect.poll(() => shell.try('podman healthcheck run holdfast-node-1-1')).toMatchObject({ code: 0 });
  expect(await shell.type('podman image inspect holdfast')).toContain('container-health.mjs');

  const setup = typed('docker compose run --rm person setup');
  await shell.type(setup);
  await shell.type(typed('docker compose run --rm person backup'), passcode);
  await shell.type(`${COMPOSE} kill core-1`);
  const home = '--home "$PWD/.holdfast/second-device"';
  await shell.type(`${setup} ${home}`);
  const restore = `restore "$PWD/.holdfast/backups" --to "$PWD/.holdfast/restored" ${home}`;
  await shell.type(`${COMPOSE} run --rm person ${restore}`, passcode);
  await shell.type('diff -r docs .holdfast/restored');
  await expect
    .poll(() => shell.try('podman healthcheck run holdfast-node-1-1'))
    .not.toMatchObject({ code: 0 });
});
