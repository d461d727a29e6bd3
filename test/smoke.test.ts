/** One real fleet on SoftHSM, through the commands that a person types. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Device } from './cli/person.ts';
import { TestFleet } from './e2e/fleet.ts';

const PASSCODE = { passcode: '271828' };
const [WRONG, LOCKED] = [3, 4];

let fleet: TestFleet;
let code: string;
let newDevice: Device;
const path = (...parts: string[]) => join(fleet.folder, ...parts);
const restore = (to: string, secrets: Record<string, string>) =>
  newDevice.run(['restore', path('usb'), '--to', path(to)], secrets);

async function device(name: string): Promise<Device> {
  const made = new Device(path(name), { newProcesses: true });
  await made.json(['setup', '--profile', path('profile.json'), '--user', 'alice']);
  return made;
}

beforeAll(async () => {
  fleet = await TestFleet.up(3);
  mkdirSync(path('letters'));
  writeFileSync(path('letters', 'to-bob.txt'), 'Dear Bob,');
  const lost = await device('lost');
  await lost.json(['backup', path('letters'), '--to', path('usb')], PASSCODE);
  code = (await lost.json<{ recoveryCode: string }>(['recovery-code', 'generate'], PASSCODE)).recoveryCode;
  newDevice = await device('new');
});
afterAll(() => fleet?.down());

it('a wrong passcode is counted, and the right one restores on a new device', async () => {
  expect(await restore('never', { passcode: '100000' })).toMatchObject({ code: WRONG });
  expect(await newDevice.json(['status'])).toMatchObject({ guessesLeft: 9 });
  expect(await restore('back', PASSCODE)).toMatchObject({ code: 0 });
  expect(readFileSync(path('back', 'to-bob.txt'), 'utf8')).toBe('Dear Bob,');
});

it('ten wrong passcodes lock the right one, and the recovery code still restores', async () => {
  for (let guess = 1; guess <= 10; guess += 1)
    expect(await restore('never', { passcode: `${100_000 + guess}` }), `guess ${guess}`).toMatchObject({
      code: WRONG,
    });
  await expect.poll(async () => (await restore('never', PASSCODE)).code, { interval: 1000 }).toBe(LOCKED);
  expect(existsSync(path('never', 'to-bob.txt'))).toBe(false);
  expect(await restore('by-code', { 'recovery-code': code })).toMatchObject({ code: 0 });
  expect(readFileSync(path('by-code', 'to-bob.txt'), 'utf8')).toBe('Dear Bob,');
});
