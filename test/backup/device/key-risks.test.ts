/**
 * Tests that a backup reports every risk to its key, and that no command destroys a key without asking. Uses
 * a fleet of three real processes.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { manageContacts } from '../../../src/backup/device/account/contacts.ts';
import { deleteKey } from '../../../src/backup/device/account/delete.ts';
import { exportKey } from '../../../src/backup/device/account/key.ts';
import { cancelAnnounced, makeRecoveryCode } from '../../../src/backup/device/account/methods.ts';
import { changePasscode, finishReset, setPasscode } from '../../../src/backup/device/account/passcode.ts';
import { readStatus } from '../../../src/backup/device/account/status.ts';
import type { Unlock } from '../../../src/backup/device/account/unlock.ts';
import { backUp } from '../../../src/backup/device/backups/backup.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { generateKey } from '../../../src/client/index.ts';
import { readPublishedProfile } from '../../../src/platform/files/profile.ts';
import { toHex } from '../../../src/protocol/base/bytes.ts';
import { PASSCODE, RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { Device } from '../../cli/person.ts';
import { TestFleet, waitingForAll } from '../../e2e/fleet.ts';
import { guessWrongly as guessAsThief } from '../../e2e/guess.ts';
import { newestIn } from '../newest.ts';
import { replaceKeyOn } from './replace-key.ts';
import { restoreBackup } from './restore.ts';
import { on, withVault } from './session.ts';

const BUSY_MS = 600_000;
const PIN = '271828';
const log = () => undefined;
const progress = { log, bytes: log };
const typing = (typed: string) => async () => typed;
const withPin = (pin = PIN): Unlock => ({ method: PASSCODE, ask: typing(pin) });

let fleet: TestFleet;
const path = (...parts: string[]) => join(fleet.folder, ...parts);
beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) => (name === 'accounts' ? config : waitingForAll(config)));
  mkdirSync(path('documents'));
  writeFileSync(path('documents', 'letter'), 'Dear Bob,');
}, BUSY_MS);
afterAll(() => fleet?.down());

async function device(user: string, name: string, accounts?: string): Promise<DeviceHome> {
  const home = new DeviceHome(path(`${user}-${name}`));
  await home.setUp(
    { ...(await readPublishedProfile(path('profile.json'))), ...(accounts && { accounts }) },
    user,
  );
  return home;
}

const yes = async () => undefined;
const backUpOn = async (home: DeviceHome) => {
  const target = path(`${(await home.load()).user}-usb`);
  return on(home, (session) => backUp(session, path('documents'), target, typing(PIN), progress), {
    policy: { guesses: 2 },
  });
};
const setUp = (home: DeviceHome, policy = {}) =>
  on(home, (session) => setPasscode(session, typing(PIN), { confirm: yes }), { policy });
const keyOn = (home: DeviceHome, how = withPin()) => on(home, (session) => exportKey(session, how));
const statusOn = (home: DeviceHome) => on(home, readStatus);
const guessWrongly = (home: DeviceHome) =>
  expect(keyOn(home, withPin('314159'))).rejects.toMatchObject({ code: 'wrong-passcode' });

it(
  'a backup warns of an announced deletion and of few guesses, and is refused once the only recovery method is locked',
  async () => {
    const [laptop, thief] = [await device('alice', 'laptop'), await device('alice', 'thief')];
    await backUpOn(laptop);
    await on(thief, (session) => deleteKey(session, []));
    const command = ['backup', path('documents'), '--to', path('alice-usb')];
    expect(await new Device(laptop.path).run(command)).toMatchObject({
      code: 10,
      err: expect.stringMatching(/AT RISK.*holdfast cancel/),
    });
    await on(laptop, (session) => cancelAnnounced(session, withPin(), log));
    expect((await backUpOn(laptop)).risks).toEqual([]);
    const guesser = await device('alice', 'guesser');
    await guessWrongly(guesser);
    expect((await backUpOn(laptop)).risks).toContainEqual(expect.stringContaining('only 1'));
    await guessWrongly(guesser);
    const before = readdirSync(path('alice-usb'));
    await expect(backUpOn(laptop)).rejects.toMatchObject({ code: 'locked' });
    expect(readdirSync(path('alice-usb'))).toEqual(before);
    // The device remembers the lock while it is offline.
    await laptop.save({ ...(await laptop.load()), accounts: 'http://127.0.0.1:1' });
    await expect(backUpOn(laptop)).rejects.toMatchObject({ code: 'locked' });
  },
  BUSY_MS,
);

it(
  'with a recovery code, a locked passcode is reported as a risk until it is replaced, and so is a weeks-long outage',
  async () => {
    const laptop = await device('bob', 'laptop');
    await backUpOn(laptop);
    const codes: string[] = [];
    await on(laptop, (session) => makeRecoveryCode(session, withPin(), (shown) => codes.push(shown), yes));
    for (let i = 0; i < 2; i += 1) await guessWrongly(laptop);
    expect((await backUpOn(laptop)).risks).toEqual([
      expect.stringMatching(/no longer opens.*passcode change --recovery-code/),
    ]);
    await on(laptop, (session) =>
      changePasscode(session, { method: RECOVERY_CODE, ask: typing(codes.join()) }, typing(PIN)),
    );
    expect((await backUpOn(laptop)).risks).toEqual([]);
    await laptop.save({ ...(await laptop.load()), accounts: 'http://127.0.0.1:1' });
    expect((await backUpOn(laptop)).risks).toEqual([]);
    const name = readdirSync(join(laptop.path, 'account')).find((name) => name.startsWith('holdfast.notes.'));
    const file = join(laptop.path, 'account', name!);
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(/"readAtMs":\d+/, `"readAtMs":${Date.now() - 40 * 86_400_000}`),
    );
    expect((await backUpOn(laptop)).risks).toEqual([expect.stringContaining('no fleet has confirmed')]);
  },
  BUSY_MS,
);

it(
  'a new device restores the only version although its header file is empty, and renews an access token that the nodes refuse',
  async () => {
    await backUpOn(await device('carol', 'laptop'));
    writeFileSync(join(newestIn(path('carol-usb')), 'holdfast-backup.json'), '');
    let logins = 0;
    // This service's first access token is refused like an expired one, which saves a wait of fifteen
    // minutes.
    const service = createServer(async (request, response) => {
      const asked = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: await text(request),
      };
      const { pass: accessToken } = (await (
        await fetch(`${fleet.profile.accounts}/login`, asked)
      ).json()) as {
        pass: string;
      };
      logins += 1;
      response.end(
        JSON.stringify({ pass: logins === 1 ? `${accessToken.slice(0, -10)}AAAAAAAAAA` : accessToken }),
      );
    });
    await once(service.listen(0, '127.0.0.1'), 'listening');
    const phone = await device(
      'carol',
      'phone',
      `http://127.0.0.1:${(service.address() as AddressInfo).port}`,
    );
    await restoreBackup(phone, path('carol-usb'), path('back'), withPin(), progress).finally(() =>
      service.close(),
    );
    expect([readFileSync(path('back', 'letter'), 'utf8'), logins]).toEqual(['Dear Bob,', 2]);
  },
  BUSY_MS,
);

it(
  'at a terminal, delete says what will be lost before it asks for the passcode, and a new key is confirmed first',
  async () => {
    const laptop = await device('dave', 'laptop');
    await backUpOn(laptop);
    const line = `${process.execPath} ${MAIN} delete --home ${laptop.path}`;
    const terminal = spawn('script', ['--quiet', '--return', '--command', line, '/dev/null']);
    let shown = '';
    terminal.stdout.on('data', (chunk: Buffer) => {
      const wasAsked = shown.includes('[y/N]');
      shown += chunk.toString();
      if (!wasAsked && shown.includes('[y/N]')) terminal.stdin.write('\r');
    });
    expect(await once(terminal, 'close')).not.toContain(0);
    expect(shown).toMatch(/for good.*dave-usb.*\[y\/N\]/s);
    expect(shown).not.toContain('Passcode:');
    const refuse = (loss: string) => Promise.reject(new Error(loss));
    await expect(
      on(laptop, (session) => setPasscode(session, typing(PIN), { replace: true, confirm: refuse })),
    ).rejects.toThrow(/holdfast rotate.*holdfast passcode start-over/);
    expect(await statusOn(laptop)).toMatchObject({ registered: true, generation: 1 });
  },
  BUSY_MS,
);

it('removing a contact or reusing a name asks first, and an unknown name is reported', async () => {
  const laptop = await device('erin', 'laptop');
  await backUpOn(laptop);
  const confirm = (loss: string) => Promise.reject(new Error(loss));
  const edit = (name: string, more = {}) =>
    on(laptop, (session) => manageContacts(session, withPin(), { name, confirm, ...more }));
  await edit('Bob', { show: log });
  await edit('Eve', { show: log, needed: 2 });
  await expect(edit('Bob', { show: log })).rejects.toThrow('of this name already');
  await expect(edit('Bob', { needed: 1 })).rejects.toThrow('1 of 1 must help, instead of 2');
  await expect(edit('Rob')).rejects.toMatchObject({ code: 'not-found' });
});

it(
  'starting over deletes nothing until the person finishes it',
  async () => {
    const [lost, laptop] = [await device('zoe', 'lost'), await device('zoe', 'laptop')];
    const recipient = await setUp(lost, { coolingOffSeconds: 1 });
    const run = (...more: string[]) => new Device(laptop.path).run(['passcode', 'start-over', ...more]);
    expect((await run('--finish')).err).toContain('nothing to finish');
    expect((await run()).out).toContain('the owner can cancel it until');
    await setTimeout(2000);
    expect(await statusOn(laptop)).toMatchObject({
      registered: true,
      screen: 'reset-ready',
      alerts: [{ isOwn: true, isUrgent: true, command: 'holdfast passcode start-over --finish' }],
    });
    expect((await new Device(lost.path).run(['status'])).out).toMatch(
      /^URGENT: A reset or a deletion of your account was requested on .* Run: holdfast cancel\nNote: /,
    );

    const finish = (confirm: () => Promise<void>) =>
      on(laptop, (session) => finishReset(session, typing('592716'), { confirm }));
    await expect(finish(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
    expect(await statusOn(lost)).toMatchObject({ screen: 'on' });
    expect(await finish(yes)).not.toBe(recipient);
    await keyOn(laptop, withPin('592716'));
  },
  BUSY_MS,
);

it(
  'the handle file finishes a reset on another device, with a key that the person has',
  async () => {
    const [laptop, next] = [await device('yan', 'laptop'), await device('yan', 'next')];
    await setUp(await device('yan', 'lost'), { coolingOffSeconds: 1 });
    const command = ['passcode', 'start-over', '--handle-file', path('yan-handle')];
    await new Device(laptop.path).json(command);
    expect(statSync(path('yan-handle')).mode & 0o077).toBe(0);
    await setTimeout(2000);
    const key = generateKey();
    await new Device(next.path).json([...command, '--finish', '--yes'], { key, passcode: '592716' });
    expect(toHex((await keyOn(laptop, withPin('592716'))).reveal())).toBe(key);
  },
  BUSY_MS,
);

it(
  'without a terminal, a command that destroys something does nothing unless it has --yes',
  async () => {
    const home = await device('una', 'laptop');
    const laptop = new Device(home.path);
    await setUp(home);
    const passcode = { passcode: PIN };
    await laptop.json(['recovery-code', 'generate'], passcode);
    await laptop.json(['contact', 'add', 'Bob'], passcode);
    await laptop.json(['key', '--keep'], passcode);
    const before = (await statusOn(home)).methods;
    for (const [command, secrets] of [
      ['delete', passcode],
      ['delete --announce', {}],
      ['rotate', { ...passcode, 'new-passcode': '592716' }],
      ['recovery-code generate', passcode],
      ['contact add Bob', passcode],
      ['contact remove Bob', passcode],
      ['key --forget', {}],
      ['move --end-superseded', passcode],
    ] as const)
      expect(await laptop.run(command.split(' '), secrets), command).toMatchObject({
        code: 1,
        err: expect.stringContaining('pass --yes'),
      });
    expect(await statusOn(home)).toMatchObject({ methods: before, waiting: [], alerts: [] });
    expect(await laptop.json(['delete', '--announce', '--yes'])).not.toContainEqual(
      expect.objectContaining({ done: true }),
    );
  },
  BUSY_MS,
);

it(
  'a device with a replaced key only announces its deletion',
  async () => {
    const [tablet, laptop] = [await device('xia', 'tablet'), await device('xia', 'laptop')];
    await setUp(tablet);
    await on(tablet, (session) => makeRecoveryCode(session, withPin(), log, yes));
    await on(laptop, (session) => changePasscode(session, withPin(), typing(PIN)));
    await replaceKeyOn(laptop.path, '592716', PIN);
    const areDone = async () =>
      (await new Device(tablet.path).json<{ done: boolean }[]>(['delete', '--announce', '--yes'])).map(
        ({ done }) => done,
      );
    expect(await areDone()).toEqual([false, false]);
    await keyOn(laptop, withPin('592716'));
  },
  BUSY_MS,
);

it(
  'status warns of wrong passcodes only on the other devices, with the time',
  async () => {
    const [laptop, other] = [await device('wes', 'laptop'), await device('wes', 'other')];
    await setUp(laptop);
    const guessesOn = async (home: DeviceHome) =>
      (await statusOn(home)).alerts.filter(({ kind }) => kind === 'wrong-guesses');
    await guessWrongly(other);
    expect(await guessesOn(other)).toEqual([]);
    expect(await guessesOn(laptop)).toMatchObject([{ count: 1, lastGuessAtMs: expect.any(Number) }]);
    await keyOn(laptop, withPin());
    await guessWrongly(laptop);
    expect(await guessesOn(other)).toMatchObject([{ count: 1 }]);
  },
  BUSY_MS,
);

it(
  'a passcode that nobody knows is never asked for, and its lock is not reported as a risk',
  async () => {
    const home = await device('vic', 'laptop');
    const key = generateKey();
    const code = await withVault(home, async (vault) => {
      await vault.store(generateKey(), key, { isStandIn: true });
      return vault.addRecoveryCode(key);
    });
    const laptop = new Device(home.path);
    expect((await laptop.run(['key'], { passcode: PIN })).err).toContain('--recovery-code-fd');
    const instead = [{ method: RECOVERY_CODE, ask: typing(code) }];
    const ask = () => expect.fail('it asks for the passcode');
    expect(toHex((await keyOn(home, { method: PASSCODE, ask, instead })).reveal())).toBe(key);
    expect(await laptop.json(['status'])).toMatchObject({ standIn: true, guessesUsed: 0 });

    await laptop.json(['key', '--adopt'], { 'recovery-code': code });
    await guessAsThief(await fleet.device('vic'), 10);
    expect((await backUpOn(home)).risks).toEqual([]);
    const { out } = await laptop.run(['status']);
    expect(out).toContain('no passcode to remember');
    expect(out).not.toMatch(/URGENT|LOCKED|guesses (left|used)|wrong passcode/);
    await laptop.json(['passcode', 'change'], { 'recovery-code': code, 'new-passcode': PIN });
    expect((await laptop.run(['key'], { passcode: code })).err).toMatch(/again with --recovery-code$/m);
  },
  BUSY_MS,
);
