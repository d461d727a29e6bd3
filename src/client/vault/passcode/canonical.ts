/** Compares passcodes. All spellings of a passcode open its registration, so they count as one. */
import { fromUtf8, withoutInvisible } from '#protocol/base';
import { normalisePasscode } from './passcode.ts';
import { plainSpelling } from './spelling.ts';

/**
 * Converts all spellings of a passcode to one form, to compare two passcodes. Store a passcode as it was typed.
 * @param typed the text as the person typed it
 * @returns the text with plain quotes and dashes; for a PIN only the digits
 * @throws as `normalisePasscode`
 */
export function canonicalPasscode(typed: string): string {
  return plainSpelling(fromUtf8(normalisePasscode(withoutInvisible(typed)).reveal()));
}
