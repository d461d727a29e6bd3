/**
 * The spellings that keyboards give one passcode (docs/spec/client.md, "Passcode and recovery code"). A passcode
 * is registered as it was typed, so that earlier clients open it. Its registration names the spelling.
 */

/** Normalises a passcode to ASCII punctuation and Arabic-keyboard letters, and strips separators from a PIN. */
export function plainSpelling(text: string): string {
  const folded = text
    .replace(/[‘’‚‛ʼ]/g, "'")
    .replace(/[“”„‟«»]/g, '"')
    .replace(/—/g, '--')
    .replace(/[\p{Pd}\u2212]/gu, '-')
    .replace(/\u06cc/g, '\u064a')
    .replace(/\u06a9/g, '\u0643');
  return /^[ .'"-]*\d[\d .'"-]*$/.test(folded) ? folded.replace(/\D/g, '') : folded;
}

/**
 * Returns a function that rewrites a passcode with typographic quotes.
 * @param quotes the opening and closing double quote, and then the single ones
 */
const typographic =
  ([open = '', close = '', openSingle = '', closeSingle = '']: string) =>
  (text: string): string =>
    plainSpelling(text)
      .replace(/(^|[ ([{])"/g, `$1${open}`)
      .replace(/"/g, close)
      .replace(/(^|[ ([{])'/g, `$1${openSingle}`)
      .replace(/'/g, closeSingle)
      .replace(/--/g, '—');

const persian = (text: string): string =>
  plainSpelling(text)
    .replace(/\u064a/g, '\u06cc')
    .replace(/\u0643/g, '\u06a9');

/** The spelling functions, by the letter that a registration stores. Never change an existing one. */
export const SPELLINGS: Readonly<Record<string, (text: string) => string>> = {
  a: plainSpelling,
  e: typographic('“”‘’'),
  d: typographic('„“‚‘'),
  f: typographic('«»‘’'),
  p: persian,
};

/** Returns a passcode, and its other spellings. */
export function spellingsOf(text: string): readonly string[] {
  return [...new Set([text, ...Object.values(SPELLINGS).map((spell) => spell(text))])];
}
