/**
 * Tests how people leave a fleet of release 0.1. Its real nodes run on what they stored then, and today's CLI talks
 * to them. The tests form one scenario, in order.
 * @needs releases
 */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { commitOf } from './releases.ts';
import { NODES, PASSCODE, StoredFleet } from './stored-fleet.ts';

const OTHER_PASSCODE = '662607';

let old: StoredFleet;
let next: StoredFleet;
let oldMain: string;
let code: string;

beforeAll(async () => {
  const checkout = execFileSync(
    join(import.meta.dirname, '../../scripts/checkout-release'),
    [commitOf('0.1')],
    {
      encoding: 'utf8',
    },
  );
  oldMain = join(checkout.trim(), 'src/cli/main.ts');
  next = await StoredFleet.of('0.2');
  old = await StoredFleet.of('0.1', { other: next });
  // With another issuer, nobody has an account in the new fleet.
  next.edit(['fleet/*/{node,accounts}.json'], (text) =>
    text.replace(/(?<="issuer": ")[^"]+/, 'https://accounts.example.org'),
  );
  for (const copy of ['laptop', 'tablet']) cpSync(old.path('alice'), old.path(copy), { recursive: true });
  cpSync(old.path('bob'), old.path('bob-old'), { recursive: true });
  code = old.read('alice.code');
});
afterAll(() => Promise.all([old?.remove(), next?.remove()]));

const setUpForNext = (user: string, home: string) =>
  old.succeeds(`setup --profile ${next.path('fleet/profile.json')} --user ${user} --home ${home}`);
const namesTheWay = { code: 1, err: expect.stringContaining('holdfast move') };

/**
 * SQLite merges its log into a store that it opens, and SoftHSM notes each login. The nodes later show that
 * both are intact.
 */
const HOUSEKEEPING = /^fleet\/node-1\/.*(holdfast\.db|token\.object)/;

function contentsOfFleet(): Record<string, string> {
  const files = globSync('fleet/**', { cwd: old.folder }).filter(
    (name) => statSync(old.path(name)).isFile() && !HOUSEKEEPING.test(name),
  );
  return Object.fromEntries(
    files.map((name) => [
      name,
      createHash('sha256')
        .update(readFileSync(old.path(name)))
        .digest('hex'),
    ]),
  );
}

test("today's programs refuse the old folder, store and token, change nothing, and say how to migrate", async () => {
  const before = contentsOfFleet();
  const token = { SOFTHSM2_CONF: old.path('fleet/node-1/softhsm2.conf') };
  expect(await old.holdfast('dev up --dir fleet')).toMatchObject(namesTheWay);
  const heal = () => old.holdfast('node start --heal --config fleet/node-1/node.json', [], token);
  const configuration = old.read('fleet/node-1/node.json');
  expect((await heal()).err).toContain('holdfast migrate-config');
  await old.succeeds('migrate-config fleet/node-1/node.json');
  expect(await heal()).toMatchObject(namesTheWay);
  old.edit(['fleet/node-1/node.json'], (text) =>
    JSON.stringify({ ...JSON.parse(text), dataDir: old.path('empty') }),
  );
  expect(await old.holdfast('node start --config fleet/node-1/node.json', [], token)).toMatchObject(
    namesTheWay,
  );
  old.edit(['fleet/node-1/node.json'], () => configuration);
  expect(contentsOfFleet()).toEqual(before);
});

test('an old CLI home folder makes no backup while its fleet is down', async () => {
  expect(await old.holdfast('backup files --to never --home alice')).toMatchObject({
    ...namesTheWay,
    code: expect.toSatisfy((code) => code !== 0),
  });
  expect(globSync('never/*', { cwd: old.folder })).toEqual([]);
});

test('the old nodes start again on their release, beside a new fleet', async () => {
  await Promise.all([old.start(['accounts', ...NODES], oldMain), next.start(['accounts', ...NODES])]);
});

test('guesses and locks of the old fleet are reported as they are', async () => {
  const bob = await old.statusOfAll('bob');
  expect(bob).toMatchObject({
    registered: true,
    guessesLeft: 7,
    locked: false,
    nodes: NODES.map((node) => ({ node, tried: 3, voting: true })),
  });
  expect(bob['history']).not.toEqual([]);
  const wrong = await old.holdfast('restore bob.backup --to never --home bob --passcode-fd 3', ['100004']);
  expect(wrong).toMatchObject({ code: 3, err: expect.stringContaining('6 guesses are left') });
  expect(
    (await old.holdfast('restore carol.backup --to never --home carol --passcode-fd 3', [PASSCODE])).code,
  ).toBe(4);
  expect((await old.holdfast('backup files --to never --home carol')).code).toBe(4);
});

test('an old CLI home folder backs up, and a new device restores from the old fleet', async () => {
  expect((await old.succeeds('backup files --to alice.between --home alice')).err).toContain('holdfast move');
  await old.succeeds('setup --profile fleet/profile.json --user alice --home phone');
  await old.restores('alice.backup --home phone --passcode-fd 3', PASSCODE);
  await old.restores('alice.between --home phone --recovery-code-fd 3', code);
});

test('after the passcode was replaced, an old CLI home folder makes no backup until it has proven its key', async () => {
  const change = 'passcode change --home bob-old --passcode-fd 3 --new-passcode-fd 4';
  expect(await old.holdfast(change, [PASSCODE, OTHER_PASSCODE], {}, oldMain)).toMatchObject({ code: 0 });
  expect(await old.holdfast('backup files --to never --home bob')).toMatchObject({
    code: 1,
    err: expect.stringContaining('holdfast check'),
  });
  await old.holdfast('check bob.backup --home bob --passcode-fd 3', [OTHER_PASSCODE]);
  await old.succeeds('backup files --to bob.next --home bob');
});

test('a deposit in the old fleet is refused, and the error says how to migrate', async () => {
  expect(
    await old.holdfast('passcode change --home phone --passcode-fd 3 --new-passcode-fd 4', [
      PASSCODE,
      OTHER_PASSCODE,
    ]),
  ).toMatchObject(namesTheWay);
  await old.succeeds('setup --profile fleet/profile.json --user erin --home erin');
  expect(
    await old.holdfast('backup files --to never --home erin --passcode-fd 3', [OTHER_PASSCODE]),
  ).toMatchObject(namesTheWay);
});

test('`move` transfers only the recovery code on request, then the passcode, and the old fleet keeps neither', async () => {
  expect((await setUpForNext('alice', 'alice')).err).toContain('holdfast move');
  const move = async (options: string, ...secrets: string[]) =>
    JSON.parse((await old.succeeds(`move --home alice --json ${options}`, secrets)).out).moves;
  expect(
    await move('--only-recovery-code --recovery-code-fd 3 --new-passcode-fd 4', code, PASSCODE),
  ).toMatchObject([
    { method: 'passcode', done: false },
    { method: 'recovery-code', done: true },
  ]);
  expect(await move('--passcode-fd 3', PASSCODE)).toMatchObject([{ method: 'passcode', done: true }]);
  expect(await old.status('laptop')).toMatchObject({ registered: false, recoveryCode: false });
  expect(await old.holdfast('backup files --to never --home laptop')).toMatchObject(namesTheWay);
});

test('a device that never used the old fleet moves from it by its profile', async () => {
  await setUpForNext('bob', 'bob-new');
  await old.succeeds('move --home bob-new --from fleet/profile.json --passcode-fd 3', [OTHER_PASSCODE]);
  await old.restores('bob.backup --home bob-new --passcode-fd 3', OTHER_PASSCODE);
});

test('when the old fleet is gone, the new one opens all backups, and a device that had not moved can still switch to it', async () => {
  await old.stop();
  await setUpForNext('alice', 'new');
  await old.restores('alice.backup --home new --passcode-fd 3', PASSCODE);
  await setUpForNext('alice', 'tablet');
  await old.succeeds('move --home tablet --passcode-fd 3', [PASSCODE]);
  await old.succeeds('backup files --to alice.backup --home tablet');
  await old.restores('alice.between --home new --recovery-code-fd 3', code);
});
