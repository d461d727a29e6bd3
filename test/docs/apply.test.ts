/**
 * Follows docs/operate/apply.md on three hosts with systemd and sshd: three admins, interruptions, edits, an older
 * folder, and a dead host.
 * @needs build
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { builtRelease } from '../built-release.ts';
import { patchedRelease } from '../patched-release.ts';
import { Machine, pathWithCommand } from './machines.ts';
import { commandsUnder, indentedCommand, ROOT } from './pages.ts';
import { APPLY, commandsOf, NODES, PATIENT, ProductionFleet, runInOrder, SITES } from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';
import { SshUser } from './ssh.ts';

const PAGE = 'docs/operate/apply.md';
const ADMINS = ['Ada', 'Bea', 'Carl'];
const UNITS = 'holdfast-server holdfast-core';
const obstacle = await whyNoSandbox();

describe('three admins with one host each', { timeout: 1_500_000 }, () => {
  let fleet: ProductionFleet;
  let laptops: Machine[] = [];
  let changes = 0;
  const beside = (...parts: string[]) => join(fleet.operator.home, '..', ...parts);
  const doctor = async () => (await fleet.operator.try('holdfast doctor')).screen;
  const invocations = () => Promise.all(fleet.hosts.map((host) => host.invocations()));

  /** Each admin gets a new folder, and keeps the last one as `older`. */
  async function handOut(command = commandsUnder(PAGE, 'Give each admin')[0]!): Promise<void> {
    await fleet.type(command.replace('/media/stick', beside('stick')));
    for (const [i, laptop] of laptops.entries())
      await laptop.type(
        `cd && rm -rf older && { [ ! -d vault ] || mv vault older; } && mv ${beside('stick', ADMINS[i]!.toLowerCase())} vault && cd vault`,
      );
  }

  async function changeCores(): Promise<void> {
    changes += 1;
    fleet.edit(({ login }) => Object.assign(login, { minWaitSeconds: 3600 + changes }));
    await handOut();
  }

  async function apply(site: number, flags = '', code = 0): Promise<string> {
    const ended = await laptops[site]!.try(`${APPLY} ${flags}`, fleet.room.applying());
    expect(ended.code, ended.screen).toBe(code);
    return ended.screen;
  }

  /** @returns the most nodes that were not ready at one time while `work` ran */
  async function mostDownDuring(work: Promise<unknown>): Promise<number> {
    const isReady = (site: number) =>
      fetch(`${fleet.metricsUrl(site)}/ready`).then(
        ({ ok }) => ok,
        () => false,
      );
    let [most, hasEnded] = [0, false];
    const ended = work.finally(() => {
      hasEnded = true;
    });
    while (!hasEnded) {
      const ready = await Promise.all(SITES.map(isReady));
      most = Math.max(most, ready.filter((is) => !is).length);
      await Promise.race([ended, new Promise((resolve) => setTimeout(resolve, 100))]);
    }
    return most;
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    await Promise.all(fleet.hosts.map((host) => host.boot()));
    await fleet.describe();
    fleet.edit((file) => {
      file.storePin = 'disk';
      for (const site of SITES) file.machines[NODES[site]!].admin = ADMINS[site];
      file.machines['snapshot-job'] = { admin: 'Carl', ssh: 'node-3.example.org' };
    });
    laptops = ADMINS.map((name) => new Machine(beside(name), beside(name), pathWithCommand(beside(name))));
    for (const site of SITES) {
      const ssh = new SshUser(beside(ADMINS[site]!, 'ssh'));
      await ssh.allow(`${NODES[site]}.example.org`, fleet.host(site), site === 0 ? 'ada' : 'root');
      await laptops[site]!.type(ssh.command);
    }
  }, 900_000);
  afterAll(async () => {
    await Promise.all(laptops.map((laptop) => laptop.interrupt()));
    await fleet?.close();
  });

  test('nothing is installed in a dry run, if the admin answers no, or if there is no terminal for the prompt', async () => {
    await handOut(`${commandsOf('3.')[0]} --export /media/stick`);
    expect(await apply(0, '--dry-run')).toMatch(
      /node-1 \(node-1.example.org\): first installation.*the token node-1/s,
    );
    expect(await apply(0, '</dev/null', 1)).toContain('pass --yes');
    expect(
      await laptops[0]!.try(APPLY, (shown) => (shown.endsWith('[y/N] ') ? 'n' : undefined)),
    ).toMatchObject({ code: 1 });
    expect(await apply(0, 'node-2', 1)).toContain('this folder has no machine node-2');
    expect(existsSync(join(fleet.host(0).home, 'node-1'))).toBe(false);
  });

  test('each admin starts their node, also with sudo or with custodians who come later, and no copy of a token stays', async () => {
    expect(await apply(0, '--yes </dev/null', 6)).toContain('node-1 waits for its custodians');
    expect(await apply(0)).toContain('waits for the other nodes');
    await apply(1);
    expect(await apply(2)).toContain('Up to date: node-3, snapshot-job.');
    await fleet.allVote();
    await fleet.makeFirstBackup();
    for (const { home } of [...laptops, ...fleet.hosts])
      expect(globSync('**/token.object', { cwd: home })).toEqual([]);
    expect((await doctor()).match(/^ok +files of/gm)).toHaveLength(4);
  });

  test('three admins who apply at once restart one node at a time', async () => {
    const before = await invocations();
    await changeCores();
    expect((await doctor()).match(/^error +files of node-\d +it has the revision 1-/gm)).toHaveLength(3);
    const applying = Promise.all(SITES.map((site) => apply(site)));
    expect(await mostDownDuring(applying)).toBe(1);
    expect((await applying).join()).toMatch(
      /waits, because node-\d (is being installed|does not answer|is not ready)/,
    );
    for (const [site, after] of (await invocations()).entries()) expect(after).not.toBe(before[site]);
    expect(await apply(0)).toMatch(/: up to date\n/);
  });

  test('apply enables a timer again, and restarts nothing for that', async () => {
    const before = await invocations();
    await fleet
      .host(2)
      .type('systemctl disable --now /etc/systemd/system/timers.target.wants/holdfast-snapshot@*');
    expect(await apply(2)).toMatch(/node-3 .*: up to date.*timer is not enabled.*Stored and verified/s);
    await fleet.host(2).type('systemctl list-timers | grep holdfast-snapshot@');
    expect(await invocations()).toEqual(before);
  });

  test('an older folder is refused, by the command and by the installer', async () => {
    const before = await invocations();
    await laptops[0]!.type('cd ~/older');
    expect(await apply(0, '', 1)).toContain('is older than the installed revision 2-');
    await laptops[0]!.type(
      `cp -r hosts/node-1 ${fleet.host(0).home}/older && cp release.tar $_ && cd ~/vault`,
    );
    expect(await fleet.host(0).try('sh older/install.sh')).toEqual({
      code: 1,
      screen: expect.stringContaining('--allow-older'),
    });
    expect(await invocations()).toEqual(before);
  });

  test('a patch sends only what has changed, and each host keeps two releases and no archive', async () => {
    const patch = await patchedRelease(globSync(fleet.vault('*.tar'))[0]!);
    fleet.edit((file) => Object.assign(file, { release: basename(patch) }));
    await handOut('holdfast deploy sign --export /media/stick');
    for (const site of SITES) {
      expect(await apply(site)).toMatch(/sends \d+ files \(\d+ kB\), with .*release-patch/);
      expect(globSync('opt/holdfast/0.*', { cwd: fleet.host(site).root })).toHaveLength(2);
      expect(globSync('{node-*,snapshot-job}/*.tar*', { cwd: fleet.host(site).home })).toEqual([]);
    }
    expect(await doctor()).not.toMatch(/^error/m);
  });

  test('a node that runs the previous release is not up to date, although its link is right', async () => {
    const turnTo = (link: string) => `ln -sfn $(readlink /opt/holdfast/${link}) /opt/holdfast/current`;
    await fleet
      .host(0)
      .type(
        `cp -P /opt/holdfast/current{,.right} && ${turnTo('current.previous')} && systemctl restart ${UNITS}`,
      );
    await fleet.allVote();
    await fleet.host(0).type(`${turnTo('current.right')} && rm /opt/holdfast/current.right`);
    expect(await doctor()).toMatch(/error +node-1 +it runs the release/);
    expect(await apply(0)).toContain('holdfast-core runs /opt/holdfast/');
    expect(await doctor()).not.toMatch(/^error/m);
  });

  test('a node without a deployment file changes its release with the installer of the archive', async () => {
    const host = fleet.host(1);
    const install = indentedCommand('docs/reference/manual-operation.md', 'sh deploy/install-archive.sh');
    const archive = fleet.vault(install.split(' ').at(-1)!);
    await host.type(`cp ${archive}{,.note} . && ln -s ${ROOT}/deploy`);
    expect((await host.try(install)).screen).toContain('this node is from a deployment file');
    expect(await host.type(`mv /etc/holdfast/installed . && ${install}`)).toContain('installed, and ready');
    const before = await host.invocations();
    await host.type(`${install} && mv installed /etc/holdfast`);
    expect(await host.invocations()).toBe(before);
    expect(await doctor()).toMatch(/error +node-2 +it runs the release/);
    expect(await apply(1)).toContain('with release-patch');
  });

  test('the fleet goes back to its previous release, with an empty store at one node', async () => {
    fleet.edit((file) => Object.assign(file, { release: basename(builtRelease(beside('build'))) }));
    await handOut();
    for (const line of commandsUnder('docs/operate/upgrade.md', 'Downgrade')) await fleet.host(0).type(line);
    for (const site of SITES) await apply(site);
    await fleet.host(0).type('ls /var/lib/holdfast-server-*/holdfast.db');
    expect(await doctor()).not.toMatch(/^error/m);
  });

  test('a host whose sshd is down is skipped with the reason, and the other machines are installed', async () => {
    await fleet.apply(`${APPLY} --dry-run`);
    await fleet.host(0).type('systemctl stop ssh');
    await fleet.host(1).type('systemctl disable holdfast-server');
    expect(await fleet.apply(APPLY, 9)).toMatch(
      /holdfast-server is not enabled.*node-1 is skipped.*Connection refused.*Not finished: node-1\./s,
    );
    await fleet.host(1).type('systemctl is-enabled holdfast-server');
    await fleet.host(0).type('systemctl start ssh');
  });

  test('an edit on a host is an error for doctor, and is erased only with a flag', async () => {
    const file = join(fleet.host(1).root, 'etc/holdfast/node.json');
    const config = JSON.parse(readFileSync(file, 'utf8'));
    config.tenants[0].eventsUrl = 'https://127.0.0.1:1/events';
    writeFileSync(file, JSON.stringify(config));
    expect(await doctor()).toMatch(/error +files of node-2 +\/etc\/holdfast\/node.json was edited/);
    expect(await apply(1, '', 1)).toContain('/etc/holdfast/node.json was edited');
    expect(readFileSync(file, 'utf8')).toContain('eventsUrl');
    await apply(1, '--discard-edits');
    expect(await doctor()).toMatch(/ok +files of node-2/);
  });

  test('no node restarts while another is down, and in a fleet of three not even with --without', async () => {
    await changeCores();
    await fleet.without(2, async () => {
      const before = await invocations();
      expect(await apply(0, '--wait 2', 6)).toContain(
        'node-1 is left as it is, because node-3 does not answer',
      );
      expect(await apply(0, '--without node-3', 1)).toContain('only 1 would serve');
      expect(await invocations()).toEqual(before);
      expect(existsSync(join(fleet.host(0).root, 'etc/holdfast/installing'))).toBe(false);
    });
  });

  test('no node restarts while another shows that it is being installed, although that one is still ready', async () => {
    await fleet.host(2).type('touch /etc/holdfast/installing');
    expect(await apply(0, '--wait 0', 6)).toContain('because node-3 is being installed');
    await fleet.host(2).type('rm /etc/holdfast/installing');
  });

  test('a second command does not touch a host that the first is installing', async () => {
    const second = new Machine(
      beside('second'),
      beside('Ada'),
      `${beside('Ada/ssh/bin')}:${pathWithCommand(beside('second'))}`,
    );
    await second.type('cp -r vault copy && cd copy');
    const asking = laptops[0]!.try(APPLY);
    await expect.poll(() => laptops[0]!.screen, PATIENT).toContain('[y/N]');
    expect((await second.try(`${APPLY} --yes --wait 0`)).screen).toContain(
      'another "holdfast deploy apply" is at work',
    );
    await laptops[0]!.interrupt();
    await asking;
  });

  test.for([
    ['the files arrive', 'root/node-1/.incoming'],
    ['the flag is up', 'etc/holdfast/installing'],
    ['the installer runs', 'etc/holdfast/was-ready'],
    ['the core restarts', 'etc/holdfast/restart'],
  ] as const)('a command that is killed while %s is finished by the next', async ([, sign]) => {
    await changeCores();
    const host = fleet.host(0);
    await laptops[0]!.type(
      `${APPLY} --yes & until [ -e ${host.root}/${sign} ] || ! kill -0 $!; do sleep 0.01; done; pkill -KILL -P $!; kill -KILL $!`,
    );
    await expect.poll(() => apply(0), PATIENT).toContain('Up to date: node-1.');
    expect(await doctor()).toMatch(/ok +node-1 +ready.*ok +files of node-1/s);
    await expect.poll(() => existsSync(join(host.root, 'etc/holdfast/installing'))).toBe(false);
  });

  test('apply fails if a change cuts a node off from its peers, and then leaves the other nodes unchanged', async () => {
    const before = (await invocations()).slice(1);
    const peers = { 'node-2': '127.0.0.1:1', 'node-3': '127.0.0.1:1' };
    fleet.edit(({ sites }) =>
      Object.assign(sites[0].node, { peers, peer: { host: '127.0.0.2' }, tokenTimeoutSeconds: 31 }),
    );
    await fleet.type('holdfast deploy generate');
    expect(await fleet.apply(`${APPLY} ${NODES.join(' ')} --wait 15`, 6)).toContain(
      'Not finished: node-1, node-2, node-3.',
    );
    expect((await invocations()).slice(1)).toEqual(before);
    fleet.edit(({ sites }) =>
      Object.assign(sites[0].node, { peers: undefined, peer: { host: '127.0.0.1' } }),
    );
    await handOut();
    await apply(0);
  });

  test('apply reports a machine without an SSH address, two nodes at one address, and a host that runs another node', async () => {
    const withMachines = async (machines: object, code: number) => {
      const saved = readFileSync(fleet.vault('holdfast.yaml'));
      fleet.edit((file) => Object.assign(file.machines, machines));
      const screen = await fleet.apply(`${APPLY} --dry-run`, code);
      writeFileSync(fleet.vault('holdfast.yaml'), saved);
      return screen;
    };
    const [first, second] = [{ ssh: 'node-1.example.org' }, { ssh: 'node-2.example.org' }];
    expect(await withMachines({ 'snapshot-job': {} }, 9)).toContain('lacks machines.snapshot-job.ssh');
    expect(await withMachines({ 'node-2': first }, 1)).toContain('are both at node-1.example.org');
    expect(await withMachines({ 'node-1': second, 'node-2': first }, 1)).toContain('runs node-2');
  });

  test('a host that has lost its disk gets no second copy of its token, and all advice names the spare', async () => {
    const repair = /holdfast deploy replace (node-1|NODE) --dead/;
    const wipe = `systemctl stop ${UNITS} && rm -r /etc/holdfast /var/lib/holdfast* ~/node-1`;
    const host = fleet.host(0);
    await host.type(wipe);
    expect(await apply(0, '', 1)).toMatch(repair);
    expect(await fleet.apply(APPLY, 1)).toMatch(repair);
    expect(await doctor()).toMatch(repair);

    await expect(fleet.install(0)).rejects.toThrow(
      /in quarantine.*holdfast deploy replace NODE --dead.*expected 6/s,
    );
    expect((await host.try('holdfast doctor /etc/holdfast/node.json')).screen).toMatch(repair);
    expect(await doctor()).toMatch(repair);

    await handOut('holdfast deploy replace node-1 --dead --export /media/stick');
    expect(await apply(0)).toContain('sends the token node-1-spare-1');
    await host.type('ls /var/lib/holdfast-server.replaced-0/holdfast.db');
    for (const site of [1, 2]) await apply(site);
    await fleet.useNewDevice();
    await fleet.without(1, () => fleet.expectBackupOpens());
    expect(await doctor()).not.toMatch(/error +files of|last snapshot for all spares: none/);
  });

  // This comes last, because a node then refuses to start on the ceremony's copy of its token, which has the old key.
  test('a node serves with a new TLS key after a ceremony and apply', async () => {
    const served = () => readFileSync(join(fleet.host(0).root, 'etc/holdfast/tls.pem'), 'utf8');
    const before = new X509Certificate(served()).publicKey;
    const [stop = '', ceremony] = commandsUnder('docs/operate/nodes.md', 'Replace a TLS key');
    await fleet.host(0).type(stop);
    await handOut(`${ceremony} ${fleet.softHsmOption(0)} --export /media/stick`);
    await apply(0);
    expect(new X509Certificate(served()).publicKey.equals(before)).toBe(false);
    await fleet.without(1, () => fleet.useNewDevice().then(() => fleet.expectBackupOpens()));
  });
});
