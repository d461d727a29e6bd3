/**
 * Types docs/operate/production.md as it is written: with a release that is built from HEAD and signed, the
 * launcher, three hosts that boot systemd, and oidc-provider. Only the addresses and people's keys differ from the
 * guide's file. HOLDFAST_BUILT_RELEASE names an archive to use in place of the build.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { Host } from './host.ts';
import { Machine, pathWithCommand, Room, user } from './machines.ts';
import { codeBlocks, commandsUnder, inlineCommand, ROOT, readPage } from './pages.ts';
import { Partner } from './partner.ts';
import { whyNoSandbox } from './sandbox.ts';
import { moveToLoopback, untilAllVote, untilSpareIsCurrent } from './trial-deployment.ts';

const GUIDE = 'docs/operate/production.md';
const NODES = ['node-1', 'node-2', 'node-3'];
const LONG = { timeout: 1_500_000 };
const longTest = test.runIf(process.env['HOLDFAST_LONG'] === '1');

const commandsOf = (heading: string): string[] => commandsUnder(GUIDE, heading);

const inline = (start: string): string => inlineCommand(GUIDE, start);

test('the first backup on three hosts takes 15 commands', () => {
  const once = ['1.', '2.', '3.', '6.'].flatMap(commandsOf);
  expect(once.length + NODES.length * commandsOf('5.').length).toBeLessThanOrEqual(15);
});

test('the logged level takes eight more, with the second custodian', () => {
  expect(['8.', '9.', '10.'].flatMap(commandsOf).length + 1).toBeLessThanOrEqual(8);
});

const obstacle = await whyNoSandbox();

describe('the production guide', () => {
  let folder: string;
  let operator: Machine;
  const hosts: Host[] = [];
  let ports: number[];
  let provider: Awaited<ReturnType<typeof startProvider>>;
  const room = new Room();
  const partners: Partner[] = [];
  const vault = (...parts: string[]) => join(operator.home, 'vault', ...parts);

  beforeEach(({ skip }) => skip(obstacle !== undefined, obstacle));
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    folder = mkdtempSync(join(tmpdir(), 'holdfast-production-'));
    operator = new Machine(join(folder, 'operator'), ROOT);
    // The second host is also the operator's machine that stays online.
    const desk = [`--bind=${operator.home}`, `--bind-ro=${ROOT}`];
    hosts.push(...NODES.map((name, i) => new Host(join(folder, name), i === 1 ? desk : [])));
    ports = await freePorts(9);
    provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
    await Promise.all(hosts.map((host) => host.boot()));
  });
  afterAll(async () => {
    if (obstacle !== undefined) return;
    await Promise.all(hosts.map((host) => host.powerOff()));
    for (const partner of partners) await partner.stop();
    provider?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function install(i: number, custodians = ['Carl', 'Eve']): Promise<string> {
    const [host, name] = [hosts[i]!, NODES[i]!];
    const [, installing = ''] = commandsOf('5.');
    host.receive(vault('hosts', name));
    return host.type(installing.replace('node-1', name), room.inTurn(custodians, 'nodes'));
  }

  async function unlock(host: Host): Promise<void> {
    for (const name of ['Carl', 'Eve'])
      await host.type(inline('holdfast custodian give'), room.custodian(name, 'nodes'));
  }

  const allVote = (): Promise<void> => untilAllVote(hosts, ports);

  async function restoresOnNewDevice(name: string): Promise<void> {
    const home = `--home ~/${name}`;
    await operator.type(`${commandsOf('6.')[0]} ${home}`, user());
    await operator.type(`holdfast restore ~/backups --to ~/${name}-files ${home}`, user());
    await operator.type(`diff -r ~/Documents ~/${name}-files`);
  }

  test('steps 1 to 4 make all files in one sitting, with one card for each role', LONG, async () => {
    const built = process.env['HOLDFAST_BUILT_RELEASE'];
    // Tests run after scripts/setup.sh.
    for (const line of commandsOf('1.').slice(1)) {
      if (built !== undefined && line.startsWith('npm')) cpSync(built, vault(basename(built)));
      else await operator.type(line);
    }
    const printed: string[] = [];
    for (const line of commandsOf('2.')) printed.push((await operator.type(line)).trim());
    const file = parse(codeBlocks(GUIDE, 'yaml')[0]!);
    const written = parse(readFileSync(vault('holdfast.yaml'), 'utf8'));
    expect(Object.keys(file)).toEqual(Object.keys(written));
    expect(file.tls).toEqual(written.tls);
    [file.people.operator.key, file.people.observers[0].key] = [written.people.operator.key, printed[0]];
    Object.assign(file, { release: written.release });
    file.login.issuer = provider.issuer;
    moveToLoopback(file.sites, ports);
    writeFileSync(vault('holdfast.yaml'), stringify(file));
    const [ceremony = ''] = commandsOf('3.');
    const wrongKey = await operator.try(`${ceremony} --key Ada=bea.key`, room.person);
    expect([wrongKey.screen, room.questions]).toEqual([expect.stringContaining('another key for Ada'), 0]);
    await operator.type(ceremony, room.person);
    const cards = ['Carl', 'Dora', 'Eve'].flatMap((name) => [`${name}: release`, `${name}: nodes`]);
    expect([...room.cards.keys()]).toEqual(cards);
    expect(readFileSync(vault('sheets/dora.txt'), 'utf8')).toContain('node-3, node-3-spare-1');
  });

  test('step 5 starts the signed release as two users, and step 6 makes a backup', LONG, async () => {
    for (const i of hosts.keys()) await install(i);
    await allVote();
    for (const host of hosts) {
      const journal = await host.journal('holdfast-core');
      expect(journal).toMatch(/^release .*, signed by vault.example.org\/holdfast-code, /);
      const users = await host.type('ps -o user:20= -C node,MainThread');
      // The core, the process of its PKCS#11 module, and the server.
      expect(users.match(/\S+/g)?.sort()).toEqual(['holdfast', 'holdfast', 'holdfast-server']);
    }
    mkdirSync(join(operator.home, 'Documents'));
    writeFileSync(join(operator.home, 'Documents/letter.txt'), 'Dear Bob');
    for (const line of commandsOf('6.')) await operator.type(line, user());
    expect([operator, ...hosts].reduce((sum, { prompts }) => sum + prompts, 0)).toBe(55);
  });

  test('the journal knows the priority of each line', async () => {
    const warnings = await hosts[0]!.journal('holdfast-core', '--priority=warning');
    expect(warnings).toMatch(/^\{"level":40,.*waiting for custodians/m);
    expect(warnings).not.toContain('"level":30');
    expect(await hosts[0]!.journal('holdfast-server', '--priority=info..info')).toMatch(/^\{"level":30,/m);
  });

  test('root checks a host, and exports its copies twice at once', LONG, async () => {
    const host = hosts[0]!;
    await host.type(inline('holdfast doctor /etc'));
    const exporting = 'holdfast node export-copies --config /etc/holdfast/node.json --out';
    const twice = () => host.type(`rm -f a b; ${exporting} a & ${exporting} b && wait $!`);
    // The node may get the registration only by catch-up.
    await expect.poll(twice, { timeout: 180_000 }).toMatch(/exported [1-9].*exported [1-9]/s);
  });

  test('after a reboot a node starts by itself, and waits for its custodians', LONG, async () => {
    await hosts[2]!.reboot();
    await unlock(hosts[2]!);
    await allVote();
    expect(await hosts[2]!.try(inline('holdfast custodian give'))).toMatchObject({
      code: 1,
      screen: expect.stringContaining('has its PIN already'),
    });
  });

  test(
    'install.sh restarts nothing if nothing changed, and refuses the folder of another node',
    LONG,
    async () => {
      const host = hosts[0]!;
      const before = await host.invocations();
      await operator.type(inline('holdfast deploy generate'));
      for (const name of ['node-1', 'node-2']) host.receive(vault('hosts', name));
      expect(await install(0)).toContain('has its PIN already');
      expect(await host.try('sh node-2/install.sh')).toMatchObject({
        code: 1,
        screen: expect.stringContaining('this host runs node-1'),
      });
      expect(await host.invocations()).toBe(before);
    },
  );

  test('the spare replaces a dead token, with the same cards, and serves a recovery', LONG, async () => {
    await untilSpareIsCurrent(ports, 0);
    await hosts[0]!.type('systemctl stop holdfast-server holdfast-core && rm -r /var/lib/holdfast/tokens/*');
    const cards = new Map(room.cards);
    const certificate = readFileSync(vault('hosts/node-1/tls.pem'), 'utf8');
    await operator.type(inline('holdfast deploy replace'), room.person);
    expect(room.cards).toEqual(cards);
    expect(await operator.try(inline('holdfast deploy replace'))).toMatchObject({
      screen: expect.stringContaining('--again'),
    });
    expect(readFileSync(vault('hosts/node-1/tls.pem'), 'utf8')).not.toBe(certificate);
    expect(await install(0, ['Dora', 'Dora', 'Eve'])).toContain('was given already');
    await allVote();
    await hosts[2]!.type('systemctl stop holdfast-server');
    await restoresOnNewDevice('second-device');
    await hosts[2]!.type('systemctl start holdfast-server');
  });

  longTest('custody changes at one site after the other, with one new card each', LONG, async () => {
    const [, command = ''] = /`(holdfast deploy custody[^`]*)`/.exec(readPage(GUIDE)) ?? [];
    const cards = new Set<string | undefined>();
    for (const [i, name] of NODES.entries()) {
      const others = () => Promise.all(hosts.filter((_, j) => j !== i).map((host) => host.invocations()));
      const before = await others();
      await hosts[i]!.type('systemctl stop holdfast-server holdfast-core');
      const token = `--softhsm ${name}=${hosts[i]!.root}/var/lib/holdfast`;
      const screen = await operator.type(`${command.replace('node-1', name)} ${token}`, room.person);
      expect(screen.match(/(?<=old cards still open )node-\d/g) ?? []).toEqual(NODES.slice(i + 1));
      cards.add(room.cards.get('Carl: nodes'));
      for (const j of hosts.keys()) await install(j);
      await allVote();
      expect(await others()).toEqual(before);
    }
    expect(cards.size).toBe(1);
  });

  test('steps 7 to 9 exchange one file each way, and give the nodes the root', LONG, async () => {
    const [port = 0, operatorPort, thirdPort = 0] = await freePorts(3);
    const witness = new Partner(join(folder, 'witness'), vault());
    const thirdParty = new Partner(join(folder, 'third-party'), vault());
    partners.push(witness, thirdParty);
    await witness.offer('witness-offer.json', port, operatorPort);
    await thirdParty.offer('third-party-offer.json', thirdPort);
    const file = {
      ...parse(readFileSync(vault('holdfast.yaml'), 'utf8')),
      ...parse(codeBlocks(GUIDE, 'yaml')[1]!),
    };
    writeFileSync(vault('holdfast.yaml'), stringify(file));
    const before = room.cards.size;
    const screen = await operator.type(commandsOf('8.')[0]!, room.person);
    expect(room.cards.size).toBe(before + 6);
    const [generate = ''] = commandsOf('9.');
    expect(await operator.try(generate)).toMatchObject({
      screen: expect.stringMatching(/error: unreachable: the witness, which must have joined/),
    });
    const digest = /digest on another channel: (\w{64})/.exec(screen)?.[1] ?? 'none';
    for (const partner of [thirdParty, witness]) expect(await partner.join()).toContain(digest);
    await operator.type(generate);
    for (const i of hosts.keys()) await install(i);
    await allVote();
  });

  test('step 10 publishes one company with its replaced token, for a new device', LONG, async () => {
    const [publish = '', give = '', timer = '', verify = ''] = commandsOf('10.');
    const publishing = operator.type(publish);
    await Promise.race([
      publishing,
      expect.poll(() => existsSync(vault('operator/desk/custodians')), { timeout: 120_000 }).toBe(true),
    ]);
    const desk = new Machine(join(folder, 'desk'), vault(), pathWithCommand(folder));
    for (const name of ['Carl', 'Dora']) await desk.type(give, room.custodian(name, 'publishing'));
    expect(await publishing).toContain('Served by node-1, node-2, node-3');
    await hosts[1]!.type(`cd ${vault()} && ${timer} && cd`);
    await hosts[1]!.type('systemctl is-active holdfast-refresh.timer');
    await hosts[1]!.start('holdfast-refresh');
    expect(await hosts[1]!.journal('holdfast')).toContain('Handed out again: entry 1');
    const verified = await operator.type(verify.replace('node-1.example.org:8443', `localhost:${ports[0]}`));
    expect(verified.replace(/\s+/g, ' ')).toMatch(/GOOD.*/);
    expect(verified.replace(/\s+/g, ' ')).toContain('One organisation, Acme, runs 3 of them');
    expect(readFileSync(vault('clients/profile.json'), 'utf8')).toContain('"rootFile"');
    await restoresOnNewDevice('third-device');
  });

  longTest('the next root takes the same file, and restarts no node', LONG, async () => {
    const invocations = () => Promise.all(hosts.map((host) => host.invocations()));
    const before = await invocations();
    await operator.type('holdfast deploy root --renew', room.person);
    await partners[0]!.join();
    await operator.type(
      'holdfast deploy generate && holdfast operator refresh --config operator/operator.json',
    );
    const verify = `holdfast verify https://localhost:${ports[1]} --root roots/1.root.json --ca ca.pem --allow-simulated --json`;
    expect(await operator.type(verify)).toContain('Roots version 2 follow');
    expect(await invocations()).toEqual(before);
  });

  longTest('a published node heals by hand, and its core takes the file resync', LONG, async () => {
    const host = hosts[1]!;
    await host.type('systemctl stop holdfast-server holdfast-core && touch /var/lib/holdfast/core/resync');
    await host.type('rm /var/lib/holdfast-server/holdfast.db* && systemctl start holdfast-core');
    await unlock(host);
    const heal = 'holdfast node server --config node.json --heal';
    expect((await host.try(heal)).screen).toContain('start the launcher as the user of the node');
    const user = '--uid=holdfast-server --property=SupplementaryGroups=holdfast-socket';
    await host.type(
      `systemd-run ${user} --working-directory=/etc/holdfast --property=SyslogIdentifier=heal ${heal}`,
    );
    await allVote();
    expect(await host.journal('heal')).toMatch(/^release .*signed by.*healing/s);
    expect(existsSync(join(host.root, 'var/lib/holdfast/core/resync'))).toBe(false);
  });

  test('a refused PIN is not tried again, whoever starts the core', LONG, async () => {
    const host = hosts[0]!;
    const config = join(host.root, 'etc/holdfast/node.json');
    const node = JSON.parse(readFileSync(config, 'utf8'));
    writeFileSync(config, JSON.stringify({ ...node, token: { ...node.token, pin: { credential: 'pin' } } }));
    const dropIn = join(host.root, 'etc/systemd/system/holdfast-core.service.d/pin.conf');
    writeFileSync(dropIn, '[Service]\nSetCredential=pin:not-the-pin\n');
    await host.type('systemctl daemon-reload && systemctl restart holdfast-core');
    const refused = { ActiveState: 'failed', ExecMainStatus: '7', NRestarts: '0' };
    await expect.poll(() => host.show('holdfast-core'), { timeout: 180_000 }).toMatchObject(refused);

    const { InvocationID } = await host.show('holdfast-core');
    await host.type('systemctl restart holdfast-server');
    const restarts = async () => Number((await host.show('holdfast-server'))['NRestarts']);
    const before = await restarts();
    await host.type('systemctl kill --signal=KILL holdfast-server');
    await expect.poll(restarts).toBeGreaterThan(before);
    await expect.poll(() => host.show('holdfast-server')).toMatchObject({ SubState: 'running' });
    expect(await host.show('holdfast-core')).toMatchObject({ ...refused, InvocationID });

    await host.type('systemctl start holdfast-core');
    await expect
      .poll(() => host.journal('holdfast-core', '--priority=err'), { timeout: 180_000 })
      .toMatch(/^error: pin-refused: the token refused this PIN before, and nothing was tried/m);
  });

  test('a release with one changed byte does not start, and calls no custodian', LONG, async () => {
    const host = hosts[2]!;
    await host.type('systemctl stop holdfast-core && echo >>/opt/holdfast/current/LICENSE');
    await host.type('systemctl start holdfast-core');
    await expect
      .poll(() => host.journal('holdfast-core'))
      .toMatch(/^error: release-refused: LICENSE: its size differs/m);
    expect(await host.try('test -e /run/holdfast/custodians')).toMatchObject({ code: 1 });
  });
});
