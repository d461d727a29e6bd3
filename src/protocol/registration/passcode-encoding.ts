/**
 * Decides what to try for a passcode that came with invisible marks or in a legacy encoding
 * (docs/spec/client.md, "Passcode and recovery code").
 *
 * Earlier releases registered such a passcode as it came: with the marks, and with U+FFFD for bytes that are
 * not UTF-8. Nobody can test which form was registered without a guess. So new registrations say that theirs
 * is plain, by a tag in the salt, where nodes and earlier clients accept any bytes. A second tag says how
 * short the passcode may be. At least 64 random bits remain, and each registration has its own OPRF key too.
 */
import { concatBytes, fromUtf8, startsWith, utf8 } from '../base/bytes.ts';
import { HoldfastError } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import type { Secret } from '../base/secret.ts';
import { secretLines } from '../base/text/decode.ts';
import { isPlain, normalisePasscode } from './passcode.ts';
import type { Registration } from './registration.ts';
import { SALT_BYTES } from './sizes.ts';

type Input = Secret<Uint8Array>;

const PLAIN_TAG = utf8('HFp1');
const lengthTag = (pinDigits: number): Uint8Array => concatBytes(PLAIN_TAG, utf8(`min${pinDigits}`));

/** Needs `TextDecoder`, which React Native lacks, only for bytes that no string gives. */
function lossy(bytes: Uint8Array): string {
  try {
    return fromUtf8(bytes);
  } catch {
    return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  }
}

/**
 * Makes the salt for the registration of a passcode.
 * @param pinDigits set if `choosePasscode` accepted it with this limit. The tag names the app's policy, and not
 *   the passcode's length.
 */
export function passcodeSalt(input: Input, random: Random, pinDigits?: number): Uint8Array {
  const salt = random(SALT_BYTES);
  if (!isPlain(lossy(input.reveal()))) return salt;
  const tag = pinDigits === undefined ? PLAIN_TAG : lengthTag(pinDigits);
  return concatBytes(tag, salt.subarray(tag.length));
}

/** @returns the limit under which a passcode was chosen; undefined if it may have any length */
export function shortestPinOf({ core }: Registration): number | undefined {
  return [4, 5, 6].find((pinDigits) => startsWith(core.kdf.salt, lengthTag(pinDigits)));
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
 * legacy encoding.
 * @param typed the bytes as they came
 * @param registered asks the fleet, which costs no guess; called only if the bytes can be read in two ways
 * @returns what to try. For a registration without the tag that is first the form that earlier releases made
 *   of these bytes, because its owner has no other way to give it, and then the clean form.
 * @throws `malformed`, `too-large`
 * @example
 * const [input] = await passcodeInputs(new TextEncoder().encode(typed), () => client.registration(PASSCODE));
 */
export async function passcodeInputs(
  typed: Uint8Array,
  registered: () => Promise<Registration | undefined>,
): Promise<readonly [Input, ...Input[]]> {
  const [earlier] = unlessRefused(() => lossy(typed).split(/\r?\n/, 1)[0] ?? '');
  if (earlier !== undefined && isPlain(lossy(earlier.reveal()))) return [earlier];
  if (earlier === undefined || startsWith((await registered())?.core.kdf.salt ?? new Uint8Array(), PLAIN_TAG))
    return [normalisePasscode(secretLines(typed, 'the passcode')[0])];
  return [earlier, ...unlessRefused(() => secretLines(typed, 'the passcode', { orLatin1: true })[0])];
}
