/** Reads a backup key that a person has typed or scanned. Pure. */
import { fail, isId, withLatinDigits, withoutInvisible } from '#protocol/base';

export function parseKey(typed: string): string {
  const digits = withLatinDigits(withoutInvisible(typed.normalize('NFKC')))
    .replace(/[\s\u2010-\u2015-]/g, '')
    .toLowerCase();
  return isId(digits)
    ? digits
    : fail('malformed', 'a key has 64 characters: the digits, and the letters a to f');
}
