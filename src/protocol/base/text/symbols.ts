/**
 * Normalises codes and keys that were typed or pasted: they may be in other scripts, or inside other text.
 */

const isDigit = (code: number): boolean => /\p{Nd}/u.test(String.fromCodePoint(code));

/**
 * Replaces the digits of any script with 0 to 9. The ten digits of a script have consecutive code points
 * (Unicode Standard, section 4.6).
 */
export function withLatinDigits(text: string): string {
  return text.replace(/\p{Nd}/gu, (digit) => {
    const code = digit.codePointAt(0) ?? 0;
    let first = code;
    while (isDigit(first - 1)) first -= 1;
    return String((code - first) % 10);
  });
}

/**
 * Characters that look like those in `LATIN`: Cyrillic and Greek capitals, the Turkish İ, and the sign that
 * autocorrection makes of an x between digits.
 */
const HOMOGLYPHS = 'АВЕКМНОРСТУХІЈЅΑΒΕΖΗΙΚΜΝΟΡΤΥΧİ×';
const LATIN = 'ABEKMHOPCTYXIJSABEZHIKMNOPTYXIX';

/** Normalises input to the capitals and digits of Crockford's Base32, and dashes to "-". Keeps other characters. */
export function asSymbols(typed: string): string {
  return withLatinDigits(typed.normalize('NFKC').toUpperCase())
    .replace(/[\p{DI}\p{Cf}]/gu, '')
    .replace(/[\p{Pd}\u2212\u30fc]|%2[0DF]/gu, '-')
    .replace(/[^ -~]/g, (character) => LATIN[HOMOGLYPHS.indexOf(character)] ?? character)
    .replaceAll('O', '0')
    .replace(/[IL]/g, '1');
}

/**
 * Finds each sequence of `groups` groups that begins and ends at a word boundary. These runs may overlap.
 * @param text from `asSymbols`
 * @param group and `separator`: regular expressions
 * @returns the distinct runs, without their separators
 */
export function runsOf(text: string, group: string, separator: string, groups: number): readonly string[] {
  const run = `${group}(?:${separator}${group}){${groups - 1}}`;
  const found = text.matchAll(new RegExp(`(?:^|[^0-9A-Z])(?=(${run})(?![0-9A-Z]))`, 'g'));
  return [...new Set(Array.from(found, ([, symbols = '']) => symbols.replace(/[^0-9A-Z]/g, '')))];
}
