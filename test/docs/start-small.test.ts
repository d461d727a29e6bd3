/**
 * Runs the commands of docs/operate/start-small.md: three people set up five hosts, and later move to three hosts
 * with the double of a Luna. Only addresses and people's keys differ from the page, and the ACME server with its
 * authority. own-log.test.ts has step 6.
 * @needs build
 */
import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { builtRelease } from '../built-release.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { patchedRelease } from '../patched-release.ts';
import { startAcmeServer } from './acme-server.ts';
import { Host } from './host.ts';
import { type Person, Room, user } from './machines.ts';
import { codeBlocks, commandsUnder } from './pages.ts';
import { PATIENT, runInOrder } from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';
import { SshUser } from './ssh.ts';
import { moveToLoopback, untilAllVote } from './trial-deployment.ts';
import { ASSIGN_PARTITIONS, installClients, PAGES, PARTITIONS, tokenCommand } from './vendor-clients.ts';

const PAGE = 'docs/operate/start-small.md';
const SMALL = ['node-1', 'node-2', 'node-3', 'node-4', 'node-5'];
const LATER = ['hsm-1', 'hsm-2', 'hsm-3'];
const NEW_PASSCODE = '60417395';
const [SETTINGS, , , SUCCEEDS] = codeBlocks(PAGE, 'yaml').map((text) => parse(text));
const commandsOf = (heading: string): string[] => commandsUnder(PAGE, heading);
const obstacle = await whyNoSandbox();

/** She agrees to the rotation, and makes her recovery code later. */
function whoRotates(): Person {
  const [before, after] = [user(), user(NEW_PASSCODE)];
  return (shown) => {
    if (shown.includes('[y/N] ')) return shown.includes('Go on?') ? 'y' : 'n';
    return (/(New passcode|Again): $/.test(shown) ? after : before)(shown);
  };
}

test('setting up five sites and publishing them in the log takes at most 17 commands, counting those of all three admins', () => {
  const typedOnce = ['1.', '2.', '4.', '5.', 'Ask the witnesses', 'When three'].flatMap(commandsOf);
  // The drill takes three, because the spares stay offline. Step 3 is typed by all three. Of step 6, one command is typed by two.
  expect(typedOnce.length + 3 * commandsOf('3.').length + 1).toBeLessThanOrEqual(17);
});

describe('a company of three', { timeout: 1_500_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-small-'));
  const at = (...parts: string[]) => join(folder, 'shared', ...parts);
  const read = (path: string) => readFileSync(at(path), 'utf8');
  const rooms = { vault: new Room(), 'vault-2': new Room() };
  const hosts = new Map<string, Host>();
  const hostsOf = (names: readonly string[]) => names.map((name) => hosts.get(name)!);
  /** It is also the user's machine, and takes the snapshots. */
  let operator: Host;
  let provider: Awaited<ReturnType<typeof startProvider>>;
  let acme: Awaited<ReturnType<typeof startAcmeServer>> | undefined;
  let smallPorts: number[];
  let devices = 0;
  const backend = createServer((_, response) => response.writeHead(204).end());
  const admins = new Map<string, SshUser>();

  const type = (vault: keyof typeof rooms, line: string, person: Person = rooms[vault].person) =>
    operator.type(`cd ${at(vault)} && ${line}`, person);
  const allowsSimulated = (vault: string) => JSON.parse(read(`${vault}/clients/profile.json`)).allowSimulated;

  function describeFleet(
    vault: string,
    keys: object,
    names: readonly string[],
    ports: readonly number[],
  ): void {
    const file = { ...parse(read(`${vault}/holdfast.yaml`)), webhook: 'none', alerts: 'none', ...keys };
    for (const [i, site] of file.sites.entries()) {
      const text = JSON.stringify(site).replaceAll(site.name, names[i]!);
      file.sites[i] = { ...JSON.parse(text), region: `provider ${i % 3}` };
    }
    const { 'snapshot-job': job, ...nodes } = SETTINGS.machines;
    const owners =
      names === SMALL
        ? Object.values<{ admin: string }>(nodes)
        : ['Ada', 'Bea', 'Carl'].map((admin) => ({ admin }));
    file.machines = {
      ...Object.fromEntries(names.map((name, i) => [name, { ...owners[i], ssh: name }])),
      'snapshot-job': job,
    };
    moveToLoopback(file.sites, ports);
    writeFileSync(at(vault, 'holdfast.yaml'), stringify(file));
  }

  /** Runs a line in an admin's folder, with that admin's key for ssh and the program that they have unpacked. */
  function asAdmin(admin: string, line: string, person?: Person): Promise<string> {
    const [, setPath] = commandsOf('Get the program');
    return operator.type(
      `(${admins.get(admin)!.command} && ${setPath} && cd ~/${admin.toLowerCase()} && ${line})`,
      person,
    );
  }

  /** Runs a line in the first deployment's folder, without a network. */
  const offline = (line: string, person?: Person) => type('vault', `unshare --net ${line}`, person);

  /** Each admin takes their folder from the stick, and installs their machines. */
  async function applyAsAdmins(vault: keyof typeof rooms, apply = commandsOf('3.')[0]!): Promise<void> {
    const { machines } = parse(read(`${vault}/holdfast.yaml`));
    for (const [admin, ssh] of admins) {
      for (const [name, machine] of Object.entries<{ admin: string; ssh: string }>(machines))
        if (machine.admin === admin) await ssh.allow(machine.ssh, hosts.get(name) ?? operator);
      const folder = admin.toLowerCase();
      await operator.type(`rm -rf ~/${folder} && mv /media/stick/${folder} ~`);
      // The three share one machine here, so the first of them unpacks the program.
      await operator.type(`[ -d ~/holdfast ] || (cd ~/${folder} && ${commandsOf('Get the program')[0]})`);
      await asAdmin(admin, apply, rooms[vault].applying(['Ada', 'Bea']));
    }
  }

  async function expectBackupOpens(vault: keyof typeof rooms, passcode?: string): Promise<void> {
    devices += 1;
    const home = `--home ~/device-${devices}`;
    await type(vault, `${commandsOf('4.')[0]} ${home}`, user());
    const restore = `holdfast restore ~/backups --to ~/restored ${home}`;
    expect(await type(vault, restore, user(passcode))).toContain('Passcode:');
    await operator.type('diff -r ~/Documents ~/restored && rm -r ~/restored');
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
    const release = builtRelease(folder);
    for (const vault of Object.keys(rooms)) cpSync(release, at(vault, basename(release)));
    for (const name of ['Ada', 'Bea', 'Carl']) admins.set(name, new SshUser(at(name)));
    mkdirSync(join(folder, 'luna'));
    const luna = `--bind=${join(folder, 'luna')}:${PARTITIONS}`;
    for (const name of SMALL) hosts.set(name, new Host(join(folder, name)));
    for (const name of LATER) hosts.set(name, new Host(join(folder, name), [luna]));
    const disks = hostsOf(SMALL).map(({ root }) => `--bind=${root}/var/lib`);
    operator = new Host(join(folder, 'operator'), [luna, `--bind=${at()}`, ...disks]);
    await Promise.all([operator, ...hostsOf(SMALL)].map((host) => host.boot()));
    await type('vault', 'mkdir ~/release && tar -xf *.tar -C ~/release && export PATH=~/release/bin:$PATH');
  }, 900_000);
  afterAll(async () => {
    await Promise.all([operator, ...hosts.values()].map((host) => host?.powerOff()));
    provider?.close();
    acme?.close();
    backend.close();
    rmSync(folder, { recursive: true, force: true });
  });

  test('steps 1 and 2 need three people, and the transcript says who holds cards', async () => {
    const [makeKey = '', init = ''] = commandsOf('1.');
    const observerKey = (await type('vault', makeKey)).trim();
    await type('vault', init);
    await type(
      'vault',
      'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 900 -subj /CN=ACME -keyout ../acme.key -out ca.pem',
    );
    acme = await startAcmeServer({
      certificate: read('vault/ca.pem'),
      key: createPrivateKey(read('acme.key')),
    });
    const written = parse(read('vault/holdfast.yaml'));
    const settings = structuredClone(SETTINGS);
    settings.people.operator.key = written.people.operator.key;
    settings.people.observers[0].key = observerKey;
    settings.tls = { caFile: 'ca.pem', acme: { ...settings.tls.acme, server: acme.directory } };
    const login = { issuer: provider.issuer, clientId: 'vault', audience: 'https://holdfast.example.org' };
    smallPorts = await freePorts(3 * SMALL.length);
    await once(backend.listen(0, '127.0.0.1'), 'listening');
    const webhook = `http://127.0.0.1:${(backend.address() as AddressInfo).port}/s3cret`;
    const filledIn = { name: 'vault.example.org', login: { ...written.login, ...login }, webhook };
    describeFleet('vault', { ...settings, ...filledIn }, SMALL, smallPorts);

    await type('vault', commandsOf('2.')[0]!);
    const cards = ['Ada', 'Bea', 'Carl'].flatMap((name) => [`${name}: release`, `${name}: nodes`]);
    expect([...rooms.vault.cards.keys()]).toEqual(cards);
    // As many as for three sites.
    expect(rooms.vault.questions).toBe(41);
    expect(JSON.parse(read('vault/hosts/node-5/etc/node.json')).public.origins).toEqual([
      'https://app.example.org',
    ]);
    expect(read('vault/ceremonies/1-deployment/transcript.jsonl')).toContain('"signersHoldCards":true');
    expect(allowsSimulated('vault')).toBe(true);
  });

  test('steps 3 and 4 start five nodes, and take a backup', async () => {
    await applyAsAdmins('vault');
    await untilAllVote(hostsOf(SMALL), smallPorts);
    await operator.type('mkdir ~/Documents && echo "Dear Bob" >~/Documents/letter.txt');
    for (const line of commandsOf('4.')) await asAdmin('Bea', line, user());
  });

  test("on a host, other users cannot read the webhook's URL, and doctor still runs as the node's users", async () => {
    const [host] = hostsOf(SMALL);
    const search = 'grep -rls s3cret /etc /root /var/log';
    expect(await host!.type(search)).toContain('/etc/holdfast/node.json');
    expect((await host!.try(`setpriv --reuid=nobody --regid=nogroup --clear-groups ${search}`)).screen).toBe(
      '',
    );
    await host!.type('holdfast doctor /etc/holdfast/node.json');
  });

  test('step 5 drills the spares while their folder has no network', async () => {
    const [snapshot = '', drill = '', report = ''] = commandsOf('5.');
    await vi.waitFor(() => asAdmin('Carl', `rm -f /media/stick/*.snapshot && ${snapshot}`), PATIENT);
    await offline(drill, rooms.vault.inTurn(['Bea', 'Carl'], 'nodes'));
    expect((await asAdmin('Carl', report)).match(/The drill is recorded/g)).toHaveLength(SMALL.length);
  });

  test('a patch takes one meeting without a network, one command for each admin, and at most 8 prompts', async () => {
    const [sign = '', apply = ''] = commandsOf('Install a patch');
    const file = parse(read('vault/holdfast.yaml'));
    const release = basename(await patchedRelease(at('vault', file.release)));
    writeFileSync(at('vault', 'holdfast.yaml'), stringify({ ...file, release }));
    operator.prompts = 0;
    await offline(sign);
    await applyAsAdmins('vault', apply);
    expect(operator.prompts).toBe(7);
  });

  test("doctor in each admin's folder sees the machines of all three, with the patch", async () => {
    for (const admin of admins.keys()) {
      const screen = await asAdmin(admin, 'holdfast doctor');
      for (const name of [...SMALL, 'snapshot-job'])
        expect(screen).toMatch(new RegExp(`ok +files of ${name} +revision 2-`));
      expect(screen).toMatch(/ok +last snapshot for all spares.*ok +last drill of node-5/s);
    }
  });

  test('step 7 moves the user to HSMs, where a rotation gives her a new key', async () => {
    await Promise.all(hostsOf(LATER).map((host) => host.boot()));
    await installClients([operator, ...hostsOf(LATER)], folder);
    for (const name of ['ada.key', 'bea.key', 'ca.pem']) cpSync(at('vault', name), at('vault-2', name));
    const [, init = ''] = commandsUnder(PAGES.luna, '1.');
    await type('vault-2', `${init.replace(' --operator-key ada.key --authority', '')} --sites 3`);
    const { name, people, login, tls } = parse(read('vault/holdfast.yaml'));
    const ports = await freePorts(3 * LATER.length);
    describeFleet('vault-2', { name, people, login, tls, ...SUCCEEDS }, LATER, ports);
    for (const label of ['code-1', ...LATER.flatMap((site) => [site, `${site}-spare-1`])])
      await type('vault-2', tokenCommand('luna', label));
    rooms['vault-2'].excuses = /nobody had a PIN of it/;
    await type('vault-2', `${commandsUnder(PAGES.luna, '4.')[0]} --export /media/stick`);
    await operator.type(ASSIGN_PARTITIONS);
    await applyAsAdmins('vault-2');
    await untilAllVote(hostsOf(LATER), ports);

    const [succeed = '', setup = '', move = '', rotate = ''] = commandsOf('7.');
    expect(await operator.try(succeed)).toMatchObject({ code: 6 });
    await type('vault', 'holdfast deploy generate --export /media/stick');
    await applyAsAdmins('vault');
    await type('vault-2', succeed);
    expect(allowsSimulated('vault-2')).toBe(true);
    for (const line of [setup, move]) await type('vault-2', line, user());
    await type('vault-2', rotate, whoRotates());
    await expectBackupOpens('vault-2', NEW_PASSCODE);
  });

  test('after the retirement, clients no longer allow simulated tokens', async () => {
    const snapshot = () =>
      vi.waitFor(
        () => type('vault-2', 'rm -f last.snapshot; holdfast deploy snapshot last.snapshot'),
        PATIENT,
      );
    const tokens = SMALL.map((site) => `--softhsm ${site}=${hosts.get(site)!.root}/var/lib/holdfast`);
    const retire = `holdfast deploy retire ${tokens.join(' ')}`;
    await snapshot();
    const counting = operator.try(`cd ${at('vault')} && ${retire}`);
    await expect.poll(() => operator.screen, PATIENT).toContain('Now stop');
    await Promise.all(
      hostsOf(SMALL).map((host) => host.type('systemctl disable --now holdfast-server holdfast-core')),
    );
    await counting;
    await snapshot();
    await type('vault', retire);
    expect(allowsSimulated('vault-2')).toBe(false);
    await expectBackupOpens('vault-2', NEW_PASSCODE);
  });
});
