/** Writes custodians' cards (docs/spec/formats.md, "Custodian's card"), and picks one from a custodian's file. */
import encodeQR from 'qr';
import { type PinId, PREFIX, ROW_LETTERS, readCard, rowCheckOf, type Share } from '#hsm/config';
import { fail, Secret } from '#protocol/base';
import { codeOf } from './split.ts';

/**
 * Formats a share as a card, to print or to keep as a file. The card names the PIN in words, and shows the
 * code twice: in rows for typing, and as a QR code for a scanner.
 */
export function cardOf(share: Share): Secret<string> {
  const { ceremony, token, pin, index, count, threshold, custodian, set } = share;
  return new Secret(`HOLDFAST CUSTODIAN'S CARD
Ceremony:  ${ceremony}
Token:     ${token}
PIN:       ${pin}
Share:     ${index} of ${count}, any ${threshold} give the PIN and fewer tell nothing (splitting ${set})
Custodian: ${custodian}
${codeLines(codeOf(share))}`);
}

/** Formats the lower part of a card, with its code. */
export function codeLines(code: string): string {
  return `Code:      ${rowsOf(code.slice(PREFIX.length)).join('\n           ')}
Keep it where only you can reach it. Show it to nobody. Bring it when the token is to be opened.

${drawQrCode(code.toUpperCase())}
`;
}

/** Removes the scannable code below a card's text. It takes up most of the card's size. */
export const withoutQrCode = (card: string): string => `${card.split(/\r?\n\r?\n/, 1)[0]}\n`;

export const splitCards = (text: string): string[] =>
  text.split(/^(?=HOLDFAST CUSTODIAN)/m).filter((card) => card.trim() !== '');

/** Parses the cards of one custodian from one file or printout. @throws `malformed` if there is none */
export function readCards(text: string): Share[] {
  const cards = splitCards(text);
  return cards.length === 0 ? fail('malformed', 'there is no card') : cards.map(readCard);
}

/**
 * Picks the custodian's card for this PIN, so that the other cards stay with the custodian. A single card is
 * returned unchecked, because the receiver checks it.
 * @throws `malformed` if none is for this PIN
 */
export function cardAmong(text: string, wanted: PinId): Secret<string> {
  const cards = readCards(text);
  if (cards.length === 1) return new Secret(text);
  const found = cards.find(
    (card) => card.ceremony === wanted.ceremony && card.token === wanted.token && card.pin === wanted.pin,
  );
  const { ceremony, token } = wanted;
  return cardOf(
    found ??
      fail('malformed', 'none of these cards is for the PIN that the program needs', {
        cards: cards.length,
        ceremony,
        token,
      }),
  );
}

/** Draws a QR code in half blocks, dark on white paper. */
function drawQrCode(text: string): string {
  const modules = encodeQR(text, 'raw', { ecc: 'low', border: 2 });
  const pairs = modules.flatMap((row, y) =>
    y % 2 === 0 ? [row.map((upper, x) => [upper, modules[y + 1]?.[x] ?? false] as const)] : [],
  );
  return pairs
    .map((row) =>
      `  ${row.map(([upper, lower]) => (upper ? (lower ? '█' : '▀') : lower ? '▄' : ' ')).join('')}`.trimEnd(),
    )
    .join('\n');
}

/** Formats a code in rows, such as "1. qpzry 9x8gf 2tvdw 0s3jn  54". */
function rowsOf(code: string): string[] {
  const rows = code.match(new RegExp(`.{1,${ROW_LETTERS}}`, 'g')) ?? [];
  return rows.map(
    (letters, i) => `${i + 1}. ${letters.match(/.{1,5}/g)?.join(' ')}  ${rowCheckOf(i + 1, letters)}`,
  );
}
