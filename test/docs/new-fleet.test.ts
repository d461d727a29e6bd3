/**
 * Runs the commands of docs/operate/new-fleet.md and the new address of nodes.md, for fleets whose nodes are
 * processes. --long adds a third fleet, and a log.
 */
import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { freePorts } from '../../src/operator/local/ports.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { isLong, sample } from '../sweep.ts';
import { Machine, pathWithCommand, user } from './machines.ts';
import { codeBlocks } from './pages.ts';
import { Partner } from './partner.ts';
import { PATIENT, ProcessFleet } from './process-fleet.ts';

const PAGE = 'docs/operate/new-fleet.md';
const provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
afterAll(() => provider.close());

function block(index: number) {
  const [command = '', ...lines] = codeBlocks(PAGE, 'console')[index]!.slice(2).split('\n');
  return { command, lines: lines.filter((line) => line !== '...') };
}
const [BEGIN, SUCCEED, REMAINING, REFUSED, RETIRE] = [block(0), block(1), block(2), block(3), block(4)];
const withoutIds = (text: string): string => text.replace(/\b[0-9a-f]{8}\b/g, 'ID').replace(/\s+/g, ' ');

function expectShown(screen: string, lines: readonly string[]): void {
  for (const line of lines) expect(withoutIds(screen)).toContain(withoutIds(line));
}

async function expectRefusal(machine: Machine, line: string, cause: string): Promise<void> {
  const { code, screen } = await machine.try(line);
  expectShown(screen, [cause]);
  expect(code).not.toBe(0);
}

describe.each(sample(['pinned'], ['logged']))('%s', { timeout: 600_000 }, (level) => {
  const isPinned = level === 'pinned';
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-new-'));
  const first = new ProcessFleet(join(folder, 'vault'), [1, 2, 3]);
  const second = new ProcessFleet(join(folder, 'vault-2'), isPinned ? [4, 5, 6, 7, 8] : [4, 5, 6]);
  const third = new ProcessFleet(join(folder, 'vault-3'), [9, 10, 11]);
  const witness = new Partner(join(folder, 'witness'), first.home);
  const cosigner = new Partner(join(folder, 'cosigner'), first.home);
  let hasFailed = false;

  // The pinned fleet is restored, after which a move waits for this long.
  const wait = isPinned ? '--cooling-off 0' : '';

  function device(name: string) {
    const home = join(folder, name);
    const machine = new Machine(home, home, pathWithCommand(home));
    const type = (line: string) => machine.type(line, user(undefined, name));
    return {
      type,
      take: async (fleet: ProcessFleet) => {
        cpSync(fleet.at('clients'), join(home, 'clients'), { recursive: true });
        await type('holdfast setup --profile clients/profile.json');
      },
      backUp: () =>
        type(`mkdir -p texts; echo ${name} >texts/name; holdfast backup texts --to backups ${wait}`),
      restore: async () =>
        expect(await type('rm -rf out; holdfast restore backups --to out && diff -r texts out')).toContain(
          'Passcode',
        ),
    };
  }
  const alice = device('alice');
  const bob = device('bob');
  const carol = device('carol');

  /** Runs the command that the last one has advised. */
  async function publish(fleet: ProcessFleet, advice = fleet.screen): Promise<void> {
    const [, command = 'false'] = /Run "(holdfast operator publish.*?)"/.exec(advice) ?? [];
    await fleet.type(command, first.room.inTurn(['Carl', 'Eve'], 'publishing'));
  }

  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, 'an earlier step failed');
    onTestFailed(() => {
      hasFailed = true;
      for (const { log } of [first, second]) process.stderr.write(log.slice(-1500));
    });
  });
  afterAll(async () => {
    await Promise.all([first, second, third, witness, cosigner].map((machine) => machine.stop()));
    rmSync(folder, { recursive: true, force: true });
  });

  test('two users store their keys in the first fleet', async () => {
    await first.describe(provider.issuer);
    if (isPinned) first.file.login.minWaitSeconds = 0;
    else {
      const [port = 0, operatorPort, cosignerPort = 0] = await freePorts(3);
      await witness.offer('witness-offer.json', port, operatorPort);
      await cosigner.offer('third-party-offer.json', cosignerPort);
      Object.assign(first.file, parse(codeBlocks('docs/operate/production.md', 'yaml')[1]!));
    }
    first.save();
    await first.type(`holdfast deploy ceremony ${isPinned ? '' : '--root'}`, first.room.person);
    if (!isPinned) for (const partner of [cosigner, witness]) await partner.join();
    await first.type('holdfast deploy generate');
    await first.install();
    await first.untilReady();
    await first.type('holdfast deploy generate');
    if (!isPinned) await publish(first);
    for (const person of [alice, bob]) {
      await person.take(first);
      await person.backUp();
    }
    await expectRefusal(first, RETIRE.command, 'users have nowhere to move');
  });

  test('a node changes its host name and ports while all cores run, and old profiles work', async () => {
    const entry = first.read('hosts/node-1/etc/fleet-entry.json');
    const [port, peerPort] = await freePorts(2);
    Object.assign(first.file.sites[0], { url: `https://127.0.0.1:${port}`, peer: `127.0.0.1:${peerPort}` });
    first.save();
    expect(await first.type('holdfast deploy generate')).toContain('node-1 moves to');
    expect(first.read('hosts/node-1/etc/fleet-entry.json')).toBe(entry);
    await first.install(['server'], ['node-1']);
    await alice.restore();
    await first.install(['server'], ['node-2', 'node-3']);
    if (!isPinned) await publish(first);
    expect((await first.try('holdfast doctor')).screen).toMatch(/node-1:? +ready/);
  });

  test('for a certificate from an outside authority, the running node signs a request with its new names', async () => {
    first.file.sites[1].aliases = ['dublin.example.org'];
    first.file.tls.caKeyFile = undefined;
    first.save();
    expect(await first.type('holdfast deploy generate')).toContain('Have hosts/node-2/tls.csr certified');
    for (const name of ['node-1', 'node-2'])
      await first.type(
        `openssl x509 -req -in hosts/${name}/tls.csr -copy_extensions copy -days 825 -CA ca.pem -CAkey ca-key.pem -out hosts/${name}/tls.pem`,
      );
    const { subjectAltName } = new X509Certificate(first.read('hosts/node-2/tls.pem'));
    expect(subjectAltName).toBe('DNS:localhost, DNS:dublin.example.org');
    await first.install(['server'], ['node-1', 'node-2']);
    first.file.tls.caKeyFile = 'ca-key.pem';
    first.save();
  });

  test('a second fleet starts, and succeeds the first', async () => {
    await second.describeAfter(first, parse(codeBlocks(PAGE, 'yaml')[0]!));
    await second.type('holdfast deploy ceremony', second.room.person);
    await expectRefusal(second, BEGIN.command, 'start all nodes');
    await second.install();
    await second.untilReady();
    expectShown((await second.try('holdfast doctor')).screen, ['it takes no users yet']);
    await carol.take(first);
    const begun = await second.try(BEGIN.command);
    expect(begun.code, begun.screen).toBe(6);
    expect(existsSync(second.at('clients'))).toBe(false);
    if (isPinned) expectShown(begun.screen, BEGIN.lines);
    await (isPinned ? first.install() : publish(second));
    expectShown(await second.type(SUCCEED.command), SUCCEED.lines.slice(0, isPinned ? undefined : 1));
    if (isPinned) await expect(carol.backUp()).rejects.toThrow('another fleet');
    await bob.restore();
  });

  test('the first fleet can still be repaired', async () => {
    await first.type('holdfast deploy snapshot monday.snapshot');
    if (isPinned) {
      await first.loseHosts();
      const restore = 'holdfast deploy restore monday.snapshot --dead node-1 node-2 node-3';
      expect((await first.try(restore, first.room.person)).code, first.screen).toBe(6);
      await first.install();
      await expectRefusal(second, REMAINING.command, 'is being restored');
      await first.type(`${restore} --wait`);
      await second.type('holdfast deploy generate');
      await second.install();
    } else {
      await first.loseHosts(['node-1']);
      const advice = await first.type('holdfast deploy replace node-1 --dead', first.room.person);
      await first.install(undefined, ['node-1']);
      await first.untilReady();
      await first.type('holdfast operator refresh --config operator/operator.json; holdfast deploy generate');
      await publish(first, advice);
      const move = "sed 's|https://127.0.0.1|https://localhost|' -i holdfast.yaml; holdfast deploy generate";
      await expectRefusal(first, move, 'because its token was replaced');
      first.save();
    }
    await first.untilReady();
    expect(first.read('clients/profile.json')).toBe(second.read('clients/profile.json'));
  });

  test('one user moves, a new user signs up, and the key that has not moved is not destroyed', async () => {
    if (isPinned) await alice.take(second);
    await alice.type('holdfast move');
    if (isPinned) await carol.take(first);
    await carol.backUp();
    expectShown(await second.type(REMAINING.command), REMAINING.lines);
    await expectRefusal(first, REFUSED.command, REFUSED.lines[0]!);
    await expectRefusal(second, RETIRE.command, 'the oldest fleet is retired first');
    const others = first.names.map((name, i) => `${name}=http://${second.file.sites[i].metrics}`);
    await expectRefusal(first, `${RETIRE.command} --metrics ${others.join(' ')}`, 'cannot be counted');
    await first.stop(['node-3'], ['server']);
    await expectRefusal(first, `${RETIRE.command} --abandon 1`, 'node-3 does not answer');
    await first.install(['server'], ['node-3']);
    await bob.restore();
  });

  test('the last user moves, and a ceremony that is interrupted retires the first fleet', async () => {
    if (isPinned) await bob.take(second);
    await bob.type('holdfast move');
    const command = `${RETIRE.command} ${first.softHsms}`;
    await expectRefusal(first, command, 'no recent snapshot');
    const snapshot = 'rm -f moved.snapshot; holdfast deploy snapshot moved.snapshot';
    await expect.poll(async () => (await second.try(snapshot)).code, PATIENT).toBe(0);
    const counting = first.try(command, first.room.person);
    await expect.poll(() => first.screen, PATIENT).toContain('Now stop');
    await first.stop();
    const counted = await counting;
    expectShown(counted.screen, ['from after the old nodes stopped']);
    await second.type(snapshot);
    let asked = 0;
    const { screen } = await first.try(command, (shown) => {
      if (asked === 2) return undefined;
      if (shown.includes('no node has run since') && shown.endsWith('> ')) asked += 1;
      return asked === 2 ? '\x03' : first.room.person(shown);
    });
    expect(asked, screen).toBe(2);
    first.room.excuses = /interrupt/;
    const rest = await first.type(command, first.room.person);
    expectShown(counted.screen + rest, RETIRE.lines.slice(0, isPinned ? undefined : 3));
    await (isPinned ? second.install() : publish(first));
    await bob.restore();
    const dave = device('dave');
    await dave.take(second);
    await dave.backUp();
    expectShown((await second.try('holdfast doctor')).screen, ['it is retired']);
    expect(second.screen).not.toContain('outdated');
  });

  if (isLong)
    test('a third fleet succeeds the second', async () => {
      await third.describeAfter(second, { succeeds: '../vault-2/holdfast.yaml' });
      await third.type('holdfast deploy ceremony', third.room.person);
      await third.install();
      await third.untilReady();
      expect((await third.try(BEGIN.command)).code, third.screen).toBe(6);
      await (isPinned ? second.install() : publish(third));
      await third.type(SUCCEED.command);
      if (isPinned) await alice.take(third);
      await alice.type('holdfast move');
      await alice.restore();
      expect(await first.type(REMAINING.command)).toContain('3 yet to move, 1 moved');
    });
});
