/**
 * The printed key: a backup key as two lines of 30 symbols (docs/spec/formats.md, "Printed key").
 *
 *   data = 256 bits of the key | 14 bits of its hash      54 symbols, 27 in each line
 *
 * Each line has its own check symbols, which name the group of a typing error. The hash detects exchanged lines.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import {
  DATA_SYMBOLS,
  groupOf,
  lineOf,
  SYMBOLS,
  singleError,
  symbolsOf,
  syndromesOf,
} from './check-symbols.ts';
import { canonicalCode } from './recovery-code.ts';

export const PRINTED_KEY_SYMBOLS = 2 * SYMBOLS;
const KEY_BYTES = 32;

/** Regroups a sequence of bits into values of another width. It drops the bits that are left over. */
function regroup(values: Iterable<number>, fromBits: number, toBits: number): number[] {
  const bits = [...values].map((value) => value.toString(2).padStart(fromBits, '0')).join('');
  return (bits.match(new RegExp(`.{${toBits}}`, 'g')) ?? []).map((group) => Number.parseInt(group, 2));
}

function dataOf(key: Uint8Array): number[] {
  const digest = sha256(concatBytes(utf8('holdfast printed key 1'), key));
  return regroup(concatBytes(key, digest.subarray(0, 2)), 8, 5);
}

/** Writes a key as two lines of six groups. */
export function encodePrintedKey(key: Uint8Array): string {
  const data = dataOf(key);
  return `${lineOf(data.slice(0, DATA_SYMBOLS))}\n${lineOf(data.slice(DATA_SYMBOLS))}`;
}

/** @param line its number, from 1 */
function readLine(symbols: readonly number[], line: number): number[] {
  const strange = symbols.indexOf(-1);
  const syndromes = strange < 0 ? syndromesOf(symbols) : [];
  if (strange < 0 && syndromes.every((value) => value === 0)) return symbols.slice(0, DATA_SYMBOLS);
  const suspect = strange < 0 ? singleError(syndromes) : strange;
  if (suspect === undefined)
    fail(
      'malformed',
      `line ${line} of this key is mistyped in more than one place: compare it with the paper`,
      { line },
    );
  const group = groupOf(suspect);
  return fail(
    'malformed',
    `line ${line} of this key is mistyped, probably in group ${group}: compare it with the paper`,
    { line, group },
  );
}

/**
 * Reads a printed key. It ignores case, spaces and dashes, and reads I, L and O as the digits that they look like.
 * @throws `malformed`, naming the place of the mistake if it is known, and never a character of the key
 */
export function decodePrintedKey(typed: string): Uint8Array {
  const symbols = symbolsOf(canonicalCode(typed));
  if (symbols.length !== PRINTED_KEY_SYMBOLS)
    fail('malformed', `a printed key has ${PRINTED_KEY_SYMBOLS} characters`, { got: symbols.length });
  const data = [...readLine(symbols.slice(0, SYMBOLS), 1), ...readLine(symbols.slice(SYMBOLS), 2)];
  const key = Uint8Array.from(regroup(data, 5, 8).slice(0, KEY_BYTES));
  if (String(dataOf(key)) !== String(data))
    fail('malformed', 'the two lines of this key do not belong together, or are in the wrong order');
  return key;
}
