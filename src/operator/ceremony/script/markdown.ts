/**
 * The building blocks of a printed script, and their rendering as Markdown of at most 100 columns for a
 * terminal.
 */

export type Block =
  /** A paragraph. */
  | string
  | { readonly heading: string }
  | { readonly list: readonly string[] }
  /** The arguments after `holdfast ceremony`. */
  | { readonly command: string }
  /** A statement that somebody confirms. */
  | { readonly quote: string }
  /** A table. People write into its empty cells. */
  | { readonly heads: readonly string[]; readonly rows: readonly (readonly string[])[] }
  /** A box to tick. */
  | { readonly box: string };

export interface Page {
  readonly title: string;
  readonly blocks: readonly Block[];
}

export const COMMAND = 'holdfast ceremony';

export function renderMarkdown(pages: readonly Page[]): string {
  return `${pages.flatMap(({ title, blocks }, i) => [`${i === 0 ? '#' : '##'} ${title}`, ...blocks.map(textOf)]).join('\n\n')}\n`;
}

function textOf(part: Block): string {
  if (typeof part === 'string') return wrap(part);
  if ('heading' in part) return `### ${part.heading}`;
  if ('list' in part) return part.list.map((item) => wrap(`* ${item}`, '  ')).join('\n');
  if ('command' in part) return `    ${COMMAND} ${part.command}`;
  if ('quote' in part) return wrap(`> ${part.quote}`, '> ');
  if ('box' in part) return `- [ ] ${part.box}`;
  return [part.heads, part.heads.map(() => '---'), ...part.rows]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
}

/**
 * Wraps a paragraph.
 * @param indent the indentation of all lines but the first
 */
function wrap(text: string, indent = ''): string {
  const lines: string[] = [];
  for (const word of text.split(/(?<=\S) /)) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && longer.length <= 100) lines.splice(-1, 1, longer);
    else lines.push(lines.length > 0 ? indent + word : word);
  }
  return lines.join('\n');
}
