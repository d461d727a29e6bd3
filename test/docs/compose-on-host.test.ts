/**
 * Release 0.4 makes a fleet and a backup by the steps at the top of its compose.yaml. Then the clone
 * is updated to this commit, and the same steps restore the backup. Both use this commit's image, built with
 * the arguments of 0.4.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Machine, user } from './machines.ts';
import { ROOT } from './pages.ts';
import { overrideFor, PodmanHost, whyNoPodman } from './podman.ts';

const RELEASE = '54c81f8d';
const steps = spawnSync('git', ['show', `${RELEASE}:compose.yaml`], { cwd: ROOT, encoding: 'utf8' }).stdout;

/** The step that begins so. */
const step = (start: string): string =>
  new RegExp(`^# {3}(${start}.*?)(?: {3}|$)`, 'm').exec(steps)?.[1] ?? 'false';

async function start(shell: Machine): Promise<void> {
  // Root plays a user who is not root.
  await shell.type(step('export').replace('$(id -u):$(id -g)', '1000:1000'));
  const ready = async () => {
    const logs = await shell.type('docker compose logs');
    return new Set(logs.match(/^node-\d(?=.*"msg":"ready")/gm)).size === 5 || logs.slice(-4000);
  };
  await expect.poll(ready, { timeout: 300_000, interval: 2_000 }).toBe(true);
}

test('the fleet, the build arguments and the commands of release 0.4 keep working', {
  timeout: 3_600_000,
}, async ({ skip }) => {
  const obstacle = steps === '' ? 'this clone lacks its history' : await whyNoPodman();
  skip(obstacle !== undefined, obstacle);
  const host = new PodmanHost();
  onTestFinished(() => host.end(), 300_000);
  await host.start();
  const shell = host.terminal(host.folder);
  await shell.type(`git clone --quiet '${ROOT}' clone && cd clone`);
  const layers = `lowerdir=${ROOT}/node_modules,upperdir=../changes,workdir=../work`;
  await shell.type(
    `mkdir node_modules ../changes ../work && mount -t overlay -o '${layers}' overlay node_modules`,
  );
  await shell.type('scripts/image build');
  writeFileSync(join(host.folder, 'clone/compose.override.yaml'), overrideFor('compose.fleet-on-host.yaml'));
  const setup = step('docker compose run --rm person setup');

  await shell.type(`git checkout --quiet ${RELEASE} && cp -r docs ../docs`);
  await shell.type(`${step('./scripts/fleet')} && chown -R 1000:1000 .holdfast`);
  await start(shell);
  await shell.type(setup);
  await shell.type(step('docker compose run --rm person backup'), user());

  await shell.type('git checkout --quiet - && docker compose down');
  await start(shell);
  const home = '--home "$PWD/.holdfast/second-device"';
  await shell.type(`${setup} ${home}`);
  const restore = `restore "$PWD/.holdfast/backups" --to "$PWD/.holdfast/restored" ${home}`;
  await shell.type(`docker compose run --rm person ${restore}`, user());
  await shell.type('diff -r ../docs .holdfast/restored');

  // An image of a signed release must not have the account service, which lets anybody log in.
  expect(await shell.type('docker compose run --rm --entrypoint ls person /opt/holdfast')).not.toContain(
    'trial',
  );
  expect(await shell.type('docker image inspect holdfast')).toContain('container-health.mjs');
});
