/**
 * Escapes untrusted text for terminals and pages. (Attack: a name that moves the cursor,
 * turns the writing direction, or differs from another one only by a character that nobody sees.)
 */

/** Control and format characters, and separators of lines, except the line feed. */
const UNSEEN = /(?!\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

const hex = (character: string, digits: number): string =>
  (character.codePointAt(0) ?? 0).toString(16).padStart(digits, '0');

/** Escapes each control or format character (`UNSEEN`), for example as `\x202e`. */
export function escapeInvisible(text: string): string {
  return text.replace(UNSEEN, (character) => `\\x${hex(character, 2)}`);
}

/** Escapes invisible characters in the output of JSON.stringify. The JSON still parses to the same value. */
export function escapeInvisibleJson(json: string): string {
  return json.replace(UNSEEN, (character) => character.replace(/./gs, (unit) => `\\u${hex(unit, 4)}`));
}
