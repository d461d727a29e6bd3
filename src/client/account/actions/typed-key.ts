/** Reads a backup key that a person has typed or scanned, and writes one for them to print. Pure. */
import { fail, isId, toHex, withLatinDigits, withoutInvisible } from '#protocol/base';
import { canonicalCode, decodePrintedKey, encodePrintedKey, PRINTED_KEY_SYMBOLS } from '#protocol/client';
import { type Key, secretOf } from '../../vault/account.ts';

/** Reads a key in either form: the printed key, or 64 hex digits. @throws `malformed` */
export function parseKey(typed: string): string {
  const digits = withLatinDigits(withoutInvisible(typed.normalize('NFKC')))
    .replace(/[\s\u2010-\u2015-]/g, '')
    .toLowerCase();
  if (isId(digits)) return digits;
  if (canonicalCode(typed).length === PRINTED_KEY_SYMBOLS) return toHex(decodePrintedKey(typed));
  return fail(
    'malformed',
    'a key has 64 characters: the digits, and the letters a to f. A key in two lines has 60',
  );
}

/**
 * Writes a backup key in the form that detects typing errors. `unlock` takes both forms.
 * @param key such as the result of `exportKey`
 * @returns two lines of six groups of five characters
 * @throws `malformed` for an invalid key
 * @example
 * console.log(printedKeyOf(generateKey()));
 */
export function printedKeyOf(key: Key): string {
  return encodePrintedKey(secretOf(key).reveal());
}
