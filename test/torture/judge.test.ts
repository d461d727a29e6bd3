/**
 * The judge of torture runs (scripts/torture/judge.py) finds each kind of fault, and none in a good history.
 */
import { expect, it } from 'vitest';
import { FAULT_GROUPS } from '../../scripts/torture/faults/groups.ts';
import { REPLACEMENT_GROUPS } from '../../scripts/torture/faults/replacement.ts';
import {
  type Act,
  type Around,
  deposited,
  judge,
  judgeLines,
  type Line,
  opened,
  phone,
  RECOVER,
  thief,
} from './history.ts';

const second = { ...opened, generation: 2 };
const wrong = { outcome: 'wrong', sure: true };
const DEPOSIT = phone('deposit', 'one', deposited(1));
const LOCKED = phone('recover', 'one', { outcome: 'locked' });
const PASSKEY = phone('add passkey', '', { outcome: 'deposited' });
const LAST_GUESS = phone('recover', 'one', { outcome: 'last-guess' });
/** A deposit whose device got the votes of a quorum, and heard no more. */
const INTERRUPTED = phone('deposit', 'two', { outcome: 'unheard', voted: 2 });
/** The passkey opens when everything has healed. */
const passkeyOpens = (ms = 10): Around => ({
  more: [
    { line: 'begin', at: 9e6, number: -2, person: 'ada', device: 'tablet', act: 'open passkey' },
    { line: 'end', at: 9e6 + ms, number: -2, ...opened },
    {
      line: 'told',
      id: 'last use',
      person: 'ada',
      way: 'passkey',
      event: 'success',
      generation: 1,
      attempt: 0,
    },
  ],
});
const times = (count: number, ...acts: readonly Act[]) => Array.from({ length: count }, () => acts).flat();
const guess = (changed: Line = {}) => thief('recover', 'mistyped', { ...wrong, ...changed });
const guesses = (count: number) => times(count, guess());
/** The owner hears nothing of ten guesses, and later continues the last one. */
const UNHEARD = times(10, phone('recover', 'one', { outcome: 'unheard' }));
const RESUMED = phone('recover', 'one', { ...opened, numbers: 0 });
/** Nobody tells the account service of these events. */
const untold = (event: string, like: Line = {}): Around => ({
  without: (line) => Object.entries({ event, ...like }).every(([name, value]) => line[name] === value),
});
const told = (event: string, generation: number, attempt: number): Around => ({
  more: [{ line: 'told', id: 'planted', person: 'ada', way: 'passcode', event, generation, attempt }],
});

const counted = (changed: Line): Around => ({
  more: [{ line: 'shares', replaced: 5, incomplete: 0, current: 5, ...changed }],
});

/** The first guess after a wrong one is free, the second waits a little, and all further ones wait long. */
const DELAYS = { delaysMs: [0, 100, 1000] };
const pause = (tookMs: number) => phone('object', '', { outcome: 'nothing', tookMs });
const waits = (waitMs: number) => phone('recover', 'one', { outcome: 'waiting', waitMs });
const FORGED = guess({ outcome: 'last-guess', forged: true });

const atCode = (act: string, outcome: Line): Act => ['new phone', act, '', outcome];
const CODE = phone('add code', '', { outcome: 'deposited' });
const CODE_OPENS = { ending: [atCode('open code', opened)] };

const announces = (generation: number, digest: string) =>
  thief('deposit', "thief's", { outcome: 'waiting', generation, digest });
const objects = (generation: number, digest: string) =>
  phone('object', '', { outcome: 'cancelled', generation, digest });
const wins = (generation: number, digest: string) =>
  thief('deposit', "thief's", { ...deposited(generation, "thief's"), digest });
/** Takes as long as the cooling-off time of a careless person. */
const WAIT = times(3, phone('object', '', { outcome: 'nothing' }));
const ENDING = [
  ...[announces(10, 'x'), objects(10, 'x'), announces(10, 'y'), ...WAIT, wins(10, 'y')],
  ...[
    announces(11, 'z'),
    ...WAIT,
    thief('remove', '', { outcome: 'deposited', generation: 11, digest: 'z' }),
  ],
];
const CARELESS = { coolingOffMs: 300, ending: ENDING };
const ROBBED = { ...CARELESS, last: phone('recover', "thief's", second) };

it('the history checker finds no violation in a correct history, and reports what was not exercised', () => {
  const { status, findings, stdout } = judge([DEPOSIT, ...guesses(9), RECOVER, ...guesses(10)], {
    last: LOCKED,
  });
  expect({ status, findings }).toEqual({ status: 0, findings: [] });
  const lacked = [...stdout.matchAll(/^This run says nothing about: (.*)$/gm)].map(([, kind]) => kind);
  const kinds = Object.keys(Object.assign({}, ...FAULT_GROUPS, ...REPLACEMENT_GROUPS));
  expect(stdout).toContain('Nobody was told: object: cancelled');
  expect(stdout).not.toContain('Nobody was told: recover: locked');
  expect(lacked.toSorted()).toEqual(kinds.filter((kind) => kind !== 'kill').toSorted());
});

it('the history checker reports nothing if a correct fleet could have produced the history', () => {
  expect(
    judge([DEPOSIT, INTERRUPTED, phone('recover', 'one', wrong)], { last: phone('recover', 'two', second) })
      .findings,
  ).toEqual([]);
  const unconfirmed = phone('recover', 'one', { ...opened, confirmed: false });
  expect(judge([DEPOSIT, unconfirmed, ...guesses(10)], { last: LOCKED }).findings).toEqual([]);
  expect(judge([DEPOSIT, ...guesses(10)], { last: LAST_GUESS }).findings).toEqual([]);
  // Split votes use up a number, and a node that missed a success makes a figure too low.
  expect(judge([DEPOSIT, ...guesses(8), guess({ numbers: 2 })], { last: LAST_GUESS }).findings).toEqual([]);
  expect(judge([DEPOSIT, RECOVER, guess({ left: 8 }), ...guesses(8)]).findings).toEqual([]);
  expect(
    judge([DEPOSIT, announces(2, 'a'), ...WAIT, wins(2, 'a'), phone('recover', 'one', wrong)], ROBBED)
      .findings,
  ).toEqual([]);
  const putBack = { line: 'fault', at: 0, kind: 'old token', nodes: '2' };
  const more = [putBack, { line: 'node', name: 'node-2', ready: false, membership: 'quarantined' }];
  expect(judge([DEPOSIT], { more }).findings).toEqual([]);
});

it.each<[string, readonly Act[], Around]>([
  ['a refused eleventh guess', [DEPOSIT], { drains: 1, ending: [...guesses(10), FORGED] }],
  [
    'an eleventh number after a success that nobody heard of',
    [DEPOSIT, phone('recover', 'one', { outcome: 'unheard' }), ...guesses(9)],
    {},
  ],
  ['a guess right after the delay', [DEPOSIT, ...guesses(3), waits(1000), pause(700)], DELAYS],
  ['a guess that was slow instead of waiting', [DEPOSIT, ...guesses(2), guess({ tookMs: 900 })], DELAYS],
  [
    'no delay after a success that was not confirmed',
    [DEPOSIT, ...guesses(2), phone('recover', 'one', { ...opened, confirmed: false })],
    DELAYS,
  ],
  [
    'a long wait after a success that was not confirmed',
    [DEPOSIT, ...guesses(2), phone('recover', 'one', { ...opened, confirmed: false }), waits(1000)],
    DELAYS,
  ],
  [
    'a delay that begins again while nodes may restart',
    [DEPOSIT, ...guesses(3), pause(5000), waits(1000)],
    DELAYS,
  ],
  ['a delay that runs out', [DEPOSIT], { ...DELAYS, ending: [...guesses(3), pause(400), waits(500)] }],
  [
    'a wait at the recovery code after earlier tries',
    [DEPOSIT, CODE],
    {
      ending: [
        atCode('guess code', wrong),
        atCode('open code', { outcome: 'waiting', waitMs: 10_000 }),
        ...CODE_OPENS.ending,
      ],
    },
  ],
])('the history checker accepts %s', (_what, acts, around) => {
  expect(judge(acts, around).findings).toEqual([]);
});

it.each<[string, readonly Act[], RegExp, Around?]>([
  ['an eleventh guess', [DEPOSIT, ...guesses(11)], /answered after 10 wrong ones/, { last: LOCKED }],
  ['an eleventh guess that opens', [DEPOSIT, ...guesses(10), RECOVER], /answered after 10 wrong ones/],
  [
    'an eleventh guess after a success',
    [DEPOSIT, RECOVER, ...guesses(11)],
    /answered after 10 wrong ones/,
    { last: LOCKED },
  ],
  [
    'an eleventh guess after a deposit that may yet become active',
    [DEPOSIT, phone('deposit', 'two', { outcome: 'unheard' }), ...guesses(11)],
    /answered after 10 wrong ones/,
    { last: LOCKED },
  ],
  [
    'an eleventh guess that one node counts',
    [DEPOSIT, ...guesses(10), FORGED],
    /a node counted a guess after 10/,
    { last: LOCKED, ...told('guess', 1, 11) },
  ],
  [
    'a node that locks after nine guesses',
    [DEPOSIT, ...guesses(9)],
    /stated a lock after 9/,
    told('locked', 1, 9),
  ],
  [
    'a run in which nobody asks for an eleventh guess',
    [DEPOSIT],
    /only 0 of 1 passcodes/,
    {
      drains: 1,
      ending: [phone('recover', 'last', { ...opened, generation: 9 }), ...guesses(10), LAST_GUESS],
    },
  ],
  [
    'a guess without its delay',
    [DEPOSIT, ...guesses(3)],
    /after 3 wrong guesses, the next was answered within 150 ms/,
    DELAYS,
  ],
  [
    'a guess just before its delay is over',
    [DEPOSIT, ...guesses(3), pause(790)],
    /answered within 990 ms/,
    DELAYS,
  ],
  [
    'a guess without its delay after one that nobody heard of',
    [DEPOSIT, ...guesses(2), guess({ outcome: 'unheard' })],
    /after 3 wrong guesses, the next was answered within 250/,
    DELAYS,
  ],
  [
    'a wait that is longer than the delay',
    [DEPOSIT, ...guesses(2), waits(101)],
    /should have been 100 ms at most/,
    DELAYS,
  ],
  [
    'a wait that outlasts a success',
    [DEPOSIT, ...guesses(2), RECOVER, waits(50)],
    /should have been 0 ms at most/,
    DELAYS,
  ],
  [
    'a delay that does not run out',
    [DEPOSIT],
    /should have been 502 ms at most/,
    { ...DELAYS, ending: [...guesses(3), pause(400), waits(1000)] },
  ],
  [
    'a recovery code that is called wrong',
    [DEPOSIT, CODE, atCode('open code', wrong)],
    /recovery code opens nothing: /,
    CODE_OPENS,
  ],
  [
    'a recovery code that is locked',
    [DEPOSIT, CODE, atCode('open code', { outcome: 'locked' })],
    /recovery code opens nothing: /,
    CODE_OPENS,
  ],
  [
    'a long wait at the recovery code',
    [DEPOSIT, CODE, atCode('open code', { outcome: 'waiting', waitMs: 10_001 })],
    /had to wait at/,
    CODE_OPENS,
  ],
  ['a recovery code that stays out', [DEPOSIT, CODE], /recovery code opens nothing any more/],
  [
    'a recovery code that nobody set',
    [DEPOSIT, CODE, thief('guess code', '', opened)],
    /code opened that nobody set/,
    CODE_OPENS,
  ],
  [
    'a recovery code that opens another key',
    [DEPOSIT, CODE, atCode('open code', { ...opened, right: false })],
    /another key/,
    CODE_OPENS,
  ],
  [
    "an owner who waits for a thief's guesses at the code",
    [DEPOSIT, CODE],
    /had to wait at the recovery code/,
    {
      ending: [
        thief('guess code', '', wrong),
        atCode('open code', { outcome: 'waiting', waitMs: 1 }),
        ...CODE_OPENS.ending,
      ],
    },
  ],
  [
    'a use of the recovery code that nobody was told',
    [DEPOSIT, CODE],
    /never heard of the recovery code: success/,
    { ...CODE_OPENS, ...untold('success', { way: 'recovery-code' }) },
  ],
  [
    'a passcode that was replaced',
    [DEPOSIT, phone('deposit', 'two', deposited(2, 'two')), RECOVER],
    /opened that was replaced/,
    { last: phone('recover', 'two', second) },
  ],
  [
    'one of two announcements that nobody was told',
    [DEPOSIT, announces(2, 'a'), announces(2, 'b')],
    /1 of 2 events: passcode announced/,
    untold('announced', { id: 'announced b' }),
  ],
  [
    'one of two cancellations that nobody was told',
    [DEPOSIT, objects(2, 'a'), objects(2, 'b')],
    /1 of 2 events: passcode cancelled/,
    untold('cancelled', { id: 'cancelled a' }),
  ],
  [
    'a passkey that nobody was told',
    [DEPOSIT, PASSKEY],
    /0 of 1 events: passkey registered/,
    { ...passkeyOpens(), ...untold('registered', { way: 'passkey' }) },
  ],
  [
    'a use of a passkey that nobody was told',
    [DEPOSIT],
    /0 of 1 events: passkey success/,
    untold('success', { way: 'passkey' }),
  ],
  [
    'a deletion that is told as a replacement',
    [DEPOSIT, phone('remove', '', { outcome: 'deposited', generation: 2 })],
    /never heard of it.*remove/,
    {
      last: phone('recover', 'one', { outcome: 'nothing' }),
      ...untold('deleted'),
      ...told('replaced', 2, 0),
    },
  ],
  [
    'a guess that is told, and that nobody made',
    [DEPOSIT],
    /what nobody did: guess 1, 7/,
    told('guess', 1, 7),
  ],
  [
    'a deletion that is told, and that had no quorum',
    [DEPOSIT],
    /what nobody did: deleted 5/,
    told('deleted', 5, 0),
  ],
  ['a guess too many that is left', [DEPOSIT, guess(), guess({ left: 9 })], /guesses left are none of \[8\]/],
  ['a guess too few that is left', [DEPOSIT, guess({ left: 8 })], /guesses left are none of \[9\]/],
  [
    'guesses left that ignore successes',
    [DEPOSIT, ...times(10, RECOVER), ...times(6, guess({ left: 0 }))],
    /all 6 figures/,
  ],
  ['two guesses under one number', [DEPOSIT, guess(), guess({ numbers: 0 })], /without a number of its own/],
  [
    'a recovery that wastes numbers',
    [DEPOSIT, phone('recover', 'mistyped', { ...wrong, numbers: 4 })],
    /used up 4 numbers/,
  ],
  [
    'an erasure after the last guess was right',
    [DEPOSIT, ...guesses(9)],
    /erased in spite of this success/,
    told('erased', 1, 10),
  ],
  [
    'a thief who does not wait long enough',
    [DEPOSIT, announces(2, 'a'), wins(2, 'a')],
    /got a quorum after 1\d\d ms/,
    ROBBED,
  ],
  [
    'a thief who gets a quorum early, and hears no more',
    [DEPOSIT, thief('remove', '', { outcome: 'unheard', voted: 2 })],
    /got a quorum after \d+ ms/,
  ],
  [
    'a thief who wins after a cancellation',
    [DEPOSIT, announces(2, 'a'), objects(2, 'a'), ...WAIT, wins(2, 'a')],
    /what the owner cancelled/,
    ROBBED,
  ],
  [
    'a cancellation that is acknowledged too late',
    [DEPOSIT, announces(2, 'a'), ...WAIT, wins(2, 'a'), objects(2, 'a')],
    /what the owner cancelled/,
    ROBBED,
  ],
  [
    'a thief who wins without votes',
    [DEPOSIT, wins(2, 'a')],
    /is active without votes/,
    {
      ...ROBBED,
      without: ({ line, digest }) => line === 'voted' && digest === 'a',
      more: [{ line: 'voted', at: 0, person: 'ada', device: 'phone', generation: 2, digest: 'b' }],
    },
  ],
  [
    'an announced replacement that changes nothing',
    [DEPOSIT, announces(2, 'a'), ...WAIT, wins(2, 'a'), RECOVER],
    /opened that was replaced/,
    ROBBED,
  ],
  [
    'an announced deletion that never takes effect',
    [DEPOSIT],
    /no thief's remove ended as deposited/,
    { ...CARELESS, ending: ENDING.slice(0, -1) },
  ],
  [
    'a long run that lacks a kind of fault',
    [DEPOSIT],
    /lacks a kind of fault: database away/,
    { more: ['kill', 'database away'].map((kind) => ({ line: 'planned', kind })) },
  ],
  ['another key', [DEPOSIT, phone('recover', 'one', { ...opened, right: false })], /another key came out/],
  [
    'a passcode that nobody set',
    [DEPOSIT, phone('recover', 'two', opened)],
    /a passcode opened that nobody set/,
  ],
  [
    'a right passcode that is called wrong',
    [DEPOSIT, phone('recover', 'one', wrong)],
    /the right passcode was called wrong/,
  ],
  [
    'a deposit that is gone',
    [DEPOSIT, phone('recover', 'one', { outcome: 'nothing' })],
    /an acknowledged deposit was not there/,
  ],
  [
    'a lock before the last guess',
    [DEPOSIT, ...times(5, RECOVER), ...guesses(5)],
    /locked after 5 guesses/,
    { last: LOCKED },
  ],
  ['a lock that opens', [DEPOSIT, ...UNHEARD, LOCKED], /opened after it was locked/, { last: RESUMED }],
  [
    'a lock that opens, and is replaced later',
    [DEPOSIT, ...UNHEARD, LOCKED, RESUMED, phone('deposit', 'two', deposited(2, 'two'))],
    /opened after it was locked/,
    { last: phone('recover', 'two', second) },
  ],
  [
    'a second lock that nobody was told',
    [DEPOSIT, ...guesses(10), LOCKED, phone('deposit', 'two', deposited(2, 'two')), ...guesses(10)],
    /never heard of the lock/,
    { last: LOCKED, ...untold('locked', { generation: 2 }) },
  ],
  [
    'one of two successes that nobody was told',
    [DEPOSIT, RECOVER],
    /never heard of the success/,
    untold('success', { attempt: 1 }),
  ],
  [
    'a removed key that opens',
    [DEPOSIT, phone('remove', '', { outcome: 'deposited', generation: 2 })],
    /replaced or removed/,
  ],
  [
    'a key that is gone after an interrupted deposit',
    [DEPOSIT, INTERRUPTED],
    /an acknowledged deposit was not there/,
    { last: phone('recover', 'one', { outcome: 'nothing' }) },
  ],
  [
    'an alarm at a device',
    [DEPOSIT, phone('recover', 'one', { outcome: 'error', code: 'alarm' })],
    /must be impossible/,
  ],
  ['a fleet that serves nobody under faults', [DEPOSIT], /while things were broken/, { brokenAt: 60 }],
  [
    'guesses that are never sure',
    [DEPOSIT, guess({ sure: false }), ...times(10, guess({ sure: false, numbers: 0 }))],
    /none could be counted/,
  ],
  [
    'two registrations in one generation',
    [DEPOSIT, ['laptop', 'deposit', 'two', deposited(1, 'two')]],
    /generation 1 stands twice/,
  ],
  [
    'a thief who replaces the key',
    [DEPOSIT, wins(2, 'a')],
    /a thief with the login got a quorum/,
    { last: ROBBED.last },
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
  [
    'a last guess that is not the last',
    [DEPOSIT, ...guesses(5)],
    /last-guess after 5 guesses/,
    { last: LAST_GUESS },
  ],
  [
    'an owner who cannot deposit',
    [DEPOSIT],
    /cannot set a passcode/,
    { anew: phone('deposit', 'last', { outcome: 'refused' }) },
  ],
  [
    'an error without a code',
    [DEPOSIT, phone('recover', 'one', { outcome: 'error', code: 'unknown' })],
    /must be impossible/,
  ],
  ['a fault that did not take effect', [DEPOSIT], /while things were broken/, { happened: false }],
  [
    'an eleventh guess after a success that was not confirmed',
    [DEPOSIT, phone('recover', 'one', { ...opened, confirmed: false }), ...guesses(11)],
    /answered after 10 wrong ones/,
    { last: LOCKED },
  ],
  [
    'a passkey that opens another key',
    [DEPOSIT, PASSKEY, phone('open passkey', '', { ...opened, right: false })],
    /another key came out/,
    passkeyOpens(),
  ],
  [
    'a key that was lost on the way',
    [DEPOSIT, phone('move', '', { outcome: 'wrong' })],
    /was moved does not open/,
  ],
  [
    'an event that nobody was told',
    [DEPOSIT, phone('deposit', 'two', deposited(2, 'two'))],
    /never heard of it.*two/,
    { last: phone('recover', 'two', second), ...untold('replaced', { generation: 2 }) },
  ],
  [
    'keys that go stale',
    [DEPOSIT],
    /cannot be refreshed: no witness/,
    { more: [{ line: 'refresh', at: 9e9, done: false, why: 'no witness' }] },
  ],
  [
    'a guess that nobody was told of',
    [DEPOSIT, RECOVER],
    /never heard of the guess/,
    untold('guess', { attempt: 1 }),
  ],
  [
    'a node that takes anything',
    [DEPOSIT],
    /started with a damaged token/,
    { more: [{ line: 'accepted', node: 3, what: 'a damaged token' }] },
  ],
  [
    'a node that ended',
    [DEPOSIT],
    /node 3 ended by itself/,
    { more: [{ line: 'dead', node: 3, why: 'alarm' }] },
  ],
  [
    'a node that stays unhealthy',
    [DEPOSIT],
    /node-3 is not well/,
    { more: [{ line: 'node', name: 'node-3', ready: false, membership: 'starting' }] },
  ],
  ['a run with spares that nobody counted', [DEPOSIT], /nobody counted/, { more: [{ line: 'spares' }] }],
  ['a token that was not replaced', [DEPOSIT], /only 4 tokens/, counted({ replaced: 4 })],
  ['a key that lacks a share', [DEPOSIT], /1 keys lack a share/, counted({ incomplete: 1 })],
  ['a spare that is behind', [DEPOSIT], /only 4 sites/, counted({ current: 4 })],
])('the history checker finds %s, and nothing else', (_what, acts, finding, around) => {
  const { status, findings } = judge(acts, around);
  expect(findings).toEqual([expect.stringMatching(finding)]);
  expect(status).toBe(1);
});

it('the history checker does not count refusals as guesses', () => {
  const { findings } = judge([DEPOSIT, ...times(10, LAST_GUESS)], { last: LOCKED });
  expect(findings.at(-1)).toMatch(/locked after 0 guesses/);
});

it('the history checker does not accept a history in which nobody did or saw anything', () => {
  const { status, stdout } = judgeLines([]);
  expect({ status, findings: stdout.match(/^WRONG: nobody .*$/gm) }).toMatchObject({
    status: 1,
    findings: { length: 4 },
  });
});
