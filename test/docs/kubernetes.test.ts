/**
 * Runs the Kubernetes commands of docs/operate/apply.md. The fleet begins with the CLI, manifests and image of the last
 * release. Its three nodes share one cluster, each in the namespace of its name, and reach each other through their
 * services.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtRelease } from '../built-release.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { isLong } from '../sweep.ts';
import { Cluster, whyNoCluster } from './cluster.ts';
import { ContainerFleet, SLOWLY } from './container-fleet.ts';
import { earlierRelease, imageName, imageOf } from './images.ts';
import { indentedCommand } from './pages.ts';
import { NODES, runInOrder } from './production-fleet.ts';

/** The page shows its commands for node-1, in the default namespace. */
const command = (start: string, node = ''): string =>
  indentedCommand('docs/operate/apply.md', start)
    .replace('node-1', node)
    .replace('-n holdfast ', `-n ${node} `);
const addressOf = (node: string): string => `10.201.0.${node.at(-1)}`;

const obstacle = await whyNoCluster();

describe('a fleet in Kubernetes', { timeout: 1_800_000 }, () => {
  let cluster: Cluster;
  let fleet: ContainerFleet;
  let old: ReturnType<typeof earlierRelease>;
  let release: string;

  const get = async (node: string, object: string) =>
    JSON.parse(await fleet.type(`kubectl -n ${node} get ${object} -o json`));
  const apply = (node: string) => fleet.type(command('kubectl apply -k hosts', node));
  const tryApply = (node: string) => fleet.operator.try(command('kubectl apply -k hosts', node));
  const deletePod = (node: string) => fleet.type(command('kubectl -n holdfast delete', node));
  const storedPin = async (node: string) => (await get(node, `secret holdfast-pin-${node}`)).data?.pin;

  async function until(node: string, text: string): Promise<void> {
    const address = `kubectl -n ${node} get endpointslices -l kubernetes.io/service-name=holdfast-peer -o 'jsonpath={..addresses[0]}'`;
    const logs = `kubectl -n ${node} logs holdfast-0 --all-containers --tail=10`;
    const ask = async () =>
      (await fleet.operator.try(`curl -sS --noproxy '*' -m 5 "http://$(${address}):9464/ready"`)).screen;
    try {
      await expect.poll(ask, SLOWLY).toContain(text);
    } catch (cause) {
      throw new Error((await fleet.operator.try(`kubectl -n ${node} events; ${logs}`)).screen, { cause });
    }
  }

  async function unlock(node: string, code = 0): Promise<string> {
    await until(node, 'waits-for-custodians');
    const given = await fleet.give(command('kubectl -n holdfast exec -it', node));
    expect(given.code, given.screen).toBe(code);
    return given.screen;
  }

  async function allReady(): Promise<void> {
    for (const node of NODES) await until(node, '{"ready":true');
    await fleet.type('kubectl wait pods -A -l app=holdfast --for=condition=Ready --timeout=5m');
  }

  /** What changes when a core restarts, or is about to. */
  async function coreOf(node: string): Promise<unknown[]> {
    const { items } = await get(node, 'statefulset/holdfast pod/holdfast-0');
    return [items[0].spec.template, items[1].status.initContainerStatuses[1].containerID];
  }

  const tryDrain = (node: string) => {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'holdfast-0' } };
    return fleet.operator.try(
      `echo '${JSON.stringify(eviction)}' | kubectl create --raw /api/v1/namespaces/${node}/pods/holdfast-0/eviction -f -`,
    );
  };

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    cluster = new Cluster();
    old = earlierRelease(LAST_RELEASE.commit);
    release = builtRelease(cluster.folder);
    await cluster.start([await imageOf(old.archive, old.checkout), await imageOf(release)]);
    fleet = new ContainerFleet(cluster);
  }, 3_600_000);
  afterAll(async () => {
    await cluster?.end();
    fleet?.close();
  });

  test('three nodes of the last release form a quorum, and take a backup', async () => {
    await fleet.type(`cp ${old.archive} old.tar && cp ${release} new.tar`);
    Object.assign(fleet.file, { runtime: 'kubernetes', release: 'old.tar', image: imageName(old.archive) });
    fleet.file.snapshots = { secrets: 'per-node' };
    for (const site of fleet.file.sites) site.url = `https://${addressOf(site.name)}`;
    // The last release does not know these keys.
    const { webhook, alerts, machines: _, ...known } = fleet.file;
    fleet.file = known;
    await fleet.useCommand(join(old.checkout, 'src/cli/main.ts'));
    await fleet.holdCeremony();
    for (const node of NODES) {
      const file = fleet.vault('hosts', node, 'kustomization.yaml');
      writeFileSync(file, readFileSync(file, 'utf8').replace('namespace: holdfast', `namespace: ${node}`));
      await cluster.addVolume(node);
      await apply(node);
      await cluster.assignAddress(node, addressOf(node));
    }
    await fleet.useCommand();
    Object.assign(fleet.file, { webhook, alerts, kubernetes: { disruptionBudget: true } });
    for (const site of fleet.file.sites) site.kubernetes = { namespace: site.name };
    await fleet.deploy('generate');
    for (const node of NODES) {
      await until(node, 'waits-for-token');
      await fleet.type(command('sh hosts', node));
      await unlock(node);
    }
    await allReady();
    await fleet.backUp();
  });

  test("applying the current release's folders restarts no node, and the disruption budget then blocks a drain", async () => {
    for (const node of NODES) {
      const before = await coreOf(node);
      await apply(node);
      expect(await coreOf(node)).toEqual(before);
    }
    expect((await tryDrain('node-1')).screen).toContain('disruption budget');
  });

  test('a namespace refuses the folder of another site or fleet', async () => {
    const objects = () => get('node-1', 'namespaces,configmaps,secrets,services,statefulsets');
    const before = await objects();
    for (const [node, edit] of [
      ['node-2', 's/namespace: node-2/namespace: node-1/'],
      ['node-1', '/holdfast.node:/s/$/0/'],
    ]) {
      await fleet.type(
        `rm -rf hosts/wrong && cp -r hosts/${node} hosts/wrong && sed -i '${edit}' hosts/wrong/kustomization.yaml`,
      );
      expect((await tryApply('wrong')).screen).toContain('this namespace runs node-1.');
    }
    expect(await objects()).toEqual(before);
    const copy = command('sh hosts', 'node-1').replace('hosts/node-1', 'hosts/node-2');
    expect((await fleet.operator.try(copy)).screen).toContain('is it another node?');
  });

  if (isLong)
    test('the nodes lose all their pods at once, and come back once their custodians unlock them', async () => {
      await fleet.type('kubectl delete pods -A -l app=holdfast --now');
      await unlock('node-1');
      const askFromOutside = () =>
        fleet.type(`curl -sS --noproxy '*' -m 10 --cacert ca.pem https://${addressOf('node-1')}/ready`);
      await expect.poll(askFromOutside, SLOWLY).toContain('"ready":false');
      for (const node of NODES.slice(1)) await unlock(node);
      await allReady();
    });

  test('the nodes are upgraded one by one, and the backup can be restored while each is unavailable', async () => {
    Object.assign(fleet.file, { release: 'new.tar', image: imageName(release) });
    await fleet.deploy('sign');
    for (const node of NODES) {
      await apply(node);
      await until(node, 'waits-for-custodians');
      await fleet.restoreOnNewDevice();
      await unlock(node);
      await allReady();
      expect((await get(node, 'pod holdfast-0')).spec.containers[0].image).toBe(fleet.file.image);
    }
  });

  test('the CronJob stores a snapshot, which the operator can fetch', async () => {
    const namespace = /holdfast-snapshot-\w+/.exec(
      await fleet.type(command('kubectl apply -k snapshot')),
    )![0];
    const volume = await cluster.addVolume(namespace, 'holdfast-snapshots', 'ReadWriteOnce');
    const inNamespace = (verb: string) =>
      command(`kubectl -n holdfast-snapshot-FLEET ${verb}`).replace('holdfast-snapshot-FLEET', namespace);
    await fleet.type(inNamespace('create'));
    await fleet.type(
      `kubectl -n ${namespace} wait job/first --for=condition=Complete --timeout=5m || ! kubectl -n ${namespace} logs job/first`,
    );
    const pod = (await get(namespace, 'pods')).items[0].metadata.name;
    for (const verb of ['debug', 'wait', 'exec', 'cp', 'delete'])
      await fleet.type(inNamespace(verb).replace('POD', pod));
    await fleet.type(`cmp fleet.snapshot ${volume}/*/*/fleet.snapshot`);
  });

  test("a change to the server's settings leaves the core running", async () => {
    const restarts = async () =>
      (await get('node-1', 'pod holdfast-0')).status.containerStatuses[0].restartCount;
    const core = await coreOf('node-1');
    const before = await restarts();
    fleet.file.sites[0].node = { public: { drainMs: 0 } };
    await fleet.deploy('generate');
    await apply('node-1');
    await expect.poll(restarts, SLOWLY).toBe(before + 1);
    await allReady();
    expect(await coreOf('node-1')).toEqual(core);
  });

  test('with storePin a new pod needs no custodians, also after the folder was applied again', async () => {
    fleet.file.storePin = 'disk';
    await fleet.deploy('generate');
    await apply('node-1');
    expect(await unlock('node-1')).toContain('has stored the PIN');
    await allReady();
    await apply('node-1');
    await deletePod('node-1');
    await allReady();
    const core = await coreOf('node-1');
    await expect.poll(() => tryDrain('node-1'), SLOWLY).toMatchObject({ code: 0 });
    await expect.poll(() => coreOf('node-1'), SLOWLY).not.toEqual(core);
    await allReady();
    expect(await fleet.type('kubectl -n node-1 exec holdfast-0 -c node -- cat /proc/mounts')).not.toMatch(
      /service-?account/,
    );
  });

  test('a second site in the same cluster cannot store its PIN', async () => {
    expect((await tryApply('node-2')).screen).toMatch(/holdfast-one-pin-per-cluster.*cannot change roleRef/s);
    expect(await unlock('node-2', 1)).toContain('does the cluster run another site too?');
    expect([await storedPin('node-1'), await storedPin('node-2')]).toEqual([expect.any(String), undefined]);
    await allReady();
  });

  test('switching storePin off revokes the PIN, and the backup still opens', async () => {
    fleet.file.storePin = 'never';
    expect(await fleet.deploy('generate')).toMatch(/stay\s+valid/);
    await apply('node-1');
    await unlock('node-1');
    expect(
      await fleet.type('kubectl -n node-1 exec holdfast-0 -c core -- ls /var/lib/holdfast/core'),
    ).not.toContain('stored-pin');
    await allReady();
    await fleet.restoreOnNewDevice();
  });
});
