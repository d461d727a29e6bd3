/**
 * The Python client with a running fleet. It learns the fleet's keys over the air, and our SDK opens what it
 * deposits, and the other way round.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { toHex } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { QUICK, TestFleet } from '../e2e/fleet.ts';
import { PYTHON } from '../python.ts';

const MAIN = join(import.meta.dirname, 'client/main.py');

const state = mkdtempSync(join(tmpdir(), 'holdfast-python-'));
let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
});
afterAll(async () => {
  await fleet?.down();
  rmSync(state, { recursive: true });
});

/** @param device a device with a memory of its own */
async function python(
  device: string,
  user: string,
  ...command: readonly string[]
): Promise<Record<string, unknown>> {
  const profile = join(fleet.folder, 'profile.json');
  const { stdout } = await promisify(execFile)(PYTHON, [
    '-B',
    MAIN,
    profile,
    join(state, `${device}.json`),
    user,
    ...command,
  ]);
  return JSON.parse(stdout) as Record<string, unknown>;
}

it('Python and our SDK recover what Python deposits, a wrong passcode is counted, and a right one is confirmed', async () => {
  const key = systemRandom(32);
  expect(await python('phone', 'alice', 'register', toHex(key), '271828')).toEqual({
    kind: 'deposited',
    generation: 1,
  });
  expect(await python('laptop', 'alice', 'recover', '314159')).toEqual({
    kind: 'wrong',
    guessesLeft: 9,
    liars: [],
  });
  expect(await python('laptop', 'alice', 'recover', '161803')).toEqual({
    kind: 'wrong',
    guessesLeft: 8,
    liars: [],
  });
  const opened = { kind: 'opened', secret: toHex(key), liars: [], confirmed: true };
  expect(await python('laptop', 'alice', 'recover', '\uff12\uff17\uff11\uff18\uff12\uff18 ')).toEqual(opened);
  expect(await python('laptop', 'alice', 'recover', '314159')).toEqual({
    kind: 'wrong',
    guessesLeft: 9,
    liars: [],
  });
  const ours = await (await fleet.device('alice')).recover(PASSCODE, normalisePasscode('271828'));
  expect(ours.kind === 'opened' && ours.opened.secret).toEqual(key);
});

it('Python recovers what our SDK deposits, with a node down', async () => {
  const key = systemRandom(32);
  const device = await fleet.device('bob');
  expect(await device.deposit(PASSCODE, new Secret(key), normalisePasscode('271828'), QUICK)).toMatchObject({
    kind: 'deposited',
  });
  await fleet.stop(2);
  try {
    expect(await python('bob', 'bob', 'recover', '271828')).toMatchObject({
      kind: 'opened',
      secret: toHex(key),
      confirmed: true,
    });
  } finally {
    await fleet.start(2);
  }
});

it('in Python, the owner cancels a change that a stranger announced, and removes the account', async () => {
  const [key, other] = [toHex(systemRandom(32)), toHex(systemRandom(32))];
  expect(await python('carol', 'carol', 'register', key, '271828')).toMatchObject({ kind: 'deposited' });
  expect(await python('thief', 'carol', 'announce', other, '314159')).toEqual({
    kind: 'refused',
    codes: ['cooling-off'],
  });
  expect(await python('carol', 'carol', 'cancel', key)).toEqual({ kind: 'cancelled', stands: [true] });
  const { events } = await (await fleet.device('carol')).events(PASSCODE);
  expect(events.map(({ kind }) => kind)).toContain('cancelled');
  expect(await python('carol', 'carol', 'remove', key)).toEqual({ kind: 'deposited', generation: 2 });
  expect(await python('carol', 'carol', 'recover', '271828')).toEqual({ kind: 'nothing' });
});

it('the Python client uses no keys of a fleet that other roots vouch for', async () => {
  const profile = JSON.parse(readFileSync(join(fleet.folder, 'profile.json'), 'utf8')) as {
    rootFile: string;
  };
  const text = readFileSync(profile.rootFile, 'utf8');
  writeFileSync(profile.rootFile, text.replace(/"sig":"../, '"sig":"00'));
  try {
    expect(await python('dave', 'dave', 'recover', '271828')).toMatchObject({
      kind: 'error',
      code: 'untrusted-bundle',
    });
  } finally {
    writeFileSync(profile.rootFile, text);
  }
});
