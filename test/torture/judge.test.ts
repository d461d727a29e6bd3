/** The judge of torture runs (scripts/torture/judge.py) finds each kind of fault, and none in a good history. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { HANDS } from '../../scripts/torture/hands.ts';

const JUDGE = join(import.meta.dirname, '../../scripts/torture/judge.py');
const folder = mkdtempSync(join(tmpdir(), 'holdfast-judge-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Outcome = Readonly<Record<string, string | number | boolean>>;
type Act = readonly [device: string, act: string, passcode: string, outcome: Outcome];

const deposited = (generation: number, passcode = 'one') => ({ outcome: 'deposited', generation, passcode });
const opened = { outcome: 'opened', right: true, confirmed: true, generation: 1 };
const second = { ...opened, generation: 2 };
const wrong = { outcome: 'wrong', sure: true, left: 5 };
const phone = (act: string, passcode: string, outcome: Outcome): Act => ['phone', act, passcode, outcome];
const thief = (act: string, passcode: string, outcome: Outcome): Act => ['thief', act, passcode, outcome];
const DEPOSIT = phone('deposit', 'one', deposited(1));
/** The owner's last deposit, when everything has healed. */
const ANEW = phone('deposit', 'last', deposited(9, 'last'));
const LOCKED = phone('recover', 'one', { outcome: 'locked' });
const PASSKEY = phone('add passkey', '', { outcome: 'deposited' });
const RECOVER = phone('recover', 'one', opened);
const LAST_GUESS = phone('recover', 'one', { outcome: 'last-guess' });
/** The passkey opens when everything has healed. */
const passkeyOpens = (ms = 10) => ({
  more: [
    { line: 'begin', at: 9e6, number: -2, person: 'ada', device: 'tablet', act: 'open passkey' },
    { line: 'end', at: 9e6 + ms, number: -2, ...opened },
  ],
});
const guesses = (count: number) => Array.from({ length: count }, () => thief('recover', 'mistyped', wrong));

const unheard = (count: number) => Array.from({ length: count }, () => thief('recover', 'mistyped', { outcome: 'unheard' }));

/** Somebody does one thing after the other, and gets in at the end. The account service hears of `generations`. */
function judge(
  acts: readonly Act[],
  {
    last = RECOVER,
    generations = [1],
    guessesTold = 99,
    events = ['announced', 'locked', 'success'],
    brokenAt = 0,
    happened = true,
    anew = ANEW,
    more = [] as readonly object[],
  } = {},
) {
  let at = 0;
  const spelled = [...acts, 'final' as const, last, anew].flatMap((one, number) => {
    at += 100;
    if (one === 'final') return [{ line: 'final', at }];
    const [device, act, passcode, outcome] = one;
    const begin = { line: 'begin', at, number, person: 'ada', device, act, passcode };
    return [begin, ...(outcome['outcome'] === 'unheard' ? [] : [{ line: 'end', at: at + 50, number, ...outcome }])];
  });
  const common = { line: 'told', at, person: 'ada', way: 'passcode' };
  const told = generations.flatMap((generation) => [
    { ...common, event: 'registered', generation },
    ...events.map((event) => ({ ...common, event, generation })),
    ...Array.from({ length: guessesTold }, (_, attempt) => ({ ...common, event: 'guess', generation, attempt })),
  ]);
  told.push({ ...common, event: 'replaced', generation: 9 });
  const file = join(folder, 'history.jsonl');
  const checked = [
    { line: 'fault', at: brokenAt, kind: 'kill', nodes: '2' },
    { line: 'healed', at, kind: 'kill', nodes: '2', happened },
    { line: 'begin', at: 10, number: -1, person: 'ada', device: 'tablet', act: 'open passkey' },
    { line: 'end', at: 20, number: -1, ...opened },
    { line: 'node', name: 'node-1', ready: true },
    { line: 'refresh', at, done: true },
  ];
  writeFileSync(file, [...spelled, ...told, ...checked, ...more].map((line) => JSON.stringify(line)).join('\n'));
  const { status, stdout, stderr } = spawnSync('/usr/bin/python3', [JUDGE, file], { encoding: 'utf8' });
  expect(stderr).toBe('');
  return { status, findings: stdout.split('\n').filter((line) => line.startsWith('WRONG: ')), stdout };
}

it('the judge finds nothing in a good history, and says what was not tried', () => {
  const { status, findings, stdout } = judge([DEPOSIT, ...guesses(9), RECOVER, ...guesses(10)], {
    last: LOCKED,
  });
  expect({ status, findings }).toEqual({ status: 0, findings: [] });
  const lacked = [...stdout.matchAll(/^This run says nothing about: (.*)$/gm)].map(([, kind]) => kind);
  const kinds = HANDS.flatMap((table) => Object.keys(table));
  expect(stdout).toContain('Nobody was told: object: cancelled');
  expect(stdout).not.toContain('Nobody was told: recover: locked');
  expect(lacked.toSorted()).toEqual(kinds.filter((kind) => kind !== 'kill').toSorted());
});

it('the judge reports nothing if a correct fleet could have produced the history', () => {
  const unheard = phone('deposit', 'two', { outcome: 'unheard' });
  expect(judge([DEPOSIT, unheard, thief('recover', 'one', wrong), thief('recover', 'two', opened)]).findings).toEqual([]);
  const unconfirmed = phone('recover', 'one', { ...opened, confirmed: false });
  expect(judge([DEPOSIT, unconfirmed, ...guesses(11)]).findings).toEqual([]);
  expect(judge([DEPOSIT, ...guesses(10)], { last: LAST_GUESS }).findings).toEqual([]);
  const split = [
    { line: 'begin', at: 1090, number: -3, person: 'ada', device: 'thief', act: 'recover', passcode: 'mistyped' },
    { line: 'end', at: 1260, number: -3, outcome: 'last-guess' },
  ];
  expect(judge([DEPOSIT, ...guesses(9), LAST_GUESS], { last: LAST_GUESS, more: split }).findings).toEqual([]);
  const putBack = { line: 'fault', at: 0, kind: 'old token', nodes: '2' };
  const more = [putBack, { line: 'node', name: 'node-2', ready: false, standing: 'quarantined' }];
  expect(judge([DEPOSIT], { more }).findings).toEqual([]);
});

it.each<[string, readonly Act[], RegExp, Parameters<typeof judge>[1]?]>([
  ['an eleventh guess', [DEPOSIT, ...guesses(11)], /11 wrong guesses were answered/, { last: LOCKED }],
  ['an eleventh guess that opens', [DEPOSIT, ...guesses(10), RECOVER], /answered after 10 wrong ones/],
  [
    'a passcode that was replaced',
    [DEPOSIT, phone('deposit', 'two', deposited(2, 'two')), RECOVER],
    /opened that was replaced/,
    { last: phone('recover', 'two', second), generations: [1, 2] },
  ],
  [
    'an announcement that nobody was told',
    [DEPOSIT, thief('deposit', "thief's", { outcome: 'waiting' })],
    /heard of nothing announced/,
    { events: ['success'] },
  ],
  ['another key', [DEPOSIT, phone('recover', 'one', { ...opened, right: false })], /another key came out/],
  ['a passcode that nobody set', [DEPOSIT, phone('recover', 'two', opened)], /a passcode opened that nobody set/],
  ['a right passcode that is called wrong', [DEPOSIT, phone('recover', 'one', wrong)], /the right passcode was called wrong/],
  ['a deposit that is gone', [DEPOSIT, phone('recover', 'one', { outcome: 'nothing' })], /an acknowledged deposit was not there/],
  ['a lock before the last guess', [DEPOSIT, ...guesses(5)], /locked after 5 guesses/, { last: LOCKED }],
  ['a lock that opens', [DEPOSIT, ...unheard(10), LOCKED], /opened after it was locked/],
  [
    'a lock that opens, and is replaced later',
    [DEPOSIT, ...unheard(10), LOCKED, RECOVER, phone('deposit', 'two', deposited(2, 'two'))],
    /opened after it was locked/,
    { last: phone('recover', 'two', second), generations: [1, 2] },
  ],
  ['a lock that nobody was told', [DEPOSIT, ...guesses(10)], /heard of nothing locked/, { last: LOCKED, events: [] }],
  ['a success that nobody was told', [DEPOSIT], /heard of no success/, { events: [] }],
  [
    'a removed key that opens',
    [DEPOSIT, phone('remove', '', { outcome: 'deposited', generation: 2 })],
    /replaced or removed/,
    { generations: [1, 2] },
  ],
  [
    'a key that is gone after an interrupted deposit',
    [DEPOSIT, phone('deposit', 'two', { outcome: 'unheard' })],
    /an acknowledged deposit was not there/,
    { last: phone('recover', 'one', { outcome: 'nothing' }) },
  ],
  ['an alarm at a device', [DEPOSIT, phone('recover', 'one', { outcome: 'error', code: 'alarm' })], /must be impossible/],
  ['a fleet that serves nobody under faults', [DEPOSIT], /while things were broken/, { brokenAt: 50 }],
  [
    'guesses that are never sure',
    [DEPOSIT, ...guesses(11).map(() => thief('recover', 'mistyped', { ...wrong, sure: false }))],
    /none could be counted/,
  ],
  ['two registrations in one generation', [DEPOSIT, ['laptop', 'deposit', 'two', deposited(1, 'two')]], /generation 1 stands twice/],
  [
    'a thief who replaces the key',
    [DEPOSIT, thief('deposit', "thief's", deposited(2, "thief's"))],
    /replaced the key/,
    { generations: [1, 2] },
  ],
  ['an owner who waits', [DEPOSIT, phone('deposit', 'two', { outcome: 'waiting' })], /the owner had to wait/],
  [
    'an owner who is locked out',
    [DEPOSIT],
    /the owner does not get in any more/,
    { last: phone('recover', 'one', { outcome: 'unfinished' }) },
  ],
  [
    'a passkey that opens nothing',
    [DEPOSIT, PASSKEY, phone('open passkey', '', { outcome: 'nothing' })],
    /a passkey opens nothing/,
    passkeyOpens(),
  ],
  ['a passkey that stays out', [DEPOSIT, PASSKEY], /the passkey opens nothing any more/],
  ['an owner who hears nothing for minutes', [DEPOSIT], /heard nothing for 200 s/, passkeyOpens(200_000)],
  ['a last guess that is not the last', [DEPOSIT, ...guesses(5)], /last-guess after 5 guesses/, { last: LAST_GUESS }],
  ['an owner who cannot deposit', [DEPOSIT], /cannot set a passcode/, { anew: phone('deposit', 'last', { outcome: 'refused' }) }],
  ['an error without a code', [DEPOSIT, phone('recover', 'one', { outcome: 'error', code: 'unknown' })], /must be impossible/],
  ['a fault that did not take effect', [DEPOSIT], /while things were broken/, { happened: false }],
  [
    'guesses without end after a success that was not confirmed',
    [DEPOSIT, phone('recover', 'one', { ...opened, confirmed: false }), ...guesses(21)],
    /21 wrong guesses were answered around 1 refills/,
  ],
  [
    'a passkey that opens another key',
    [DEPOSIT, PASSKEY, phone('open passkey', '', { ...opened, right: false })],
    /another key came out/,
    passkeyOpens(),
  ],
  ['a key that was lost on the way', [DEPOSIT, phone('move', '', { outcome: 'wrong' })], /was moved does not open/],
  [
    'an event that nobody was told',
    [DEPOSIT, phone('deposit', 'two', deposited(2, 'two'))],
    /never heard of it.*two/,
    { last: phone('recover', 'two', { ...second, confirmed: false }) },
  ],
  [
    'keys that go stale',
    [DEPOSIT],
    /cannot be refreshed: no witness/,
    { more: [{ line: 'refresh', at: 9e9, done: false, why: 'no witness' }] },
  ],
  ['a guess that nobody was told of', [DEPOSIT, RECOVER], /2 guesses were answered, .* heard of 1/, { guessesTold: 1 }],
  [
    'a node that takes anything',
    [DEPOSIT],
    /started with a damaged token/,
    { more: [{ line: 'accepted', node: 3, what: 'a damaged token' }] },
  ],
  ['a node that ended', [DEPOSIT], /node 3 ended by itself/, { more: [{ line: 'dead', node: 3, why: 'alarm' }] }],
  [
    'a node that stays unhealthy',
    [DEPOSIT],
    /node-3 is not well/,
    { more: [{ line: 'node', name: 'node-3', ready: false, standing: 'starting' }] },
  ],
])('the judge finds %s, and nothing else', (_what, acts, finding, around) => {
  const { status, findings } = judge(acts, around);
  expect(findings).toEqual([expect.stringMatching(finding)]);
  expect(status).toBe(1);
});

it('the judge does not take refusals for guesses', () => {
  const { findings } = judge([DEPOSIT, ...Array.from({ length: 10 }, () => LAST_GUESS)], { last: LOCKED });
  expect(findings.at(-1)).toMatch(/locked after 0 guesses/);
});

it('the judge does not accept a history in which nobody did or saw anything', () => {
  const file = join(folder, 'empty.jsonl');
  writeFileSync(file, '');
  const { status, stdout } = spawnSync('/usr/bin/python3', [JUDGE, file], { encoding: 'utf8' });
  expect({ status, findings: stdout.match(/^WRONG: nobody .*$/gm) }).toMatchObject({ status: 1, findings: { length: 4 } });
});
