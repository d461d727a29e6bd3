/**
 * With the presets of `holdfast init --hsm`, the core's container opens a token on the double of each vendor.
 * vendor-guides.test.ts has a whole fleet, under systemd.
 * @needs build
 */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT } from './pages.ts';
import { BASE, overrideFor, PodmanHost, whyNoPodman } from './podman.ts';
import { givePin, installDoubles, prepareHosts } from './vendor-containers.ts';

test("the core's container opens a Luna's token and an nShield's", { timeout: 3_600_000 }, async ({
  skip,
}) => {
  const obstacle = await whyNoPodman();
  skip(obstacle !== undefined, obstacle);
  const prepared = await prepareHosts({ runtime: 'compose', image: 'localhost/holdfast' });
  const { world } = prepared;
  const host = new PodmanHost();
  onTestFinished(() => host.end(), 300_000);
  await host.start();
  const shell = host.terminal(host.folder);
  const overlay = (folder: string, at = folder) =>
    shell.type(
      `d=$(mktemp -d -p ${host.folder}) && mkdir -p $d/changes $d/work ${at} && mount -t overlay -o lowerdir=${folder},upperdir=$d/changes,workdir=$d/work overlay ${at}`,
    );
  await shell.type(`git clone --quiet '${ROOT}' clone && cd clone`);
  await overlay(`${ROOT}/node_modules`, 'node_modules');
  await shell.type(
    `docker build --format docker --build-arg BASE=${BASE} $(scripts/trial-release) -t localhost/holdfast .`,
  );

  // The vendors' software stays in the host's own mounts.
  for (const folder of ['/etc', '/opt', '/usr']) await overlay(folder);
  await installDoubles(shell, prepared);

  for (const { name } of world.file.sites.slice(0, 2)) {
    const folder = world.at(`hosts/${name}`);
    writeFileSync(`${folder}/compose.override.yaml`, overrideFor(`${folder}/compose.yaml`));
    await shell.type(`cd ${folder} && sh install.sh`);
    const log = expect.poll(() => shell.type('docker compose logs core'), {
      timeout: 300_000,
      interval: 2_000,
    });
    await log.toContain('waiting for custodians');
    await givePin(shell, world, name, 'docker compose exec core holdfast custodian give');
    await log.toContain('the token is open');
  }

  await shell.type('docker compose stop');
  const list = async () =>
    (await shell.type('docker compose run --rm -T --entrypoint find core /var/lib/holdfast/token-files'))
      .match(/\S+\.object/g)
      ?.sort();
  const before = await list();
  expect(before?.length).toBeGreaterThan(5);
  await shell.type('sh install.sh');
  expect(await list()).toEqual(before);
});
