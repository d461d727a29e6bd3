/**
 * Parses a custodian's card: a share of a token's PIN in text form (docs/spec/formats.md, "Custodian's card"). Its
 * code is in rows. Each row ends with two check letters, so that somebody who types a card learns at once in
 * which row a letter is wrong. src/operator/ceremony/cards writes cards.
 */
import { fail, idToBytes, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { readCode, type Share } from './shares.ts';

/** The letters of bech32 (BIP 173). None of them looks like another. */
const LETTERS = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
export const ROW_LETTERS = 20;
const CHECK_LETTERS = 2;
const ROW = new RegExp(`^[${LETTERS}]{${CHECK_LETTERS + 1},${ROW_LETTERS + CHECK_LETTERS}}$`);

/** @param number the row's number, from 1; the check covers it to detect swapped rows */
export function rowCheckOf(number: number, letters: string): string {
  const [a = 0, b = 0] = idToBytes(hash(utf8(`holdfast/v1/custody/row ${number} ${letters}`)));
  return `${LETTERS[a & 31]}${LETTERS[b & 31]}`;
}

/**
 * Reads a row as somebody typed it, with or without its number. Case and spaces do not matter.
 * @returns its letters without the check
 * @throws `malformed`; the message distinguishes a typing error from input that is not a row
 */
export function readRow(typed: string, number: number): string {
  const row = typed
    .replace(/^\s*\d\./, '')
    .replace(/[\s-]/g, '')
    .toLowerCase();
  const letters = row.slice(0, -CHECK_LETTERS);
  if (ROW.test(row) && row.slice(-CHECK_LETTERS) === rowCheckOf(number, letters)) return letters;
  return row.length === ROW_LETTERS + CHECK_LETTERS
    ? fail('malformed', `row ${number} is mistyped: compare it with the card`)
    : fail(
        'malformed',
        'this is not a row of a card: a row has four groups of five letters and two more at its end, and only the last row is shorter',
      );
}

const ROWS = new RegExp(`^[${LETTERS}]{${ROW_LETTERS + 2 * CHECK_LETTERS + 1},}$`);
const FULL_ROW = new RegExp(`.{1,${ROW_LETTERS + CHECK_LETTERS}}`, 'g');

/** Splits an answer in which somebody has typed several rows. Any other answer stays as it is. */
export function splitRows(typed: string): string[] {
  const letters = typed.replace(/\d\.|[\s-]/g, '').toLowerCase();
  return ROWS.test(letters) ? [...(letters.match(FULL_ROW) ?? [])] : [typed];
}

const LINE = /^(Ceremony|Token|PIN|Custodian): +(.*)$/gm;
const CODE = /^Code:([\s\S]*?)^Keep /m;

/**
 * Returns the code on a card as one word.
 * @throws `malformed` if the card has none, or naming the row that is mistyped
 */
export function codeOn(card: string): string {
  const rows =
    CODE.exec(card)?.[1]?.trim().split('\n') ?? fail('malformed', "this is not a custodian's card");
  return rows.map((row, i) => readRow(row, i + 1)).join('');
}

/** @throws `malformed` if it is not a card, or if its printed fields and its code do not match */
export function readCard(card: string): Share {
  const fields = Object.fromEntries(
    [...card.replaceAll('\r', '').matchAll(LINE)].map(([, name, value]) => [name, value?.trim()]),
  );
  const { Ceremony: ceremony, Token: token, PIN: pin, Custodian: custodian } = fields;
  if (!ceremony || !token || !custodian) return fail('malformed', "this is not a custodian's card");
  if (pin !== 'user' && pin !== 'security officer')
    return fail('malformed', 'the card is for an unknown kind of PIN');
  return { ...readCode(codeOn(card), { ceremony, token, pin }), custodian };
}
