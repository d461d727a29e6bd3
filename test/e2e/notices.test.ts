/**
 * What happens to accounts reaches a service in another language: the one of docs/integrate/support.md. It is
 * unavailable while things happen, and a node is killed meanwhile.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { requireLayout } from '../../src/operator/local/layout.ts';
import { freePorts } from '../../src/operator/local/ports.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { end } from '../end.ts';
import { PYTHON } from '../python.ts';
import { QUICK, TestFleet, waitingForAll, withTenant } from './fleet.ts';

const PROGRAM = readFileSync(join(import.meta.dirname, '../../examples/notice_receiver.py'), 'utf8');

let fleet: TestFleet;
let port: number;
let receiver: ChildProcess | undefined;
const path = (name: string) => join(fleet.folder, name);

beforeAll(async () => {
  [port = 0] = await freePorts(1);
  const eventsUrl = `http://127.0.0.1:${port}/holdfast-events`;
  fleet = await TestFleet.up(3, (name, config) =>
    name === 'accounts' ? config : withTenant(waitingForAll(config), { eventsUrl }),
  );
  writeFileSync(path('receiver.py'), PROGRAM);
});
afterAll(async () => {
  await end(receiver);
  await fleet?.down();
});

function receive(): void {
  const issuer = String(fleet.config('accounts')['issuer']);
  const args = [
    path('receiver.py'),
    path('fleet-entry.json'),
    path('notices.log'),
    `${port}`,
    issuer,
    'alice',
    'bob',
  ];
  receiver = spawn(PYTHON, args, { stdio: 'ignore' });
}

interface Line {
  readonly node: string;
  readonly person: string;
  readonly id: string;
  readonly event: string;
  readonly attempt: number;
}

const lines = (): readonly Line[] =>
  existsSync(path('notices.log'))
    ? readFileSync(path('notices.log'), 'utf8')
        .split('\n')
        .filter((line) => line !== '')
        .map((line) => JSON.parse(line) as Line)
    : [];
/** What one node told of a person, each event once. */
const toldBy = (node: string, person: string) => [
  ...new Map(
    lines().flatMap((one) =>
      one.node === node && one.person === person ? [[one.id, `${one.event} ${one.attempt}`]] : [],
    ),
  ).values(),
];

it('the account service gets signed notices in order, with the same ids from all nodes, even after it was down and a node was killed', async () => {
  const alice = await fleet.device('alice');
  await alice.deposit(PASSCODE, new Secret(systemRandom(32)), normalisePasscode('271828'), QUICK);
  // A node tells of the guesses that it voted on. Only with one node down is it certain who votes.
  await fleet.stop(3);
  expect(await alice.recover(PASSCODE, normalisePasscode('314159'))).toMatchObject({ kind: 'wrong' });
  await fleet.start(3);
  await fleet.kill(1);
  expect(await alice.recover(PASSCODE, normalisePasscode('271828'))).toMatchObject({ kind: 'opened' });
  const ready = async () =>
    (await fetch(new URL('/ready', requireLayout(fleet.folder).nodes[1]?.metrics))).json();
  await expect.poll(ready).toMatchObject({
    ready: true,
    troubles: expect.arrayContaining([
      expect.stringMatching(/^notices-wait: \d+ for development: .*ECONNREFUSED/),
    ]),
  });

  await fleet.start(1);
  receive();
  const nodes = fleet.entry.fleets[0]?.nodes.map(({ id }) => id) ?? [];
  const all = ['registered 0', 'guess 1', 'guess 2', 'success 2'];
  const told = () => nodes.map((node) => toldBy(node, 'alice'));
  const without = (missed: string) => all.filter((event) => event !== missed);
  // The node that was killed learns of the last success from the others, and never counted that guess itself.
  await expect
    .poll(told, { timeout: 120_000, interval: 500 })
    .toEqual([without('guess 2'), all, without('guess 1')]);
  expect(new Set(lines().map(({ id }) => id)).size).toBe(all.length);
  await expect.poll(ready, { timeout: 60_000 }).not.toHaveProperty('troubles');
});
