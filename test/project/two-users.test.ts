/**
 * Core and server as two real users, set up as compose.yaml does it. Only file modes and the kernel keep them
 * apart here: the units and containers hide the token's folder as well. They run a copy of the release, because
 * other users may be unable to enter the checkout.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { chmodSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Member, requireLayout } from '../../src/operator/local/layout.ts';
import { builtRelease } from '../built-release.ts';
import { newFleet } from '../ceremonies.ts';
import { modulePidOf } from '../children.ts';
import { end } from '../end.ts';
import { offline } from '../node/offline.ts';

const [CORE, SERVER] = [10_001, 10_002];
const as = (user: number): string[] => [`--reuid=${user}`, `--regid=${user}`, '--clear-groups'];
const mayRead = (user: number, file: string): boolean =>
  spawnSync('setpriv', [...as(user), 'sh', '-c', ': <"$0"', file]).status === 0;

/** Makes a node that needs no account service, and gives it to the two users. */
async function makeNode(folder: string): Promise<{ node: Member; ca: string }> {
  await newFleet(folder, 3);
  const { nodes, authority } = requireLayout(folder);
  const node = nodes[0] as Member;
  const keys = join(node.folder, 'jwks.json');
  writeFileSync(keys, '{"keys":[]}');
  writeFileSync(node.config, JSON.stringify(offline(JSON.parse(readFileSync(node.config, 'utf8')), keys)));
  execFileSync('chown', ['-R', `${CORE}:${CORE}`, node.folder]);
  execFileSync(process.execPath, [
    join(import.meta.dirname, '../../scripts/container/container-users.mjs'),
    node.folder,
  ]);
  for (const path of [folder, node.folder]) chmodSync(path, 0o755);
  return { node, ca: authority };
}

test.runIf(process.getuid?.() === 0)(
  "the server's user can read neither the PIN, the token nor the core's memory, and restarts without the PIN",
  { timeout: 900_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'holdfast-users-'));
    const children: ChildProcess[] = [];
    onTestFinished(async () => {
      for (const child of children) await end(child);
      rmSync(folder, { recursive: true });
    });
    const { node, ca } = await makeNode(folder);
    const release = join(folder, 'installed');
    mkdirSync(release);
    execFileSync('tar', ['-xf', builtRelease(folder), '-C', release]);
    execFileSync('chmod', ['-R', 'a+rX', release]);
    let log = '';
    const start = (user: number, part: string, environment = {}) => {
      const command = [
        join(release, 'bin/holdfast'),
        'node',
        part,
        '--config',
        join(node.folder, 'shared/node.json'),
      ];
      const child = spawn('setpriv', [...as(user), ...command], {
        cwd: '/',
        env: { PATH: process.env['PATH'], ...environment },
      });
      child.stderr.on('data', (chunk) => {
        log += chunk;
      });
      children.push(child);
      return child;
    };
    // The token signs the handshake, so an answer shows that the server reaches the core.
    const health = () =>
      new Promise((resolve) => {
        const request = get(`${node.url}/health`, { ca, agent: false });
        request.on('response', (response) => resolve(response.resume().statusCode)).on('error', resolve);
      });
    const serves = () =>
      vi.waitFor(async () => expect(await health(), log).toBe(200), { timeout: 120_000, interval: 200 });

    const server = start(SERVER, 'server');
    const core = start(CORE, 'core', node.environment);
    await serves();
    expect(log).not.toContain('same user');

    const pin = join(node.folder, 'pin');
    const token = globSync(join(node.folder, 'tokens/*/token.object'));
    expect(token).toHaveLength(1);
    const secrets = [pin, ...token, `/proc/${core.pid}/environ`];
    expect(secrets.filter((file) => mayRead(CORE, file))).toEqual(secrets);
    expect([...secrets, `/proc/${core.pid}/mem`].filter((file) => mayRead(SERVER, file))).toEqual([]);
    const hasModule = (user: number, pid: number | undefined) =>
      /libsofthsm2/.test(`${execFileSync('setpriv', [...as(user), 'cat', `/proc/${pid}/maps`])}`);
    expect([hasModule(CORE, modulePidOf(core.pid)), hasModule(SERVER, server.pid)]).toEqual([true, false]);

    rmSync(pin);
    await end(server);
    start(SERVER, 'server');
    await serves();
    expect(core.exitCode).toBeNull();
  },
);
