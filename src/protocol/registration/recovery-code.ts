/**
 * Recovery codes: 135 random bits that a person prints or writes down, as 30 characters in six groups of
 * five.
 *
 *   code = 27 random symbols | 3 check symbols      30 symbols of 5 bits, e.g. 7K3QX-...
 *
 * The symbols are Crockford's Base32 (0-9 and A-Z without I, L, O, U). The three check symbols make the code
 * a word of the Reed-Solomon code over GF(32) (x^5 + x^2 + 1), whose polynomial has the roots 1, a, a^2 with
 * a = x, and the first symbol as its highest coefficient. Its distance is 4. So it detects up to three wrong
 * characters, and any two that were swapped, offline. It misses one in 32,768 of the worse errors.
 *
 * The OPRF input is the 30 canonical characters in ASCII. It needs no slow hash, because nobody can guess 135
 * bits.
 */
import { utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import { asSymbols, runsOf } from '../base/text/symbols.ts';

const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const RANDOM_SYMBOLS = 27;
const CHECK_SYMBOLS = 3;
const SYMBOLS = RANDOM_SYMBOLS + CHECK_SYMBOLS;
const GROUP = 5;

/** The powers of a. a^31 = 1. */
const EXP: readonly number[] = powers();
const log = (value: number): number => EXP.indexOf(value);
const times = (a: number, b: number): number =>
  a === 0 || b === 0 ? 0 : (EXP[(log(a) + log(b)) % 31] as number);

function powers(): number[] {
  const all = [1];
  for (let i = 1; i < 31; i += 1) {
    const doubled = (all[i - 1] as number) << 1;
    all.push(doubled & 32 ? doubled ^ 0b100101 : doubled);
  }
  return all;
}

/**
 * The coefficients of (x - 1)(x - a)(x - a^2) from x^2 down: sums of products of the roots. In GF(32) minus
 * equals plus.
 */
const [ONE, A, A2, A3] = EXP as [number, number, number, number];
const GENERATOR: readonly number[] = [ONE ^ A ^ A2, A ^ A2 ^ A3, A3];

/**
 * Makes a new recovery code.
 * @param random returns cryptographically strong random bytes
 * @returns 30 characters in six groups: "XXXXX-XXXXX-XXXXX-XXXXX-XXXXX-XXXXX"
 * @throws only what `random` throws
 */
export function generateRecoveryCode(random: Random): Secret<string> {
  const symbols = [...random(RANDOM_SYMBOLS)].map((byte) => byte & 31);
  return new Secret(inGroups(toText([...symbols, ...remainder(symbols)])));
}

/**
 * Normalises a recovery code, or a part of one, without checking it. Use it to ask for one group of a new
 * code.
 * @param typed as the person typed it
 * @returns digits and capital letters alone, as `generateRecoveryCode` writes them
 */
export function canonicalCode(typed: string): string {
  return asSymbols(typed).replace(/[\s-]/g, '');
}

const SYMBOL = `[${ALPHABET}]`;
/**
 * What may stand between the parts of a code, including the quote marks and indentation of a wrapped mail.
 */
const SEPARATOR = '[^0-9A-Z]{0,12}';

const symbolsOf = (text: string): number[] => [...text].map((character) => ALPHABET.indexOf(character));
const syndromesOf = (symbols: readonly number[]): number[] =>
  EXP.slice(0, CHECK_SYMBOLS).map((root) => valueAt(symbols, root));
const isCode = (text: string): boolean => syndromesOf(symbolsOf(text)).every((value) => value === 0);
const groupedRuns = (typed: string): readonly string[] =>
  runsOf(asSymbols(typed), `${SYMBOL}{${GROUP}}`, SEPARATOR, SYMBOLS / GROUP);

/**
 * Returns the valid codes in a message or a link. It prefers codes that are written in groups, because
 * ordinary words can pass the checksum by chance.
 */
export function findCodes(typed: string): readonly string[] {
  const grouped = groupedRuns(typed).filter(isCode);
  return grouped.length > 0 ? grouped : runsOf(asSymbols(typed), SYMBOL, SEPARATOR, SYMBOLS).filter(isCode);
}

/**
 * Returns the valid code in a string, or else the part that looks most like one, so that the error can name
 * the typo in it.
 */
function codeIn(typed: string): string {
  const [code, another] = findCodes(typed);
  if (another !== undefined) fail('malformed', 'this text has more than one code: give one at a time');
  const runs = groupedRuns(typed);
  return code ?? (runs.length === 1 ? runs[0] : undefined) ?? canonicalCode(typed);
}

/**
 * Reads a recovery code that a person typed. It ignores case, spaces and dashes, and reads I, L and O as the
 * digits that they look like. It finds the code in a message or a link.
 * @param typed the code as the person typed it
 * @param name what the errors call the code
 * @returns the OPRF input, 30 bytes, for `VaultClient.recover` or `deposit`
 * @throws `malformed`, naming the place of the mistake if it is known, and never a character of the code
 */
export function readRecoveryCode(typed: string, name = 'recovery code'): Secret<Uint8Array> {
  const text = codeIn(typed);
  const symbols = symbolsOf(text);
  const strange = symbols.indexOf(-1);
  if (strange >= 0) {
    return fail('malformed', `a ${name} has only digits and letters, and never a U`, {
      group: groupOf(strange),
      place: positionInGroup(strange),
    });
  }
  if (symbols.length !== SYMBOLS)
    return fail('malformed', `a ${name} has ${SYMBOLS} characters`, { got: symbols.length });
  const syndromes = syndromesOf(symbols);
  if (syndromes.some((value) => value !== 0)) {
    const suspect = singleError(syndromes);
    return suspect === undefined
      ? fail('malformed', `this ${name} is mistyped in more than one place: compare it with the paper`)
      : fail(
          'malformed',
          `this ${name} is mistyped, probably in group ${groupOf(suspect)}: compare it with the paper`,
          {
            group: groupOf(suspect),
          },
        );
  }
  return new Secret(utf8(text));
}

/** The remainder of the random symbols times x^3, divided by the generator. */
function remainder(symbols: readonly number[]): number[] {
  let rest = [0, 0, 0];
  for (const symbol of symbols) {
    const lead = symbol ^ (rest[0] as number);
    rest = [...rest.slice(1), 0].map((value, i) => value ^ times(lead, GENERATOR[i] as number));
  }
  return rest;
}

/** Horner's rule. The first symbol is the highest coefficient. */
function valueAt(symbols: readonly number[], at: number): number {
  return symbols.reduce((value, symbol) => times(value, at) ^ symbol, 0);
}

/**
 * Locates a single error. A symbol that is wrong by e at x^i gives the syndromes e, e a^i, e a^2i.
 * @returns its position from 0
 */
function singleError([s0 = 0, s1 = 0, s2 = 0]: readonly number[]): number | undefined {
  if (s0 === 0 || s1 === 0 || times(s1, s1) !== times(s0, s2)) return undefined;
  const power = (log(s1) - log(s0) + 31) % 31;
  return power < SYMBOLS ? SYMBOLS - 1 - power : undefined;
}

const toText = (symbols: readonly number[]): string => symbols.map((symbol) => ALPHABET[symbol]).join('');
const inGroups = (text: string): string => (text.match(new RegExp(`.{${GROUP}}`, 'g')) ?? []).join('-');
const groupOf = (position: number): number => Math.floor(position / GROUP) + 1;
const positionInGroup = (position: number): number => (position % GROUP) + 1;
