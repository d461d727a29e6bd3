/** Tests that a mistyped key is told from another key. */
import { expect, test } from 'vitest';
import { keyOfDigits } from '../../../src/backup/device/account/recipient.ts';
import { findTypo } from '../../../src/backup/device/backups/typo.ts';
import { legacyRecipientOf, recipientOf, x25519RecipientOf } from '../../../src/backup/format/key.ts';

const DIGITS = '0123456789abcdef'.repeat(4);

test.each([recipientOf, x25519RecipientOf, legacyRecipientOf])(
  'a wrong digit and two swapped digits are found, with the recipient of %o',
  async (derive) => {
    const recipients = [await derive(keyOfDigits(DIGITS))];
    expect(await findTypo(keyOfDigits(DIGITS.replace('5', 'e')), recipients)).toBe(2);
    expect(await findTypo(keyOfDigits(DIGITS.replace('9a', 'a9')), recipients)).toBe(3);
  },
);

test('another key has no typing error', { timeout: 60_000 }, async () => {
  const recipients = [await x25519RecipientOf(keyOfDigits(DIGITS))];
  expect(await findTypo(keyOfDigits('7'.repeat(64)), recipients)).toBeUndefined();
});
