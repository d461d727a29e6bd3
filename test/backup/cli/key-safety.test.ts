/**
 * Tests what keeps a user of the CLI from losing their backups: reminders, exit codes, records and the printed key. Uses
 * a fleet of three real processes.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type Answers, showAtTerminal } from '../../cli/at-terminal.ts';
import { MAIN } from '../../cli/holdfast.ts';
import { Device } from '../../cli/person.ts';
import { TestFleet, waitingForAll } from '../../e2e/fleet.ts';
import { newestIn } from '../newest.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });

const [PIN, NEW_PIN, WRONG_PIN] = ['271828', '938461', '314159'];

let fleet: TestFleet;
const path = (...parts: string[]) => join(fleet.folder, ...parts);
beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) => (name === 'accounts' ? config : waitingForAll(config)));
  mkdirSync(path('documents'));
  writeFileSync(path('documents', 'letter'), 'Dear Bob,');
});
afterAll(() => fleet?.down());

async function device(user: string, name = 'laptop'): Promise<Device> {
  const made = new Device(path(`${user}-${name}`));
  await made.json(['setup', '--profile', path('profile.json'), '--user', user]);
  return made;
}

const backup = (user: string) => ['backup', path('documents'), '--to', path(`${user}-usb`)];
const byHand = ({ home }: Device, args: readonly string[], answers: Answers) =>
  showAtTerminal([process.execPath, MAIN, ...args, '--home', home].join(' '), answers);
const choosing = (passcode: string): Answers => [
  ['New passcode: ', `${passcode}\r`],
  ['Again: ', `${passcode}\r`],
];

/** Has the effect of waiting until the next reminder. */
function makeReminderDue({ home }: Device): void {
  const name = readdirSync(join(home, 'account')).find((found) => found.startsWith('holdfast.notes.'));
  const file = join(home, 'account', String(name));
  const notes = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ ...notes, reminder: { ...notes.reminder, dueMs: Date.now() } }));
}

it('at a terminal, the first backup makes a recovery code, which replaces a passcode that a reminder finds forgotten', async () => {
  const laptop = await device('alice');
  const first = await byHand(laptop, backup('alice'), choosing(PIN));
  const [code = ''] = /(?:[0-9A-Z]{5}-){5}[0-9A-Z]{5}/.exec(first.shown) ?? [];
  expect(first).toEqual({ code: 0, shown: expect.stringContaining('recovery code above is active') });

  makeReminderDue(laptop);
  const answering = (passcode: string): Answers => [
    ['Type it now? [y/N] ', 'y\r'],
    ['Passcode: ', `${passcode}\r`],
  ];
  expect((await byHand(laptop, backup('alice'), answering(PIN))).shown).toContain('That is your passcode');
  expect((await laptop.run(backup('alice'))).err).not.toContain('still know');

  makeReminderDue(laptop);
  const forgotten = await byHand(laptop, backup('alice'), [
    ...answering(WRONG_PIN),
    ['with your recovery code? [y/N] ', 'y\r'],
    ['Recovery code: ', `${code}\r`],
    ...choosing(NEW_PIN),
  ]);
  expect(forgotten).toEqual({ code: 0, shown: expect.stringContaining('Your passcode is changed') });
  expect(await laptop.json(['passcode', 'check'], { passcode: NEW_PIN })).toEqual({ correct: true });
});

it('a reminder fails no scheduled job, and asks nothing once a guess is used', async () => {
  const laptop = await device('bob');
  await laptop.json(backup('bob'), { passcode: PIN });
  makeReminderDue(laptop);
  expect(await laptop.run(backup('bob'))).toMatchObject({
    code: 0,
    err: expect.stringMatching(/still know your passcode.*holdfast passcode check/),
  });
  expect((await laptop.run(['status'])).code).toBe(0);
  expect((await laptop.run(['passcode', 'check'], { passcode: WRONG_PIN })).code).toBe(3);
  const { code, shown } = await byHand(laptop, backup('bob'), []);
  expect({ code, shown }).toEqual({ code: 0, shown: expect.stringContaining('still know your passcode') });
  expect(shown).not.toMatch(/\[y\/N\]|passcode check/);
});

it('backup, check, exec and status do their work, and then report a key at risk with the exit code 10', async () => {
  const [laptop, thief] = [await device('carol'), await device('carol', 'thief')];
  await laptop.json(backup('carol'), { passcode: PIN });
  await laptop.json(['key', '--keep'], { passcode: PIN });
  const jobs = [
    [backup('carol'), 'Backed up'],
    [['check', path('carol-usb')], 'would restore'],
    [['exec', '--', 'echo', 'ran'], 'ran'],
    [['status'], 'guesses left'],
  ] as const;
  const expectAll = async (code: number) => {
    for (const [args, done] of jobs)
      expect(await laptop.run(args), args[0]).toMatchObject({ code, out: expect.stringContaining(done) });
  };
  await thief.run(['delete', '--announce', '--yes']);
  await expectAll(10);
  expect((await laptop.run(['exec', '--', 'sh', '-c', 'exit 42'])).code).toBe(42);
  await laptop.json(['cancel']);
  await expectAll(0);
});

it('an archive without its record is opened only by --version', async () => {
  const laptop = await device('dave');
  await laptop.json(backup('dave'), { passcode: PIN });
  const version = newestIn(path('dave-usb'));
  rmSync(join(version, 'record'));
  const restore = ['restore', path('dave-usb'), '--to', path('dave-back')];
  for (const args of [restore, ['restore', path('dave-usb'), '--list'], ['check', path('dave-usb')]])
    expect(await laptop.run(args, { passcode: PIN })).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringContaining(`--version ${basename(version)}`),
    });
  expect(existsSync(path('dave-back'))).toBe(false);
  const named = await laptop.json([...restore, '--version', basename(version)], { passcode: PIN });
  expect(named).toMatchObject({ genuine: false });
});

it('a sheet that is printed after a rotation restores the first backup when the account is deleted', async () => {
  const laptop = await device('erin');
  await laptop.json(backup('erin'), { passcode: PIN });
  const rotated = await laptop.run(['rotate', '--yes'], { passcode: PIN, 'new-passcode': NEW_PIN });
  expect(rotated).toMatchObject({ code: 0, err: expect.stringContaining('sheet is out of date') });
  const printing = await device('erin', 'desktop');
  const digits = (await printing.run(['key', '--digits'], { passcode: NEW_PIN })).out;
  const identities = (await printing.run(['key'], { passcode: NEW_PIN })).out;
  expect(digits).toMatch(/^# Printed on \d{4}-\d\d-\d\d/m);
  await laptop.json(['delete', '--yes'], { passcode: NEW_PIN });

  const [current = '', earlier = ''] = digits.split('\n').filter((line) => !line.startsWith('#'));
  const stranded = new Device(path('erin-new'));
  const restore = (key64: string, to: string) =>
    stranded.run(['restore', path('erin-usb'), '--to', path(to)], { key64 });
  for (const [index, typed] of [digits, identities, earlier].entries()) {
    expect((await restore(typed, `erin-${index}`)).code).toBe(0);
    expect(readFileSync(path(`erin-${index}`, 'letter'), 'utf8')).toBe('Dear Bob,');
  }
  const { err } = await restore(current, 'never');
  expect(err).toContain('this is another key');
  expect(digits).toContain(`an earlier key, named ${/age1pq1\w+/.exec(err)?.[0]}`);
  const mistyped = `${earlier.slice(0, 5)}${earlier[5] === '0' ? '1' : '0'}${earlier.slice(6)}`;
  expect((await restore(mistyped, 'never')).err).toContain('mistyped: compare its group 2');
});
