/**
 * Compares compose.fleet-on-host.yaml with other sources; test/docs/compose-on-host.test.ts runs it.
 * Its services are the programs of the fleet that its first step makes, with each node as a core and a server.
 * Each sees the files that it needs, and no others. The containers are those of the Dockerfile and of
 * `scripts/image fleet`.
 */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as v from 'valibot';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { type Config, readConfig } from '../../src/node/core/config/config.ts';
import { readAccountsConfig } from '../../src/operator/dev/accounts/config.ts';
import { createFleet } from '../../src/operator/dev/fleet/create.ts';
import { type FleetLayout, type Member, membersOf, requireLayout } from '../../src/operator/local/layout.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { holdfast, MAIN } from '../cli/holdfast.ts';
import { end } from '../end.ts';

const FILE = 'compose.fleet-on-host.yaml';
const project = join(import.meta.dirname, '../..');
const text = (name: string) => readFileSync(join(project, name), 'utf8');

const healthcheck = v.union([
  v.strictObject({ disable: v.literal(true) }),
  v.strictObject({ test: v.tupleWithRest([v.literal('CMD')], v.string()) }),
]);
/** Strict, so that a person looks at every key of compose that this test does not know. */
const service = v.strictObject({
  image: v.string(),
  network_mode: v.picklist(['service:accounts', 'bridge', 'none']),
  user: v.string(),
  read_only: v.literal(true),
  tmpfs: v.string(),
  cap_drop: v.strictTuple([v.literal('ALL')]),
  cap_add: v.optional(v.array(v.string())),
  working_dir: v.optional(v.string()),
  depends_on: v.optional(
    v.union([
      v.strictObject({ users: v.strictObject({ condition: v.literal('service_completed_successfully') }) }),
      v.array(v.string()),
    ]),
  ),
  security_opt: v.strictTuple([v.literal('no-new-privileges:true')]),
  restart: v.string(),
  stop_grace_period: v.string(),
  ports: v.optional(v.array(v.string())),
  ulimits: v.strictObject({ core: v.literal(0) }),
  entrypoint: v.optional(v.array(v.string())),
  command: v.optional(v.array(v.string()), []),
  profiles: v.optional(v.strictTuple([v.literal('person')])),
  environment: v.optional(v.record(v.string(), v.string()), {}),
  volumes: v.array(v.string()),
  healthcheck,
});
type Service = v.InferOutput<typeof service>;
const compose = v.looseObject({ name: v.literal('holdfast'), services: v.record(v.string(), service) });

/** The image's own user, as whom `scripts/image fleet` runs it. */
const USER = '10001:10001';
/** Of the first line in the comment of the file. */
const FIRST_PORT = 18_400;

/** Where `docker compose up` runs: the project's folder, with the fleet in .holdfast. */
const here = mkdtempSync(join(tmpdir(), 'holdfast-compose-'));
const folder = join(here, '.holdfast');
const interpolated = text(FILE)
  .replaceAll(/\$\{PWD\}/g, here)
  .replaceAll(/\$\{HOLDFAST_TOKENS:-([^}]*)\}/g, '$1')
  .replaceAll(/\$\{HOLDFAST_USER:\?[^}]*\}/g, USER);
const { services } = v.parse(compose, parse(interpolated, { merge: true }));
const isRoot = process.getuid?.() === 0;
let layout: FleetLayout;

beforeAll(async () => {
  await createFleet(folder, 5, () => undefined, 'pinned', FIRST_PORT);
  layout = requireLayout(folder);
  const { command, working_dir: cwd } = services['users'] as Service;
  if (isRoot)
    execFileSync(process.execPath, [join(project, 'scripts/container/container-users.mjs'), ...command], {
      cwd,
    });
});
afterAll(() => rmSync(here, { recursive: true }));

const serviceOf = ({ name }: Member): Service => services[name] as Service;
const nodes = ['node-1', 'node-2', 'node-3', 'node-4', 'node-5'];
const coreOf = (node: string): string => node.replace('node', 'core');

/** Volumes by their path in the container. */
function volumesOf({ volumes }: Service) {
  return volumes.map((line) => {
    const [from = '', to = '', mode = 'rw'] = line.split(':');
    return { from: join(here, from), to, writable: mode === 'rw' };
  });
}

const mount = (path: string, writable: boolean) => ({ from: path, to: path, writable });

/** The path on this machine of a path in the container. */
function seen(container: Service, path: string): { path: string; writable: boolean } | undefined {
  const volume = volumesOf(container).find(({ to }) => path === to || path.startsWith(`${to}/`));
  return volume && { path: join(volume.from, path.slice(volume.to.length)), writable: volume.writable };
}

const memberOf = (name: string) => membersOf(layout).find((member) => member.name === name) as Member;
const configOf = (name: string): Config => readConfig(memberOf(name).config);

it('the Compose file leaves no variable for Compose to take from the environment', () =>
  expect(interpolated).not.toMatch(/\$\{|\.env|env_file/));

it("the Compose file's services are the programs of a pinned fleet of five", () => {
  const programs = Object.keys(services).filter((name) => services[name]?.profiles === undefined);
  expect(programs.sort()).toEqual(
    [...membersOf(layout).map(({ name }) => name), ...nodes.map(coreOf), 'users'].sort(),
  );
});

it('the account service starts as the fleet starts it, and sees no folder of a node', () => {
  const member = memberOf('accounts');
  const { command, environment, entrypoint } = serviceOf(member);
  expect(entrypoint).toEqual(['node', join(here, 'src/cli/main.ts')]);
  // Ports of a container are open to its host only if the program listens at the container's address.
  expect(command).toEqual([...member.command, '--host', '0.0.0.0']);
  // The account service refuses to run in production, and the image sets that.
  expect(environment).toEqual({ ...member.environment, NODE_ENV: 'development' });
  // It also serves the web client, which is made from what people set their devices up with.
  const files = ['fleet-entry.json', 'profile.json', 'ca.pem'].map((file) => join(folder, file));
  const checkout = ['package.json', 'node_modules', 'src', 'share'].map((part) => join(here, part));
  expect(volumesOf(serviceOf(member))).toEqual([
    mount(member.folder, true),
    ...[...files, ...checkout].map((file) => mount(file, false)),
  ]);
});

describe.each(nodes)('%s', (name) => {
  const [core, server] = [services[coreOf(name)], services[name]] as [Service, Service];
  const own = join(folder, name);
  const shared = join(own, 'shared/node.json');

  it('is a core and a server of different users, and only the core sees the token and the PIN', () => {
    const started = (part: string) => ({
      image: 'holdfast',
      command: ['node', part, '--config', shared],
    });
    expect(core).toMatchObject({ ...started('core'), user: USER, depends_on: { users: {} } });
    expect(server).toMatchObject({ ...started('server'), user: '10002:10002', depends_on: [coreOf(name)] });
    expect([core.environment, server.environment]).toEqual([memberOf(name).environment, {}]);
    expect([core.cap_add, server.cap_add]).toEqual([undefined, undefined]);
    expect(volumesOf(core)).toEqual([mount(own, true), mount(join(own, 'tokens'), true)]);
    expect(volumesOf(server)).toEqual([mount(join(own, 'shared'), false), mount(join(own, 'data'), true)]);
  });

  it.runIf(isRoot)('has a configuration that names only files which their container sees', () => {
    const config = readConfig(shared);
    const softhsm = readFileSync(core.environment['SOFTHSM2_CONF'] ?? '', 'utf8');
    const tokens = /^directories\.tokendir = (.*)$/m.exec(softhsm)?.[1];
    const socket = config.core?.socket;
    const reads = (container: Service, file = '') => existsSync(seen(container, file)?.path ?? '');
    const writes = (container: Service, file = '') => seen(container, file)?.writable;
    for (const file of [config.entryFile, config.token.pinFile, tokens])
      expect(reads(core, file), file).toBe(true);
    for (const file of [tokens, socket, config.core?.dataDir]) expect(writes(core, file), file).toBe(true);
    for (const file of [config.entryFile, config.public.tlsCertificateFile])
      expect(reads(server, file), file).toBe(true);
    expect([writes(server, config.dataDir), writes(server, socket)]).toEqual([true, false]);
    expect([config.transparency, config.tenants[0]?.accountServices[0]?.jwksFile]).toEqual([
      undefined,
      undefined,
    ]);
  });

  it('has the health check of the image', () => {
    const check = serviceOf(memberOf(name)).healthcheck;
    const inImage = JSON.parse(
      /^HEALTHCHECK .* CMD (\[.*\])$/m.exec(text('Dockerfile'))?.[1] ?? '',
    ) as string[];
    expect(check).toEqual({ test: ['CMD', ...inImage.slice(0, -1), shared] });
    // The Dockerfile puts scripts/container/container-* there.
    expect(inImage[1]?.replace('/opt/holdfast', 'scripts/container')).toSatisfy((file: string) =>
      existsSync(join(project, file)),
    );
  });
});

it('this machine reaches the web client and the account service at their own addresses, and nothing else', () => {
  const { port, origins, vaultPage } = readAccountsConfig(memberOf('accounts').config);
  const open = Object.values(services).flatMap(({ ports = [] }) => ports);
  expect(open).toEqual([port, vaultPage?.port].map((one) => `127.0.0.1:${one}:${one}`));
  expect(origins).toEqual([`http://localhost:${vaultPage?.port}`]);
  expect(text(FILE)).toContain(`open the web client at ${origins[0]}, `);
});

it('the account service and the web client listen where the CLI says, so that a container can publish their ports', async () => {
  const { command } = serviceOf(memberOf('accounts'));
  // Neither the address nor the ports of somebody's own fleet, if they run one as the file says.
  const { config } = memberOf('accounts');
  const said = JSON.parse(readFileSync(config, 'utf8')) as { vaultPage: object };
  const [port, pagePort] = await freePorts(2);
  const copy = join(dirname(config), 'elsewhere.json');
  writeFileSync(copy, JSON.stringify({ ...said, port, vaultPage: { ...said.vaultPage, port: pagePort } }));
  const elsewhere = command.map((word) => ({ '0.0.0.0': '127.0.0.2', [config]: copy })[word] ?? word);
  const child = spawn(process.execPath, [MAIN, ...elsewhere], { stdio: 'ignore' });
  const asked = async (path: string) =>
    (await fetch(`http://127.0.0.2:${path}`).catch(() => undefined))?.status;
  try {
    await expect.poll(() => asked(`${pagePort}/vault.json`), { timeout: 60_000 }).toBe(200);
    expect(await asked(`${port}/health`)).toBe(200);
  } finally {
    await end(child);
  }
});

it('no two services listen on one port of the network that they share, and they reach each other', () => {
  for (const [name, { network_mode: network }] of Object.entries(services))
    expect(network, name).toBe({ accounts: 'bridge', users: 'none' }[name] ?? 'service:accounts');
  const configs = nodes.map(configOf);
  const accounts = readAccountsConfig(memberOf('accounts').config);
  const listening = configs.flatMap((config) => [
    config.public.port,
    config.peer.port,
    config.metrics?.port ?? 0,
  ]);
  const ports = [...listening, accounts.port];
  expect(new Set(ports).size).toBe(5 * 3 + 1);
  for (const { self, peers, tenants } of configs) {
    const others = configs
      .filter((other) => other.self !== self)
      .map((other) => [other.self, `127.0.0.1:${other.peer.port}`]);
    expect(peers).toEqual(Object.fromEntries(others));
    expect(tenants[0]?.accountServices[0]?.jwksUrl).toBe(
      `http://127.0.0.1:${accounts.port}/.well-known/jwks.json`,
    );
  }
});

it.each([
  ['core', 'core-1'],
  ['server', 'node-1'],
])('scripts/image runs the same container for the %s', (part, name) => {
  const script = text('scripts/image').replaceAll('$folder', join(folder, 'node-1'));
  const { volumes, environment, user } = services[name] as Service;
  const options = [
    `--user ${user}`,
    ...Object.entries(environment).map(([key, value]) => `--env "${key}=${value}"`),
    ...volumes.map((line) => `--volume "${join(here, line)}"`),
  ];
  expect(script).toContain(`  start "$1" ${part} ${options.join(' ')}\n`);
  // buildah ignores the image's entry point, so the script names it.
  const [program] = JSON.parse(/^ENTRYPOINT (\[.*\])$/m.exec(text('Dockerfile'))?.[1] ?? '') as string[];
  expect(script).toContain(`-- ${program} node "$2" --config "$work/fleet/$1/shared/node.json"`);
});

it.each(['node core', 'node server', 'accounts start'])(
  'the Compose file uses the command holdfast %s, which exists',
  async (args) => {
    expect(Object.values(services).some(({ command }) => command.join(' ').startsWith(args))).toBe(true);
    expect((await holdfast(...args.split(' '), '--help')).out).toContain(`Usage: holdfast ${args} `);
  },
);

it("the Compose file's comment gives the commands that create the fleet, the image and the containers", async () => {
  const said = text(FILE).split('\nname:')[0] ?? '';
  expect(said).toContain(`./scripts/fleet up --pinned --nodes 5 --ports ${FIRST_PORT} `);
  expect(said).toContain(
    /^# {3}(docker build .* -t holdfast \.)$/m.exec(text('scripts/trial-release'))?.[1] ?? 'nothing',
  );
  const { out } = await holdfast('dev', 'up', '--help');
  for (const option of ['--pinned', '--ports']) expect(out).toContain(option);
});
