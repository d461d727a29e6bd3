/**
 * Tests users' everyday tasks through the CLI, on a fleet of three real processes.
 * @needs tools
 */

import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AccountStatus } from '../../../src/backup/device/account/status.ts';
import { Device, type Secrets } from '../../cli/person.ts';
import { TestFleet, waitingForAll } from '../../e2e/fleet.ts';
import { replaceKeyOn } from '../device/replace-key.ts';
import { newestIn } from '../newest.ts';

const BUSY_MS = 400_000;
const PIN = '271828';
const NEW_PIN = '938461';
const WRONG_PIN = '314159';

let fleet: TestFleet;
const path = (...parts: string[]) => join(fleet.folder, ...parts);

beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) => (name === 'accounts' ? config : waitingForAll(config)));
  mkdirSync(path('documents', 'letters'), { recursive: true });
  writeFileSync(path('documents', 'letters', 'to-bob.txt'), 'Dear Bob,');
}, BUSY_MS);
afterAll(() => fleet?.down());

async function device(user: string, name: string): Promise<Device> {
  const made = new Device(path(`${user}-${name}`));
  await made.json(['setup', '--profile', path('profile.json'), '--user', user]);
  return made;
}

const backup = (user: string) => ['backup', path('documents'), '--to', path(`${user}-backup`)];
let restored = 0;
/** Returns the arguments of a restore into a new folder. */
function restoreTo(user: string): string[] {
  restored += 1;
  return ['restore', path(`${user}-backup`), '--to', path(`restored-${restored}`)];
}
const letter = () => readFileSync(path(`restored-${restored}`, 'letters', 'to-bob.txt'), 'utf8');
const statusOf = (person: Device) => person.json<AccountStatus>(['status']);

describe(
  'alice, who protects her backup with a PIN,',
  () => {
    let laptop: Device;
    let phone: Device;
    let code = '';
    beforeAll(async () => {
      laptop = await device('alice', 'laptop');
      phone = await device('alice', 'phone');
    }, BUSY_MS);

    it('is told why a weak PIN is refused, and nothing is deposited', async () => {
      const { code: exit, err } = await laptop.run(backup('alice'), { passcode: '123456' });
      expect({ exit, err }).toEqual({
        exit: 1,
        err: expect.stringMatching(/^error: weak-passcode: this passcode is too easy to guess: .*common/m),
      });
      expect(await statusOf(laptop)).toMatchObject({ registered: false });
    });

    it('makes a backup, and the second time nobody asks for the PIN', async () => {
      expect(await laptop.json(backup('alice'), { passcode: PIN })).toMatchObject({
        recipient: expect.stringMatching(/^age1pq1/),
      });
      await laptop.json(backup('alice'));
    });

    it('has no key and no PIN on her device, and other users cannot read her files', () => {
      for (const name of readdirSync(laptop.home, { recursive: true }) as string[]) {
        const file = join(laptop.home, name);
        expect(statSync(file).mode & 0o077, name).toBe(0);
        if (statSync(file).isFile()) expect(readFileSync(file, 'utf8')).not.toMatch(/AGE-SECRET|271828/);
      }
    });

    it('restores on another device', async () => {
      await phone.json(restoreTo('alice'), { passcode: PIN });
      expect(letter()).toBe('Dear Bob,');
    });

    it('uses restic, borg, rclone and duplicity with her key, and reads their backups on a new device with her PIN', async () => {
      mkdirSync(path('gnupg'), { mode: 0o700 });
      const tools = `export BORG_BASE_DIR=${path('borg-state')} GNUPGHOME=${path('gnupg')}; cd ${path('documents')}
        trap 'gpgconf --kill gpg-agent' EXIT
        restic() { command restic --no-cache -q -r ${path('restic')} "$@"; }
        rclone() { command rclone -q --config '' --crypt-remote ${path('rclone')} "$@"; }
        duplicity() { command duplicity -v1 --archive-dir ${path('duplicity-state')} "$@" >&2; }`;
      const sh = (person: Device, script: string, secrets?: Secrets) =>
        person.run(['exec', '--keep', '--', 'sh', '-ec', `${tools}; ${script}`], secrets);
      const made = await sh(
        laptop,
        `restic init; restic backup .; borg init -e repokey ${path('borg')}; borg create ${path('borg')}::one .; rclone copy . holdfast:; duplicity . file://${path('duplicity')}; env; echo "$($HOLDFAST_PASSWORD_COMMAND restic)"`,
        { passcode: PIN },
      );
      expect(made).toMatchObject({ code: 0 });
      const lines = made.out.trim().split('\n');
      const password = lines.pop() as string;
      expect(password).toMatch(/^[0-9a-f]{32}$/);
      expect(lines.join()).not.toContain(password);
      // The laptop kept the key for such programs. The CLI passes their exit code on, and leaves no temporary
      // file.
      const again = await sh(laptop, 'restic check >&2; echo "$HOLDFAST_PASSWORD_COMMAND"; exit 7');
      expect(again.code).toBe(7);
      expect(existsSync(again.out.trim())).toBe(false);
      const letters = `restic dump latest /letters/to-bob.txt; borg extract --stdout ${path('borg')}::one letters/to-bob.txt`;
      const others = `rclone cat holdfast:letters/to-bob.txt; duplicity --file-to-restore letters/to-bob.txt file://${path('duplicity')} ${path('letter')}; cat ${path('letter')}`;
      rmSync(path('duplicity-state'), { recursive: true });
      const back = await sh(await device('alice', 'new'), `${letters}; ${others}`, { passcode: PIN });
      expect(back).toMatchObject({ code: 0, out: 'Dear Bob,'.repeat(4) });
    });

    it(
      'keeps her restic repository after another device switched to a new key, and gives it the new password',
      async () => {
        const [one, other] = [await device('alice-2', 'laptop'), await device('alice-2', 'desktop')];
        const restic = ['restic', '--no-cache', '-q', '-r', path('restic-2')];
        await one.json(['passcode', 'set'], { passcode: PIN });
        expect(await other.run(['exec', '--keep', '--', ...restic, 'init'], { passcode: PIN })).toMatchObject(
          { code: 0 },
        );
        await replaceKeyOn(one.home, PIN);
        expect((await other.run(['exec', '--', ...restic, 'check'])).err).toMatch(
          /^error: superseded: .*--earlier 1/m,
        );
        expect(await other.run(['exec', '--earlier', '1', '--', ...restic, 'check'])).toMatchObject({
          code: 10,
          err: expect.stringContaining('holdfast key --adopt'),
        });
        await other.json(['passcode', 'change'], { passcode: PIN, 'new-passcode': NEW_PIN });
        const { out } = await other.run(
          ['exec', '--keep', '--', 'sh', '-c', '$HOLDFAST_PASSWORD_COMMAND restic'],
          { passcode: NEW_PIN },
        );
        writeFileSync(path('new-password'), out);
        const passwd = [...restic, 'key', 'passwd', '--new-password-file', path('new-password')];
        expect(await other.run(['exec', '--earlier', '1', '--', ...passwd])).toMatchObject({ code: 0 });
        expect(await one.run(['exec', '--', ...restic, 'check'], { passcode: NEW_PIN })).toMatchObject({
          code: 0,
        });
      },
      3 * BUSY_MS,
    );

    it('is told how many guesses are left after a wrong PIN, the CLI exits with 3, and status shows it', async () => {
      const { code: exit, err } = await phone.run(restoreTo('alice'), { passcode: WRONG_PIN });
      expect({ exit, err }).toEqual({ exit: 3, err: expect.stringContaining('9 guesses are left') });
      const status = await statusOf(laptop);
      expect(status).toMatchObject({
        registered: true,
        guessesLeft: 9,
        guessesUsed: 1,
        locked: false,
        silent: [],
        waiting: [],
      });
      expect(status.history[0]).toMatchObject({ kind: 'guess', method: 'passcode', certain: true });
      const { out } = await laptop.run(['status']);
      expect(out).toContain('9 guesses left, 1 used');
      expect(out).toMatch(/^node-3 +1$.*Somebody typed a wrong passcode\./ms);
    });

    it('changes her PIN without waiting, and only the new PIN works', async () => {
      await phone.json(['passcode', 'change'], { passcode: PIN, 'new-passcode': NEW_PIN });
      expect((await phone.run(restoreTo('alice'), { passcode: PIN })).code).toBe(3);
      await laptop.json(restoreTo('alice'), { passcode: NEW_PIN });
      expect(letter()).toBe('Dear Bob,');
    });

    it('cannot overwrite her passcode by repeating the first-time setup of a passcode', async () => {
      expect((await laptop.run(['passcode', 'set'], { passcode: PIN })).err).toMatch(/^error: not-allowed/);
      expect(
        (await (await device('alice', 'tablet')).run(['passcode', 'set'], { passcode: PIN })).err,
      ).toMatch(/^error: not-allowed/);
    });

    it('prints a recovery code, checks it offline, and restores with it', async () => {
      const made = await phone.json<{ recoveryCode: string }>(['recovery-code', 'generate'], {
        passcode: NEW_PIN,
      });
      code = made.recoveryCode;
      expect(await laptop.json(['recovery-code', 'check'], { 'recovery-code': code.toLowerCase() })).toEqual({
        wellTyped: true,
      });
      const [first = '', second = ''] = code;
      const mistyped =
        first === second
          ? `${first === 'A' ? 'B' : 'A'}${code.slice(1)}`
          : `${second}${first}${code.slice(2)}`;
      const { code: exit, err } = await laptop.run(['recovery-code', 'check'], { 'recovery-code': mistyped });
      expect({ exit, err }).toEqual({ exit: 1, err: expect.stringContaining('mistyped') });
      await laptop.json(['recovery-code', 'use', ...restoreTo('alice').slice(1)], { 'recovery-code': code });
      expect(letter()).toBe('Dear Bob,');
      expect(await statusOf(phone)).toMatchObject({ recoveryCode: true });
    });

    it(
      'is not locked out by wrong recovery codes',
      async () => {
        const other = '01234-56789-ABCDE-FGHJK-MNPQR-STZFB';
        for (let i = 0; i < 11; i += 1)
          expect((await phone.run(restoreTo('alice'), { 'recovery-code': other })).code).toBe(3);
        await phone.json(restoreTo('alice'), { 'recovery-code': code });
      },
      BUSY_MS,
    );

    it('replaces the recovery code at once with the passcode', async () => {
      const made = await phone.json<{ recoveryCode: string }>(['recovery-code', 'generate', '--yes'], {
        passcode: NEW_PIN,
      });
      expect((await phone.run(restoreTo('alice'), { 'recovery-code': code })).code).toBe(3);
      code = made.recoveryCode;
      await phone.json(restoreTo('alice'), { 'recovery-code': code });
    });

    it("opens a backup for X25519 with Debian's age, and is warned", async () => {
      // The phone has changed her methods, and the laptop warns of that until she has read it.
      expect((await laptop.run(backup('alice'))).code).toBe(10);
      await laptop.json(['status', '--dismiss']);
      // Its cancel key has ended with the earlier recovery code.
      expect((await laptop.run(backup('alice'))).err).toMatch(/AT RISK.*cannot cancel.*key --adopt/);
      await laptop.json(['key', '--adopt'], { passcode: NEW_PIN });
      await laptop.json([...backup('alice'), '--x25519']);
      const { code: exit, out, err } = await phone.run(['key', '--x25519'], { passcode: NEW_PIN });
      expect({ exit, out }).toEqual({
        exit: 0,
        out: expect.stringMatching(/^(#.*\n)(AGE-SECRET-KEY-1[A-Z0-9]{58}\n){2}$/),
      });
      expect(err).toContain('warning: anyone who sees this key');
      const tar = execFileSync(
        'age',
        ['-d', '-i', '-', join(newestIn(path('alice-backup')), 'backup.tar.age')],
        {
          input: out,
          maxBuffer: 1 << 24,
        },
      );
      expect(execFileSync('tar', ['-xO', './letters/to-bob.txt'], { input: tar, encoding: 'utf8' })).toBe(
        'Dear Bob,',
      );
    });

    it('sets another PIN at once with the key itself, on a new device', async () => {
      const key = (await phone.run(['key'], { passcode: NEW_PIN })).out.trim();
      const spare = await device('alice', 'spare');
      await spare.json(['passcode', 'set'], { key, passcode: PIN });
      await phone.json(restoreTo('alice'), { passcode: PIN });
      expect(letter()).toBe('Dear Bob,');
      await spare.json(['passcode', 'set'], { key, passcode: NEW_PIN });
    });

    it('sees a change that somebody announced without her PIN, and cancels it without entering anything', async () => {
      const stranger = await device('alice', 'stranger');
      const { code: exit, err } = await stranger.run(['passcode', 'set', '--new-key'], { passcode: PIN });
      expect({ exit, err }).toEqual({ exit: 1, err: expect.stringMatching(/rotate.*passcode start-over/) });
      await expect(replaceKeyOn(stranger.home, PIN)).rejects.toMatchObject({ code: 'cooling-off' });
      expect((await laptop.run(['status'])).out).toMatch(
        /^URGENT: A replacement of your passcode was requested on .* Run: holdfast cancel$/m,
      );
      expect(await laptop.json(['cancel'])).toMatchObject([{ method: 'passcode', outcome: 'cancelled' }]);
      expect(await statusOf(laptop)).toMatchObject({ waiting: [] });
      // The stranger's device reports the cancellation, whatever he does next.
      expect((await stranger.run(['status'])).err).toContain('cancelled the change');
      expect(await laptop.json(['cancel'])).toEqual([]);
    });

    it('changes a forgotten PIN at once with the recovery code', async () => {
      await phone.json(['passcode', 'change'], { 'recovery-code': code, 'new-passcode': '640275' });
      expect((await phone.run(restoreTo('alice'), { passcode: '640275' })).code).toBe(0);
      expect((await phone.run(['status'])).err).not.toContain('waits');
    });

    it('deletes her account, and neither recovery method works after that', async () => {
      const gone = await phone.json(['delete', '--yes'], { passcode: '640275', 'recovery-code': code });
      expect(gone).toEqual([
        { method: 'passcode', done: true },
        { method: 'recovery-code', done: true },
      ]);
      for (const secrets of [{ passcode: '640275' }, { 'recovery-code': code }]) {
        expect((await phone.run(restoreTo('alice'), secrets)).err).toMatch(/^error: not-found/m);
      }
      expect(await statusOf(phone)).toMatchObject({ registered: false, recoveryCode: false });
    });

    it('can start over after deleting her account', async () => {
      await phone.json(['passcode', 'set'], { passcode: PIN });
      expect(await statusOf(phone)).toMatchObject({ registered: true, guessesLeft: 10 });
    });

    it('is told that an earlier key has kept its recovery code, until she replaces it', async () => {
      await phone.json(['recovery-code', 'generate'], { passcode: PIN });
      const warning = 'URGENT: An earlier key still has a part of your account';
      await replaceKeyOn(phone.home, NEW_PIN, PIN);
      expect((await phone.run(['status'])).out).toContain(warning);
      await phone.json(['recovery-code', 'generate', '--yes'], { passcode: NEW_PIN });
      expect((await phone.run(['status'])).out).not.toContain(warning);
    });
  },
  BUSY_MS,
);

describe(
  'when bob does not use his passcode,',
  () => {
    let keeper: Device;

    it('deleting his account waits as long as his policy says', async () => {
      const bob = await device('bob', 'laptop');
      await bob.json(['passcode', 'set', '--cooling-off', '3'], { passcode: PIN });
      const borrowed = await device('bob', 'borrowed');
      const [deletion] = await borrowed.json<{ done: boolean }[]>(['delete', '--announce', '--yes']);
      expect(deletion).toMatchObject({ method: 'passcode', done: false });
      await expect
        .poll(async () => (await statusOf(borrowed)).registered, { timeout: 30_000, interval: 1000 })
        .toBe(false);
    });

    it('a new key that an earlier release has announced waits just as long, and repeating the command then completes it', async () => {
      await (await device('bob-3', 'laptop')).json(['passcode', 'set', '--cooling-off', '3'], {
        passcode: PIN,
      });
      const spare = await device('bob-3', 'spare');
      await expect(replaceKeyOn(spare.home, '640275')).rejects.toMatchObject({ code: 'cooling-off' });
      const anew = async () =>
        (await spare.run(['passcode', 'set', '--new-key'], { passcode: '640275' })).code;
      await expect.poll(anew, { timeout: 60_000, interval: 1000 }).toBe(0);
      await spare.json(['passcode', 'change'], { passcode: '640275', 'new-passcode': PIN });
    });

    it('an announced deletion waits even on a device that has made a backup', async () => {
      const bob = await device('bob-2', 'laptop');
      await bob.json(backup('bob-2'), { passcode: PIN });
      expect(await bob.json(['delete', '--announce', '--yes'])).toMatchObject([
        { method: 'passcode', done: false },
      ]);
    });

    it('ten wrong guesses lock the account, and the CLI exits with 4', async () => {
      const bob = await device('locked', 'laptop');
      await bob.json(backup('locked'), { passcode: PIN });
      keeper = await device('locked', 'keeper');
      await keeper.json(['key', '--keep'], { passcode: PIN });
      for (let i = 0; i < 10; i += 1) expect((await bob.run(['key'], { passcode: WRONG_PIN })).code).toBe(3);
      // A new key opens no old backup, so a passkey is named before it.
      const next = /holdfast passcode change --passkey.*holdfast passcode start-over/;
      expect(await bob.run(['key'], { passcode: PIN })).toMatchObject({
        code: 4,
        err: expect.stringMatching(next),
      });
      expect((await bob.run(['status'])).out).toMatch(
        /no recovery code and no passkey.*holdfast passcode start-over/,
      );
      expect(await statusOf(bob)).toMatchObject({ locked: true, guessesLeft: 0, guessesUsed: 10 });
    });

    it('a device that keeps the key still restores after the lock, asks for nothing, and sets another passcode', async () => {
      expect((await keeper.run(['status'])).out).toMatch(
        /This device keeps your key.*holdfast passcode change/,
      );
      await keeper.json(restoreTo('locked'));
      expect(letter()).toBe('Dear Bob,');
      await keeper.json(['passcode', 'change'], { 'new-passcode': NEW_PIN });
      await (await device('locked', 'new')).json(restoreTo('locked'), { passcode: NEW_PIN });
    });

    it('a device that has the key saved never overwrites it with a new one', async () => {
      const [{ version }] = await keeper.json<[{ version: string }]>(['backups', path('locked-backup')]);
      await replaceKeyOn(keeper.home, PIN);
      await keeper.json(['check', path('locked-backup')]);
      // The next backup has the new key, so the person is asked for it.
      await keeper.json(backup('locked'));
      expect((await keeper.run(restoreTo('locked'))).err).toContain('--passcode-fd');
      await keeper.json([...restoreTo('locked'), '--version', version]);
      // Make the storage present the earlier backup as the newest.
      cpSync(path('locked-backup', version), path('locked-backup', version.replace(/^20/, '29')), {
        recursive: true,
      });
      expect((await keeper.run(restoreTo('locked'))).err).toContain('--passcode-fd');
    });

    it('the key that a device keeps survives another setup, even when the account service has another address', async () => {
      const bob = await device('bob-5', 'laptop');
      const { recipient } = await bob.json<{ recipient: string }>(backup('bob-5'), { passcode: PIN });
      await bob.json(['key', '--keep'], { passcode: PIN });
      const profile = JSON.parse(readFileSync(path('profile.json'), 'utf8')) as { accounts: string };
      writeFileSync(path('moved.json'), JSON.stringify({ ...profile, accounts: `${profile.accounts}/` }));
      await bob.json(['setup', '--profile', path('moved.json'), '--user', 'bob-5']);
      expect(await bob.json(backup('bob-5'))).toMatchObject({ recipient });
      await bob.json(['passcode', 'change'], { 'new-passcode': NEW_PIN });
      expect((await bob.run(['setup', '--profile', path('moved.json'), '--user', 'eve'])).err).toContain(
        'holdfast key --forget',
      );
    });
  },
  2 * BUSY_MS,
);

describe(
  'a first deposit that is killed',
  () => {
    it('is finished by the next command, with the passcode that was chosen then', async () => {
      const dave = await device('dave', 'laptop');
      const pendingFolder = join(dave.home, 'memos');
      const begun = () =>
        existsSync(pendingFolder) &&
        (readdirSync(pendingFolder, { recursive: true }) as string[]).some(
          (name) =>
            name.endsWith('.json') && readFileSync(join(pendingFolder, name), 'utf8').includes('"deposit"'),
        );
      await dave.kill(['passcode', 'set'], { passcode: PIN }, begun);
      await dave.json(backup('dave'), { passcode: NEW_PIN });
      const [made] = await dave.json<{ record?: object }[]>(['backups', path('dave-backup')]);
      expect(made?.record, 'the device has the owner key').toBeDefined();
      await (await device('dave', 'stranger')).json(['passcode', 'start-over']);
      expect(await dave.json(['cancel'])).toMatchObject([{ outcome: 'cancelled' }]);
      await dave.json(restoreTo('dave'), { passcode: PIN });
      expect(letter()).toBe('Dear Bob,');
    });
  },
  BUSY_MS,
);

describe(
  'a backup is never encrypted to a key that the fleet does not keep,',
  () => {
    it('even if another device switched to a new key that this one has not adopted yet', async () => {
      const [laptop, desktop] = [await device('erin', 'laptop'), await device('erin', 'desktop')];
      await laptop.json(backup('erin'), { passcode: PIN });
      await desktop.json(restoreTo('erin'), { passcode: PIN });
      await replaceKeyOn(laptop.home, NEW_PIN);
      const before = readdirSync(path('erin-backup'));
      expect((await desktop.run(backup('erin'))).err).toMatch(
        /error: superseded: .*Run: holdfast key --adopt\n$/,
      );
      expect(readdirSync(path('erin-backup'))).toEqual(before);
      await desktop.json(['passcode', 'change'], { passcode: NEW_PIN, 'new-passcode': PIN });
      const { recipient } = await desktop.json<{ recipient: string }>(backup('erin'));
      await laptop.json(['status', '--dismiss']);
      expect(await laptop.json(backup('erin'))).toMatchObject({ recipient });
      await laptop.json(['delete', '--yes'], { passcode: PIN });
      expect((await desktop.run(backup('erin'))).err).toMatch(/^error: not-found: .*--new-key/m);
    });
  },
  2 * BUSY_MS,
);

describe(
  'when nodes are down,',
  () => {
    it('status names them, and with too few nodes commands exit with 5 and nothing is lost', async () => {
      const carol = await device('carol', 'laptop');
      await carol.json(backup('carol'), { passcode: PIN });
      await fleet.stop(3);
      expect(await statusOf(carol)).toMatchObject({ silent: ['node-3'], guessesLeft: 10 });
      // Two of three nodes are a quorum, so two changes in a row succeed while one node is unavailable.
      await carol.json(['passcode', 'change'], { passcode: PIN, 'new-passcode': NEW_PIN });
      await carol.json(['passcode', 'change'], { passcode: NEW_PIN, 'new-passcode': '759384' });
      await fleet.stop(2);
      expect((await carol.run(restoreTo('carol'), { passcode: '759384' })).code).toBe(5);
      await fleet.start(2, 3);
      await expect
        .poll(async () => (await carol.run(restoreTo('carol'), { passcode: '759384' })).code, {
          timeout: 60_000,
        })
        .toBe(0);
      expect(letter()).toBe('Dear Bob,');
    });
  },
  BUSY_MS,
);
