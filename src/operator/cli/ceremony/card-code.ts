/**
 * Lets a custodian type the code on a card row by row, so that a typing error costs one row and not all of
 * them. Several rows may be in one answer.
 */
import { existsSync } from 'node:fs';
import { isCode, readRow, splitRows } from '#hsm/config';
import { say } from '#platform/output';
import { HoldfastError, Secret } from '#protocol/base';
import type { LineReader } from './line-reader.ts';

/** The most rows that can be typed for one code. No card has that many. */
const ROWS_MAX = 5;

/**
 * Reads a card's code row by row, or from a scanner.
 * @param first the first answer, if the caller has already asked for it
 * @param readFile reads the cards if the answer is the path of a file
 * @throws `malformed` if `first` cannot be the start of a code
 */
export async function readCardCode(
  reader: Pick<LineReader, 'ask'>,
  first?: string,
  readFile?: (path: string) => Promise<string>,
): Promise<Secret<string>> {
  if (first === undefined)
    say(
      '  Type the code row by row, or scan the square on the card. The screen does not show it, unless you type "show".',
    );
  else if (first !== 'show' && !isCode(first)) readRow(splitRows(first)[0] ?? '', 1);
  const given = first === undefined ? [] : [first];
  let hidden = true;
  let code = '';
  for (let row = 1; ;) {
    const typed = given.pop() ?? (await reader.ask(`  Row ${row}> `, hidden));
    if (readFile && existsSync(typed)) return new Secret(await readFile(typed));
    if (typed === 'show') hidden = false;
    // Accept a complete code at once, because a scanner enters all rows together.
    else if (isCode(typed)) return new Secret(typed);
    else {
      // After a mistyped row, ask for that row and those after it again.
      for (const part of splitRows(typed)) {
        const letters = lettersOf(part, row);
        if (letters === undefined) break;
        code += letters;
        if (isCode(code)) return new Secret(code);
        row += 1;
      }
      if (row <= ROWS_MAX) continue;
      say('  These rows do not form a valid code. Begin again with the first row.');
      [row, code] = [1, ''];
    }
  }
}

function lettersOf(typed: string, row: number): string | undefined {
  try {
    return readRow(typed, row);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    say(`  ${error.message}`);
    return undefined;
  }
}
