/** The Compose folders that `deploy` writes, all three on one engine: a backup, changes, a stored PIN, and ACME. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtRelease } from '../built-release.ts';
import { ContainerFleet, SLOWLY } from './container-fleet.ts';
import { imageName, imageOf } from './images.ts';
import { indentedCommand } from './pages.ts';
import { BASE, overrideFor, PodmanHost, whyNoPodman } from './podman.ts';
import { APPLY, NODES, runInOrder } from './production-fleet.ts';
import { SshUser } from './ssh.ts';

const writeOverride = (folder: string) =>
  writeFileSync(`${folder}/compose.override.yaml`, overrideFor(`${folder}/compose.yaml`));

const obstacle = await whyNoPodman();

describe('a fleet in Compose', { timeout: 1_800_000 }, () => {
  let host: PodmanHost;
  let fleet: ContainerFleet;

  const at = (node: string, line: string): string => `(cd ~/${node} && ${line})`;
  const started = (service: string) =>
    fleet.type(`docker inspect -f '{{.State.StartedAt}}' holdfast-node-1-${service}-1`);

  async function install(node: string, code = 0, flags = ''): Promise<string> {
    const folder = fleet.vault('hosts', node);
    writeOverride(folder);
    const ended = await fleet.operator.try(`cp -r ${folder} ~ && sh ~/${node}/install.sh ${flags}`);
    expect(ended.code, ended.screen).toBe(code);
    return ended.screen;
  }

  async function apply(machines: string, code = 0): Promise<string> {
    for (const node of NODES) writeOverride(fleet.vault('hosts', node));
    const ended = await fleet.operator.try(`${APPLY} ${machines}`, fleet.room.applying());
    expect(ended.code, ended.screen).toBe(code);
    return ended.screen;
  }

  async function until(node: string, text = '{"ready":true'): Promise<void> {
    await expect
      .poll(() => fleet.type(`curl -sS -m 5 http://127.0.0.1:930${node.at(-1)}/ready`), SLOWLY)
      .toContain(text);
  }

  async function unlock(node: string, code = 0): Promise<string> {
    await until(node, 'waits-for-custodians');
    const given = await fleet.give(at(node, 'docker compose exec core holdfast custodian give'));
    expect(given.code, given.screen).toBe(code);
    return given.screen;
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    host = new PodmanHost();
    await host.start();
    fleet = new ContainerFleet(host);
    const release = builtRelease(host.folder);
    await fleet.type(`cp ${release} release.tar && docker load -i ${await imageOf(release)}`);
    await fleet.type(
      `echo ${host.address} node-{1,2,3}.example | cat /etc/hosts - >~/hosts && mount --bind ~/hosts /etc/hosts`,
    );
    await fleet.type('export COMPOSE_PROGRESS=plain');
    await fleet.useCommand();
    const ssh = new SshUser(`${host.folder}/ssh`);
    await ssh.allowAtEngine('localhost', host);
    await fleet.type(ssh.command);
    Object.assign(fleet.file, { runtime: 'compose', release: 'release.tar', image: imageName(release) });
    for (const name of [...NODES, 'snapshot-job'])
      fleet.file.machines[name] = { ssh: 'localhost', folder: `${fleet.operator.home}/${name}` };
    for (const site of fleet.file.sites) {
      const n = site.name.at(-1);
      Object.assign(site, {
        url: `https://${site.name}.example:910${n}`,
        peer: `${host.address}:920${n}`,
        metrics: `127.0.0.1:930${n}`,
      });
    }
  }, 3_600_000);
  afterAll(async () => {
    await host?.end();
    fleet?.close();
  });

  test('three nodes serve a backup, and only the first node on a container engine stores its PIN', async () => {
    for (const site of fleet.file.sites.slice(0, 2)) site.storePin = 'disk';
    await fleet.holdCeremony();
    expect(await apply(NODES.join(' '))).toMatch(/has stored the PIN.*has the PIN of node-1.*Up to date/s);
    for (const node of NODES) await until(node);
    await fleet.backUp();
  });

  test('the snapshot job stores a snapshot', async () => {
    fleet.file.snapshots.to = `${host.folder}/snapshots`;
    await fleet.deploy('generate');
    writeOverride(fleet.vault('snapshot-job'));
    expect(await apply('snapshot-job')).toContain('Stored and verified');
  });

  test('apply starts a container that was stopped, and then finds nothing to do', async () => {
    await fleet.type(at('snapshot-job', 'docker compose stop'));
    expect(await apply('snapshot-job')).toContain('the container job is not running');
    expect((await apply('')).match(/: up to date$/gm)).toHaveLength(4);
  });

  test("a change to the server's settings leaves the core running, and unchanged settings restart nothing", async () => {
    const core = await started('core');
    const server = await started('server');
    await install('node-1');
    expect(await started('server')).toBe(server);
    fleet.file.node = { public: { requestsPerMinute: 6000 } };
    await fleet.deploy('generate');
    expect(await apply('node-1')).toContain('while all others serve');
    // doctor asks no host with a name for examples, so this reads the page that it would compare.
    const page = await fleet.type(
      "curl -sS --noproxy '*' --cacert ca.pem https://node-1.example:9101/installation",
    );
    expect(JSON.parse(page).installed.revision).toMatch(/^2-/);
    expect(await started('server')).not.toBe(server);
    expect(await started('core')).toBe(core);
  });

  test("a change to the core's settings makes a new container, which needs no custodians", async () => {
    const core = await started('core');
    fleet.file.node.tokenTimeoutSeconds = 30;
    await fleet.deploy('generate');
    await apply('node-1');
    expect(await started('core')).not.toBe(core);
  });

  test('apply erases no edit of the files that the containers read', async () => {
    await fleet.type(at('node-2', 'echo >>etc/node.json'));
    expect(await apply('node-2', 1)).toContain('node-2/etc/node.json was edited');
  });

  test.for([
    ['a replacement', 'echo 1 >.installed/replaced', 'older than the last replacement'],
    ['a change of custody', 'echo >>.installed/etc/node-1.shares.json', '--overwrite-shares'],
    ['an interrupted run', 'echo 1 >.installed/replaced && mv .installed .previous', 'the last replacement'],
  ] as const)(
    'a folder from before %s is refused, the installed files are put back, and a flag installs it',
    async ([, later, cause]) => {
      await fleet.type(at('node-1', `echo >>.installed/tls.pem && ${later}`));
      expect(await install('node-1', 1)).toContain(cause);
      await fleet.type(
        at(
          'node-1',
          'diff -r -x tls.pem -x "revision*" -x token -x tls.history etc .installed/etc && cmp tls.pem .installed/tls.pem',
        ),
      );
      const again = await fleet.operator.try('sh ~/node-1/install.sh --overwrite-shares');
      expect(again).toMatchObject({ code: 1, screen: expect.stringContaining('copy the folder again') });
      await install('node-1', 0, '--overwrite-shares');
      await install('node-1');
    },
  );

  test('a certificate that was renewed on the host is kept until the installed folder has a new one', async () => {
    await fleet.type(at('node-1', 'echo >>etc/tls.pem && cp etc/tls.pem ~/renewed.pem'));
    await install('node-1');
    await fleet.type(
      at('node-1', 'cmp etc/tls.pem ~/renewed.pem && echo >>tls.pem && echo >>tls.pem && sh install.sh'),
    );
    await fleet.type(at('node-1', 'cmp etc/tls.pem tls.pem'));
    expect(await install('node-1', 1)).toContain('--allow-older');
    await install('node-1', 0, '--allow-older');
  });

  test('switching storePin off revokes the PIN, and says that copies stay valid', async () => {
    fleet.file.sites[0].storePin = 'never';
    await fleet.deploy('generate');
    expect(await install('node-1')).toContain('copies of this disk stay valid');
    await unlock('node-1');
    expect(
      await fleet.type(at('node-1', 'docker compose exec core ls /var/lib/holdfast/core')),
    ).not.toContain('stored-pin');
    await until('node-1');
    await fleet.type(at('node-3', 'docker compose stop'));
    await fleet.restoreOnNewDevice();
  });

  test('apply says to delete the store of a replaced token only while enough other nodes serve', async () => {
    const applyAfterReplacement = async (node: string, code: number) => {
      // The host then counts one replacement fewer than the deployment.
      await fleet.type(at(node, 'echo -1 >.installed/replaced'));
      const screen = await apply(`${node} --wait 1 --discard-edits`, code);
      await fleet.type(at(node, 'echo 0 >.installed/replaced'));
      return screen;
    };
    // node-3 is stopped.
    expect(await applyAfterReplacement('node-2', 6)).toContain('node-2 is left as it is');
    expect(await applyAfterReplacement('node-3', 1)).toContain('down --volumes');
  });

  test('lego gets a certificate from Pebble and renews it, while the core runs on', async ({
    onTestFailed,
  }) => {
    onTestFailed(async () => {
      const logs = at('node-1', 'docker compose logs --tail 30');
      const { screen } = await fleet.operator.try(`docker ps --all; iptables -t nat -S; ${logs}`);
      process.stderr.write(screen);
    });
    const served = () =>
      fleet.type(
        'openssl s_client -connect node-1.example:9101 </dev/null 2>&1 | openssl x509 -noout -issuer -serial',
      );
    const core = await started('core');
    const own = await served();
    await fleet.makeCertificate('pebble');
    fleet.file.tls = {
      caFile: 'pebble.pem',
      acme: { email: 'ops@example.org', server: `https://${host.address}:14000/dir` },
    };
    await fleet.deploy('generate');
    expect(await install('node-1', 1)).toContain('gave no certificate');
    expect(await served()).toBe(own);

    const pebble = {
      listenAddress: ':14000',
      certificate: 'pebble.pem',
      privateKey: 'pebble.key',
      httpPort: 80,
    };
    writeFileSync(fleet.vault('pebble.json'), JSON.stringify({ pebble }));
    await fleet.type(
      `docker run -d --network host --ulimit=n{ofile,proc}=4096 -v $PWD:/vault -w /vault --env=PEBBLE_{VA_NOSLEEP=1,WFE_NONCEREJECT=0} ${BASE} pebble -config pebble.json`,
    );
    await expect
      .poll(() => fleet.type(`curl --noproxy '*' --cacert pebble.pem ${fleet.file.tls.acme.server}`), SLOWLY)
      .toContain('newOrder');
    await install('node-1');
    await expect.poll(served, SLOWLY).toContain('Pebble');
    expect(await install('node-1')).not.toContain('acme:');

    const aWeekLater =
      "docker compose exec certificate touch -d '8 days ago' /var/lib/holdfast-tls/tls.pem && docker compose restart certificate";
    for (const line of [aWeekLater, indentedCommand('docs/operate/nodes.md', 'docker compose exec')]) {
      const before = await served();
      await fleet.type(at('node-1', line));
      await expect.poll(served, SLOWLY).not.toBe(before);
    }
    expect(await started('core')).toBe(core);
  });
});
