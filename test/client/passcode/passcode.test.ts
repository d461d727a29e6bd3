import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { choosePasscode, normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { refused } from '../../refusal.ts';

const text = (typed: string) => new TextDecoder().decode(normalisePasscode(typed).reveal());

test.for([
  ['１２３４５６', '123456', 'full-width digits'],
  ['٤٥٨٧٢٩', '458729', 'Arabic digits'],
  ['۴۵۸۷۲۹ و ९०', '458729 و 90', 'Persian and Devanagari digits'],
  ['\u{116e3}\u{116d9}\u{116da}', '990', 'digits of two scripts that follow each other'],
  ['Ａｂｃ', 'Abc', 'full-width letters keep their case'],
  ['e\u0301', '\u00e9', 'a letter and its accent, typed apart'],
  ['a\u00a0b\u3000c\u2003d\u1680e', 'a b c d e', 'spaces of all kinds'],
  [' 123456 \n', '123456', 'white space at the ends'],
  ['ﬁsh', 'fish', 'ligatures'],
] as const)('%s is the same passcode as %s: %s', ([typed, same]) => {
  expect(text(typed)).toBe(same);
});

test.for([
  ['password1', 'Password1'],
  ['a b', 'ab'],
  ['123456', '1234567'],
] as const)('%s is not the same passcode as %s', ([one, other]) => {
  expect(text(one)).not.toBe(text(other));
});

test('normalising a passcode twice changes nothing more', async () => {
  const typed = fc
    .string({ unit: 'grapheme', minLength: 1, maxLength: 40 })
    .map((graphemes) => `x${graphemes}x`);
  await fc.assert(
    fc.property(typed, (once) => {
      expect(text(text(once))).toBe(text(once));
    }),
  );
});

test('an empty passcode, control characters, half a surrogate pair and a pasted file are refused', () => {
  for (const typed of ['', '   ', '123\u0000456', '123\n456', '\ud83d12345678']) {
    expect(() => normalisePasscode(typed)).toThrow(refused('malformed'));
  }
  expect(normalisePasscode('x'.repeat(1024)).reveal()).toHaveLength(1024);
  expect(() => normalisePasscode('x'.repeat(1025))).toThrow(refused('too-large'));
});

test('`choosePasscode` accepts a PIN of 6 digits or more, or a password of 8 characters or more', async () => {
  for (const typed of [
    '271828',
    '２７１８２８',
    '٤٥٨٧٢٩',
    'wandering violet',
    '7vq2mx0a',
    '😀🦊🚀🌵🎻🥐🐙🧊',
  ]) {
    expect((await choosePasscode(typed)).reveal()).toEqual(normalisePasscode(typed).reveal());
  }
  for (const typed of ['27182', ' 27182 ', '27182a', 'vqmxraz', '😀🦊🚀🌵']) {
    await expect(choosePasscode(typed)).rejects.toThrow(refused('malformed'));
  }
});

test.for([
  ['123456', 'common'],
  ['١٢٣٤٥٦', 'common'],
  ['000000', 'common'],
  ['123123', 'common'],
  ['147258', 'common'],
  ['696969', 'common'],
  ['240184', 'a date'],
  ['122584', 'a date'],
  ['19840412', 'a date'],
  ['45674567', 'repeats'],
  ['34567890', 'keyboard'],
  ['password', 'common'],
  ['Passw0rd', 'common'],
  ['qwertzuiop', 'keyboard'],
  ['aaaaaaaaaaaa', 'repeats'],
  ['abcdefghijkl', 'count'],
  ['alice.jones', 'common'],
] as const)('`choosePasscode` rejects %s: %s', async ([typed, reason]) => {
  await expect(choosePasscode(typed, ['alice.jones'])).rejects.toMatchObject({
    code: 'weak-passcode',
    message: expect.stringContaining(reason),
  });
});

test('the reason for a refusal does not quote the passcode', async () => {
  const error = await choosePasscode('20121987').catch((thrown: unknown) => thrown);
  expect(JSON.stringify(error) + String(error)).not.toContain('2012');
});

test('`choosePasscode` accepts at least eight of ten random PINs', async () => {
  let taken = 0;
  for (let i = 0; i < 300; i += 1) {
    const pin = String((i * 618_033 + 271_828) % 1_000_000).padStart(6, '0');
    taken += await choosePasscode(pin).then(
      () => 1,
      () => 0,
    );
  }
  expect(taken).toBeGreaterThan(240);
});

test('an existing short passcode is still accepted at recovery, so that stricter rules lock nobody out', () => {
  expect(text('1234')).toBe('1234');
});

test.for([
  ['password', 'weak-passcode', 'common'],
  ['240685', 'weak-passcode', 'date'],
  ['520520', 'weak-passcode', 'repeat'],
  ['3456789', 'weak-passcode', 'sequence'],
  ['2580', 'weak-passcode', 'keyboard'],
  ['dana1111', 'weak-passcode', 'predictable'],
  [' ', 'malformed', 'empty'],
  ['831', 'malformed', 'too-short'],
  ['830\t947', 'malformed', 'characters'],
  ['830\u200b947x', 'malformed', 'characters'],
  ['\ud800830947', 'malformed', 'characters'],
  ['x'.repeat(1025), 'too-large', 'too-long'],
] as const)(
  '`choosePasscode` rejects with a reason that the manual lists (%#)',
  async ([typed, code, reason]) => {
    await expect(choosePasscode(typed, ['dana'], 4)).rejects.toMatchObject({ code, evidence: { reason } });
    expect(readFileSync('docs/reference/sdk.md', 'utf8')).toMatch(
      new RegExp(`^\\|.*\`${reason}\`.*\\|$`, 'm'),
    );
  },
);
