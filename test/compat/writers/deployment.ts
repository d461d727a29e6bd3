/** The steps that the writers of deployments share. The operator's folder is `vault`, and the hosts are in `fleet`. */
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

export const MAIN = join(RELEASE, 'src/cli/main.ts');
export const NODES = ['node-1', 'node-2', 'node-3'];

export const { version: VERSION } = JSON.parse(readFileSync(join(RELEASE, 'package.json'), 'utf8'));

export const folder = resolve();
export const operator = new Machine(
  resolve('shell'),
  resolve('vault'),
  pathWithCommand(resolve('shell'), MAIN),
);
export const room = new Room();
const [accountsPort, ...ports] = await freePorts(1 + 3 * NODES.length);
const issuer = `http://127.0.0.1:${accountsPort}`;
const running: ChildProcess[] = [];
const readJson = (file: string) => JSON.parse(readFileSync(file, 'utf8'));

export function start({ command, environment }: Program): void {
  const env = { ...process.env, ...environment };
  running.push(spawn(process.execPath, [MAIN, ...command], { env, stdio: 'inherit' }));
}

export async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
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

export function changeDeploymentFile(keys: object): void {
  const file = parse(readFileSync('vault/holdfast.yaml', 'utf8'));
  writeFileSync('vault/holdfast.yaml', stringify({ ...file, ...keys }));
}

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
    ...('alerts' in file && { webhook: 'none', alerts: 'none' }),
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
  changeDeploymentFile(filledIn);
}

export async function startHost(node: string): Promise<void> {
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

/** @param trusted the key and the name of the file in `clients` that the profile trusts */
export async function storeKey([key, name]: readonly [string, string]): Promise<void> {
  await Promise.all(NODES.flatMap((node) => programsOf(folder, node)).map(untilReady));
  writeJson('fleet/profile.json', {
    ...readJson('vault/clients/profile.json'),
    [key]: `../vault/clients/${name}`,
    caFile: '../vault/clients/ca.pem',
    accounts: issuer,
  });
  await (await connect('alice', 'phone')).store(PASSCODES.first, keyOf('alice'));
}

/** Holds the first ceremony, runs the work, and then stops all programs and saves the custodians' cards. */
export async function writeDeployment(work: () => Promise<void>): Promise<void> {
  try {
    await startAccountService();
    await describeDeployment();
    await operator.type('holdfast deploy ceremony', room.person);
    await work();
  } finally {
    for (const child of running.toReversed()) await end(child, 'SIGTERM');
  }
  rmSync('shell', { recursive: true });
  writeJson('cards.json', Object.fromEntries(room.cards));
  writeJson('made.json', { folder, madeMs: Date.now() });
}
