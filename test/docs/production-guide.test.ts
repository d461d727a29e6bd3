/**
 * Runs the commands of docs/operate/production.md as it is written, and the rows of disaster-recovery.md for its
 * fleet: with a release that is built from HEAD and signed, the launcher, three hosts that boot systemd, and
 * oidc-provider. Only the addresses and people's keys differ from the guide's file.
 * @needs build
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { commandsAfterLosing } from './disaster-rows.ts';
import type { Machine, Room } from './machines.ts';
import { commandsUnder, indentedCommand } from './pages.ts';
import {
  APPLY,
  commandsOf,
  GUIDE,
  inline,
  NODES,
  PATIENT,
  ProductionFleet,
  runInOrder,
  SITES,
} from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';
import { expectShown, typeShown } from './shown-output.ts';
import { untilSpareIsCurrent } from './trial-deployment.ts';

const UNITS = 'holdfast-server holdfast-core';

const restoreCommand = (start: string): string => indentedCommand('docs/operate/restore.md', start);

test('the first backup takes ten commands', () => {
  expect(['1.', '2.', '3.', '5.', '6.'].flatMap(commandsOf).length).toBeLessThanOrEqual(10);
});

test('upgrading a deployment to a transparency log takes four more commands', () => {
  expect(['8.', '9.', '10.'].flatMap(commandsOf).length).toBeLessThanOrEqual(4);
});

const obstacle = await whyNoSandbox();

describe('the production guide', { timeout: 1_500_000 }, () => {
  let fleet: ProductionFleet;
  let operator: Machine;
  let room: Room;
  const vault = (...parts: string[]) => fleet.vault(...parts);

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    ({ operator, room } = fleet);
    await Promise.all(fleet.hosts.map((host) => host.boot()));
  });
  afterAll(() => fleet?.close());

  test('steps 1 to 4 make all files in one ceremony, with one card for each role', async () => {
    await fleet.describe();
    const [ceremony = ''] = commandsOf('3.');
    const wrongKey = await operator.try(`${ceremony} --key Ada=bea.key`, room.person);
    expect([wrongKey.screen, room.questions]).toEqual([expect.stringContaining('another key for Ada'), 0]);
    expectShown(GUIDE, 'The files', await fleet.type(ceremony));
    const cards = ['Carl', 'Dora', 'Eve'].flatMap((name) => [`${name}: release`, `${name}: nodes`]);
    expect([...room.cards.keys()]).toEqual(cards);
    expect(readFileSync(vault('sheets/dora.txt'), 'utf8')).toContain('node-3, node-3-spare-1');
  });

  test('step 5 starts the signed release as two users, and step 6 makes a backup', async () => {
    expect(await fleet.apply()).toMatch(/sends the token node-1.*Stored and verified.*Up to date/s);
    await fleet.allVote();
    for (const host of fleet.hosts) {
      const journal = await host.journal('holdfast-core');
      expect(journal).toMatch(/^release .*, signed by vault.example.org\/holdfast-code, /);
      const users = await host.type('ps -o user:20= -C node-MainThread');
      // The core, the process of its PKCS#11 module, and the server.
      expect(users.match(/\S+/g)?.sort()).toEqual(['holdfast', 'holdfast', 'holdfast-server']);
    }
    await fleet.makeFirstBackup();
    expect([operator, ...fleet.hosts].reduce((sum, { prompts }) => sum + prompts, 0)).toBe(56);
  });

  test('the journal records the priority of each log line', async () => {
    const warnings = await fleet.host(0).journal('holdfast-core', '--priority=warning');
    expect(warnings).toMatch(/^\{"level":40,.*waiting for custodians/m);
    expect(warnings).not.toContain('"level":30');
    expect(await fleet.host(0).journal('holdfast-server', '--priority=info..info')).toMatch(
      /^\{"level":30,/m,
    );
  });

  test('the root user checks a host, and runs two exports of its share copies at once', async () => {
    const host = fleet.host(0);
    await host.type(inline('holdfast doctor /etc'));
    const exporting = 'holdfast node export-copies --config /etc/holdfast/node.json --out';
    const twice = () => host.type(`rm -f a b; ${exporting} a & ${exporting} b && wait $!`);
    // The node may get the registration only by catch-up.
    await expect.poll(twice, PATIENT).toMatch(/exported [1-9].*exported [1-9]/s);
  });

  test('after a reboot a node starts by itself, and waits for its custodians', { tags: 'long' }, async () => {
    await fleet.host(2).reboot();
    await fleet.unlock(2);
    await fleet.allVote();
    expect(await fleet.host(2).try(inline('holdfast custodian give'))).toMatchObject({
      code: 1,
      screen: expect.stringContaining('has its PIN already'),
    });
  });

  test('install.sh restarts nothing if nothing changed, and refuses the folder of another node', async () => {
    const host = fleet.host(0);
    const before = await host.invocations();
    await operator.type(inline('holdfast deploy generate'));
    for (const name of ['node-1', 'node-2']) host.receive(vault('hosts', name));
    expect(await fleet.install(0)).toContain('has its PIN already');
    expect(await host.try('sh node-2/install.sh')).toMatchObject({
      code: 1,
      screen: expect.stringContaining('this host runs node-1'),
    });
    expect(await host.invocations()).toBe(before);
    await host.type('test ! -e /usr/local/bin/node');
  });

  test('a change is planned, doctor reports that the host lacks it, and apply ends only when the node is ready again', async () => {
    const host = fleet.host(0);
    const setMetrics = (metrics: string) => fleet.edit(({ sites }) => Object.assign(sites[0], { metrics }));
    setMetrics('127.0.0.1:9465');
    await typeShown(operator, GUIDE, 'holdfast deploy generate --dry-run');
    setMetrics(`127.0.0.1:${fleet.ports[6]}`);
    fleet.edit(({ sites }) => Object.assign(sites[0].node.public, { requestsPerMinute: 6001 }));
    expect(await fleet.apply(APPLY, 1)).toContain('run "holdfast deploy generate"');
    expect(await operator.type(inline('holdfast deploy generate'))).toContain('node-1: restart its server');
    const doctor = async () => (await operator.try('holdfast doctor')).screen;
    expect(await doctor()).toMatch(
      /error +files of node-1 +it has the revision 1-.*ok +files of snapshot-job/s,
    );
    const { InvocationID } = await host.show('holdfast-core');
    expect(await fleet.apply()).toMatch(/with etc\/node.json.*node-2 .*: up to date/s);
    expect(await doctor()).toMatch(/ok +files of node-1 +revision 2-/);
    expect((await fetch(`${fleet.metricsUrl(0)}/ready`)).status).toBe(200);
    // By hand too, an installer that has restarted a node fails until the node is ready again.
    await host.type('touch /etc/holdfast/restart-server');
    expect(await host.try('sh node-1/install.sh --wait=0')).toMatchObject({ code: 6 });
    expect(await host.type('sh node-1/install.sh')).toContain('installed, and ready');
    expect(await host.show('holdfast-core')).toMatchObject({ InvocationID });
  });

  test("SIGHUP stops no process, and a change of the server's settings needs no custodians", {
    tags: 'long',
  }, async () => {
    const host = fleet.host(0);
    const before = await host.invocations();
    await host.type(`systemctl reload holdfast-server && systemctl kill --signal=HUP ${UNITS}`);
    const file = parse(readFileSync(vault('holdfast.yaml'), 'utf8'));
    file.sites[0].node = {
      ...file.sites[0].node,
      public: { requestsPerMinute: 6000, proxyProtocol: ['127.0.0.1'] },
    };
    writeFileSync(vault('holdfast.yaml'), stringify(file));
    await operator.type(inline('holdfast deploy generate'));
    await fleet.allVote();
    expect(await host.invocations()).toBe(before);
    expect(await fleet.install(0)).toContain('has its PIN already');
    await fleet.allVote();
    expect(await host.invocations()).not.toBe(before);
    expect((await operator.try('holdfast doctor')).screen).toMatch(/ok +last snapshot for all spares/);
  });

  test('no guess is gained or lost when all nodes are killed', async () => {
    await fleet.useNewDevice();
    await fleet.expectWrongGuessLeaves(9);
    await Promise.all(fleet.hosts.map((host) => host.type(`systemctl kill --signal=KILL ${UNITS}`)));
    for (const site of SITES) {
      await fleet.until(site, 'waits-for-custodians');
      await fleet.unlock(site);
    }
    await fleet.allVote();
    await fleet.expectWrongGuessLeaves(8);
    await fleet.expectBackupOpens();
  });

  test('a node that lost its store rebuilds it from its peers, keeps the guess count, and serves a recovery', async () => {
    await fleet.expectWrongGuessLeaves(9);
    await fleet
      .host(1)
      .type(`systemctl stop ${UNITS} && rm -r /var/lib/holdfast-server /var/lib/holdfast/core`);
    await fleet.typeAt(1, commandsAfterLosing('A disk'));
    await fleet.allVote();
    await fleet.without(0, async () => {
      await fleet.expectWrongGuessLeaves(8);
      await fleet.expectBackupOpens();
    });
  });

  test('the spare replaces a dead token, with the same cards and guess count, and serves a recovery', async () => {
    await fleet.expectWrongGuessLeaves(9);
    await untilSpareIsCurrent(fleet.ports, 0);
    await fleet.host(0).type(`systemctl stop ${UNITS} && rm -r /var/lib/holdfast/tokens/*`);
    const cards = new Map(room.cards);
    const certificate = readFileSync(vault('hosts/node-1/tls.pem'), 'utf8');
    const [replace = '', apply] = commandsAfterLosing('A token');
    expect(replace).toBe(inline('holdfast deploy replace'));
    await fleet.type(replace);
    expect(room.cards).toEqual(cards);
    expect((await operator.try(replace)).screen).toContain('--again');
    expect(readFileSync(vault('hosts/node-1/tls.pem'), 'utf8')).not.toBe(certificate);
    expect(await fleet.apply(apply)).toContain('sends the token node-1-spare-1');
    await fleet.allVote();
    await fleet.without(2, async () => {
      await fleet.useNewDevice();
      await fleet.expectWrongGuessLeaves(8);
      await fleet.expectBackupOpens();
    });
  });

  test('custody changes at one site after the other, with one new card each', { tags: 'long' }, async () => {
    const [command = ''] = commandsAfterLosing('Cards');
    expect(command).toBe(inline('holdfast deploy custody'));
    const cards = new Set<string | undefined>();
    for (const [i, name] of NODES.entries()) {
      const others = () =>
        Promise.all(fleet.hosts.filter((_, j) => j !== i).map((host) => host.invocations()));
      const before = await others();
      await fleet.host(i).type(`systemctl stop ${UNITS}`);
      const screen = await fleet.type(fleet.onSoftHsm(i, command).replace(/(?<= )node-1/g, name));
      expect(screen.match(/(?<=old cards still open )node-\d/g) ?? []).toEqual(NODES.slice(i + 1));
      cards.add(room.cards.get('Carl: nodes'));
      await fleet.installAll();
      expect(await others()).toEqual(before);
    }
    expect(cards.size).toBe(1);
    room.oldCards.clear();
    await fleet.expectBackupOpens();
  });

  // Step 10 installs it, which saves a restart of each node.
  test('a new release key takes the place of a lost one', async () => {
    const lost = readFileSync(vault('release-keys'), 'utf8');
    rmSync(vault('ceremonies/1-deployment/code-1'), { recursive: true });
    await fleet.type(commandsAfterLosing('The release key, or its cards')[0]!);
    expect(readFileSync(vault('release-keys'), 'utf8')).not.toContain(lost);
  });

  test('in steps 7 to 9 the witness and the cosigner send their offers, and join with the digest that the ceremony shows', async () => {
    const { witness, cosigner } = fleet;
    await fleet.getOffers();
    const before = room.cards.size;
    const screen = await fleet.type(commandsOf('8.')[0]!);
    expect(room.cards.size).toBe(before + 6);
    const [generate = ''] = commandsOf('9.');
    expect(await operator.try(generate)).toMatchObject({
      screen: expect.stringMatching(/error: unreachable: the witness, which must have joined/),
    });
    const digest = /digest on another channel: (\w{64})/.exec(screen)?.[1] ?? 'none';
    for (const partner of [cosigner, witness]) expect(await partner.join()).toContain(digest);
    await operator.type(generate);
  });

  test('step 10 publishes the fleet’s keys, the log passes an audit, and a new device opens the backup', async () => {
    const [apply, verify = ''] = commandsOf('10.');
    const publisher = fleet.host(1);
    expect(await fleet.apply(apply)).toMatch(/Served by node-1, node-2, node-3.*Handed out again: entry 1/s);
    for (const host of fleet.hosts)
      expect(await host.type('cat /etc/holdfast/release-keys')).toBe(
        readFileSync(vault('release-keys'), 'utf8'),
      );
    await publisher.type('systemctl is-active holdfast-refresh.timer');
    // At midnight it would meet an unfinished publication of a later step.
    await publisher.type('systemctl stop holdfast-refresh.timer');
    const verified = await operator.type(
      verify.replace('node-1.example.org:8443', `localhost:${fleet.ports[0]}`),
    );
    expect(verified.replace(/\s+/g, ' ')).toMatch(/GOOD.*/);
    expect(verified.replace(/\s+/g, ' ')).toContain('One organisation, Acme, runs 3 of them');
    const { url } = JSON.parse(readFileSync(vault('witness-offer.json'), 'utf8'));
    const audit = `holdfast log audit --root clients/root.json --log ${url} --ca ca.pem`;
    expect(await operator.type(audit)).toMatch(/cosigner \S+ +Shows the same history, up to entry 1/);
    expect(readFileSync(vault('clients/profile.json'), 'utf8')).toContain('"rootFile"');
    await fleet.useNewDevice();
    await fleet.expectBackupOpens();
  });

  test('the next root is exchanged through the same file, and restarts no node', {
    tags: 'long',
  }, async () => {
    const invocations = () => Promise.all(fleet.hosts.map((host) => host.invocations()));
    const before = await invocations();
    await fleet.type('holdfast deploy root --renew');
    await fleet.witness.join();
    await operator.type(
      'holdfast deploy generate && holdfast operator refresh --config operator/operator.json',
    );
    const verify = `holdfast verify https://localhost:${fleet.ports[1]} --root roots/1.root.json --ca ca.pem --allow-simulated --json`;
    expect(await operator.type(verify)).toContain('Roots version 2 follow');
    expect(await invocations()).toEqual(before);
  });

  test('a published node is healed by hand, and its core reacts to the file "resync"', {
    tags: 'long',
  }, async () => {
    const host = fleet.host(1);
    await host.type(`systemctl stop ${UNITS} && touch /var/lib/holdfast/core/resync`);
    await host.type('rm /var/lib/holdfast-server/holdfast.db* && systemctl start holdfast-core');
    await fleet.unlock(1);
    const heal = 'holdfast node server --config node.json --heal';
    expect((await host.try(heal)).screen).toContain('start the launcher as the user of the node');
    const user = '--uid=holdfast-server --property=SupplementaryGroups=holdfast-socket';
    await host.type(
      `systemd-run --unit=heal ${user} --working-directory=/etc/holdfast --property=SyslogIdentifier=heal ${heal}`,
    );
    await fleet.allVote();
    expect(await host.journal('heal')).toMatch(/^release .*signed by.*healing/s);
    expect(existsSync(join(host.root, 'var/lib/holdfast/core/resync'))).toBe(false);
    await host.type('systemctl stop heal && systemctl start holdfast-server');
    await fleet.allVote();
  });

  test('the operator recovers its state from the log', async () => {
    rmSync(vault('operator/state'), { recursive: true, force: true });
    const [recover = ''] = commandsAfterLosing("The operator's state");
    expect(await operator.type(recover)).toContain('Handed out again: entry 1');
  });

  test('the operator publishes with new keys, and a device follows the new root', {
    tags: 'long',
  }, async () => {
    await operator.type('rm -r ceremonies/*-operator-keys/publishing');
    const commands = commandsAfterLosing('The tokens for publishing, or their cards');
    for (const command of commands.slice(0, 2)) await fleet.type(command);
    await fleet.witness.join();
    await fleet.publish(commands.slice(2).join(' && '));
    await fleet.expectBackupOpens();
  });

  test('a running node replaces its dead spare, and the new one opens a snapshot', async () => {
    rmSync(vault('ceremonies/1-deployment/node-2-spare-1/tokens'), { recursive: true });
    const [replace = '', ...install] = commandsAfterLosing('A spare');
    await fleet.typeAt(1, [fleet.onSoftHsm(1, replace), ...install]);
    await fleet.allVote();

    const snapshot = restoreCommand('holdfast deploy snapshot');
    const drill = restoreCommand('holdfast deploy drill node-1').replace('node-1', 'node-2');
    const drillNewSnapshot = async (): Promise<string> => {
      expect(await operator.type(`rm -f monday.snapshot; ${snapshot}`)).not.toContain('warning');
      return operator.type(drill, room.inTurn(['Eve', 'Eve', 'Carl'], 'nodes'));
    };
    // The nodes learn of the new spare, and copy shares for it, in the background.
    await expect
      .poll(drillNewSnapshot, PATIENT)
      .toMatch(/was given already.*opens ([1-9]) of \1 shares of node-2.*The drill is recorded/s);
    await fleet.publish();
  });

  test('all tokens and stores are lost, and the spares restore the snapshot once the witness approves', async () => {
    // The folder in root's home has a copy of the SoftHSM too.
    for (const host of fleet.hosts)
      await host.type(
        `systemctl stop ${UNITS} && rm -r /var/lib/holdfast /var/lib/holdfast-server* ~/node-?`,
      );
    const [restore = ''] = commandsAfterLosing('All hosts or tokens, or a majority');
    const waitsForWitness = { code: 6, screen: expect.stringContaining('restore.json') };
    expect(await operator.try(restore, room.person)).toEqual(waitsForWitness);
    const [apply] = commandsUnder('docs/operate/restore.md', '2.');
    expect(await fleet.apply(apply, 6)).toContain('Not finished: node-1, node-2, node-3');
    for (const site of SITES) await fleet.until(site, 'quarantined');

    expect(await operator.try(restore)).toEqual(waitsForWitness);
    expect((await operator.try('holdfast doctor')).screen).toContain(
      `witness approve". Then run: ${restore}`,
    );
    const approve = restoreCommand('holdfast witness approve');
    expect(await fleet.witness.approve('restore.json', approve)).toContain('the restore of the snapshot');
    const [, endReadmission = 'false'] = /End the readmission: (.*)/.exec(await fleet.publish(restore)) ?? [];
    await fleet.allVote();
    expect((await operator.try('holdfast doctor')).screen).toContain(endReadmission);
    await fleet.publish(endReadmission);
    await fleet.allVote();

    await fleet.useNewDevice();
    // Only the first guess after a restore comes at once.
    await fleet.expectBackupOpens();
    await fleet.expectWrongGuessLeaves(9);
  });

  test('one node is lost and another restarts, and a readmission opens the key', {
    tags: 'long',
  }, async () => {
    await fleet.host(2).type('systemctl stop holdfast-server');
    await fleet.host(1).type(`systemctl restart ${UNITS}`);
    await fleet.unlock(1);
    await fleet.until(1, '"inReach":2');
    expect((await operator.try('holdfast doctor')).screen).toContain('readmit the others');
    const [readmit] = commandsAfterLosing('One of three nodes of class `host`, and another has restarted');
    await fleet.publish(readmit);
    await fleet.until(1, '"ready":true');
    await fleet.expectBackupOpens();
  });

  test('a refused PIN is not tried again, whoever starts the core', { tags: 'long' }, async () => {
    const host = fleet.host(0);
    const config = join(host.root, 'etc/holdfast/node.json');
    const node = JSON.parse(readFileSync(config, 'utf8'));
    writeFileSync(config, JSON.stringify({ ...node, token: { ...node.token, pin: { credential: 'pin' } } }));
    const dropIn = join(host.root, 'etc/systemd/system/holdfast-core.service.d/pin.conf');
    writeFileSync(dropIn, '[Service]\nSetCredential=pin:not-the-pin\n');
    await host.type('systemctl daemon-reload && systemctl restart holdfast-core');
    const refused = { ActiveState: 'failed', ExecMainStatus: '7', NRestarts: '0' };
    await expect.poll(() => host.show('holdfast-core'), PATIENT).toMatchObject(refused);

    const { InvocationID } = await host.show('holdfast-core');
    await host.type('systemctl restart holdfast-server');
    const restarts = async () => Number((await host.show('holdfast-server'))['NRestarts']);
    const before = await restarts();
    await host.type('systemctl kill --signal=KILL holdfast-server');
    await expect.poll(restarts, PATIENT).toBeGreaterThan(before);
    await expect.poll(() => host.show('holdfast-server'), PATIENT).toMatchObject({ SubState: 'running' });
    expect(await host.show('holdfast-core')).toMatchObject({ ...refused, InvocationID });

    await host.type('systemctl start holdfast-core');
    await expect
      .poll(() => host.journal('holdfast-core', '--priority=err'), PATIENT)
      .toMatch(/^error: pin-refused: the token refused this PIN before, and nothing was tried/m);
  });

  test('a release with one changed byte does not start, and asks for no custodians', async () => {
    const host = fleet.host(2);
    await host.type('systemctl stop holdfast-core && echo >>/opt/holdfast/current/LICENSE');
    await host.type('systemctl start holdfast-core');
    await expect
      .poll(() => host.journal('holdfast-core'), PATIENT)
      .toMatch(/^error: release-refused: LICENSE: its size differs/m);
    expect(await host.try('test -e /run/holdfast/custodians')).toMatchObject({ code: 1 });
  });
});
