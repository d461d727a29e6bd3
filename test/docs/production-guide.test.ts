/**
 * Types docs/operate/production.md as it is written: with a release that is built from HEAD and signed, the
 * launcher, two users on each host, and oidc-provider. Only the addresses and people's keys differ from the
 * guide's file. It needs root. HOLDFAST_BUILT_RELEASE names an archive to use in place of the build.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../src/operator/ceremony/development/ports.ts';
import { startProvider, visit, WITH_DPOP } from '../e2e/web/provider.ts';
import { Host, Machine, type Person, Room } from './machines.ts';
import { codeBlocks, ROOT, readPage } from './pages.ts';
import { Partner } from './partner.ts';

const GUIDE = 'docs/operate/production.md';
const NODES = ['node-1', 'node-2', 'node-3'];
const LONG = { timeout: 1_500_000 };
const longTest = test.runIf(process.env['HOLDFAST_LONG'] === '1');

/** The commands under the heading that begins so. */
function commandsOf(heading: string): string[] {
  const section =
    readPage(GUIDE)
      .split(/^#+ /m)
      .find((text) => text.startsWith(heading)) ?? '';
  const lines = [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].flatMap(([, code = '']) => code.split('\n'));
  expect(lines, heading).not.toEqual([]);
  return lines;
}

/** The command between backticks that begins so. */
const inline = (start: string): string =>
  new RegExp(`\`(${start}[^\`]*)\``).exec(readPage(GUIDE))?.[1] ?? 'false';

test('the pinned level takes 12 commands, and two on each host', () => {
  expect(['1.', '2.', '3.', '4.', '6.'].flatMap(commandsOf).length).toBeLessThanOrEqual(12);
  expect(commandsOf('5.')).toHaveLength(2);
});

test('the logged level takes eight more, with the second custodian', () => {
  expect(['8.', '9.', '10.'].flatMap(commandsOf).length + 1).toBeLessThanOrEqual(8);
});

describe.runIf(process.getuid?.() === 0)('the production guide', () => {
  let folder: string;
  let operator: Machine;
  let hosts: Host[];
  let ports: number[];
  let provider: Awaited<ReturnType<typeof startProvider>>;
  const room = new Room();
  const partners: Partner[] = [];
  const vault = (...parts: string[]) => join(operator.home, 'vault', ...parts);

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'holdfast-production-'));
    operator = new Machine(join(folder, 'operator'), ROOT);
    hosts = NODES.map((name) => new Host(join(folder, name)));
    ports = await freePorts(9);
    provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
  });
  afterAll(async () => {
    for (const host of hosts) await host.type('systemctl stop holdfast-server holdfast-core');
    for (const partner of partners) await partner.stop();
    provider.close();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Signs in where the command sends them, and knows the passcode. */
  function user(): Person {
    let isSignedIn = false;
    return (shown) => {
      const url = /open this page in any browser:\s+(\S+)\s+It asks/.exec(shown)?.[1];
      if (url !== undefined && !isSignedIn) void visit(url, 'alice');
      isSignedIn ||= url !== undefined;
      return /(?:[Pp]asscode|Again): $/.test(shown) ? '830947' : undefined;
    };
  }

  async function install(i: number, custodians = ['Carl', 'Eve']): Promise<void> {
    const [host, name] = [hosts[i]!, NODES[i]!];
    const [installing = '', give = ''] = commandsOf('5.');
    host.receive(vault('hosts', name));
    const isFirst = !existsSync(join(host.root, 'run/holdfast'));
    await host.type(installing.replace('node-1', name));
    // At the first start, the custodian's command does the waiting.
    if (!isFirst) await host.waitsForCustodians();
    for (const custodian of custodians) await host.type(give, room.custodian(custodian, 'nodes'));
  }

  async function allVote(): Promise<void> {
    for (const [i, host] of hosts.entries()) {
      const ready = () =>
        fetch(`http://127.0.0.1:${ports[6 + i]}/ready`).then(
          async (answer) => `${await answer.text()}\n${host.log('core').slice(-1000)}`,
          () => host.log('server'),
        );
      await expect.poll(ready, { timeout: 180_000 }).toMatch(/^\{"ready":true.*"membership":"voting"/);
    }
  }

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
    expect(Object.keys(file).filter((key) => key !== 'tls')).toEqual(Object.keys(written));
    [file.people.operator.key, file.people.observers[0].key] = printed;
    Object.assign(file, { release: written.release });
    file.login.issuer = provider.issuer;
    for (const [i, site] of file.sites.entries())
      Object.assign(site, {
        url: `https://localhost:${ports[i]}`,
        peer: `127.0.0.1:${ports[3 + i]}`,
        metrics: `127.0.0.1:${ports[6 + i]}`,
        node: { public: { host: '127.0.0.1' }, peer: { host: '127.0.0.1' } },
      });
    writeFileSync(vault('holdfast.yaml'), stringify(file));
    await operator.type(inline('openssl req'));

    for (const line of [...commandsOf('3.'), ...commandsOf('4.')]) await operator.type(line, room.person);
    const cards = ['Carl', 'Dora', 'Eve'].flatMap((name) => [`${name}: release`, `${name}: nodes`]);
    expect([...room.cards.keys()]).toEqual(cards);
    expect(readFileSync(vault('sheets/dora.txt'), 'utf8')).toContain('node-3, node-3-spare-1');
  });

  test('step 5 starts the signed release as two users, and step 6 makes a backup', LONG, async () => {
    for (const i of hosts.keys()) await install(i);
    await allVote();
    for (const host of hosts) {
      expect(host.log('core')).toMatch(/^release .*, signed by vault.example.org\/holdfast-code, /);
      const users = host
        .pids()
        .map((pid) => /^Uid:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
      expect(new Set(['0', ...users]).size).toBe(3);
    }
    mkdirSync(join(operator.home, 'Documents'));
    writeFileSync(join(operator.home, 'Documents/letter.txt'), 'Dear Bob');
    for (const line of commandsOf('6.')) await operator.type(line, user());
  });

  test(
    'install.sh restarts nothing if nothing changed, and refuses the folder of another node',
    LONG,
    async () => {
      const host = hosts[0]!;
      const before = host.pids();
      await operator.type(inline('holdfast deploy generate'));
      for (const name of ['node-1', 'node-2']) host.receive(vault('hosts', name));
      await host.type('sh node-1/install.sh');
      expect(await host.try('sh node-2/install.sh')).toMatchObject({
        code: 1,
        screen: expect.stringContaining('this host runs node-1'),
      });
      expect(host.pids()).toEqual(before);
    },
  );

  test('the spare replaces a dead token, with the same cards, and serves a recovery', LONG, async () => {
    const shares = () => fetch(`http://127.0.0.1:${ports[7]}/shares`).then((answer) => answer.json());
    const current = expect.objectContaining({ name: 'node-1', hasSpare: true, lacking: 0 });
    await expect
      .poll(shares, { timeout: 120_000 })
      .toMatchObject({ spares: expect.arrayContaining([current]) });
    await hosts[0]!.type('systemctl stop holdfast-server holdfast-core && rm -r /var/lib/holdfast/tokens/*');
    const cards = new Map(room.cards);
    await operator.type(inline('holdfast deploy replace'), room.person);
    expect(room.cards).toEqual(cards);
    expect(await operator.try(inline('holdfast deploy replace'))).toMatchObject({
      screen: expect.stringContaining('--again'),
    });
    expect(existsSync(vault('hosts/node-1/tls.pem'))).toBe(false);
    await operator.type(commandsOf('4.')[0]!);
    await install(0, ['Dora', 'Eve']);
    await allVote();
    await hosts[2]!.type('systemctl stop holdfast-server');
    await restoresOnNewDevice('second-device');
    await hosts[2]!.type('systemctl start holdfast-server');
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
    const desk = new Machine(join(folder, 'desk'), vault(), `${join(ROOT, 'bin')}:${process.env['PATH']}`);
    for (const name of ['Carl', 'Dora']) await desk.type(give, room.custodian(name, 'publishing'));
    expect(await publishing).toContain('Served by node-1, node-2, node-3');
    // On a host, so that the units do not reach this machine's /etc.
    await hosts[1]!.type(`cd ${vault()} && ${timer} && cd`);
    const unit = readFileSync(join(hosts[1]!.root, 'etc/systemd/system/holdfast-refresh.service'), 'utf8');
    expect(await desk.type(/^ExecStart=(.*)$/m.exec(unit)![1]!)).toContain('Handed out again: entry 1');
    const verified = await operator.type(verify.replace('node-1.example.org:8443', `localhost:${ports[0]}`));
    expect(verified.replace(/\s+/g, ' ')).toMatch(/GOOD.*/);
    expect(verified.replace(/\s+/g, ' ')).toContain('One organisation, Acme, runs 3 of them');
    expect(readFileSync(vault('clients/profile.json'), 'utf8')).toContain('"rootFile"');
    await restoresOnNewDevice('third-device');
  });

  longTest('the next root takes the same file, and restarts no node', LONG, async () => {
    const before = hosts.map((host) => host.pids());
    await operator.type('holdfast deploy root --renew', room.person);
    await partners[0]!.join();
    await operator.type(
      'holdfast deploy generate && holdfast operator refresh --config operator/operator.json',
    );
    const verify = `holdfast verify https://localhost:${ports[1]} --root roots/1.root.json --ca ca.pem --allow-simulated --json`;
    expect(await operator.type(verify)).toContain('Roots version 2 follow');
    expect(hosts.map((host) => host.pids())).toEqual(before);
  });

  longTest('a published node heals by hand, and its core takes the file resync', LONG, async () => {
    const host = hosts[1]!;
    await host.type('systemctl stop holdfast-server holdfast-core && touch /var/lib/holdfast/core/resync');
    await host.type('rm /var/lib/holdfast-server/holdfast.db* && systemctl start holdfast-core');
    await host.waitsForCustodians();
    for (const name of ['Carl', 'Eve']) await host.type(commandsOf('5.')[1]!, room.custodian(name, 'nodes'));
    const heal = 'holdfast node server --config node.json --heal';
    expect((await host.try(heal)).screen).toContain('start the launcher as the user of the node');
    const user =
      'setpriv --reuid holdfast-server --regid holdfast-server --groups holdfast-socket env -i PATH=$PATH';
    await host.type(
      `(cd /etc/holdfast; setsid ${user} ${heal} </dev/null >/run/holdfast-server.log 2>&1 & echo $! >/run/holdfast-server.pid; sleep 1)`,
    );
    await allVote();
    expect(host.log('server')).toMatch(/^release .*signed by.*healing/s);
    expect(existsSync(join(host.root, 'var/lib/holdfast/core/resync'))).toBe(false);
  });

  test('a release with one changed byte does not start, and calls no custodian', LONG, async () => {
    const host = hosts[2]!;
    await host.type('systemctl stop holdfast-core && echo >>/opt/holdfast/current/LICENSE');
    await host.type('systemctl start holdfast-core');
    await expect.poll(() => host.log('core')).toMatch(/^error: release-refused: LICENSE: its size differs/m);
    expect(existsSync(join(host.root, 'run/holdfast/custodians'))).toBe(false);
  });
});
