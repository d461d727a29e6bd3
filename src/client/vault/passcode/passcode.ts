/**
 * Turns a typed passcode into the bytes for the OPRF, so that the same passcode gives the same bytes on any
 * device and keyboard. It follows the OpaqueString profile (RFC 8265, section 4.2) with three differences:
 *
 * - It uses NFKC instead of NFC. Keyboards for Chinese, Japanese and Korean write full-width digits and
 *   letters, and a PIN typed with them must be the same PIN. This loses a few bits of passwords with
 *   compatible characters, but prevents lock-outs of honest people.
 * - It removes white space at both ends, because keyboards that complete words add an invisible space.
 * - It turns digits of any script into 0 to 9. The same person types a PIN on an Arabic and on a Latin
 *   keyboard, and a wrong one costs a guess.
 *
 * It keeps the case, and turns inner spaces into U+0020. It refuses control characters and malformed UTF-16,
 * which come from errors and never from a keyboard.
 */
import { isWellFormed, Secret, utf8, withLatinDigits, withoutInvisible } from '#protocol/base';
import { refuseInput } from '#protocol/client';
import { refuseWeak } from './strength.ts';

export const PIN_DIGITS_MIN = 6;
const PASSWORD_LENGTH_MIN = 8;
/** The size limit of a passcode. Nobody types more, and it keeps a pasted file out of the hash. */
const PASSCODE_BYTES_MAX = 1024;

/**
 * Normalises an existing passcode. It does not check how strong the passcode is; use `choosePasscode` for a
 * new one.
 * @param typed the text as the person typed it
 * @returns UTF-8, 1 to 1024 bytes, for `VaultClient.recover`
 * @throws `malformed` if the text is empty, has control characters or is malformed UTF-16; `too-large`
 */
export function normalisePasscode(typed: string): Secret<Uint8Array> {
  return new Secret(utf8(normalise(typed)));
}

/**
 * Normalises a new passcode and checks its strength. It accepts a PIN of at least 6 digits or a password of
 * at least 8 characters, and refuses what attackers guess first. It has no rules of composition, because NIST
 * SP 800-63B, section 5.1.1.2, advises against them.
 * @param typed the text as the person typed it
 * @param about what an attacker may know of the person, such as name and email address
 * @param pinDigits the fewest digits of a PIN, if not 6
 * @returns UTF-8, up to 1024 bytes, for `VaultClient.deposit`
 * @throws `malformed` if it is too short or `normalisePasscode` refuses it; `weak-passcode` if it is easy to
 *   guess; `too-large`. Invisible marks and U+FFFD are `malformed` too. Each has the evidence `reason`.
 */
export async function choosePasscode(
  typed: string,
  about: readonly string[] = [],
  pinDigits = PIN_DIGITS_MIN,
): Promise<Secret<Uint8Array>> {
  const text = normalise(typed);
  if (!isPlain(text))
    return refuseCharacters('the passcode has invisible or wrongly encoded characters: type it by hand');
  refuseShort(text, pinDigits);
  await refuseWeak(text, about);
  return new Secret(utf8(text));
}

const refuseCharacters = (message: string): never =>
  refuseInput('malformed', message, { reason: 'characters' });

const isPin = (text: string): boolean => /^\d+$/.test(text);

/**
 * Checks whether a passcode is below the minimum length.
 * @param text the normalised passcode
 */
export function isShort(text: string, pinDigits = PIN_DIGITS_MIN): boolean {
  return [...text].length < (isPin(text) ? pinDigits : PASSWORD_LENGTH_MIN);
}

/**
 * Rejects a passcode that is below the minimum length.
 * @param text the normalised passcode
 * @throws `malformed`
 */
export function refuseShort(text: string, pinDigits: number): void {
  if (!isShort(text, pinDigits)) return;
  refuseInput(
    'malformed',
    `this passcode is too short: it needs at least ${pinDigits} digits, or 8 characters`,
    {
      pin: isPin(text),
      reason: 'too-short',
      pinDigits,
      passwordLength: PASSWORD_LENGTH_MIN,
    },
  );
}

/**
 * Tells whether the text can be typed again: it has no invisible characters from pasting, and no U+FFFD from a
 * wrong encoding.
 */
export const isPlain = (text: string): boolean => !text.includes('\ufffd') && withoutInvisible(text) === text;

function normalise(typed: string): string {
  if (!isWellFormed(typed)) return refuseCharacters('the passcode is not well-formed text');
  const text = withLatinDigits(typed.normalize('NFKC'))
    .replace(/\p{Zs}/gu, ' ')
    .trim();
  if (text === '') return refuseInput('malformed', 'the passcode is empty', { reason: 'empty' });
  if (/\p{Cc}/u.test(text)) return refuseCharacters('the passcode has a tab or another control character');
  const length = utf8(text).length;
  return length <= PASSCODE_BYTES_MAX
    ? text
    : refuseInput('too-large', 'a passcode has at most 1024 bytes', { got: length, reason: 'too-long' });
}
