/**
 * Recovery codes: 135 random bits that a person prints or writes down, as 30 characters in six groups of
 * five.
 *
 *   code = 27 random symbols | 3 check symbols      30 symbols of 5 bits, e.g. 7K3QX-...
 *
 * check-symbols.ts defines the symbols, and says which typing errors they detect.
 *
 * The OPRF input is the 30 canonical characters in ASCII. It needs no slow hash, because nobody can guess 135
 * bits.
 */
import { utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import type { Random } from '../base/ports.ts';
import { Secret } from '../base/secret.ts';
import { asSymbols, runsOf } from '../base/text/symbols.ts';
import {
  ALPHABET,
  DATA_SYMBOLS,
  GROUP,
  groupOf,
  lineOf,
  positionInGroup,
  SYMBOLS,
  singleError,
  symbolsOf,
  syndromesOf,
} from './check-symbols.ts';

/**
 * Makes a new recovery code.
 * @param random returns cryptographically strong random bytes
 * @returns 30 characters in six groups: "XXXXX-XXXXX-XXXXX-XXXXX-XXXXX-XXXXX"
 * @throws only what `random` throws
 */
export function generateRecoveryCode(random: Random): Secret<string> {
  const symbols = [...random(DATA_SYMBOLS)].map((byte) => byte & 31);
  return new Secret(lineOf(symbols));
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
