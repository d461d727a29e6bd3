/** Tests what the CLI's commands say and refuse, against nodes in memory. */
import '../../client/backup-account/world.ts';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { deleteKey } from '../../../src/backup/device/account/delete.ts';
import { readableEvents } from '../../../src/backup/device/account/events.ts';
import { adoptKey, exportAllKeys, exportKey, keepKey } from '../../../src/backup/device/account/key.ts';
import { makeRecoveryCode } from '../../../src/backup/device/account/methods.ts';
import { setPasscode } from '../../../src/backup/device/account/passcode.ts';
import { rotateKey } from '../../../src/backup/device/account/rotate.ts';
import type { Session } from '../../../src/backup/device/account/session.ts';
import { dismissAlerts, readStatus } from '../../../src/backup/device/account/status.ts';
import { backUp } from '../../../src/backup/device/backups/backup.ts';
import { checkKey } from '../../../src/backup/device/backups/key-check.ts';
import { describeEvent } from '../../../src/backup/device/format-events.ts';
import { HoldfastError } from '../../../src/client/index.ts';
import { toHex } from '../../../src/protocol/base/bytes.ts';
import { World, withLongTimeouts } from '../../client/backup-account/world.ts';
import { answering, NEW_PIN, PIN, rotation, setUp, Terminal, typing, yes } from './terminal.ts';

withLongTimeouts();

const withPin = answering({ passcode: PIN });

test.each([
  ['an outage', PIN, 'no-quorum'],
  ['a wrong passcode', '640275', 'wrong-passcode'],
])('after %s has stopped a rotation, no backup is made until one succeeds', async (cause, typed, code) => {
  const { laptop } = await setUp();
  laptop.phone.cannotReach = () => cause === 'an outage';
  expect((await laptop.try((session) => rotateKey(session, rotation(typed, NEW_PIN)))).error?.code).toBe(
    code,
  );
  expect((await laptop.run(checkKey)).refusal?.message).toMatch(/Run: holdfast rotate$/);
  laptop.phone.cannotReach = () => false;
  expect((await laptop.run(readStatus)).alerts[0]).toMatchObject({
    isUrgent: true,
    command: 'holdfast rotate',
  });
  await laptop.run((session) => rotateKey(session, rotation(PIN, NEW_PIN)));
  expect(await laptop.run(checkKey)).toMatchObject({ key: {}, risks: [] });
});

test('backups continue after a rotation is refused because the new passcode is weak', async () => {
  const { laptop } = await setUp();
  expect((await laptop.try((session) => rotateKey(session, rotation(PIN, '123456')))).error?.code).toBe(
    'weak-passcode',
  );
  expect(await laptop.run(checkKey)).toMatchObject({ key: {}, risks: [] });
});

test("the right passcode on a new device cancels a stranger's reset, and says so", async () => {
  const { world, other } = await setUp();
  await other.startOver();
  const next = new Terminal(world);
  await next.run((session) => exportKey(session, withPin));
  expect([next.lines, await other.announced()]).toEqual([[expect.stringMatching(/reset.*cancelled/)], []]);
});

test('a backup reports a method that another device has added, until the person dismisses that', async () => {
  const { laptop, other, key } = await setUp();
  await other.addRecoveryCode(key);
  for (const _ of ['today', 'tomorrow'])
    expect((await laptop.run(checkKey)).risks).toEqual([
      expect.stringMatching(/added a recovery code.*status --dismiss/),
    ]);
  await laptop.run(async (session) => dismissAlerts(session, (await readStatus(session)).alerts));
  expect((await laptop.run(checkKey)).risks).toEqual([]);
});

test('a backup of an unchanged account takes one request', async () => {
  const { laptop } = await setUp();
  await laptop.run(checkKey);
  const before = laptop.phone.requests;
  await laptop.run(checkKey);
  expect(laptop.phone.requests - before).toBe(1);
});

test('with a locked passcode, a backup is made only while something may open it, and the warning names that', async () => {
  const { world, laptop, other, key } = await setUp();
  for (let guess = 0; guess < 10; guess += 1) await other.recover(NEW_PIN);
  world.fleet.memory.advance(130_000);
  const advice = async () => {
    const { key, risks } = await laptop.run(checkKey);
    return key && risks.find((risk) => risk.includes('no longer opens'));
  };
  expect((await laptop.run(checkKey)).refusal?.code).toBe('locked');
  await other.setSecret(key, 'seed', Uint8Array.of(1));
  expect(await advice()).toBeDefined();
  await other.addContact(key, 'Bob', { show: () => undefined });
  expect(await advice()).toContain('holdfast contact recover');
  await other.addRecoveryCode(key);
  expect(await advice()).toContain('holdfast passcode change --recovery-code');
});

test('an unlock without guesses left fails at once, says that nodes are missing, and names the other recovery methods', async () => {
  const { world, laptop, other } = await setUp();
  world.fleet.cause({ event: 'outage', node: 0 });
  for (let guess = 0; guess < 10; guess += 1) await other.recover(NEW_PIN);
  world.fleet.memory.advance(130_000);
  const truth = expect.stringMatching(
    /^all guesses are used, and 1 of 3 nodes is missing.*--recovery-code.*--passkey/,
  );
  const { error } = await laptop.try((session) => adoptKey(session, withPin));
  expect(error).toMatchObject({ code: 'rate-limited', message: truth });
  expect(laptop.lines[0]).toEqual(truth);
}, 60_000);

test('a recovery code is replaced only after a confirmation, which is asked for before the passcode', async () => {
  const { laptop } = await setUp();
  const codes: string[] = [];
  const generate = (confirm: () => Promise<void>, how = withPin) =>
    laptop.run((session) => makeRecoveryCode(session, how, (code) => codes.push(code), confirm));
  await generate(() => expect.fail('nothing is lost'));
  const unasked = { ...withPin, ask: () => expect.fail('it asks for the passcode') };
  await expect(generate(() => Promise.reject(new Error('no')), unasked)).rejects.toThrow('no');
  expect(codes).toHaveLength(1);
});

test('a device that has never had the key also remembers a rotation that an outage has stopped', async () => {
  const { world } = await setUp();
  const next = new Terminal(world);
  next.phone.cannotReach = () => true;
  await next.try((session) => rotateKey(session, rotation(PIN, NEW_PIN)));
  next.phone.cannotReach = () => false;
  expect((await next.run(readStatus)).alerts[0]).toMatchObject({
    isUrgent: true,
    command: 'holdfast rotate',
  });
  await next.run((session) => rotateKey(session, rotation(PIN, NEW_PIN)));
  expect(await next.run(checkKey)).toMatchObject({ key: {}, risks: [] });
});

test.each(['has the key', 'has no key'])(
  'a backup that fails on a device that %s reports a reset',
  async (has) => {
    const { world, laptop, other } = await setUp();
    await other.startOver();
    const device = has === 'has the key' ? laptop : new Terminal(world);
    const [folder, target] = [join(device.home.path, 'documents'), join(device.home.path, 'usb')];
    mkdirSync(folder);
    const bytes = () => {
      throw new HoldfastError('disk-full', 'no space left');
    };
    const { error } = await device.try((session) =>
      backUp(session, folder, target, typing(PIN), { log: session.log, bytes }),
    );
    expect(error).toBeDefined();
    expect(device.lines).toContainEqual(expect.stringMatching(/AT RISK.*reset.*holdfast cancel/));
  },
);

test('a device that keeps the key still prints it after a deletion', async () => {
  const { laptop, key } = await setUp();
  await laptop.run((session) => keepKey(session, withPin));
  await laptop.run((session) => deleteKey(session, [withPin]));
  const kept = { ...withPin, mayUseKept: true };
  const printed = await laptop.run(async (session) => [
    await exportKey(session, kept),
    ...(await exportAllKeys(session, kept)),
  ]);
  expect(printed.map((secret) => toHex(secret.reveal()))).toEqual([key, key]);
});

test('a device that prints its saved key warns if the account has replaced that key', async () => {
  const { laptop, other, key } = await setUp();
  await laptop.run((session) => keepKey(session, withPin));
  await other.rotate(key, NEW_PIN);
  await laptop.run((session) => exportKey(session, { ...withPin, mayUseKept: true }));
  expect(laptop.lines).toContainEqual(expect.stringContaining('was replaced on another device'));
});

test('whoever repeats an interrupted setup with another passcode learns which one is active', async () => {
  const set = (passcode: string) => (session: Session) =>
    setPasscode(session, typing(passcode), { confirm: yes });
  for (let at = 0; ; at += 1) {
    const world = new World();
    const laptop = new Terminal(world);
    if ('value' in (await laptop.try(set(PIN), { kind: 'kill', at }))) return;
    const { error } = await laptop.try(set(NEW_PIN));
    if ((await (await world.stranger()).recover(NEW_PIN)).kind !== 'opened')
      expect([...laptop.lines, error?.message].join(), `killed at ${at}`).toMatch(
        /the passcode that you chose then is active|this account has a passcode/,
      );
  }
});

test('the history tells a rotation from a change of the passcode', async () => {
  const { world, laptop, other, key } = await setUp();
  const steps = [
    () => other.store('violet tram 5810', key),
    () => other.rotate(key, NEW_PIN),
    async () => other.store('amber kiosk 2046', ((await other.recover(NEW_PIN)) as { key: string }).key),
  ];
  for (const step of steps) {
    world.fleet.memory.advance(60_000);
    await step();
  }
  const lines = readableEvents((await laptop.run(readStatus)).history).map(describeEvent);
  expect(lines.filter((line) => !line.includes('opened'))).toEqual([
    'A new passcode was set.',
    'The backup key was replaced, with a new passcode.',
    'A new passcode was set.',
    'The backup key was stored in the vault.',
  ]);
});
