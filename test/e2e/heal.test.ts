/**
 * A fleet that counts outside of its tokens, and whose disks fail. A node whose counters were rolled back
 * does not vote until it resynchronises or is readmitted. A node whose store was lost does not go on from an
 * empty store unless it is told to, and does not vote before it has the records.
 */
import { execFile, spawn } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { inheritedEnvironment, MAIN, requireLayout } from '../../src/operator/local/layout.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { holdfast } from '../cli/holdfast.ts';
import { end } from '../end.ts';
import { QUICK, TestFleet } from './fleet.ts';

let fleet: TestFleet;
let healing: ReturnType<typeof spawn> | undefined;
beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) =>
    name === 'accounts' ? config : { ...config, countersDir: 'counters' },
  );
});
afterAll(async () => {
  await end(healing, 'SIGTERM');
  await fleet?.down();
});

const RIGHT = normalisePasscode('271828');
const nodes = () => fleet.entry.fleets[0]?.nodes ?? expect.fail('a fleet');
const readiness = async (node: number) => {
  const answer = await fleet.fetch(`${nodes()[node - 1]?.url}/ready`, {});
  return (await answer.json()) as { membership: string; troubles?: string[] };
};
const membership = async (node: number) => (await readiness(node)).membership;

test('only ten guesses are allowed, even if every node is killed in between', async () => {
  const device = await fleet.device('eve');
  await device.deposit(PASSCODE, new Secret(systemRandom(32)), RIGHT, QUICK);
  for (let left = 9; left >= 0; left -= 1) {
    if (left === 5) {
      await fleet.kill(1, 2, 3);
      await fleet.start(1, 2, 3);
    }
    expect(await device.recover(PASSCODE, normalisePasscode(`10000${left}`))).toMatchObject({
      kind: 'wrong',
      guessesLeft: left,
    });
  }
  await expect
    .poll(async () => (await device.recover(PASSCODE, RIGHT)).kind, { timeout: 60_000, interval: 1_000 })
    .toBe('locked');
});

test('a token that was rolled back resynchronises, and exactly the guesses that were left remain', async () => {
  const key = systemRandom(32);
  const device = await fleet.device('cleo');
  const guess = async (left: number) =>
    expect(await device.recover(PASSCODE, normalisePasscode(`20000${left}`))).toMatchObject({
      kind: 'wrong',
      guessesLeft: left,
    });
  await device.deposit(PASSCODE, new Secret(key), RIGHT, QUICK);
  await fleet.stop(3);
  const restores = [fleet.snapshot(3, 'counters'), fleet.snapshot(3, 'tokens'), fleet.snapshot(3, 'data')];
  await fleet.start(3);
  // Without node 2, every guess needs the vote of node 3.
  await fleet.stop(2);
  for (const left of [9, 8, 7, 6]) await guess(left);
  await fleet.kill(3);
  for (const restore of restores) restore();
  await holdfast('dev', 'start', 'node-3', '--resync', '--dir', fleet.folder);
  await expect.poll(async () => (await readiness(3)).troubles, { timeout: 60_000 }).toContain('resync-waits');
  await fleet.start(2);
  await expect.poll(() => membership(3), { timeout: 60_000 }).toBe('voting');
  await fleet.stop(2);
  for (const left of [5, 4, 3, 2, 1]) await guess(left);
  const opened = await device.recover(PASSCODE, RIGHT);
  expect(opened.kind === 'opened' && opened.opened.secret).toEqual(key);
  await fleet.start(2);
});

test('a node whose counters were rolled back is in quarantine, and votes again when it is readmitted', async () => {
  const key = systemRandom(32);
  await (await fleet.device('bob')).deposit(PASSCODE, new Secret(key), RIGHT, QUICK);
  await fleet.stop(3);
  const putBack = fleet.snapshot(3, 'counters');
  await fleet.start(3);
  expect(await (await fleet.device('bob')).recover(PASSCODE, RIGHT)).toMatchObject({ kind: 'opened' });
  await fleet.kill(3);
  putBack();
  await fleet.start(3);
  expect(await membership(3)).toBe('quarantined');
  const [first, ...others] = (JSON.parse(fleet.entry.line) as { fleets: object[] }).fleets;
  const readmitted = { entry: 1, nodes: [nodes()[2]?.id] };
  const entry = { ...JSON.parse(fleet.entry.line), fleets: [{ ...first, readmitted }, ...others] };
  writeFileSync(join(fleet.folder, 'fleet-entry.json'), JSON.stringify(entry));
  await fleet.stop(1, 2, 3);
  await fleet.start(1, 2, 3);
  await expect.poll(() => membership(3), { timeout: 60_000 }).toBe('voting');
  // Its vote counts, because another node is down.
  await fleet.stop(1);
  const opened = await (await fleet.device('bob', 1)).recover(PASSCODE, RIGHT);
  expect(opened.kind === 'opened' && opened.opened.secret).toEqual(key);
  await fleet.start(1);
});

test("a node with a used token and an empty store refuses to start, and when told to heal, reads the others' records before it votes", async () => {
  const key = systemRandom(32);
  await (await fleet.device('ada')).deposit(PASSCODE, new Secret(key), RIGHT, QUICK);
  await fleet.stop(3);
  const data = join(fleet.folder, 'node-3', 'data');
  rmSync(data, { recursive: true });
  const member = requireLayout(fleet.folder).nodes[2] ?? expect.fail('a third node');
  const run = (...more: string[]) => [MAIN, ...member.command, ...more];
  const options = { env: { ...inheritedEnvironment(), ...member.environment } };
  const refused = promisify(execFile)(process.execPath, run(), options);
  await expect(refused).rejects.toMatchObject({
    stderr: expect.stringMatching(/the store is empty, and this token counts \d+ slots.*--heal/),
  });
  // Without node 2 it cannot finish. A restart without the option goes on.
  await fleet.stop(2);
  healing = spawn(process.execPath, run('--heal'), { ...options, stdio: 'ignore' });
  await expect.poll(async () => (await readiness(3)).troubles, { timeout: 60_000 }).toContain('healing');
  expect(await (await fetch(member.metrics ?? '')).text()).toContain(
    'holdfast_repair_done_ratio{step="records"} 0',
  );
  await end(healing, 'SIGTERM');
  healing = spawn(process.execPath, run(), { ...options, stdio: 'ignore' });
  await fleet.start(2);
  const url = fleet.entry.fleets[0]?.nodes[2]?.url ?? expect.fail('a third node');
  const ready = async () => (await fleet.fetch(`${url}/ready`, {}).catch(() => undefined))?.status;
  await expect.poll(ready, { timeout: 60_000, interval: 250 }).toBe(200);
  expect(existsSync(join(data, 'healing'))).toBe(false);
  // The node's share came back with the record, so the key opens while another node is down.
  await fleet.stop(2);
  const opened = await (await fleet.device('ada', 1)).recover(PASSCODE, RIGHT);
  expect(opened.kind === 'opened' && opened.opened.secret).toEqual(key);
});
