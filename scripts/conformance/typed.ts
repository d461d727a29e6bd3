/** From a person's input to the bytes that enter the OPRF. */
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { generateRecoveryCode, readRecoveryCode } from '../../src/protocol/registration/recovery-code.ts';
import { run, type Vectors } from './cases.ts';

const PASSCODES: readonly (readonly [string, string])[] = [
  ['six digits', '271828'],
  ['a space at the end, from a keyboard that completes words', '271828 '],
  ['a line feed and a byte order mark at the ends', '\ufeff271828\r\n'],
  ['full-width digits', '\uff12\uff17\uff11\uff18\uff12\uff18'],
  ['Arabic-Indic digits', '\u0662\u0667\u0661\u0668\u0662\u0668'],
  ['an accent typed on its own', 'cafe\u0301 noir'],
  ['compatible characters', '\ufb01nal \u2163'],
  ['case stays', 'Horse Staple'],
  ['spaces of other widths inside', 'horse\u3000staple\u00a0battery'],
  ['two spaces inside stay two', 'horse  staple'],
  ['an emoji outside the basic plane', 'horse \u{1f40e} staple'],
  ['1024 bytes', '\u00e9'.repeat(512)],
  ['1025 bytes', `${'\u00e9'.repeat(512)}a`],
  ['nothing', ''],
  ['spaces alone', ' \u3000 '],
  ['a tab inside', 'horse\tstaple'],
  ['a next-line control at the end is not white space here', '271828\u0085'],
  ['half of a surrogate pair', 'horse\ud83d'],
];

export async function passcodes(): Promise<Vectors> {
  const cases = PASSCODES.map(([name, typed]) =>
    run(name, { typed }, () => ({ input: normalisePasscode(typed) })),
  );
  return {
    about: 'A typed passcode and the OPRF input that it becomes ("Passcode and recovery code").',
    cases: await Promise.all(cases),
  };
}

export async function recoveryCodes(): Promise<Vectors> {
  const random = Uint8Array.from({ length: 27 }, (_, i) => (i * 37 + 5) & 255);
  const code = generateRecoveryCode(() => random).reveal();
  const swapped = `${code[1]}${code[0]}${code.slice(2)}`;
  const typed: readonly (readonly [string, string])[] = [
    ['as printed', code],
    ['lower case, other dashes and spaces', ` ${code.toLowerCase().replaceAll('-', ' \u2013 ')}`],
    [
      'letters in place of the digits that they look like',
      code.replaceAll('0', 'O').replace('1', 'l').replace('1', 'I'),
    ],
    ['two characters swapped', swapped],
    ['one character wrong', `${code.slice(0, -1)}${code.endsWith('2') ? '3' : '2'}`],
    ['a U', `U${code.slice(1)}`],
    ['a character missing', code.slice(0, -1)],
  ];
  const cases = [
    await run('27 random bytes, of which each gives its lower five bits', { random }, () => ({ code })),
    ...(await Promise.all(
      typed.map(([name, text]) => run(name, { typed: text }, () => ({ input: readRecoveryCode(text) }))),
    )),
  ];
  return { about: 'A recovery code made, and typed again ("Passcode and recovery code").', cases };
}
