/**
 * Tests that the right secret opens the key however a keyboard or a messenger has spelled it, without a
 * further guess.
 */
import './fast-crypto.ts';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { generateRecoveryCode, readRecoveryCode } from '#protocol/client';
import { PASSCODE } from '#protocol/registration';
import { formatKey64, parseKey64 } from '../../src/backup/device/account/key64.ts';
import { generateKey, type Registration } from '../../src/client/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { passcodeInputs, passcodeSalt } from '../../src/client/vault/passcode/encoding.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { systemRandom, utf8 } from '../../src/protocol/exports/base.ts';
import { PIN } from './device.ts';
import { invite, plainAccount, refused } from './rotation/account.ts';

const bytes = fc.noBias(fc.uint8Array({ minLength: 32, maxLength: 32 }));
const codes = bytes.map((random) => generateRecoveryCode((length) => random.subarray(0, length)).reveal());

const keyboards = fc.subarray<(text: string) => string>([
  (text) => text.replace(/[ABEC]/g, (letter) => 'АВЕС'['ABEC'.indexOf(letter)]!),
  (text) => text.toLowerCase(),
  (text) => text.replace(/\d/g, (digit) => String.fromCharCode(0x660 + Number(digit))),
  (text) => text.replace('-', '\u2212').replace('-', ' – ').replace('-', '\u30fc'),
  (text) => text.replace('-', '-\r\n> '),
  (text) => `\u200e${text.slice(0, 2)}\u00ad${text.slice(2)}`,
  (text) => text.replaceAll('-', ''),
]);
const messages = fc.constantFrom(
  '$',
  '"$"',
  '*$*',
  '_$_',
  'Your code: $. Keep it safe!',
  '[12:30] Alice: $ 👍',
  'コードは$です',
  '<https://example.org/#contact/$/?utm_source=chat>',
  'https://example.org/?u=a%2F$&b=1',
);
const altered = (text: string, changes: ((text: string) => string)[], message: string) =>
  message.replace(
    '$',
    changes.reduce((result, change) => change(result), text),
  );

test('a recovery code and a 64-digit key are recognised in any spelling, even inside a message', async () => {
  await fc.assert(
    fc.property(codes, bytes, keyboards, messages, (code, key, changes, message) => {
      expect(readRecoveryCode(altered(code, changes, message)).reveal()).toEqual(
        utf8(code.replaceAll('-', '')),
      );
      expect(parseKey64(altered(formatKey64(new Secret(key)).reveal(), changes, message)).reveal()).toEqual(
        key,
      );
    }),
    { numRuns: 300 },
  );
});

test('readRecoveryCode refuses a message with two codes, and names the group with a typing error', async () => {
  const [one, other] = (await fc.sample(codes, { numRuns: 2 })) as [string, string];
  expect(() => readRecoveryCode(`${one} or ${other}`)).toThrow('more than one code');
  expect(() => readRecoveryCode(`My code: ${one[0] === '7' ? '8' : '7'}${one.slice(1)}.`)).toThrow('group 1');
});

test('a passcode is tried unchanged if it is typed as it was stored, or an earlier release stored it', async () => {
  const texts = fc.oneof(
    codes,
    fc.string({ unit: fc.constantFrom(...`a17 .'"-‘’“”„«»—–\u06cc\u064a`), minLength: 1 }),
  );
  await fc.assert(
    fc.property(
      texts.filter((text) => text.trim() !== ''),
      async (typed) => {
        const stored = normalisePasscode(typed);
        for (const salt of [passcodeSalt(stored, systemRandom), utf8('HFp1 of 0.4     ')]) {
          const inputs = await passcodeInputs(
            utf8(typed),
            async () => ({ core: { kdf: { salt } } }) as Registration,
          );
          expect(inputs.map((input) => input.reveal())).toEqual([stored.reveal()]);
        }
      },
    ),
    { numRuns: 500 },
  );
});

test.each([
  [`it's a "green" kiln--yes`, 'it’s a “green” kiln—yes'],
  ['it’s a “green” kiln—yes', `it's a "green" kiln--yes`],
  ['ein „grüner“ Ofen', 'ein “grüner” Ofen'],
  ['\u06a9لید باغ 4719', '\u0643ليد باغ ٤٧١٩'],
  [PIN, '8312 0465.'],
])(
  'the passcode %s typed as %s recovers the key with one guess, and rotate does not accept it as new',
  async (stored, typed) => {
    const { vault, key } = await plainAccount();
    await vault.store(stored, key);
    expect(await vault.recover(typed)).toMatchObject({ key });
    expect((await clientOf(vault).status(PASSCODE)).reports[0]).toMatchObject({ tried: 1 });
    expect(await clientOf(vault).recover(PASSCODE, normalisePasscode(stored))).toMatchObject({
      kind: 'opened',
    });
    await expect(vault.rotate(key, typed)).rejects.toMatchObject(refused('weak-passcode', { isOld: true }));
  },
);

test('recover gives a hint for a recovery code, but accepts a passcode that looks like one', async () => {
  const { vault, key } = await plainAccount();
  const code = await vault.addRecoveryCode(key);
  for (const passcode of [PIN, ...(await fc.sample(codes, { numRuns: 1 }))]) {
    await vault.store(passcode, key);
    await expect(vault.recover(code.toLowerCase())).rejects.toMatchObject(
      refused('malformed', { isRecoveryCode: true }),
    );
    expect(await vault.status()).toMatchObject({ guessesLeft: 10 });
    expect(await vault.recover(passcode)).toMatchObject({ key });
  }
});

test("recoverWithContacts finds a contact's link inside a message", async () => {
  const { vault, key } = await plainAccount();
  const message = `Here: https://example.org/#contact/${await invite(vault, key, 'Bob')}/ (sent 30/12)`;
  expect(await vault.recoverWithContacts([message])).toMatchObject({ kind: 'waiting' });
});

test('keys and secrets may be Uint8Arrays of another JavaScript realm', async () => {
  const { vault, key } = await plainAccount();
  const foreign = (hex: string) =>
    runInNewContext('Uint8Array.from(bytes)', { bytes: Buffer.from(hex, 'hex') });
  const value = generateKey();
  await vault.setSecret(foreign(key), 'seed', foreign(value));
  expect(Buffer.from((await vault.secrets(foreign(key))).get('seed')!).toString('hex')).toBe(value);
});
