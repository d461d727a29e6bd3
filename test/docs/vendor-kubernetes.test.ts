/** With `mountHsmClient` and the presets of `holdfast init --hsm`, a pod opens a token on the double of each vendor. */
import { expect, onTestFinished, test } from 'vitest';
import { builtRelease } from '../built-release.ts';
import { Cluster, whyNoCluster } from './cluster.ts';
import { SLOWLY } from './container-fleet.ts';
import { imageName, imageOf } from './images.ts';
import { indentedCommand } from './pages.ts';
import { givePin, installDoubles, prepareHosts } from './vendor-containers.ts';

test("a pod opens a Luna's token and an nShield's", { timeout: 3_600_000 }, async ({ skip }) => {
  const obstacle = await whyNoCluster();
  skip(obstacle !== undefined, obstacle);
  const cluster = new Cluster();
  onTestFinished(() => cluster.end(), 300_000);
  const release = builtRelease(cluster.folder);
  await cluster.start([await imageOf(release)]);
  const prepared = await prepareHosts({
    runtime: 'kubernetes',
    image: imageName(release),
    kubernetes: { mountHsmClient: true, siteGuard: true },
  });
  const shell = cluster.terminal(prepared.world.folder);
  await installDoubles(shell, prepared);

  // One after the other, in the default namespace.
  for (const node of ['node-1', 'node-2']) {
    const command = (start: string) =>
      indentedCommand('docs/operate/apply.md', start).replace('node-1', node);
    const log = () => expect.poll(() => shell.type('kubectl -n holdfast logs holdfast-0 -c core'), SLOWLY);
    const volume = await cluster.addVolume('holdfast');
    await shell.type(command('kubectl label node').replace('MACHINE', 'machine --overwrite'));
    await shell.type(command('kubectl apply -k hosts'));
    await log().toContain('waiting for');
    await shell.type(command('sh hosts'));
    await log().toContain('waiting for custodians');
    await givePin(shell, prepared.world, node, command('kubectl -n holdfast exec -it'));
    await log().toContain('the token is open');
    expect(await shell.type('kubectl -n holdfast exec holdfast-0 -c node -- cat /proc/mounts')).not.toMatch(
      /safenet|nfast/,
    );
    await shell.type(`kubectl -n holdfast delete statefulsets,pods,pvc,pv --all --now && rm -r ${volume}`);
    await shell.type('kubectl label namespace holdfast holdfast/node-');
    await expect
      .poll(() => shell.type('kubectl apply --dry-run=server -k hosts/node-3'), SLOWLY)
      .toContain('configured');
  }
});
