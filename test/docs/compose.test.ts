/**
 * Follows docs/use/containers.md with Docker Compose on Podman, in sources in which nothing else was run. The
 * tests build on each other. Building the release takes most of the time, so without --long the image gets
 * the one in HOLDFAST_BUILT_RELEASE, if that is set.
 * @needs chromium
 * @needs build
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { isLong } from '../sweep.ts';
import { type Machine, user } from './machines.ts';
import { codeBlocks, commandsUnder, ROOT } from './pages.ts';
import { BASE, overrideFor, PodmanHost, whyNoPodman } from './podman.ts';

const GUIDE = 'docs/use/containers.md';
/** Neither root nor a user of the image. */
const OWNER = 4321;
const LIMIT_MS = 1_800_000;
const PATIENTLY = { timeout: 300_000, interval: 2_000 };
const obstacle = await whyNoPodman();

let host: PodmanHost;
let clone: string;
let shell: Machine;

/** The worst checkout that Windows or an archive gives: no history, CRLF line ends, and no executable bits. */
function copySources(to: string): void {
  const list = ['ls-files', '--cached', '--others', '--exclude-standard', ':!test'];
  const paths = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n');
  for (const path of paths.filter((one) => existsSync(join(ROOT, one)))) {
    const bytes = readFileSync(join(ROOT, path));
    mkdirSync(dirname(join(to, path)), { recursive: true });
    writeFileSync(join(to, path), bytes.includes(0) ? bytes : bytes.toString().replaceAll('\n', '\r\n'));
  }
  execFileSync('chown', ['-R', `${OWNER}:${OWNER}`, to]);
}

/** @returns the build arguments for the release that was built already, if this run may use one */
function builtRelease(): object {
  const built = process.env['HOLDFAST_BUILT_RELEASE'];
  if (built === undefined || isLong) return {};
  const [RELEASE, KEYS] = ['dist/holdfast.tar', 'dist/release-keys'];
  cpSync(built, join(clone, RELEASE));
  const sign = [join(ROOT, 'scripts/release/sign-trial.ts'), join(clone, RELEASE)];
  writeFileSync(join(clone, KEYS), execFileSync(process.execPath, sign));
  return { RELEASE, KEYS, TRIAL: 'yes' };
}

beforeAll(async () => {
  if (obstacle !== undefined) return;
  host = new PodmanHost();
  await host.start();
  clone = join(host.folder, 'My Projects/holdfast-main');
  copySources(clone);
  writeFileSync(join(clone, 'compose.override.yaml'), overrideFor('compose.yaml', builtRelease()));
  const authorities = process.env['NODE_EXTRA_CA_CERTS'];
  if (authorities) writeFileSync(join(clone, 'extra-ca.pem'), readFileSync(authorities));
  shell = host.terminal(clone);
  await shell.type('echo "registry=$(npm config get registry)" >>.npmrc');
}, LIMIT_MS);
beforeEach(({ skip }) => skip(obstacle !== undefined, obstacle));
afterAll(() => host?.end(), LIMIT_MS);

async function follow(heading: string): Promise<void> {
  for (const line of commandsUnder(GUIDE, heading)) await shell.type(line, user());
}

/** Starts the fleet in a terminal of its own, where it stays. @returns the screen once it is ready */
function up(): Promise<string> {
  const [line] = commandsUnder(GUIDE, 'Start the fleet');
  return new Promise((resolve, reject) => {
    const watch = (screen: string): undefined => {
      if (/Holdfast is ready.*Guide:/s.test(screen)) resolve(screen);
    };
    // At a terminal, Compose would redraw its progress ten times a second.
    const ended = host.terminal(clone).try(`${line} </dev/null 2>&1 | cat`, watch);
    ended.then(({ screen }) => reject(new Error(screen.slice(-6000))), reject);
  });
}

async function restore(): Promise<void> {
  await shell.type('rm -rf trial/phone trial/restored');
  await follow('Restore on another device');
  await shell.type('diff -r docs trial/restored');
}

async function runSdkProgram(): Promise<void> {
  await follow('Use the SDK');
  writeFileSync(join(clone, 'trial/app/app.mjs'), codeBlocks(GUIDE, 'js').join(''));
  expect(await shell.type('node trial/app/app.mjs')).toBe('opened\n');
}

// Without systemd, nothing runs Podman's health checks by the clock.
const health = async (service: string) =>
  (await shell.try(`podman healthcheck run holdfast-${service}-1`)).code;

describe('docker compose up', { timeout: LIMIT_MS }, () => {
  test('builds the image, makes a healthy fleet, and says how to use it', async () => {
    const screen = await up();
    expect(await shell.type('docker compose logs core-1')).toMatch(/This is a trial image.*signed by trial/s);
    expect(screen).toContain('http://localhost:18419');
    for (const heading of ['Use the CLI', 'Use the SDK'])
      expect(screen).toContain(commandsUnder(GUIDE, heading)[0]);
    for (const service of ['node-1', 'accounts']) await expect.poll(() => health(service), PATIENTLY).toBe(0);
  });

  test('the CLI backs up into the clone, as its owner', async () => {
    await follow('Use the CLI');
    expect(statSync(join(clone, 'trial/usb')).uid).toBe(OWNER);
  });

  test('the web client backs up and restores', async () => {
    const program = join(import.meta.dirname, 'web-client-program.ts');
    await shell.type(`node '${program}' http://localhost:18419 examples trial/web.tar`);
    await shell.type('tar -xf trial/web.tar -C trial && diff -r examples trial/examples');
  });

  test('a program on the host backs up and restores with the SDK', async () => {
    await runSdkProgram();
    await shell.type('cp examples/message-history.ts trial/app/history.mts');
    const on = (device: string) =>
      `node trial/app/history.mts profile/profile.json dana trial/${device} trial/cloud`;
    await shell.type(`${on('old')} say Hello && ${on('old')} backup <<<$'830947\\ndana'`);
    expect(await shell.type(`${on('new')} restore <<<830947 && ${on('new')} show`)).toContain('Hello');
  });

  test('every server and core shuts down cleanly when it is stopped', async () => {
    await shell.type('docker compose stop');
    const names = 'holdfast-{core,node}-{1..5}-1';
    expect(await shell.type(`docker inspect --format '{{.State.ExitCode}}' ${names}`)).toBe('0\n'.repeat(10));
  });

  test('after down and up the CLI restores, also with a dead core', async () => {
    await shell.type('docker compose down');
    await up();
    await shell.type('docker compose kill core-1');
    await restore();
    await expect.poll(() => health('node-1'), PATIENTLY).not.toBe(0);
  });
});

describe('less usual steps', { tags: 'long', timeout: LIMIT_MS }, () => {
  // Only --long builds the release, and below starts the fleet, once more.
  if (isLong)
    test('plain docker build gives an image that says that it is a trial', async () => {
      await shell.type(`docker build --format docker --build-arg BASE=${BASE} --tag plain .`);
      expect(await shell.type('docker image inspect plain')).toContain('a trial image');
      const limits = '--ulimit nofile=4096 --ulimit nproc=4096';
      expect(await shell.type(`docker run --rm ${limits} plain --version`)).toContain(
        'This is a trial image',
      );
    });

  test('KEYS without RELEASE gives an error, not a trial image', async () => {
    const { code, screen } = await shell.try(`docker build --build-arg BASE=${BASE} --build-arg KEYS=keys .`);
    expect(screen).toContain('only one of the build arguments');
    expect(code).not.toBe(0);
  });

  test('a fleet that lost a volume is refused, and keeps its tokens', async () => {
    await shell.type('docker compose down && docker volume rm holdfast_fleet');
    await expect(up()).rejects.toThrow('some volumes of this fleet were removed');
    await shell.type('docker volume export holdfast_core-1 | tar -t | grep token.object');
  });

  test('down --volumes leaves nothing', async () => {
    await shell.type('docker compose down --volumes && rm -r trial profile');
    expect(await shell.type('docker volume ls --quiet && docker ps --all --quiet')).toBe('');
  });

  if (isLong)
    test('a first start that is killed twice finishes at the next start, even if two run at once', async () => {
      const transcript = '/var/lib/containers/storage/volumes/holdfast_fleet/_data/transcript.jsonl';
      for (const steps of [1, 15]) {
        await shell.type('docker compose up --detach ceremony');
        await shell.type(`until sed -n ${steps}p ${transcript} | grep -q .; do sleep 0.1; done`);
        await shell.type('docker kill holdfast-ceremony-1');
      }
      const ceremony = () => host.terminal(clone).type('docker compose run --rm ceremony');
      const screens = await Promise.all([ceremony(), ceremony()]);
      expect(screens.filter((screen) => screen.includes('Holding the key ceremony'))).toHaveLength(1);
      await shell.type('docker compose up --detach');
      await follow('Use the CLI');
      await restore();
      // The SDK's state on the host is still that of the deleted fleet.
      await runSdkProgram();
    });
});
