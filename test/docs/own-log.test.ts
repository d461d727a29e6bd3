/**
 * Runs step 6 of docs/operate/start-small.md on a fleet of three: the operator runs the log, three litewitness processes
 * cosign it, and one of them fails. Then an outsider audits it, and the fleet gets a patch.
 * Only addresses and keys differ from the pages, and the authority of the ACME server.
 * @needs build
 */
import { createPrivateKey } from 'node:crypto';
import {
  cpSync,
  createWriteStream,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { collect, packRelease } from '../../src/node/release/archive.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { parseBundle } from '../../src/protocol/trust/bundle.ts';
import { parseSignedEntry } from '../../src/protocol/trust/signed-entry.ts';
import { Litewitness } from '../transparency/witness/litewitness.ts';
import { startAcmeServer } from './acme-server.ts';
import { Host } from './host.ts';
import { Machine, pathWithCommand, user } from './machines.ts';
import { codeBlocks, commandsUnder, indentedCommand } from './pages.ts';
import {
  APPLY,
  commandsOf,
  NODES,
  PATIENT,
  ProductionFleet,
  PUBLISH,
  runInOrder,
} from './production-fleet.ts';
import { whyNoSandbox } from './sandbox.ts';

const PAGE = 'docs/operate/start-small.md';
const AUDIT = 'docs/understand/audit.md';
const [, LOGGED, COSIGNERS] = codeBlocks(PAGE, 'yaml').map((text) => parse(text));
const COMMANDS = commandsUnder(PAGE, 'When three have answered');
const [SIGN = '', GIVE = ''] = commandsUnder('docs/operate/upgrade.md', 'In a logged fleet');
const obstacle = await whyNoSandbox();

describe('a company that runs its own log', { timeout: 1_500_000 }, () => {
  let fleet: ProductionFleet;
  let log: Host;
  let publisher: Host;
  let witnesses: Litewitness[] = [];
  let acme: Awaited<ReturnType<typeof startAcmeServer>> | undefined;
  let logUrl = '';
  let metricsPort = 0;
  const beside = (name: string) => join(fleet.operator.home, '..', name);
  const read = (path: string) => readFileSync(fleet.vault(path), 'utf8');
  const cards = () => fleet.room.inTurn(['Carl', 'Dora'], 'publishing');
  const local = (line: string) =>
    line
      .replace('https://node-1.example.org:8443', `https://localhost:${fleet.ports[0]}`)
      .replaceAll('https://log.example.org', logUrl);
  const verify = () => fleet.operator.try(local(COMMANDS.at(-1)!));
  const doctor = async () => (await fleet.operator.try('holdfast doctor')).screen;
  const permitted = () =>
    parseSignedEntry(parseBundle(read('operator/state/bundle.json')).entry).entry.fleets[0]!.measurements
      .length;

  function register(name: string) {
    const commands = `${commandsOf('6.')[0]} --home ~/${name} && holdfast backup ~/Documents --to ~/${name}-backups --home ~/${name}`;
    return fleet.operator.try(commands, user('583920', name));
  }

  runInOrder(obstacle);
  beforeAll(async () => {
    if (obstacle !== undefined) return;
    fleet = await ProductionFleet.create();
    [log, publisher] = [new Host(beside('log')), new Host(beside('publisher'))];
    fleet.backupHost = publisher;
    await Promise.all([...fleet.hosts, log, publisher].map((host) => host.boot()));
  }, 900_000);
  afterAll(async () => {
    acme?.close();
    await Promise.all([
      log?.powerOff(),
      publisher?.powerOff(),
      ...witnesses.map((witness) => witness.close()),
    ]);
    await fleet?.close();
  });

  test('a user stores a key in the pinned fleet', async () => {
    await fleet.describe();
    acme = await startAcmeServer({ certificate: read('ca.pem'), key: createPrivateKey(read('ca-key.pem')) });
    const tls = { caFile: 'ca.pem', acme: { email: 'ops@example.org', server: acme.directory } };
    fleet.edit((file) => Object.assign(file, { storePin: 'disk', tls }));
    await fleet.type(commandsOf('3.')[0]!);
    await fleet.apply();
    await fleet.makeFirstBackup();
    await fleet.operator.type(`export NODE_EXTRA_CA_CERTS=${fleet.vault('ca.pem')}`);
  });

  test('the witnesses need only the printed request, which stays the same', async () => {
    const [port, operatorPort, metrics = 0, ...ports] = await freePorts(6);
    [logUrl, metricsPort] = [`https://localhost:${port}`, metrics];
    const own = { ...LOGGED.logged.log, url: logUrl, operatorPort, metrics: `127.0.0.1:${metrics}` };
    fleet.edit((file) => Object.assign(file, LOGGED, { logged: { log: own } }));
    const [ask = ''] = commandsUnder(PAGE, 'Ask the witnesses');
    const request = await fleet.operator.type(`${ask} 2>/dev/null`);
    expect(request).toMatch(/^vkey localhost:\d+\+\w{8}\+\S{44}\nqpd 48\ncontact ops@example.org\n$/);
    expect(await fleet.operator.type(ask)).toContain(request);

    witnesses = COSIGNERS.cosigners.map(
      ({ name }: { name: string }, i: number) => new Litewitness(beside(name), name, `127.0.0.1:${ports[i]}`),
    );
    for (const witness of witnesses) {
      await witness.setUp(request.split(/\s/)[1]!);
      await witness.start();
    }
    fleet.edit(({ logged }) =>
      Object.assign(logged, {
        cosigners: witnesses.map(({ name, vkey, url }) => ({ name, key: vkey, url })),
      }),
    );
  });

  test("the page's commands publish the keys, although one witness is down", async () => {
    const [root = '', apply = '', publish = ''] = COMMANDS;
    await witnesses[2]!.stop();
    const admins = {
      'log-host': 'Ada',
      'node-1': 'Ada',
      'node-2': 'Bea',
      'node-3': 'Carl',
      'snapshot-job': 'Carl',
    };
    fleet.edit(({ machines }) => {
      machines['log-host'] = { ssh: 'log.example.org' };
      for (const [name, admin] of Object.entries(admins)) machines[name].admin = admin;
    });
    await fleet.ssh.allow('log.example.org', log);
    expect(await fleet.type(root.replace('/media/stick', beside('stick')))).toMatch(
      /deploy apply\n +log-host\n.*node-1: .*publisher\n.*adds --publish/s,
    );
    await fleet.apply(`${APPLY} --dry-run`);
    for (const admin of ['ada', 'bea']) await fleet.apply(`(cd ${beside('stick')}/${admin} && ${apply})`);
    expect(await fleet.apply(`(cd ${beside('stick')}/carl && ${publish})`)).toMatch(
      /three.example.org has not cosigned.*Published entry 1.*evidence is renewed/s,
    );
    await publisher.type('systemctl stop holdfast-refresh.timer');

    const { code, screen } = await verify();
    expect(code, screen).toBe(0);
    const said = screen.replace(/\s+/g, ' ');
    expect(said).toContain('2 of 3 cosigners signed the log: one.example.net, two.example.com.');
    expect(said).toContain('The operator runs this log itself');
    expect(said).not.toMatch(/development|independent/i);
    expect((await doctor()).match(/^ok +files of/gm)).toHaveLength(6);
    expect(await register('bob')).toMatchObject({ code: 0 });
  });

  test('the publisher and the log host have only their own tokens, and each refuses to install the other’s folder', async () => {
    const labelsOn = ({ root }: Host) =>
      globSync('{root,var/lib}/**/token.object', { cwd: root }).map(
        (file) =>
          /(entries-1|operator-1|witness-root|witness|node-\d|root-1|code-1)/.exec(
            readFileSync(join(root, file), 'latin1'),
          )?.[1],
      );
    expect(new Set(labelsOn(publisher))).toEqual(new Set(['entries-1', 'operator-1']));
    expect(new Set(labelsOn(log))).toEqual(new Set(['witness']));
    log.receive(fleet.vault('publisher'));
    expect((await log.try('sh publisher/install.sh')).screen).toContain('this machine keeps the log');
    publisher.receive(fleet.vault('log-host'));
    expect((await publisher.try('sh log-host/install.sh')).screen).toContain('this machine is the publisher');
  });

  test('the published evidence is world-readable, says that keys are kept in software, and verifies', async () => {
    const evidence = '/var/lib/holdfast-evidence';
    const page = await publisher.type(
      `runuser -u nobody -- cat ${evidence}/index.html ${evidence}/*-entry-1/VERIFY.txt`,
    );
    expect(page).toContain('keeps keys in software');
    expect(page).not.toMatch(/DEVELOPMENT|Do not trust/);
    await fleet.operator.type(
      `holdfast verify ${publisher.root}${evidence} --root clients/root.json --allow-simulated`,
    );
  });

  test("the timer's installer fails while the log is down, and the log keeps its entries through an installation and a reboot", async () => {
    await log.type('systemctl stop holdfast-witness');
    expect(await publisher.try('sh publisher/install.sh')).toMatchObject({
      code: 1,
      screen: expect.stringContaining('its service fails'),
    });
    await log.type('sh log-host/install.sh && systemctl is-active holdfast-witness-certificate.timer');
    await log.reboot();
    const metrics = async () => (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
    await expect.poll(metrics, PATIENT).toContain('holdfast_log_entries 1');
    expect(await metrics()).toMatch(/holdfast_witness_certificate_ends_timestamp_seconds [1-9]/);
    await publisher.type('sh publisher/install.sh && systemctl stop holdfast-refresh.timer');
    const approve = indentedCommand('docs/operate/publishing.md', 'runuser');
    expect(await log.type(`echo '[]' >/tmp/restore.json && ${approve}`)).toContain('proposes no change');
  });

  const outsider = () => {
    mkdirSync(beside('outsider/audit'), { recursive: true });
    const machine = new Machine(
      beside('outsider'),
      beside('outsider/audit'),
      pathWithCommand(beside('outsider')),
    );
    return (line: string) =>
      machine.type(`export NODE_EXTRA_CA_CERTS=${fleet.vault('ca.pem')}; ${local(line)}`);
  };
  const DAILY = codeBlocks(AUDIT, 'text')[0]!.trim().split(' ').slice(5).join(' ');

  test("an outsider's daily audit is silent while nothing changes", async () => {
    const type = outsider();
    cpSync(fleet.vault('clients/root.json'), beside('outsider/audit/root.json'));
    expect(await type(commandsUnder(AUDIT, 'Audit a log')[0]!)).toMatch(
      /cosigner three.example.org +Not compared.*GOOD/s,
    );
    expect(await type(DAILY)).toBe('');
  });

  test('a patch release needs the custodians once, and the next publication drops the old release', async () => {
    const unpacked = beside('patch');
    await fleet.operator.type(`mkdir ${unpacked} && tar -xf holdfast-*.tar -C ${unpacked}`);
    const facts = JSON.parse(readFileSync(join(unpacked, 'manifest.json'), 'utf8'));
    await fleet.operator.type(`rm ${unpacked}/manifest.json`);
    writeFileSync(join(unpacked, 'docs/patched.md'), 'Patched.\n');
    await pipeline(
      packRelease(unpacked, collect(unpacked, facts)),
      createWriteStream(fleet.vault('patch.tar')),
    );
    fleet.edit((file) => Object.assign(file, { release: 'patch.tar' }));
    await fleet.operator.type('holdfast ceremony attest patch.tar --key bea.key > bea.json');

    const signing = fleet.type(SIGN);
    await Promise.race([
      signing,
      expect.poll(() => existsSync(fleet.vault('desk/custodians')), PATIENT).toBe(true),
    ]);
    expect(fleet.operator.screen).toContain(GIVE);
    for (const name of ['Carl', 'Eve']) {
      const turns = ['release', 'publishing'].map((role) => fleet.room.custodian(name, role));
      let cardsTyped = -1;
      await new Machine(beside(name), fleet.vault(), pathWithCommand(beside(name))).type(GIVE, (shown) => {
        if (shown.endsWith('Row 1> ')) cardsTyped += 1;
        return turns[cardsTyped]?.(shown);
      });
    }
    expect(await signing).toMatch(/from another machine.*Published entry 2.*The log permits the release/s);
    expect(permitted()).toBe(2);

    expect((await doctor()).match(/^error +files of/gm)).toHaveLength(6);
    expect(await fleet.apply(`${APPLY} node-1 node-2`)).toMatch(
      /sends \d+ files .*, with release-patch.tar.gz\n/,
    );
    expect(await fleet.operator.type(PUBLISH)).toMatch(/may still run at node-3.*Handed out again: entry 2/s);
    await fleet.apply(`${APPLY} node-3`);
    await fleet.allVote();
    expect(await fleet.publish()).toContain('Published entry 3');
    expect(permitted()).toBe(1);
    expect(await verify()).toMatchObject({ code: 0 });
    expect(await outsider()(DAILY)).toContain('entry 3');
  });

  test('the publisher adopts the entries that the operator has published, and renews their evidence', async () => {
    expect(await fleet.apply()).toMatch(
      /entry 3 was published .* from another machine.*evidence is renewed: \S+-entry-3/s,
    );
    await publisher.type('systemctl stop holdfast-refresh.timer');
    expect(await doctor()).not.toMatch(/error +files of/);
  });

  test("the refresh timer of the deployment's own folder still installs, and runs its service once", async () => {
    const install = `cd ${fleet.vault()} && sh operator/install.sh && systemctl disable --now holdfast-refresh.timer && cd`;
    expect(await fleet.host(1).type(install)).toContain('Handed out again: entry 3');
  });

  test('a lost log is rebuilt from the state of the publisher', async () => {
    await log.type('systemctl stop holdfast-witness && rm -r /var/lib/holdfast-log log-host');
    // The new host may be installed before the log is rebuilt.
    await fleet.apply(`${APPLY} log-host`);
    cpSync(join(publisher.root, 'var/lib/holdfast-publisher/state'), fleet.vault('publisher-state'), {
      recursive: true,
    });
    const [, rebuild = '', apply] = commandsUnder('docs/operate/publishing.md', "If the log's host is lost");
    expect(await fleet.operator.type(rebuild)).toContain('Entries in the rebuilt log: 3.');
    await fleet.apply(apply);
    await publisher.start('holdfast-refresh');
    expect(await outsider()(DAILY)).toBe('');
  });

  test.for([
    ['log-host', '/etc/systemd/system/holdfast-witness.service'],
    ['log-host', '/var/lib/holdfast-log/etc/witness.json'],
    ['publisher', '/var/lib/holdfast-publisher/etc/operator.json'],
    ['snapshot-job', '/etc/holdfast-snapshot/*/snapshots.json'],
  ] as const)(
    'the installer of %s erases no edit of %s, and refuses an older folder',
    async ([folder, file]) => {
      const host = folder === 'log-host' ? log : publisher;
      await host.type(`cp ${file} saved && echo >>${file}`);
      expect((await host.try(`sh ${folder}/install.sh`)).screen).toContain('was edited');
      await host.type(`cat saved >${file} && cp -r ${folder} older && echo revisions= >>older/revision.env`);
      expect((await host.try('sh older/install.sh; rm -r older')).screen).toContain('--allow-older');
    },
  );

  test('a rebuilt log never replaces a log that has other entries', async () => {
    const head = 'log-host/first-state/data/log/decided.json';
    await log.type(`cp ${head} head && sed -i 's/"size":3/"size":4/' ${head}`);
    expect(await log.try('sh log-host/install.sh')).toEqual({
      code: 1,
      screen: expect.stringContaining('has signed other entries'),
    });
    await log.type(`mv head ${head} && systemctl is-active holdfast-witness`);
  });

  test("a node's copy is deleted after a drill, and installing again leaves the host's token alone", async () => {
    const remove = `${indentedCommand('docs/operate/ceremonies.md', 'holdfast deploy delete-copy')} --yes`;
    expect((await fleet.operator.try(remove)).screen).toContain('has passed no drill');
    const [drill = ''] = commandsOf('Drill the spares');
    await fleet.operator.type(drill, fleet.room.inTurn(['Carl', 'Eve'], 'nodes'));
    expect(await fleet.operator.type(`${remove} && holdfast deploy generate`)).toContain('Deleted ');
    const token = () => fleet.host(0).type('stat -c %i /var/lib/holdfast/tokens/*/token.object');
    const before = await token();
    await fleet.apply();
    expect(await token()).toBe(before);
  });

  test("a partner's cosigner runs as a service of the folder's owner, also after a reboot", async () => {
    const [port] = await freePorts(1);
    const [write, install] = ['holdfast witness service', 'sh service/install.sh'].map((start) =>
      indentedCommand('docs/operate/witness.md', start),
    );
    const init = `holdfast witness init --url https://localhost:${port} --self-signed --softhsm`;
    await publisher.type(
      `useradd -m partner && cd ~partner && runuser -u partner -- sh -c '${init} && ${write}'`,
    );
    await publisher.type(`${install} && cd && systemctl disable holdfast-refresh.timer`);
    await publisher.reboot();
    await expect
      .poll(() => publisher.journal('holdfast-witness', '--boot'), PATIENT)
      .toContain(`everyone 0.0.0.0:${port}`);
    expect(await publisher.show('holdfast-witness')).toMatchObject({ User: 'partner' });
  });

  test('with one witness left, a readmission is published, and users recover but do not register', async () => {
    await witnesses[1]!.stop();
    const screen = await publisher.type(`holdfast-publish --force --readmit ${NODES.join(' ')}`, cards());
    expect(screen).toMatch(/fewer than a majority.*Published entry 4/s);
    await fleet.useNewDevice();
    await fleet.expectBackupOpens();
    const refused = await register('carol');
    expect(refused.screen).toContain('the service is out of date');
    expect(refused.screen).not.toMatch(/not to be trusted|Do not use/);
    expect(await verify()).toMatchObject({ code: 2 });

    await witnesses[2]!.start();
    await log.type('sh log-host/install.sh');
    await expect
      .poll(async () => (await publisher.try('systemctl start holdfast-refresh')).code, PATIENT)
      .toBe(0);
    expect(await register('dave')).toMatchObject({ code: 0 });
  });
});
