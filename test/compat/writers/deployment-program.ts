/**
 * Writes the operator's folder `vault` as the production guide does, with `storePin`. The operator holds cards too, and
 * a patch is signed without a meeting. The hosts in `fleet` then get their PINs from the custodians, and alice stores a key.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import { freePorts } from '../../../src/operator/local/ports.ts';
import { Machine, pathWithCommand, Room } from '../../docs/machines.ts';
import { end } from '../../end.ts';
import {
  accountService,
  installHost,
  type Program,
  programsOf,
  writeSmallRelease,
} from '../deployed-hosts.ts';
import { keyOf, PASSCODES } from '../stored-secrets.ts';
import { connect, RELEASE, writeJson } from './release-sdk.ts';

const MAIN = join(RELEASE, 'src/cli/main.ts');
const NODES = ['node-1', 'node-2', 'node-3'];

const { version: VERSION } = JSON.parse(readFileSync(join(RELEASE, 'package.json'), 'utf8'));

const folder = resolve();
const operator = new Machine(resolve('shell'), resolve('vault'), pathWithCommand(resolve('shell'), MAIN));
const room = new Room();
const [accountsPort, ...ports] = await freePorts(1 + 3 * NODES.length);
const issuer = `http://127.0.0.1:${accountsPort}`;
const running: ChildProcess[] = [];
const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'));

function start({ command, environment }: Program): void {
  const env = { ...process.env, ...environment };
  running.push(spawn(process.execPath, [MAIN, ...command], { env, stdio: 'inherit' }));
}

async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  const signal = AbortSignal.timeout(280_000);
  while (!(await isDone())) await sleep(500, undefined, { signal });
}

const untilReady = ({ ready }: Program) =>
  until(() =>
    fetch(ready).then(
      ({ ok }) => ok,
      () => false,
    ),
  );

async function startAccountService(): Promise<void> {
  mkdirSync('fleet/accounts', { recursive: true });
  writeJson('fleet/accounts/accounts.json', {
    port: accountsPort,
    issuer,
    audience: 'holdfast',
    dataDir: 'data',
  });
  start(accountService(folder));
  await untilReady(accountService(folder));
}

async function describeDeployment(): Promise<void> {
  mkdirSync('vault');
  const key = (await operator.type('holdfast ceremony key --out bea.key')).trim();
  await operator.type(
    'holdfast init --sites 3 --organisation Acme --operator-key ada.key --authority --softhsm',
  );
  const file = parse(readFileSync('vault/holdfast.yaml', 'utf8'));
  const node = { jwksUrl: `${issuer}/.well-known/jwks.json`, clients: null };
  const filledIn = {
    name: 'vault.example.org',
    release: await writeSmallRelease('vault', VERSION),
    storePin: 'disk',
    pages: 1,
    people: {
      operator: { ...file.people.operator, name: 'Ada' },
      observers: [{ name: 'Bea', key }],
      custodians: ['Carl', 'Ada', 'Eve'],
      signersHoldCards: true,
    },
    login: { ...file.login, issuer, clientId: 'vault', audience: 'holdfast', node },
    node: { public: { host: '127.0.0.1' }, peer: { host: '127.0.0.1' } },
    sites: NODES.map((name, i) => ({
      ...file.sites[i],
      region: `region of ${name}`,
      url: `https://localhost:${ports[3 * i]}`,
      peer: `127.0.0.1:${ports[3 * i + 1]}`,
      metrics: `127.0.0.1:${ports[3 * i + 2]}`,
    })),
  };
  writeFileSync('vault/holdfast.yaml', stringify({ ...file, ...filledIn }));
}

async function signPatchRemotely(): Promise<void> {
  const release = await writeSmallRelease('vault', VERSION.replace(/\d+$/, '1'));
  const file = parse(readFileSync('vault/holdfast.yaml', 'utf8'));
  writeFileSync('vault/holdfast.yaml', stringify({ ...file, release }));
  await operator.type(`holdfast ceremony attest ${release} --key bea.key > bea.json`);
  const signing = operator.type('holdfast deploy sign --remote bea.json', room.person);
  await until(() => operator.screen.includes('holdfast custodian give'));
  for (const name of ['Carl', 'Ada']) {
    const home = resolve('shell', name);
    const custodian = new Machine(home, resolve('vault'), pathWithCommand(home, MAIN));
    await custodian.type('holdfast custodian give --socket desk/custodians', room.custodian(name, 'release'));
  }
  await signing;
}

async function startHost(node: string): Promise<void> {
  installHost(folder, node);
  for (const program of programsOf(folder, node)) start(program);
  const host = resolve('fleet', node);
  await until(() => existsSync(`${host}/custodians`));
  await operator.type(
    `holdfast custodian give --all --socket ${host}/custodians --shares ${host}`,
    room.inTurn(['Carl', 'Eve'], 'nodes'),
  );
  await until(() => existsSync(`${host}/stored-pin`));
}

async function storeKey(): Promise<void> {
  writeJson('fleet/profile.json', {
    ...readJson('vault/clients/profile.json'),
    entryFile: '../vault/clients/fleet-entry.json',
    caFile: '../vault/clients/ca.pem',
    accounts: issuer,
  });
  await (await connect('alice', 'phone')).store(PASSCODES.first, keyOf('alice'));
}

try {
  await startAccountService();
  await describeDeployment();
  await operator.type('holdfast deploy ceremony', room.person);
  await signPatchRemotely();
  for (const node of NODES) await startHost(node);
  await Promise.all(NODES.flatMap((node) => programsOf(folder, node)).map(untilReady));
  await storeKey();
} finally {
  for (const child of running.toReversed()) await end(child, 'SIGTERM');
}
rmSync('shell', { recursive: true });
writeJson('cards.json', Object.fromEntries(room.cards));
writeJson('made.json', { folder, madeMs: Date.now() });
