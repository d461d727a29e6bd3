/**
 * Runs the commands of "Replace a spare" of docs/operate/restore.md for a pinned fleet with custodians. Its nodes
 * are processes that run from the generated folders.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { collect, packRelease } from '../../src/node/release/archive.ts';
import { MAIN } from '../../src/operator/local/layout.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { startProvider, WITH_DPOP } from '../e2e/web/provider.ts';
import { FACTS, layOut } from '../node/release/small.ts';
import { QUICK_START } from '../quick-start.ts';
import { deadSpareSteps } from './dead-spare.ts';
import { Machine, pathWithCommand, Room, user } from './machines.ts';
import { codeBlocks, commandsUnder } from './pages.ts';
import { moveToLoopback, untilSpareIsCurrent } from './trial-deployment.ts';

const GUIDE = 'docs/operate/production.md';
const LONG = { timeout: 300_000 };
const PATIENT = { timeout: 60_000, interval: 300 };

const folder = mkdtempSync(join(tmpdir(), 'holdfast-spare-'));
const vault = (path = '') => join(folder, 'operator', path);
const onHost = (site: number, path = '') => join(folder, `host-${site}`, path);
const operator = new Machine(vault(), vault(), pathWithCommand(folder));
const room = new Room();
const ports = await freePorts(9);
const metrics = ports.slice(6).map((port) => `http://127.0.0.1:${port}`);
const provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });
const { pageCommand, snapshot, restore, onOldDevice } = deadSpareSteps(operator);
const nodes = new Map<number, ChildProcess>();
let [log, hasFailed] = ['', false];

/** As install.sh does, with this host's folder in place of /run and /var/lib. */
function install(site: number): void {
  const from = vault(`hosts/node-${site + 1}`);
  cpSync(join(from, 'etc'), onHost(site), { recursive: true });
  cpSync(join(from, 'tls.pem'), onHost(site, 'tls.pem'));
  if (!existsSync(onHost(site, 'tokens'))) cpSync(join(from, 'softhsm'), onHost(site), { recursive: true });
  writeFileSync(onHost(site, 'softhsm2.conf'), `directories.tokendir = ${onHost(site, 'tokens')}\n`);
  const config = readFileSync(onHost(site, 'node.json'), 'utf8');
  writeFileSync(onHost(site, 'node.json'), config.replace(/\/run\/holdfast|\/var\/lib/g, onHost(site)));
}

async function start(site: number): Promise<void> {
  const socket = onHost(site, 'custodians');
  const env = { ...process.env, SOFTHSM2_CONF: onHost(site, 'softhsm2.conf') };
  const node = spawn(
    process.execPath,
    [...QUICK_START, MAIN, 'node', 'start', '--config', onHost(site, 'node.json')],
    { env },
  );
  nodes.set(site, node);
  node.stderr.on('data', (text) => {
    log += text;
  });
  await expect.poll(() => existsSync(socket) || node.exitCode !== null, PATIENT).toBe(true);
  for (const name of ['Carl', 'Eve'])
    await operator.type(
      `holdfast custodian give --socket ${socket} --shares ${onHost(site)}`,
      room.custodian(name, 'nodes'),
    );
}

async function stop(site: number): Promise<void> {
  const node = nodes.get(site);
  if (node?.kill()) await once(node, 'exit');
}

async function allVote(): Promise<void> {
  for (const url of metrics)
    await expect
      .poll(async () => (await fetch(`${url}/ready`)).text(), PATIENT)
      .toMatch(/^\{"ready":true.*"membership":"voting"/);
}

beforeEach(({ skip, onTestFailed }) => {
  skip(hasFailed, 'an earlier step failed');
  onTestFailed(() => {
    hasFailed = true;
    process.stderr.write(log.slice(-4000));
  });
});
afterAll(async () => {
  await Promise.all([...nodes.keys()].map(stop));
  provider.close();
  rmSync(folder, { recursive: true, force: true });
});

test("a user stores a key, and devices of two releases learn the fleet's spares", LONG, async () => {
  const file = parse(codeBlocks(GUIDE, 'yaml')[0]!);
  const root = layOut(folder);
  await pipeline(
    packRelease(root, collect(root, { ...FACTS, version: '1.0.0' })),
    createWriteStream(vault(file.release)),
  );
  file.people.operator.key = (await operator.type('holdfast ceremony key --out ada.key')).trim();
  file.people.observers[0].key = (await operator.type('holdfast ceremony key --out bea.key')).trim();
  await operator.type(
    'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=trial -keyout ca-key.pem -out ca.pem',
  );
  file.login.issuer = provider.issuer;
  file.pages = 1;
  file.sites[2].spare = undefined;
  file.node = {
    tokenSessions: 1,
    timing: { rejoinIntervalMs: 1000, catchUpIntervalMs: 1000 },
  };
  moveToLoopback(file.sites, ports);
  writeFileSync(vault('holdfast.yaml'), stringify(file));
  await operator.type('holdfast deploy ceremony', room.person);
  for (const site of [0, 1, 2]) {
    install(site);
    await start(site);
  }
  await allVote();
  mkdirSync(vault('Documents'));
  writeFileSync(vault('Documents/letter.txt'), 'Dear Bob');
  for (const line of commandsUnder(GUIDE, '6.')) await operator.type(line, user());
  await onOldDevice('setup --profile clients/profile.json');
  await restore(onOldDevice);
});

async function drill() {
  await snapshot();
  return operator.try(pageCommand('holdfast deploy drill node-1'), room.inTurn(['Carl', 'Eve'], 'nodes'));
}

test('a spare dies, and a ceremony that is interrupted and repeated replaces it once', LONG, async () => {
  await operator.type('rm -r ceremonies/1-deployment/node-1-spare-1/tokens/*');
  expect(await drill()).toMatchObject({ screen: expect.stringContaining('--replace node-1-spare-1') });
  const command = `${pageCommand('holdfast deploy spare node-1 --replace')} --softhsm node-1=${onHost(0)}`;
  // It fails after the token has signed its request.
  const obstacle = vault('ceremonies/2-replace-spare/withdrawal.json');
  const interrupted = await operator.try(command, (shown) => {
    if (shown.includes('given up for good')) mkdirSync(obstacle, { recursive: true });
    return room.person(shown);
  });
  expect(interrupted.code, interrupted.screen).not.toBe(0);
  expect(existsSync(obstacle), interrupted.screen.slice(-2000)).toBe(true);
  rmSync(obstacle, { recursive: true });
  const excuse = Object.entries({
    'stop or exception> ': 'exception',
    '(name)> ': 'Ada',
    'happened> ': 'a disk fault',
  });
  await operator.type(
    command,
    (shown) => excuse.find(([end]) => shown.endsWith(end))?.[1] ?? room.person(shown),
  );
  expect(await operator.type(command)).toContain('withdrawn already');
  install(0);
  await untilSpareIsCurrent(ports, 0);
  await expect.poll(drill, PATIENT).toMatchObject({ code: 0 });
});

test(
  'a client of the last release still recovers, and a node that restarts with old files keeps the spare’s withdrawal',
  LONG,
  async () => {
    await stop(1);
    await restore(onOldDevice);
    await start(1);
    await allVote();
  },
);

test('the new spare takes over, and the key can be recovered through it', LONG, async () => {
  await stop(0);
  rmSync(onHost(0), { recursive: true });
  await operator.type(pageCommand('holdfast deploy replace'), room.person);
  install(0);
  await start(0);
  await allVote();
  await stop(2);
  expect(await restore()).not.toMatch(/misused/);
  await start(2);
  await allVote();
  expect(log).not.toContain('chain-forked');
});

test('the last release recovers a key whose registration has the vote of the new spare', LONG, async () => {
  await operator.type(
    'holdfast passcode change --passcode-fd 3 --new-passcode-fd 4 3<<<830947 4<<<830947',
    user(),
  );
  expect(await restore(onOldDevice)).not.toMatch(/misused|two different successors/);
});
