/**
 * Wraps the Markdown that TypeDoc writes, which keeps the line ends of comments and puts a signature on one
 * line.
 */

const COLUMNS_MAX = 100;

/**
 * A block of code, or else a paragraph or list item with the lines that continue it. Headings match neither.
 */
const BLOCK = /^```[\s\S]*?^```$|^(> |- |)([^#\n].*(?:\n(?![#>]|- |```).+)*)/gm;
/**
 * Words that Markdown reads as a list, a quote or a heading at the start of a line stay with the word before.
 */
const SPACE = /\s+(?!\s|(?:[-+*=]+|#+|\d+[.)])(?:\s|$)|>)/;

/** Fills each paragraph to `COLUMNS_MAX`. Code and headings stay as they are. */
export function wrapMarkdown(text: string): string {
  return text.replace(BLOCK, (block, marker: string | undefined, words: string) =>
    marker === undefined ? block : fill(marker, words),
  );
}

function fill(marker: string, words: string): string {
  const [first, ...rest] = words.trim().split(SPACE);
  const lines: string[] = [];
  let line = `${marker}${first}`;
  for (const word of rest) {
    if (`${line} ${word}`.length <= COLUMNS_MAX) line += ` ${word}`;
    else {
      lines.push(line);
      line = `${marker.replace('-', ' ')}${word}`;
    }
  }
  return [...lines, line].join('\n');
}
