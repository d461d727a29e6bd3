/**
 * People move from a fleet that is being retired to a new one. Each of the two fleets has three real
 * processes.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { exportKey } from '../../../src/backup/device/account/key.ts';
import { formatKey64, readBackupKey } from '../../../src/backup/device/account/key64.ts';
import { makeRecoveryCode } from '../../../src/backup/device/account/methods.ts';
import { moveKey, moveWithKey } from '../../../src/backup/device/account/move.ts';
import { setPasscode } from '../../../src/backup/device/account/passcode.ts';
import { readStatus } from '../../../src/backup/device/account/status.ts';
import { backUp } from '../../../src/backup/device/backups/backup.ts';
import { updateHeaders } from '../../../src/backup/device/backups/update-headers.ts';
import type { DeviceHome } from '../../../src/backup/device/home.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import type { ShareCounts } from '../../../src/node/core/member/ports.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { ownerOf } from '../../../src/protocol/device/open-secret.ts';
import { PASSCODE, RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { holdfastJson } from '../../cli/holdfast.ts';
import { Device } from '../../cli/person.ts';
import { SoftwareAuthenticator } from '../../client/authenticator.ts';
import type { TestFleet } from '../../e2e/fleet.ts';
import { newestIn } from '../newest.ts';
import { replaceKeyOn } from './replace-key.ts';
import { restoreBackup } from './restore.ts';
import { logged, on, withVault } from './session.ts';
import { TwoFleets } from './two-fleets.ts';

const BUSY_MS = 400_000;
const PIN = '271828';
const VICTIM = join(import.meta.dirname, 'victim.ts');

let fleets: TwoFleets;
beforeAll(async () => {
  fleets = await TwoFleets.up();
  mkdirSync(fleets.path('documents'));
  writeFileSync(fleets.path('documents', 'letter.txt'), 'Dear Bob,');
}, BUSY_MS);
afterAll(() => fleets?.down());

const typing = (text: string) => async () => text;
const progress = { log: (line: string) => logged.push(line), bytes: () => undefined };
const backup = (user: string) => fleets.path(`${user}-backup`);
const backUpAt = (home: DeviceHome, user: string) =>
  on(home, (session) => backUp(session, fleets.path('documents'), backup(user), typing(PIN), progress));

/**
 * Sets up a user whose backup key is in the old fleet, and whose device has just learned of the new fleet.
 */
async function person(user: string): Promise<DeviceHome> {
  await backUpAt(await fleets.home(user, 'laptop', fleets.profiles.before), user);
  return fleets.home(user, 'laptop', fleets.profiles.both);
}
const yes = async () => undefined;
const withPin = { method: PASSCODE, ask: typing(PIN) };
const moveBy = (home: DeviceHome, ...unlocks: (typeof withPin)[]) =>
  on(home, (session) => moveKey(session, unlocks));
const move = (home: DeviceHome, code?: string) =>
  moveBy(home, withPin, ...(code === undefined ? [] : [{ method: RECOVERY_CODE, ask: typing(code) }]));

async function addRecoveryCode(home: DeviceHome): Promise<string> {
  const shown: string[] = [];
  await on(home, (session) => makeRecoveryCode(session, withPin, (code) => shown.push(code), yes));
  return shown[0]!;
}

const relyingParty = { id: 'vault.example', name: 'Vault' };
/** Adds a passkey to a person's account. @returns the backup key */
const addPasskey = (home: DeviceHome, name: string, authenticators: SoftwareAuthenticator) =>
  withVault(home, async (vault) => {
    const client = clientOf(vault);
    const got = await client.recover(PASSCODE, normalisePasscode(PIN));
    if (got.kind !== 'opened') return expect.fail(got.kind);
    const passkey = { name, relyingParty, user: { name: 'iris', displayName: 'Iris' }, authenticators };
    expect(await client.addPasskey(new Secret(got.opened.secret), passkey)).toMatchObject({
      kind: 'deposited',
    });
    return got.opened.secret;
  });

const nothingAsked = () => Promise.reject(new Error('there was nothing to ask for'));

const neither = [PASSCODE, RECOVERY_CODE].map((method) => ({ method, ask: nothingAsked }));

let restored = 0;
async function restores(home: DeviceHome, user: string, code?: string): Promise<string> {
  restored += 1;
  const to = fleets.path(`restored-${restored}`);
  const unlock =
    code === undefined
      ? { method: PASSCODE, ask: typing(PIN) }
      : { method: RECOVERY_CODE, ask: typing(code) };
  await restoreBackup(home, backup(user), to, unlock, progress);
  return readFileSync(join(to, 'letter.txt'), 'utf8');
}
/** Restores on a device that has only the backup and this profile. */
const restoresElsewhere = async (user: string, profile: string, code?: string) =>
  restores(await fleets.home(user, `new-${restored}`, profile), user, code);

const fleetNamedBy = (user: string) =>
  (
    JSON.parse(readFileSync(join(newestIn(backup(user)), 'holdfast-backup.json'), 'utf8')) as {
      fleet: string;
    }
  ).fleet;
const sharesOf = async ({ folder }: TestFleet) =>
  (await holdfastJson('operator', 'shares', '--dir', folder)) as ShareCounts;
const idOf = ({ entry }: TestFleet) => entry.fleets[0]!.fleet.id;

describe(
  'when a fleet is being retired,',
  () => {
    it('its users are told what to do, and after `holdfast move` their old backups can be restored everywhere', async () => {
      const home = await person('alice');
      const device = new Device(home.path);
      expect((await device.run(['status'])).err).toMatch(
        /warning: this fleet is being retired as of 20\d\d-.*holdfast move/,
      );
      const [old, newer] = [await sharesOf(fleets.old), await sharesOf(fleets.new)];
      expect(await device.json(['move'], { passcode: PIN })).toEqual({
        moves: [{ method: 'passcode', from: idOf(fleets.old), to: idOf(fleets.new), done: true }],
        backups: [],
      });
      // The CLI waits for most nodes, and the others follow.
      await expect
        .poll(() => sharesOf(fleets.old))
        .toMatchObject({ slots: [0, 0, 0, old.slots[3]! - 1], moved: old.moved + 1 });
      await expect.poll(() => sharesOf(fleets.new)).toMatchObject({ slots: [0, 0, 0, newer.slots[3]! + 1] });
      expect(await restores(home, 'alice')).toBe('Dear Bob,');
      expect(await restoresElsewhere('alice', fleets.profiles.both)).toBe('Dear Bob,');
      expect(await restoresElsewhere('alice', fleets.profiles.after)).toBe('Dear Bob,');
      expect((await device.run(['status'])).err).not.toContain('retired');
    });

    it('the person is reminded while old backups still name the old fleet, and a second move asks for nothing', async () => {
      const home = await person('bob');
      await move(home);
      expect(fleetNamedBy('bob')).toBe(idOf(fleets.old));
      expect(await moveBy(home, ...neither)).toEqual([]);
      expect(await on(home, (session) => updateHeaders(session, [backup('bob')]))).toEqual([
        { target: backup('bob'), done: true },
      ]);
      expect(fleetNamedBy('bob')).toBe(idOf(fleets.new));
      expect(await on(home, (session) => updateHeaders(session, [backup('alice')]))).toEqual([
        { target: backup('alice'), done: false },
      ]);
      const carol = await person('carol');
      await move(carol);
      await backUpAt(carol, 'carol');
      expect(fleetNamedBy('carol')).toBe(idOf(fleets.new));
      expect(await restores(carol, 'carol')).toBe('Dear Bob,');
    });

    it('a move also transfers a recovery code that the person does not have at hand', async () => {
      const before = await fleets.home('dora', 'laptop', fleets.profiles.before);
      await backUpAt(before, 'dora');
      const code = await addRecoveryCode(before);
      const home = await fleets.home('dora', 'laptop', fleets.profiles.both);
      const at = { from: idOf(fleets.old), to: idOf(fleets.new) };
      expect(await move(home)).toEqual([
        { method: 'passcode', ...at, done: true },
        { method: 'recovery-code', ...at, done: true },
      ]);
      expect(await restoresElsewhere('dora', fleets.profiles.both, code)).toBe('Dear Bob,');
      expect(await move(home, code)).toEqual([]);
      expect(await restoresElsewhere('dora', fleets.profiles.after, code)).toBe('Dear Bob,');
    });

    it('a move transfers a passkey without prompting for it, and the CLI lists and removes it', async () => {
      const before = await fleets.home('iris', 'laptop', fleets.profiles.before);
      await backUpAt(before, 'iris');
      const authenticators = new SoftwareAuthenticator('https://vault.example');
      authenticators.idBytes = 1023;
      const secret = await addPasskey(before, 'blue key', authenticators);
      const home = await fleets.home('iris', 'laptop', fleets.profiles.both);
      const at = { from: idOf(fleets.old), to: idOf(fleets.new), done: true };
      expect(await move(home)).toEqual([
        { method: 'passcode', ...at },
        { method: 'passkey', ...at },
      ]);
      const opened = await withVault(home, (vault) => clientOf(vault).recoverByPasskey({ authenticators }));
      expect(opened).toMatchObject({ kind: 'opened', opened: { secret } });
      expect(await withVault(home, (vault) => clientOf(vault).passkeys(), idOf(fleets.old))).toEqual([]);
      const device = new Device(home.path);
      expect(await device.json(['passkey', 'list'])).toEqual([
        { name: 'blue key', relyingParty: 'vault.example', origins: ['https://vault.example'] },
      ]);
      expect(await device.json(['status'])).toMatchObject({ passkeys: ['blue key'] });
      expect(await device.json(['passkey', 'remove', 'blue key', '--yes'])).toEqual({ removed: 'blue key' });
      expect(await device.json(['passkey', 'list'])).toEqual([]);
      // Another device, whose owner key is not the account's: the passcode removes the passkey at once.
      await addPasskey(home, 'red key', authenticators);
      const stranger = new Device((await fleets.home('iris', 'stranger', fleets.profiles.both)).path);
      await stranger.json(['key', '--claim']);
      expect(await stranger.json(['passkey', 'remove', 'red key', '--yes'], { passcode: PIN })).toEqual({
        removed: 'red key',
      });
    });

    it('a passkey alone in the old fleet is reported, and moves with the passcode of the new fleet', async () => {
      const before = await fleets.home('kate', 'laptop', fleets.profiles.before);
      await backUpAt(before, 'kate');
      const key = new Secret(
        await addPasskey(before, 'blue key', new SoftwareAuthenticator('https://vault.example')),
      );
      await withVault(before, (vault) => clientOf(vault).remove(PASSCODE, { owner: ownerOf(key) }));
      const home = await fleets.home('kate', 'laptop', fleets.profiles.both);
      await withVault(home, (vault) => vault.store(PIN, key.reveal()), idOf(fleets.new));
      expect(await moveBy(home, neither[1]!)).toMatchObject([{ method: 'passkey', done: false }]);
      expect(await move(home)).toMatchObject([{ method: 'passkey', done: true }]);
    });

    it('the holder of the backup key moves every recovery method without the passcode, and passcode and code stay the same', async () => {
      const before = await fleets.home('grace', 'laptop', fleets.profiles.before);
      await backUpAt(before, 'grace');
      const code = await addRecoveryCode(before);
      const digits = formatKey64(await on(before, (session) => exportKey(session, withPin)));
      const home = await fleets.home('grace', 'laptop', fleets.profiles.both);
      const wrong = new Secret(systemRandom(32));
      await expect(on(home, (session) => moveWithKey(session, wrong))).rejects.toMatchObject({
        code: 'not-allowed',
      });
      const at = { from: idOf(fleets.old), to: idOf(fleets.new), done: true };
      const device = new Device(home.path);
      expect(await device.json(['move', '--with-key'], { key: digits.reveal() })).toMatchObject({
        moves: [
          { method: 'passcode', ...at },
          { method: 'recovery-code', ...at },
        ],
      });
      expect((await sharesOf(fleets.old)).moved).toBeGreaterThanOrEqual(2);
      expect(await on(home, (session) => moveWithKey(session, readBackupKey(digits.reveal())))).toEqual([]);
      expect(await restoresElsewhere('grace', fleets.profiles.after)).toBe('Dear Bob,');
      expect(await restoresElsewhere('grace', fleets.profiles.after, code)).toBe('Dear Bob,');
    });

    it('a device that keeps the key moves by itself at the next backup, and wrong passcodes still count there', async () => {
      const before = await fleets.home('heidi', 'laptop', fleets.profiles.before);
      await backUpAt(before, 'heidi');
      const device = new Device(before.path);
      await device.json(['key', '--keep'], { passcode: PIN });
      const home = await fleets.home('heidi', 'laptop', fleets.profiles.both);
      await on(home, (session) =>
        backUp(session, fleets.path('documents'), backup('heidi'), nothingAsked, progress),
      );
      expect(logged).toContain('your backup key was moved to the newer fleet, under the same passcode');
      expect(await on(home, readStatus)).toMatchObject({ registered: true, guessesLeft: 10 });
      await expect(moveBy(home, ...neither)).resolves.toEqual([]);
      expect(await restoresElsewhere('heidi', fleets.profiles.after)).toBe('Dear Bob,');
      expect(await device.json(['key', '--forget', '--yes'])).toEqual({ kept: false });
      expect(await on(home, ({ account }) => account.keysForRestore())).toEqual([]);
    });

    it.each(['by itself', 'with the passcode'])(
      'a key moves %s while a recovery code and a passkey of an earlier key stay, and the person is told',
      async (how) => {
        const user = `lena-${how.length}`;
        const before = await fleets.home(user, 'laptop', fleets.profiles.before);
        await backUpAt(before, user);
        const code = await addRecoveryCode(before);
        await addPasskey(before, 'blue key', new SoftwareAuthenticator('https://vault.example'));
        await replaceKeyOn(before.path, PIN);
        const device = new Device(before.path);
        if (how === 'by itself') await device.json(['key', '--keep'], { passcode: PIN });
        const home = await fleets.home(user, 'laptop', fleets.profiles.both);
        const reported =
          how === 'by itself'
            ? (await device.run(['backup', fleets.path('documents'), '--to', fleets.path(`${user}-later`)]))
                .err
            : (await device.run(['move'], { passcode: PIN })).out;
        expect(reported).toMatch(
          how === 'by itself'
            ? /was moved.*An earlier key still has a part of your account/s
            : /Moved.*\n.*Your earlier recovery code was not moved.*recovery-code generate\n.*Your earlier passkey was not moved/,
        );
        // Nobody gets twenty guesses at the passcode, and the earlier backup still opens.
        expect(await withVault(home, (vault) => clientOf(vault).holds(PASSCODE), idOf(fleets.old))).toBe(
          'nothing',
        );
        expect(await restoresElsewhere(user, fleets.profiles.both, code)).toBe('Dear Bob,');
        const stays = { from: idOf(fleets.old), to: idOf(fleets.new), done: false, otherKey: true };
        expect(await moveBy(home, ...neither)).toEqual([
          { method: 'recovery-code', ...stays },
          { method: 'passkey', ...stays },
        ]);
        await addRecoveryCode(home);
      },
    );

    it('a device that keeps an earlier key adopts the new one, although a recovery code still opens the earlier one', async () => {
      const home = await fleets.home('nora', 'laptop', fleets.profiles.before);
      const other = new Device((await fleets.home('nora', 'desktop', fleets.profiles.before)).path);
      await on(home, (session) => setPasscode(session, typing(PIN), { confirm: yes }));
      const code = await addRecoveryCode(home);
      await other.json(['key', '--keep'], { passcode: PIN });
      const { recipient } = await replaceKeyOn(home.path, PIN);
      const change = ['passcode', 'change'];
      expect((await other.run(change, { 'new-passcode': PIN })).err).toContain('--passcode-fd');
      expect((await other.run(change, { 'recovery-code': code })).err).toContain(
        'not-allowed: you opened an earlier backup key',
      );
      expect(await other.json(change, { passcode: PIN, 'new-passcode': PIN })).toMatchObject({ recipient });
    });

    it('a wrong passcode during a move is counted, and nothing moves', async () => {
      const home = await person('eve');
      await expect(moveBy(home, { method: PASSCODE, ask: typing('314159') })).rejects.toMatchObject({
        code: 'wrong-passcode',
      });
      expect(await on(home, readStatus)).toMatchObject({ registered: true, guessesLeft: 9 });
      await move(home);
      expect(await on(home, readStatus)).toMatchObject({ registered: true, guessesLeft: 10 });
    });

    it('nobody moves to a fleet that holds another key for this account', async () => {
      const home = await person('frank');
      // This device has the owner key, so another backup key may begin there. The old one stays where it is.
      await replaceKeyOn(home.path, PIN);
      await expect(move(home)).rejects.toMatchObject({
        code: 'not-allowed',
        message: expect.stringContaining('another backup key'),
      });
      expect(await restores(home, 'frank')).toBe('Dear Bob,');
    });
  },
  BUSY_MS,
);

// test/client/rotation/move.test.ts interrupts a move after each write to a fleet, and generated.test.ts the command.
it.each([3, 6, 9])(
  'a move that is killed after its save number %i loses nothing, and the next one finishes it',
  async (step) => {
    const user = `killed-${step}`;
    const home = await person(user);
    expect(
      (await new Device(home.path).run(['move'], { passcode: PIN }, [VICTIM, `${step}`])).err,
    ).not.toContain('error');
    expect(await restoresElsewhere(user, fleets.profiles.both)).toBe('Dear Bob,');
    await move(home);
    expect(await moveBy(home, ...neither)).toEqual([]);
    expect(await restoresElsewhere(user, fleets.profiles.after)).toBe('Dear Bob,');
  },
  BUSY_MS,
);
