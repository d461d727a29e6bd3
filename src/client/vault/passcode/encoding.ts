/**
 * Decides which bytes to try for a passcode that contains invisible characters or uses a legacy encoding
 * (docs/spec/client.md, "Passcode and recovery code").
 *
 * Earlier releases registered such a passcode unchanged: with the invisible characters, and with U+FFFD for bytes
 * that are not UTF-8. Nobody can test which form was registered without a guess. So new registrations declare a
 * plain passcode with a tag in the salt, where nodes and earlier clients accept any bytes. A second tag says how
 * the passcode is spelled, and how short it may be. 64 random bits remain, and each registration has its own OPRF
 * key too.
 */

import type { Random } from '#protocol/base';
import {
  concatBytes,
  fromUtf8,
  HoldfastError,
  passcodeLines,
  Secret,
  startsWith,
  utf8,
} from '#protocol/base';
import { findCodes, refuseInput, SALT_BYTES } from '#protocol/client';
import type { Registration } from '#protocol/registration';
import { isPlain, isShort, normalisePasscode, refuseShort } from './passcode.ts';
import { SPELLINGS, spellingsOf } from './spelling.ts';

type Input = Secret<Uint8Array>;

const PLAIN_TAG = utf8('HFp1');
/** Matches `PLAIN_TAG`, "sp", the spelling's letter, and the minimum PIN length. A dash means unspecified. */
const FULL_TAG = /^HFp1sp([a-z-])([456-])/;

/** Marks a stand-in: a random passcode that nobody has seen, in an account that only other methods open. */
const STAND_IN_TAG = utf8('HFp1none');

export const standInSalt = (random: Random): Uint8Array =>
  concatBytes(STAND_IN_TAG, random(SALT_BYTES - STAND_IN_TAG.length));

/**
 * Tells whether a passcode is a random one that nobody knows. Then do not ask for it, and show neither its guesses nor its lock.
 * @param registration of the passcode
 * @returns true in an account that was turned on with only a recovery code or a passkey
 */
export const isStandIn = (registration: Registration): boolean =>
  startsWith(registration.core.kdf.salt, STAND_IN_TAG);

/** Decodes UTF-8, replacing invalid bytes. Only invalid input needs `TextDecoder`, which React Native lacks. */
function lossy(bytes: Uint8Array): string {
  try {
    return fromUtf8(bytes);
  } catch {
    return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  }
}

/**
 * Makes the salt for the registration of a passcode.
 * @param pinDigits the minimum PIN length, if `choosePasscode` accepted the passcode. The tag records the app's
 *   policy, not the passcode's length.
 */
export function passcodeSalt(input: Input, random: Random, pinDigits?: number): Uint8Array {
  const salt = random(SALT_BYTES);
  const text = lossy(input.reveal());
  if (!isPlain(text)) return salt;
  const spelling = hasCode(text)
    ? undefined
    : Object.entries(SPELLINGS).find(([, spell]) => spell(text) === text)?.[0];
  const tag = concatBytes(PLAIN_TAG, utf8(`sp${spelling ?? '-'}${pinDigits ?? '-'}`));
  return concatBytes(tag, salt.subarray(tag.length));
}

function tagOf(registration: Registration | undefined): { spelling: string; pinDigits: string } {
  const [, spelling = '-', pinDigits = '-'] =
    FULL_TAG.exec(String.fromCharCode(...(registration?.core.kdf.salt ?? []))) ?? [];
  return { spelling, pinDigits };
}

/**
 * Rejects a passcode that is shorter than the minimum under which the registered one was chosen, so that no guess
 * is wasted. The low-level client stores any length, so only the registration's tag can rule a passcode out.
 * @param text the normalised passcode
 * @throws `malformed`
 */
export async function refuseTooShort(
  text: string,
  registered: () => Promise<Registration | undefined>,
): Promise<void> {
  if (!isShort(text)) return;
  const pinDigits = Number(tagOf(await registered()).pinDigits);
  if (pinDigits > 0) refuseShort(text, pinDigits);
}

export const hasCode = (text: string): boolean => findCodes(text).length === 1;

export function refuseCode(): never {
  return refuseInput(
    'malformed',
    'this is a recovery code, not a passcode: enter it as a recovery code. No guess was made',
    { isRecoveryCode: true, reason: 'recovery-code' },
  );
}

/**
 * Converts a passcode to the spelling that the registration uses. It changes only input that would certainly be
 * wrong, and asks the fleet only if the input has several spellings or looks like a recovery code.
 */
async function spelledAsRegistered(
  input: Input,
  registered: () => Promise<Registration | undefined>,
): Promise<Input> {
  const text = lossy(input.reveal());
  if (!hasCode(text) && spellingsOf(text).length === 1) return input;
  const spell = SPELLINGS[tagOf(await registered()).spelling];
  if (spell === undefined) return input;
  return hasCode(text) ? refuseCode() : new Secret(utf8(spell(text)));
}

function unlessRefused(read: () => string): Input[] {
  try {
    return [normalisePasscode(read())];
  } catch (error) {
    if (error instanceof HoldfastError) return [];
    throw error;
  }
}

/**
 * Reads a passcode that comes as bytes, as from a file or a pipe. It may have invisible marks, or be in a
 * legacy encoding. Quotes and dashes of another keyboard are spelled as the registration has them.
 * @param typed the raw bytes
 * @param registered asks the fleet, which costs no guess; called only if the bytes can be read in two ways
 * @returns the inputs to try. For a registration without the salt tag, the first is the form that earlier releases
 *   derived from these bytes, because its owner has no other way to enter it. The clean form follows.
 * @throws `malformed`, `too-large`
 */
export async function passcodeInputs(
  typed: Uint8Array,
  registered: () => Promise<Registration | undefined>,
): Promise<readonly [Input, ...Input[]]> {
  const [earlier] = unlessRefused(() => lossy(typed).split(/\r?\n/, 1)[0] ?? '');
  if (earlier !== undefined && isPlain(lossy(earlier.reveal())))
    return [await spelledAsRegistered(earlier, registered)];
  if (earlier === undefined || startsWith((await registered())?.core.kdf.salt ?? new Uint8Array(), PLAIN_TAG))
    return [
      await spelledAsRegistered(normalisePasscode(passcodeLines(typed, 'the passcode')[0]), registered),
    ];
  return [earlier, ...unlessRefused(() => passcodeLines(typed, 'the passcode', { orLatin1: true })[0])];
}
